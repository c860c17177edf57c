#!/bin/sh
# Builds the library for Node when npm packs a checkout or installs from git.
set -eu

# An unpacked tarball already has the build, and lacks the tools.
[ -f scripts/build/library.ts ] || exit 0

# Under `npm install -g`, npm has installed no tools, and passes its flags on in the environment.
npm_config_global=false npm_config_location=project npm_config_dry_run=false \
  npm_config_package_lock_only=false npm_config_ignore_scripts=true \
  sh scripts/run.sh scripts/build/library.ts

#!/bin/sh
# Installs the Debian packages that are named, without starting their daemons. A package asks policy-rc.d before it starts
# one, so that file refuses while this script runs. The machine's own policy comes back afterwards.
set -eu
policy=/usr/sbin/policy-rc.d
saved=$policy.before-outbox

restore() {
  rm -f "$policy"
  if [ -e "$saved" ] || [ -L "$saved" ]; then mv "$saved" "$policy"; fi
}

# A run that was killed has already saved the machine's policy.
if ! grep -qs 'outbox' "$policy" && { [ -e "$policy" ] || [ -L "$policy" ]; }; then mv "$policy" "$saved"; fi
trap restore EXIT
trap 'exit 1' HUP INT TERM
printf '#!/bin/sh\n# No daemon starts while outbox installs the tools of its tests.\nexit 101\n' >"$policy"
chmod 755 "$policy"

export DEBIAN_FRONTEND=noninteractive
# A package source that cannot be reached matters only if a package is then missing, which the installation reports.
apt-get update --quiet || true
apt-get install --quiet --yes --no-install-recommends -o DPkg::Lock::Timeout=300 "$@"

#!/bin/sh
# Installs outbox for the user who runs this, or takes it away. It needs neither root nor Node.
# docs/reference/packages.md explains it.
set -eu
# Only sh leaves a pattern as it is that matches nothing.
[ -z "${ZSH_VERSION:-}" ] || emulate sh

# Where releases lie. The release writes it in.
releases=''

usage() {
  cat <<'TEXT'
sh install.sh [--from DIRECTORY|URL] [--to DIRECTORY]
    Install or update outbox. --to defaults to ~/.local/bin.

sh install.sh --uninstall [--everything] [--to DIRECTORY]
    Uninstall outbox. --everything also deletes messages and settings.
TEXT
}

main() {
  from=$releases to=${HOME:?is not set}/.local/bin action=install everything=no
  while [ $# -gt 0 ]; do
    case $1 in
      --from | --to)
        [ -n "${2:-}" ] || misused "$1 requires a value"
        if [ "$1" = --from ]; then from=$2; else to=$2; fi
        shift
        ;;
      --uninstall) action=uninstall ;;
      --everything) everything=yes ;;
      -h | --help) usage && exit ;;
      *) misused "unknown argument $1" ;;
    esac
    shift
  done
  [ "$everything" = no ] || [ $action = uninstall ] || misused "--everything requires --uninstall"
  [ -z "${SUDO_USER:-}" ] || fail "outbox is installed per user" "run this without sudo"
  to=$(absolute "$to")
  manual=${XDG_DATA_HOME:-$HOME/.local/share}/man/man1/outbox.1
  licenses=${XDG_DATA_HOME:-$HOME/.local/share}/doc/outbox
  state=${XDG_STATE_HOME:-$HOME/.local/state}/outbox
  settings=${XDG_CONFIG_HOME:-$HOME/.config}/outbox
  $action
}

install() {
  [ -n "$from" ] || fail "no release location is configured" \
    "pass --from DIRECTORY or --from URL"
  case $from in
    https://*) ;;
    http://*)
      [ -n "$(tell "$from/" | sed -En '/^http:\/\/(localhost|127\.0\.0\.1)(:[0-9]+)?\//p')" ] ||
        fail "refusing insecure download from $from" "use https"
      ;;
    *) from=$(absolute "$from") ;;
  esac
  file=outbox-$(machine).gz
  mkdir -p "$to" || fail "cannot create $to" "choose another directory with --to"
  # Beside the program that it replaces, so that the last step is one rename.
  remove_leftovers
  work=$(mktemp -d "$to/.outbox-$$-XXXXXX") || fail "cannot write to $to" \
    "choose another directory with --to"
  trap 'rm -rf "$work"' EXIT
  trap 'exit 129' HUP
  trap 'exit 130' INT
  trap 'exit 143' TERM

  bring SHA256SUMS
  for name in "$file" outbox.1 LICENSE THIRD-PARTY-LICENSES.txt; do
    bring "$name"
    verify "$name"
  done
  gzip -dc "$work/$file" >"$work/outbox" ||
    fail "cannot unpack $file into $to" "check that 160 MB of disk space is free"
  chmod 755 "$work/outbox"
  said=$("$work/outbox" version 2>&1) || fail "$file does not run on this system: $said" "$(advice)"

  before='' older='' runners=''
  if [ -x "$to/outbox" ]; then
    before=$("$to/outbox" version 2>/dev/null) || before='an unknown version'
    older=$(schema "$to/outbox")
    # Asked for now: afterwards nothing has the old program's name.
    runners=$(running)
  fi
  newer=$(schema "$work/outbox")
  [ ! -d "$to/outbox" ] || fail "$to/outbox is a directory" "choose another directory with --to"
  mv -f "$work/outbox" "$to/outbox"
  keep outbox.1 "$manual"
  keep LICENSE "$licenses/LICENSE"
  keep THIRD-PARTY-LICENSES.txt "$licenses/THIRD-PARTY-LICENSES.txt"

  if [ -z "$before" ]; then
    tell "Installed $said to $to/outbox"
  else
    tell "Installed $said to $to/outbox (replacing $before)"
  fi
  if [ -n "$older" ] && [ -n "$newer" ] && [ "$newer" -lt "$older" ]; then
    tell "This is a downgrade: it cannot open newer databases. See docs/upgrading.md."
  fi
  started_anew
  found=$(command -v outbox) || found=''
  if [ -z "$found" ]; then
    tell "$to is not in your PATH. Add this line to ~/.profile, and log in again:"
    tell "  PATH=$(quoted "$to"):\$PATH"
  elif ! [ "$found" -ef "$to/outbox" ]; then
    tell "Another outbox comes first in your PATH: $found"
  fi
  [ -e "$settings/settings.yaml" ] || tell "Next: outbox init"
}

uninstall() {
  runners=$(running)
  if [ $everything = yes ] && [ -n "$runners" ]; then
    fail "cannot delete the data while a runner is active" "stop it first: kill" $runners
  fi
  [ -e "$to/outbox" ] || [ $everything = yes ] || fail "outbox is not installed in $to" \
    "pass its directory with --to"
  remove_leftovers
  rm -f "$to/outbox" "$manual" "$licenses/LICENSE" "$licenses/THIRD-PARTY-LICENSES.txt"
  rmdir "$licenses" 2>/dev/null || true
  tell "Removed outbox from $to."
  if [ -n "$runners" ]; then
    tell "A runner is still active. To stop it: kill" $runners
  fi
  unit=${XDG_CONFIG_HOME:-$HOME/.config}/systemd/user/outbox.service
  [ ! -e "$unit" ] || tell "To disable the service: systemctl --user disable --now outbox.service"
  [ "$(id -u)" != 0 ] || [ ! -e /etc/systemd/system/outbox.service ] ||
    tell "To disable the service: systemctl disable --now outbox.service"
  if crontab -l 2>/dev/null | grep -v '^#' | grep -qF "$to/outbox"; then
    tell "Your crontab still runs outbox. To remove the entry: crontab -e"
  fi
  if [ $everything = yes ]; then
    for each in "$state" "$settings"; do
      [ ! -L "$each" ] || tell "$each is a symlink. Kept its target: $(readlink "$each")"
    done
    rm -rf "$state" "$settings"
    tell "Removed $state (messages) and $settings (settings)."
    return
  fi
  [ -e "$state" ] || [ -e "$settings" ] || return 0
  for each in "$state" "$settings"; do
    [ ! -e "$each" ] || tell "Kept $each"
  done
  tell "To delete all data: sh install.sh --uninstall --everything"
}

# Removes what installations left that were killed. The name has the number of their process.
remove_leftovers() {
  [ -d "$to" ] || return 0
  for each in "$to"/.outbox-*-*; do
    [ -e "$each" ] || continue
    process=${each##*/.outbox-}
    kill -0 "${process%-*}" 2>/dev/null || rm -rf "$each"
  done
}

# The name of this machine in the files of a release.
machine() {
  processor=$(uname -m) libc=''
  case $(uname -s) in
    Linux)
      system=linux
      # Alpine and its like have another C library.
      case $(ldd --version 2>&1 || true) in *musl*) libc=-musl ;; esac
      ;;
    Darwin)
      system=macos
      # A shell that runs under Rosetta takes an arm64 machine for an older one.
      [ "$(sysctl -n sysctl.proc_translated 2>/dev/null)" != 1 ] || processor=arm64
      # outbox uses the SQLite of macOS, and 14.1 has one that is too old.
      case $(sw_vers -productVersion) in
        [0-9].* | 1[0-3].* | 14.[01] | 14.[01].*)
          fail "outbox requires macOS 14.2 or newer" "update macOS"
          ;;
      esac
      ;;
    *) fail "unsupported operating system: $(uname -s)" "see the README to build from source" ;;
  esac
  case $processor in
    x86_64 | amd64) processor=x64 ;;
    aarch64 | arm64) processor=arm64 ;;
    *) fail "unsupported architecture: $processor" "outbox requires x64 or arm64" ;;
  esac
  tell "$system-$processor$libc"
}

advice() {
  case $file in
    *-musl.gz) tell "install its dependencies: apk add libstdc++" ;;
    *) tell "check that the system is 64-bit" ;;
  esac
}

# Copies a file of the release to the work directory.
bring() {
  case $from in
    http*)
      if has curl; then
        curl -fsSL --retry 2 -o "$work/$1" "$from/$1"
      elif has wget; then
        wget -q -O "$work/$1" "$from/$1"
      else
        fail "curl or wget is required" "install one, or download the files and use --from DIRECTORY"
      fi || fail "cannot download $from/$1" "check the network and the URL; nothing was changed"
      ;;
    *)
      cp "$from/$1" "$work/$1" || fail "cannot copy $1 from $from" "nothing was changed"
      ;;
  esac
}

# Ends the installation if a file is not the one that SHA256SUMS names.
verify() {
  wanted=$(sed -n "s/^\([0-9a-f]\{64\}\)  $1\$/\1/p" "$work/SHA256SUMS")
  if has sha256sum; then
    found=$(sha256sum <"$work/$1")
  elif has shasum; then
    found=$(shasum -a 256 <"$work/$1")
  else
    found=$(openssl dgst -sha256 -r <"$work/$1") || fail "no SHA-256 tool found" \
      "install sha256sum"
  fi
  [ -n "$wanted" ] && [ "${found%% *}" = "$wanted" ] || fail "checksum mismatch for $1 from $from" \
    "download it again; nothing was changed"
}

keep() {
  mkdir -p "$(dirname "$2")" && [ ! -d "$2" ] && mv -f "$work/$1" "$2" ||
    tell "Cannot write $2" >&2
}

# The processes of `outbox run` that were started from this place, also before an earlier update.
running() {
  [ -d "$to" ] || return 0
  program=$(cd "$to" && pwd -P)/outbox
  if [ -d /proc/self ]; then
    for process in /proc/[0-9]*; do
      [ -r "$process/exe" ] || continue
      case $(readlink "$process/exe") in
        "$program" | "$program (deleted)") ;;
        *) continue ;;
      esac
      case " $(tr '\0' ' ' <"$process/cmdline") " in
        *' --once '* | *' inbox run '*) ;;
        *' run '*) tell "${process#/proc/}" ;;
      esac
    done
  else
    ps -x -o pid=,command= |
      awk '$2 ~ /(^|\/)outbox$/ && / run( |$)/ && !/ --once( |$)/ { print $1 }'
  fi 2>/dev/null || true
}

# Says which runners still have the old program, and how to give them the new one.
started_anew() {
  [ -n "$runners" ] || return 0
  if [ "$newer" != "$older" ]; then
    tell "The old version is still running. It exits once its database is migrated."
    tell "A service then restarts automatically. To restart now:"
  else
    tell "The old version is still running. To restart it:"
  fi
  for process in $runners; do
    group=$(cat "/proc/$process/cgroup" 2>/dev/null) || group=''
    case $group in
      */user@*/*.service) tell "  systemctl --user restart ${group##*/}" ;;
      */system.slice/*.service) tell "  sudo systemctl restart ${group##*/}" ;;
      *) tell "  kill $process    # then start the runner again, unless a service does" ;;
    esac
  done
}

schema() {
  "$1" version --json 2>/dev/null | sed -n 's/.*"schema":\([0-9]*\).*/\1/p'
}

absolute() {
  case $1 in /*) tell "$1" ;; *) tell "$PWD/$1" ;; esac
}

# Unlike echo, this leaves backslashes alone in every shell.
tell() {
  printf '%s\n' "$*"
}

# The word as a shell reads it.
quoted() {
  case $1 in
    *[!A-Za-z0-9/._-]*) printf "'%s'" "$(tell "$1" | sed "s/'/'\\\\''/g")" ;;
    *) printf '%s' "$1" ;;
  esac
}

has() {
  command -v "$1" >/dev/null 2>&1
}

misused() {
  tell "install: $1" >&2
  usage >&2
  exit 2
}

fail() {
  what=$1
  shift
  tell "install: $what; $*" >&2
  exit 1
}

# Last, so that a download that was cut off does nothing.
main "$@"

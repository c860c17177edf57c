#!/bin/sh
# Installs outbox for the user who runs this, or takes it away. It needs neither root nor Node.
# docs/install.md explains it.
set -eu
# Only sh leaves a pattern as it is that matches nothing.
[ -z "${ZSH_VERSION:-}" ] || emulate sh

# Where releases lie. The release writes it in.
releases=''

usage() {
  cat <<'TEXT'
sh install.sh [--from FOLDER|ADDRESS] [--to DIRECTORY]
    Installs outbox, or updates it. DIRECTORY is ~/.local/bin unless given.

sh install.sh --uninstall [--everything] [--to DIRECTORY]
    Removes the program. With --everything also the messages and the settings.
TEXT
}

main() {
  from=$releases to=${HOME:?is not set}/.local/bin action=install everything=no
  while [ $# -gt 0 ]; do
    case $1 in
      --from | --to)
        [ -n "${2:-}" ] || misused "$1 needs a value"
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
  [ "$everything" = no ] || [ $action = uninstall ] || misused "--everything goes with --uninstall"
  [ -z "${SUDO_USER:-}" ] || fail "outbox is installed for one user" "run this without sudo"
  to=$(absolute "$to")
  manual=${XDG_DATA_HOME:-$HOME/.local/share}/man/man1/outbox.1
  licenses=${XDG_DATA_HOME:-$HOME/.local/share}/doc/outbox
  state=${XDG_STATE_HOME:-$HOME/.local/state}/outbox
  settings=${XDG_CONFIG_HOME:-$HOME/.config}/outbox
  $action
}

install() {
  [ -n "$from" ] || fail "nobody has written down where releases lie" \
    "name a folder or an address: sh install.sh --from FOLDER"
  case $from in
    https://* | http://localhost* | http://127.0.0.1*) ;;
    http://*) fail "others could change what comes from $from" "use https" ;;
    *) from=$(absolute "$from") ;;
  esac
  file=outbox-$(machine).gz
  mkdir -p "$to" || fail "$to cannot be made" "name another directory with --to"
  # Beside the program that it replaces, so that the last step is one rename.
  remove_leftovers
  work=$(mktemp -d "$to/.outbox-$$-XXXXXX") || fail "nothing can be written to $to" \
    "name another directory with --to"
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
    fail "$file could not be unpacked into $to" "see that there is room for 120 MB"
  chmod 755 "$work/outbox"
  said=$("$work/outbox" version 2>&1) || fail "$file does not run here: $said" "$(advice)"

  before='' older='' runners=''
  if [ -x "$to/outbox" ]; then
    before=$("$to/outbox" version 2>/dev/null) || before='another outbox'
    older=$(schema "$to/outbox")
    # Asked for now: afterwards nothing has the old program's name.
    runners=$(running)
  fi
  newer=$(schema "$work/outbox")
  [ ! -d "$to/outbox" ] || fail "$to/outbox is a directory" "name another place with --to"
  mv -f "$work/outbox" "$to/outbox"
  keep outbox.1 "$manual"
  keep LICENSE "$licenses/LICENSE"
  keep THIRD-PARTY-LICENSES.txt "$licenses/THIRD-PARTY-LICENSES.txt"

  if [ -z "$before" ]; then
    tell "$said is installed: $to/outbox"
  else
    tell "$said is installed in place of $before: $to/outbox"
  fi
  if [ -n "$older" ] && [ -n "$newer" ] && [ "$newer" -lt "$older" ]; then
    tell "It is older than your databases may be, and refuses those. docs/upgrading.md says how to go back."
  fi
  started_anew
  found=$(command -v outbox) || found=''
  if [ -z "$found" ]; then
    tell "$to is not in your PATH. Add this line to ~/.profile, and log in again:"
    tell "  PATH=$(quoted "$to"):\$PATH"
  elif ! [ "$found" -ef "$to/outbox" ]; then
    tell "Your shell finds another one first: $found"
  fi
  [ -e "$settings/settings.yaml" ] || tell "Next: outbox init"
}

uninstall() {
  runners=$(running)
  if [ $everything = yes ] && [ -n "$runners" ]; then
    fail "outbox still runs, and would go on writing to what is removed" "end it first: kill" $runners
  fi
  [ -e "$to/outbox" ] || [ $everything = yes ] || fail "there is no outbox in $to" \
    "name its directory with --to"
  remove_leftovers
  rm -f "$to/outbox" "$manual" "$licenses/LICENSE" "$licenses/THIRD-PARTY-LICENSES.txt"
  rmdir "$licenses" 2>/dev/null || true
  tell "outbox is removed from $to."
  if [ -n "$runners" ]; then
    tell "It still runs, and delivers until it is ended: kill" $runners
  fi
  unit=${XDG_CONFIG_HOME:-$HOME/.config}/systemd/user/outbox.service
  [ ! -e "$unit" ] || tell "Its service is still there: systemctl --user disable --now outbox.service"
  [ "$(id -u)" != 0 ] || [ ! -e /etc/systemd/system/outbox.service ] ||
    tell "Its service is still there: systemctl disable --now outbox.service"
  if crontab -l 2>/dev/null | grep -v '^#' | grep -qF "$to/outbox"; then
    tell "Your crontab still starts it. Remove its line: crontab -e"
  fi
  if [ $everything = yes ]; then
    for each in "$state" "$settings"; do
      [ ! -L "$each" ] || tell "$each is a link. This stays: $(readlink "$each")"
    done
    rm -rf "$state" "$settings"
    tell "$state with the messages and $settings with the settings are removed."
    return
  fi
  [ -e "$state" ] || [ -e "$settings" ] || return 0
  for each in "$state" "$settings"; do
    [ ! -e "$each" ] || tell "This stays: $each"
  done
  tell "To remove that too: sh install.sh --uninstall --everything"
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
          fail "outbox needs macOS 14.2 or newer" "update macOS"
          ;;
      esac
      ;;
    *) fail "there is no outbox for $(uname -s)" "build it: the README says how" ;;
  esac
  case $processor in
    x86_64 | amd64) processor=x64 ;;
    aarch64 | arm64) processor=arm64 ;;
    *) fail "there is no outbox for a processor called $processor" "use a 64-bit machine" ;;
  esac
  tell "$system-$processor$libc"
}

advice() {
  case $file in
    *-musl.gz) tell "install what it needs: apk add libstdc++" ;;
    *) tell "check that the system is a 64-bit one" ;;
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
        fail "there is neither curl nor wget" "install one, or download the files and use --from FOLDER"
      fi || fail "$from/$1 cannot be had" "check the network and the address; nothing is changed"
      ;;
    *)
      cp "$from/$1" "$work/$1" || fail "$1 could not be copied from $from" "nothing is changed"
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
    found=$(openssl dgst -sha256 -r <"$work/$1") || fail "nothing here makes SHA-256 sums" \
      "install sha256sum"
  fi
  [ -n "$wanted" ] && [ "${found%% *}" = "$wanted" ] || fail "$1 has another checksum than $from says" \
    "download it again; nothing is changed"
}

keep() {
  mkdir -p "$(dirname "$2")" && [ ! -d "$2" ] && mv -f "$work/$1" "$2" ||
    tell "$2 could not be written" >&2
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
    tell "The old program still runs. It ends by itself once the new one has used its database."
    tell "If it is a service, that starts the new program. To start it anew at once:"
  else
    tell "The old program still runs, and goes on. To start it anew:"
  fi
  for process in $runners; do
    group=$(cat "/proc/$process/cgroup" 2>/dev/null) || group=''
    case $group in
      */user@*/*.service) tell "  systemctl --user restart ${group##*/}" ;;
      */system.slice/*.service) tell "  sudo systemctl restart ${group##*/}" ;;
      *) tell "  kill $process    # then start it as before, if no service does" ;;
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

#!/bin/sh
# Checks that `outbox exec` reports a failure, a recovery and a job that a signal ends. GitHub runs
# this on macOS, where `npm test` does not work. It needs dist/outbox.
set -eu

HOME=$(mktemp -d)
trap 'rm -rf "$HOME"' EXIT
unset XDG_CONFIG_HOME XDG_STATE_HOME OUTBOX_CONFIG OUTBOX_DB
dist/outbox init

# Usage: job NAME CODE SCRIPT
job() {
  code=0
  dist/outbox exec --name "$1" -- sh -c "$3" || code=$?
  [ "$code" = "$2" ] || fail "the job $1 exited $code instead of $2"
}

fail() {
  echo "try_exec: $1" >&2
  exit 1
}

job backup 3 'echo disk is full; exit 3'
job backup 0 true
job stopped 143 "kill \$PPID; exec sleep 60"

for text in 'backup failed' 'disk is full' 'backup recovered' 'Killed by SIGTERM'; do
  grep "$text" "$HOME/messages.txt" || fail "no report says: $text"
done

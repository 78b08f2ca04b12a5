#!/bin/sh
# Runs in a pod: installs the program with the digest $SHA256 on this machine, and ends the running
# Skiff so that the machine's init system starts the new one. The pod outlives that restart.
set -eu
[ "$SHA256" != none ] || exit 0

has_digest() { [ "$(sha256sum < "$1" | cut -d' ' -f1)" = "$SHA256" ]; }
# Prints the process ID of the server or worker whose executable is the argument.
daemon() {
  for process in $(pgrep -f '^[^ ]+ (server|node)( |$)'); do
    [ "$(readlink "/proc/$process/exe")" != "$1" ] || echo "$process"
  done
}

if ! has_digest "$INSTALLED"; then
  trap 'rm -f "$INSTALLED.new"' EXIT
  curl -fsSL -o "$INSTALLED.new" "$URL"
  has_digest "$INSTALLED.new" || { echo "$URL does not have the digest $SHA256"; exit 1; }
  chmod 755 "$INSTALLED.new"
  "$INSTALLED.new" version
  sync "$INSTALLED.new"
  mv "$INSTALLED.new" "$INSTALLED"
fi
for old in $(daemon "$INSTALLED (deleted)"); do kill -TERM "$old"; done
until [ -n "$(daemon "$INSTALLED")" ]; do sleep 0.2; done
echo "$NODE runs $SHA256"

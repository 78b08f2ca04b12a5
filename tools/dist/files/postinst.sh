#!/bin/sh
# After an upgrade, restarts the units that are running. Their pods keep running.
set -e
if [ "$1" = configure ] && [ -z "${DPKG_ROOT:-}" ] && [ -d /run/systemd/system ]; then
  systemctl daemon-reload || true
  if [ -n "${2:-}" ]; then systemctl try-restart skiff-server skiff-node || true; fi
fi

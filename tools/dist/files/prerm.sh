#!/bin/sh
# Stops and disables the units on removal. Pods and data directories are left alone.
set -e
if [ "$1" = remove ] && [ -z "${DPKG_ROOT:-}" ] && [ -d /run/systemd/system ]; then
  systemctl disable --now skiff-server skiff-node || true
fi

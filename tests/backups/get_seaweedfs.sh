#!/bin/sh
# Usage: get_seaweedfs.sh DIR. Prints the path of SeaweedFS: $WEED, the one on PATH, or
# conda-forge's, which it installs in DIR/bin.
set -eu
here=$(dirname "$0")
if [ -n "${WEED:-}" ]; then
  echo "$WEED"
  exit
fi
sh "$here/../clients/fetch_programs.sh" "$here/seaweedfs.txt" "$1/bin" >&2
command -v weed || echo "$1/bin/weed"

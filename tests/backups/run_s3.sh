#!/bin/sh
# Usage: run_s3.sh BUILD_DIR. Runs s3_suite.py against $WEED, or a SeaweedFS that it downloads.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
build=$(cd "$1" && pwd)
WEED=$(sh "$here/get_seaweedfs.sh" "$build/seaweedfs")
export WEED
SKIFF_BINARY="$build/skiff" PYTHONPATH="$here/.." \
  exec sh "$here/../isolated.sh" /usr/bin/python3 -B "$here/s3_suite.py"

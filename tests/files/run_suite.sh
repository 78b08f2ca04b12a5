#!/bin/sh
# Runs a test of this folder with what the default suite lacks. Needs root.
#
#   sh tests/files/run_suite.sh sweep BUILD_DIRECTORY      full size, with SeaweedFS or $WEED
#   sh tests/files/run_suite.sh upgrade BUILD_DIRECTORY    from release 2dbcdbce, which it builds
set -eu
build=$(cd "$2" && pwd)
cd "$(dirname "$0")/../.."
if [ "$1" = sweep ]; then
  WEED=$(sh tests/backups/get_seaweedfs.sh "$build/seaweedfs")
  export WEED
  script=sweep_test.py
else
  released=$(sh tools/build_released.sh 2dbcdbce "$build/released" skiff libskiff)
  export SKIFF_RELEASED_BINARY="$released/skiff"
  script=older_format_test.py
fi
export SKIFF_BINARY="$build/skiff" SKIFF_LIBRARY="$build/libskiff.so"
export PYTHONPATH="$PWD/tests:$PWD/bindings/python"
exec sh tests/isolated.sh /usr/bin/python3 -B "tests/files/$script" -v

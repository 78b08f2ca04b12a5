#!/bin/sh
# Builds earlier releases, and upgrades a cluster of each to this version, one machine at a time.
#
#   sh tests/upgrade/rolling_suite.sh BUILD_DIRECTORY [COMMIT...]    (default: 2dbcdbce 798a7014)
set -eu
build=$(cd "$1" && pwd)
shift
[ $# -gt 0 ] || set -- 2dbcdbce 798a7014
cd "$(dirname "$0")/../.."
export SKIFF_BINARY="$build/skiff" PYTHONPATH="$PWD/tests"
for commit in "$@"; do
  case $commit in
    798a7014) script=rolling_from_v135.py ;;
    *) script=rolling_from_last_release.py ;;
  esac
  released=$(sh tools/build_released.sh "$commit" "$build/released")
  SKIFF_RELEASED_BINARY="$released/skiff" \
    sh tests/isolated.sh /usr/bin/python3 -B "tests/upgrade/$script" -v
done

#!/bin/sh
# Builds version 0.1 and upgrades its running pods to this version. Needs root.
#
#   sh tests/services/upgrade_suite.sh BUILD_DIRECTORY
set -eu
build=$(cd "$1" && pwd)
cd "$(dirname "$0")/../.."
released=$(sh tools/build_released.sh b2778ff "$build/released")
export SKIFF_RELEASED_BINARY="$released/skiff" SKIFF_BINARY="$build/skiff"
export SKIFF_LIBRARY="$build/libskiff.so" PYTHONPATH="$PWD/tests:$PWD/bindings/python"
for test in services/upgrade_suite.py python/shim_upgrade_test.py; do
  /usr/bin/python3 -B "tests/$test" -v
done

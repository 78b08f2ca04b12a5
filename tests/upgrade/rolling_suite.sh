#!/bin/sh
# Builds the last release with the Kubernetes v1.35 API, and upgrades its members to this version.
#
#   sh tests/upgrade/rolling_suite.sh BUILD_DIRECTORY
set -eu
build=$(cd "$1" && pwd)
cd "$(dirname "$0")/../.."
released=$(sh tools/build_released.sh 798a7014 "$build/released")
export SKIFF_RELEASED_BINARY="$released/skiff" SKIFF_BINARY="$build/skiff" PYTHONPATH="$PWD/tests"
exec sh tests/isolated.sh /usr/bin/python3 -B tests/upgrade/rolling_suite.py -v

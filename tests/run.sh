#!/bin/sh
# Sets up, builds, lints and runs every test that CI runs. Safe to repeat; leaves nothing behind.
#
#   sh tests/run.sh [CTEST_ARGUMENT...]
set -eu
cd "$(dirname "$0")/.."
sh tools/setup.sh

# The tests have no network, so what they need is downloaded now.
for fetch in tests/*/fetch.sh; do
  sh "$fetch" "$PWD/build" || echo "run: $fetch failed; tests that need its downloads will skip"
done

# The test lint/new_code_lint reports this status, so that findings appear in ctest's summary.
SKIFF_LINT_STATUS=0
/usr/bin/python3 -B tools/lint/run.py || SKIFF_LINT_STATUS=$?
export SKIFF_LINT_STATUS

# Many tests mostly wait, so three at a time fit two cores.
cd build
exec sh ../tests/isolated.sh ctest --output-on-failure -j3 "$@"

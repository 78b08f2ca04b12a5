#!/bin/sh
# Sets up, builds, lints and runs every test that CI runs. Safe to repeat; leaves nothing behind.
#
#   sh tests/run.sh [CTEST_ARGUMENT...]
set -eu
cd "$(dirname "$0")/.."
sh tools/setup.sh script_test_programs

# The tests have no network, so what they need is downloaded now.
for fetch in tests/*/fetch.sh; do
  sh "$fetch" "$PWD/build" || echo "run: $fetch failed; tests that need its downloads will skip"
done

# The configuration Full adds two entries, which build the C++ tests and run the linters. One of
# them runs at a low priority beside three tests, most of which only wait.
cd build
rm -f junit.xml
status=0
sh ../tests/isolated.sh ctest -C Full --output-on-failure -j4 --output-junit junit.xml \
  --test-output-size-passed 10000000 "$@" || status=$?
[ ! -f junit.xml ] || /usr/bin/python3 -B ../tests/support/skips.py junit.xml || status=1
exit "$status"

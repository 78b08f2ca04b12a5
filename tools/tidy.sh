#!/bin/sh
# Runs clang-tidy, with clang's thread-safety analysis, on the new C and C++ files. Skiff must be
# built in build/. tools/lint/run.py runs all linters.
#
#   sh tools/tidy.sh [REGEX]     only the files whose path matches, released ones too
set -eu
cd "$(dirname "$0")/.."
if [ $# -gt 0 ]; then
  files=$(find "$PWD/src" "$PWD/capi" "$PWD/bench" -name '*.cc' -o -name '*.c' | grep -E -- "$1") ||
    { echo "tidy: no file matches $1" >&2; exit 2; }
  IFS='
'
  # shellcheck disable=SC2086  # One argument for each line.
  set -- $files
fi
exec /usr/bin/python3 -B tools/lint/run.py --only clang-tidy "$@"

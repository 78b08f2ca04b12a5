#!/bin/sh
# Installs conda-forge's buildah with micromamba, and compares Skiff's builds with its builds.
#
#   sh tests/dockerfile/run_comparison.sh BUILD_DIRECTORY [--rewrite] [CASE...]
set -eu
here=$(cd "$(dirname "$0")" && pwd)
build=$(cd "$1" && pwd)
shift
prefix=$build/tools/buildah-1.43.0
if [ ! -e "$prefix/complete" ]; then
  rm -rf "$prefix"
  micromamba create --yes --quiet --no-rc --root-prefix "$build/tools/conda" --prefix "$prefix" \
    --override-channels --channel conda-forge buildah=1.43.0 netavark=1.17.2
  touch "$prefix/complete"
fi
SKIFF_BINARY=$build/skiff PYTHONPATH=$here/.. exec sh "$here/../isolated.sh" \
  /usr/bin/python3 -B "$here/compare_with_buildah.py" "$prefix" "$@"

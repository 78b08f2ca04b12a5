#!/bin/sh
# Builds an earlier commit of this repository without its tests, and prints its build directory.
# Progress goes to standard error. A later call reuses the build.
#
#   sh tools/build_released.sh COMMIT DIRECTORY [TARGET...]     (default target: skiff)
#
# The sources go to DIRECTORY/HASH and the build to DIRECTORY/HASH/build. The Debian packages that
# the targets need must be installed: tools/setup.sh installs them for the same targets.
set -eu
if [ $# -lt 2 ]; then
  echo "usage: sh tools/build_released.sh COMMIT DIRECTORY [TARGET...]" >&2
  exit 2
fi
repository=$(cd "$(dirname "$0")/.." && pwd)
if ! commit=$(git -C "$repository" rev-parse --quiet --verify "$1^{commit}"); then
  echo "build_released: $repository has no commit $1; use a clone with the full history" >&2
  exit 1
fi
mkdir -p "$2"
source=$(cd "$2" && pwd)/$commit
shift 2
[ $# -gt 0 ] || set -- skiff

# Two suites may ask for the same commit at once.
exec 9> "$source.lock"
flock 9

if [ ! -d "$source" ]; then
  rm -rf "$source.partial"
  mkdir "$source.partial"
  git -C "$repository" archive --output "$source.tar" "$commit"
  tar -xf "$source.tar" -C "$source.partial"
  rm "$source.tar"
  mv "$source.partial" "$source"
fi
if [ ! -f "$source/build/build.ninja" ]; then
  cmake -S "$source" -B "$source/build" -G Ninja -DCMAKE_BUILD_TYPE=Release -DSKIFF_TESTS=OFF \
    -DSKIFF_BENCH=OFF >&2 9>&-
fi
ninja -C "$source/build" "$@" >&2 9>&-
echo "$source/build"

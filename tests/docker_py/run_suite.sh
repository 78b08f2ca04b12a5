#!/bin/sh
# Fetches docker-py's integration tests and runs them without a route out.
#
#   sh tests/docker_py/run_suite.sh BUILD [FILE[::CLASS[::TEST]]...]
#
# DOCKER_PY_REPOSITORY may name a mirror of docker-py's Git repository.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
build=$(cd "$1" && pwd)
shift
commit=5ad5327fba623897ee9a527d7eee1b01703e0726  # 7.2.0, as in tests/docker/requirements.txt.
work=$build/docker-py

sh "$here/../docker/fetch.sh" "$build"
if [ ! -e "$work/source/$commit" ]; then
  rm -rf "$work/source"
  git init --quiet "$work/source"
  git -C "$work/source" fetch --quiet --depth 1 \
    "${DOCKER_PY_REPOSITORY:-https://github.com/docker/docker-py}" "$commit"
  git -C "$work/source" checkout --quiet "$commit" -- tests
  touch "$work/source/$commit"
fi
if ! cmp -s "$here/requirements.txt" "$work/packages/requirements.txt"; then
  rm -rf "$work/packages"
  /usr/bin/python3 -m pip install --quiet --no-deps --root-user-action ignore \
    --target "$work/packages" --requirement "$here/requirements.txt"
  cp "$here/requirements.txt" "$work/packages/"
fi
export SKIFF_BINARY="${SKIFF_BINARY:-$build/skiff}" SKIFF_STOP_TIMEOUT=5s PYTHONPATH="$here/.."
exec sh "$here/../isolated.sh" /usr/bin/python3 -B "$here/suite.py" "$work" "$@"

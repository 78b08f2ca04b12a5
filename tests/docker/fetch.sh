#!/bin/sh
# Installs the docker client and Compose in BUILD_DIRECTORY/tools/bin, and the Python packages of
# requirements.txt in BUILD_DIRECTORY/tools/docker-python.
#
#   sh tests/docker/fetch.sh BUILD_DIRECTORY
set -eu
here=$(dirname "$0")
sh "$here/../clients/fetch_programs.sh" "$here/programs.txt" "$1/tools/bin"
packages=$1/tools/docker-python
if ! cmp -s "$here/requirements.txt" "$packages/requirements.txt"; then
  rm -rf "$packages"
  /usr/bin/python3 -m pip install --quiet --no-deps --root-user-action ignore \
    --target "$packages" --requirement "$here/requirements.txt"
  cp "$here/requirements.txt" "$packages/"
fi

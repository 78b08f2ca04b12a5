#!/bin/sh
# Installs ruff and mypy, because the linters and the typing tests run without a network.
#
#   sh tests/lint/fetch.sh BUILD_DIRECTORY
exec /usr/bin/python3 -B "$(dirname "$0")/../../tools/lint/run.py" --install --build "$1"

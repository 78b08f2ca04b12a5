#!/bin/sh
# Builds the Go operator, installs kopf, and explores both operators without a route out.
#
#   sh tests/operators/run_suite.sh BUILD [TEST...]
set -eu
here=$(cd "$(dirname "$0")" && pwd)
root=$(cd "$here/../.." && pwd)
build=$(cd "$1" && pwd)
shift
work=$build/operators
command -v go > /dev/null || { echo "the operator suite needs Go 1.26 on PATH" >&2; exit 1; }

CGO_ENABLED=0 go build -C "$root/bindings/go/example" -o "$work/database" \
  "$here/database_operator.go"
[ -x "$work/kopf/bin/pip" ] || /usr/bin/python3 -m venv "$work/kopf"
"$work/kopf/bin/pip" install --quiet -r "$here/kopf-requirements.txt"

export GO_OPERATOR="$work/database" KOPF="$work/kopf/bin/kopf"
export SKIFF_BINARY="${SKIFF_BINARY:-$build/skiff}"
export SKIFF_LIBRARY="${SKIFF_LIBRARY:-$build/libskiff.so}"
export PYTHONPATH="$root/tests:$root/bindings/python"
exec sh "$root/tests/isolated.sh" /usr/bin/python3 -B "$here/frameworks.py" -v "$@"

#!/bin/sh
# Installs kube-controller-manager and two published operators, and explores them without a route
# out. Needs micromamba. EXPLORE_OPTIONS has further options, such as "--budget 5m".
#
#   sh tests/operators/published/run_suite.sh BUILD [TEST...]
set -eu
here=$(cd "$(dirname "$0")" && pwd)
root=$(cd "$here/../../.." && pwd)
build=$(cd "$1" && pwd)
shift
work=$build/published-controllers

[ -x "$work/kubernetes/bin/kube-controller-manager" ] ||
  micromamba create --yes --quiet --no-rc --root-prefix "$work/conda" --prefix "$work/kubernetes" \
    --override-channels --channel conda-forge kubernetes-server=1.34.3
[ -x "$work/venv/bin/pip" ] || /usr/bin/python3 -m venv "$work/venv"
"$work/venv/bin/pip" install --quiet --only-binary :all: -r "$here/requirements.txt"

export PROGRAMS="$work" PYTHONPATH="$root/tests" SKIFF_BINARY="${SKIFF_BINARY:-$build/skiff}"
exec sh "$root/tests/isolated.sh" /usr/bin/python3 -B "$here/explore.py" -v "$@"

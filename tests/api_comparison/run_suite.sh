#!/bin/sh
# Installs kube-apiserver and compares Skiff with it, without a route out. Needs micromamba and
# Debian's etcd-server. The options are those of compare.py; --sdk runs sdk_suite.py instead.
#
#   sh tests/api_comparison/run_suite.sh BUILD [OPTION...]
set -eu
here=$(cd "$(dirname "$0")" && pwd)
build=$(cd "$1" && pwd)
shift
script=compare.py
[ "${1:-}" != --sdk ] || script=sdk_suite.py
version=1.34.3
work=$build/api-comparison/$version

[ -x "$work/kubernetes/bin/kube-apiserver" ] ||
  micromamba create --yes --quiet --no-rc --root-prefix "$work/conda" --prefix "$work/kubernetes" \
    --override-channels --channel conda-forge "kubernetes-server=$version"

export PYTHONPATH="$here/.." SKIFF_BINARY="${SKIFF_BINARY:-$build/skiff}"
exec sh "$here/../isolated.sh" /usr/bin/python3 -B "$here/$script" "$work" "$@"

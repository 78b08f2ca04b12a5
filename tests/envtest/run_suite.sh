#!/bin/sh
# Builds the envtest suite in operator/, and runs it on Skiff without and with controllers. If
# SKIFF_KUBERNETES_BIN names a directory with the real programs, it runs on those too.
#
#   sh tests/envtest/run_suite.sh BUILD [build|run]     default: both; only `build` downloads
set -eu
here=$(cd "$(dirname "$0")" && pwd)
build=$(cd "$1" && pwd)
step=${2:-both}
mkdir -p "$build/envtest"
cd "$build/envtest"

if [ "$step" != run ]; then
  command -v go > /dev/null || { echo "the envtest suite needs Go 1.25 on PATH" >&2; exit 1; }
  cp -R "$here/operator/." .
  export CGO_ENABLED=0
  go mod tidy
  go test -p 1 -vet=off -c -o suite.test .
fi
[ "$step" != build ] || exit 0

suite() { sh "$here/../isolated.sh" ./suite.test -test.v "$@"; }
KUBEBUILDER_ASSETS=$("$build/skiff" envtest assets)
export KUBEBUILDER_ASSETS
echo "== Skiff"
suite
echo "== Skiff with controllers"
(export SKIFF_ENVTEST_CONTROLLERS=all && suite -controllers)
if [ -n "${SKIFF_KUBERNETES_BIN:-}" ]; then
  echo "== etcd and kube-apiserver"
  KUBEBUILDER_ASSETS=$SKIFF_KUBERNETES_BIN
  suite
fi

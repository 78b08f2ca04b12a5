#!/bin/sh
# Builds Kubernetes' sample device plugin, of the version that the conformance tests use, and runs
# sample_plugin.py with it.
#
#   sh tests/devices/run_sample_plugin.sh BUILD
set -eu
here=$(cd "$(dirname "$0")" && pwd)
build=$(cd "$1" && pwd)
command -v go > /dev/null || { echo "the sample device plugin needs Go on PATH" >&2; exit 1; }
mkdir -p "$build/sample-device-plugin"
cd "$build/sample-device-plugin"
cp "$here/../conformance/go.mod" .
CGO_ENABLED=0 go build -mod=mod -o . k8s.io/kubernetes/test/images/sample-device-plugin
SAMPLE_DEVICE_PLUGIN=$PWD/sample-device-plugin SKIFF_BINARY=$build/skiff PYTHONPATH=$here/.. \
  exec /usr/bin/python3 -B "$here/sample_plugin.py"

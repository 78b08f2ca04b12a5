#!/bin/sh
# Fetches syslog-ng and Prometheus, and runs them in pods without a route out. Needs micromamba.
# With METRICS_SERVER, the path of that program, it also runs metrics-server.
#
#   sh tests/observability/run_suite.sh BUILD [TEST...]
set -eu
here=$(cd "$(dirname "$0")" && pwd)
root=$(cd "$here/../.." && pwd)
build=$(cd "$1" && pwd)
shift
work=$build/observability

if [ ! -d "$work/syslog-ng" ]; then
  rm -rf "$work/download"
  mkdir -p "$work/download"
  # The package, and those of its libraries that the machine lacks.
  missing=$(apt-get install --simulate --no-install-recommends syslog-ng-core |
    awk '$1 == "Inst" && $2 ~ /^lib/ { print $2 }')
  # shellcheck disable=SC2086
  (cd "$work/download" && apt-get download syslog-ng-core syslog-ng-scl $missing)
  for package in "$work"/download/*.deb; do dpkg -x "$package" "$work/download/files"; done
  mv "$work/download/files" "$work/syslog-ng"
fi
# Debian builds Prometheus without the discovery of Kubernetes' targets.
[ -x "$work/prometheus/bin/prometheus" ] ||
  micromamba create --yes --quiet --no-rc --root-prefix "$work/conda" --prefix "$work/prometheus" \
    --channel conda-forge prometheus=2.34.0

export PROMETHEUS="$work/prometheus/bin/prometheus"
export SYSLOG_NG="$work/syslog-ng" SKIFF_BINARY="${SKIFF_BINARY:-$build/skiff}"
export PYTHONPATH="$root/tests:$root/bindings/python"
exec sh "$root/tests/isolated.sh" /usr/bin/python3 -B "$here/addons_suite.py" -v "$@"

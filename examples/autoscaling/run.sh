#!/bin/sh
# Runs the autoscaling example on five nodes and serves the dashboard until Ctrl-C. Arguments are
# passed to `skiff dashboard`. See README.md.
set -eu
cd "$(dirname "$0")/../.."

if [ "$(id -u)" != 0 ]; then
  echo "running containers needs root; run: sudo sh examples/autoscaling/run.sh" >&2
  exit 1
fi
skiff=${SKIFF_BINARY:-$PWD/build/skiff}
[ -n "${SKIFF_BINARY:-}" ] || sh tools/setup.sh skiff

work=$(mktemp -d /tmp/skiff-autoscaling.XXXXXX)
cluster=""
cleanup() {
  status=$?
  trap '' INT TERM
  if [ -n "$cluster" ]; then
    echo "Removing the cluster"
    kill "$cluster" 2> /dev/null || true
    wait "$cluster" || true
    [ "$status" = 0 ] || tail -20 "$work/log" >&2
  fi
  rm -rf "$work"
}
trap cleanup EXIT
trap 'exit 0' INT TERM
export KUBECONFIG="$work/kubeconfig" HOME="$work"

echo "Starting five nodes"
sh examples/make-image.sh busybox:example "$work/image.tar"
"$skiff" image load --data-dir "$work/data" "$work/image.tar" > /dev/null
"$skiff" dev --nodes 5 --data-dir "$work/data" --listen 127.0.0.1:0 --kubeconfig "$KUBECONFIG" \
  > "$work/log" 2>&1 &
cluster=$!
until grep -qs '^ready at' "$work/log"; do
  kill -0 "$cluster" 2> /dev/null || exit 1
  sleep 0.1
done

"$skiff" apply -f examples/autoscaling/manifest.yaml
"$skiff" wait deployment/queue deployment/producer --for condition=Available --timeout 120s

cat << TEXT

Open the link below. Under Workloads, scale "producer" to 5 and watch the Overview; then scale it
back to 1. For kubectl: export KUBECONFIG=$KUBECONFIG

TEXT
"$skiff" dashboard "$@"

#!/bin/sh
# Starts three servers and two workers, each in a network namespace with a program file of its own,
# upgrades them with upgrade.sh, and checks that no pod was restarted. Needs root and kubectl.
#
#   sudo sh examples/self-hosted/demo.sh [PATH/TO/skiff]
set -eu
here=$(cd "$(dirname "$0")" && pwd)
skiff=$(realpath "${1:-$here/../../build/skiff}")
[ "$(id -u)" = 0 ] || { echo "demo: needs root" >&2; exit 1; }
[ -n "${SKIFF_EXAMPLE_ISOLATED:-}" ] ||
  SKIFF_EXAMPLE_ISOLATED=1 exec unshare --net --mount sh "$0" "$skiff"
mount -t tmpfs run /run
work=$(mktemp -d /tmp/skiff-self-hosted.XXXXXX)
export HOME="$work" KUBECONFIG="$work/s1-node-0/kubeconfig"
nodes="s1-node-0 s2-node-0 s3-node-0 w1 w2"

cleanup() {
  status=$?
  [ "$status" = 0 ] || tail -n 10 "$work"/*/log >&2
  kubectl delete daemonsets --all -A --cascade=foreground --timeout=30s > /dev/null || true
  touch "$work/stopped"
  for file in "$work"/*/pid; do kill "$(cat "$file")" || true; done
  wait
  rm -rf "$work"
}
trap cleanup EXIT
trap 'exit 1' INT TERM

# Stands in for a machine's init system, which starts Skiff again whenever it ends.
machine() { # machine NODE NUMBER ARGUMENT...
  node=$1 number=$2 home=$work/$1
  shift 2
  mkdir "$home"
  ln "$work/old" "$home/skiff"
  ip netns add "$node"
  ip link add "lan$number" up master lan type veth peer eth0 netns "$node"
  ip -n "$node" address add "192.0.2.$number/24" dev eth0
  for link in eth0 lo; do ip -n "$node" link set "$link" up; done
  : > "$home/out"
  until [ -e "$work/stopped" ]; do
    nsenter --net="/run/netns/$node" "$home/skiff" "$@" --runtime process --data-dir "$home/data" &
    echo $! > "$home/pid"
    wait $! || sleep 1
  done >> "$home/out" 2> "$home/log" &
  timeout 60 sh -c "until grep ^ready $home/out; do sleep 0.1; done"
}
server() { # server NUMBER [ARGUMENT...]
  own=$1
  shift
  machine "s$own-node-0" "$own" server --name "s$own" --nodes 1 --listen "192.0.2.$own:6443" \
    --peer-listen "192.0.2.$own:2380" --kubeconfig "$work/s$own-node-0/kubeconfig" "$@"
}
first() { "$skiff" "$@" --data-dir "$work/s1-node-0/data"; }
pods() {
  kubectl get pods --no-headers -o \
    'custom-columns=:.metadata.uid,:..state.running.startedAt,:..restartCount'
}

echo "== Three servers and two workers"
cp "$skiff" "$work/old"
ip link add lan up type bridge
ip address add 192.0.2.254/24 dev lan
server 1
for next in 2 3; do
  server "$next" --join "$(first member add "s$next" "192.0.2.$next:2380")"
  first member promote "s$next"
done
for next in 1 2; do
  machine "w$next" "1$next" node --name "w$next" --server https://192.0.2.1:6443 \
    --token "$(first token create)"
done
kubectl label nodes s1-node-0 s2-node-0 s3-node-0 node-role.kubernetes.io/control-plane=

echo "== A pod on every machine"
kubectl apply -f - << 'YAML'
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: app}
spec:
  selector: {matchLabels: {app: app}}
  template:
    metadata: {labels: {app: app}}
    spec:
      terminationGracePeriodSeconds: 1
      containers: [{name: app, image: none, command: [sleep, infinity]}]
YAML
kubectl rollout status daemonset/app
before=$(pods)

echo "== The upgrade, to a copy of the program that differs by a few bytes"
{ cat "$skiff"; echo newer; } > "$work/new"
sha256=$(sha256sum < "$work/new" | cut -d' ' -f1)
sh "$here/upgrade.sh" "file://$work/new" "$sha256" "$work/\$(NODE)/skiff"

for node in $nodes; do
  cmp "/proc/$(cat "$work/$node/pid")/exe" "$work/new"
  echo "$node runs the new program"
done
[ "$(pods)" = "$before" ]
echo "none of the $(echo "$before" | wc -l) pods was restarted"

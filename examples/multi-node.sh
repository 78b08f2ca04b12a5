#!/bin/sh
# Three servers and two workers on one machine, each in a network namespace of its own. A pod on one
# worker calls a Service on the other while the leader and a worker are killed and a link is cut.
# Needs root, iproute2, kubectl and a static busybox. It changes nothing outside its namespaces.
#
#   sudo sh examples/multi-node.sh [PATH/TO/skiff]
set -eu
examples=$(cd "$(dirname "$0")" && pwd)
skiff=$(realpath "${1:-$examples/../build/skiff}")
if [ "$(id -u)" != 0 ]; then
  echo "multi-node: needs root; run: sudo sh examples/multi-node.sh" >&2
  exit 1
fi
if [ -z "${SKIFF_EXAMPLE_ISOLATED:-}" ]; then
  SKIFF_EXAMPLE_ISOLATED=1 exec unshare --net --mount sh "$0" "$skiff"
fi
mount -t tmpfs run /run
work=$(mktemp -d /tmp/skiff-multi-node.XXXXXX)
export HOME="$work" KUBECONFIG="$work/s2.kubeconfig"

stop() { # stop HOST SIGNAL
  [ -f "$work/$1.pid" ] || return 0
  kill "-$2" "$(cat "$work/$1.pid")" 2> /dev/null || true
  wait "$(cat "$work/$1.pid")" 2> /dev/null || true
  rm "$work/$1.pid"
}
cleanup() {
  status=$?
  for host in w1 w2 s1 s2 s3; do stop "$host" TERM; done
  [ "$status" = 0 ] || tail -n 10 "$work"/*.log >&2
  rm -rf "$work"
}
trap cleanup EXIT
trap 'exit 1' INT TERM

step() { printf '\n== %s\n' "$1"; }
retry() {
  for _ in $(seq 300); do
    "$@" 2> "$work/retry.log" && return
    sleep 0.1
  done
  echo "multi-node: gave up on: $*" >&2
  exit 1
}
start() { # start HOST ARGUMENT...
  host=$1
  shift
  : > "$work/$host.out"
  nsenter --net="/run/netns/$host" "$skiff" "$@" --name "$host" --data-dir "$work/$host" \
    > "$work/$host.out" 2>> "$work/$host.log" &
  echo $! > "$work/$host.pid"
  retry grep '^ready' "$work/$host.out"
}
server() { # server NUMBER [ARGUMENT...]
  number=$1
  shift
  start "s$number" server --listen "192.0.2.$number:6443" --peer-listen "192.0.2.$number:2380" \
    --kubeconfig "$work/s$number.kubeconfig" "$@"
}
call() { retry kubectl exec client -- timeout 2 wget -qO- http://web; }

step "A LAN with five hosts"
ip link add lan up type bridge
ip address add 192.0.2.254/24 dev lan
number=0
for host in s1 s2 s3 w1 w2; do
  number=$((number + 1))
  ip netns add "$host"
  ip link add "$host" up master lan type veth peer eth0 netns "$host"
  ip -n "$host" address add "192.0.2.$number/24" dev eth0
  ip -n "$host" link set eth0 up
  ip -n "$host" link set lo up
  echo "$host is 192.0.2.$number"
done

step "Three servers"
server 1
for number in 2 3; do
  token=$("$skiff" member add --data-dir "$work/s1" "s$number" "192.0.2.$number:2380")
  server "$number" --join "$token"
  "$skiff" member promote --data-dir "$work/s1" "s$number"
done

step "Two workers join by token"
"$skiff" token create --data-dir "$work/s1" --ttl 10m > "$work/token"
for host in w1 w2; do
  start "$host" node --server https://192.0.2.1:6443 --token "@$work/token" --stop-pods
done
kubectl get nodes -o wide

step "An image that only s3 has, a web server on w2, and a client on w1"
sh "$examples/make-image.sh" demo:v1 "$work/demo.tar"
"$skiff" image load --data-dir "$work/s3" "$work/demo.tar"
run() { # run NAME NODE SCRIPT
  kubectl run "$1" --image demo:v1 \
    --overrides "{\"spec\": {\"nodeName\": \"$2\", \"terminationGracePeriodSeconds\": 1}}" \
    -- sh -c "$3"
}
run web w2 'echo hello from w2 > /www/index.html; exec httpd -f -h /www'
run client w1 'exec sleep 3600'
kubectl expose pod web --port 80
kubectl wait --for condition=Ready pod/web pod/client
kubectl get pods -o wide
call

step "The leader is killed"
"$skiff" member lead --data-dir "$work/s2" s1
stop s1 KILL
call
server 1

step "The worker process of w2 is killed; its pod keeps serving"
stop w2 KILL
call
start w2 node --stop-pods

step "w2 is cut off for two seconds"
ip link set w2 nomaster
sleep 2
ip link set w2 master lan
call

step "Every server is restarted in turn, as for an upgrade"
for number in 1 2 3; do
  stop "s$number" TERM
  server "$number"
done
call
kubectl get pods -o wide
restarts=$(kubectl get pods -o 'jsonpath={.items[*].status.containerStatuses[*].restartCount}')
[ "$restarts" = "0 0" ]
echo "no pod was restarted"

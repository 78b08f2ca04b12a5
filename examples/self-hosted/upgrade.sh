#!/bin/sh
# Upgrades the servers of a cluster and then its workers, one machine at a time, from inside it.
#
#   sh upgrade.sh URL SHA256 [INSTALLED]
#
# INSTALLED is the program's path on each machine, where $(NODE) stands for the Node's name.
set -eu
url=$1
sha256=$2
installed=${3:-/usr/bin/skiff}
here=$(dirname "$0")

kubectl -n kube-system create configmap skiff-upgrade --from-file="$here/replace.sh" \
  --dry-run=client -o yaml | kubectl apply -f -

roll() { # roll ROLE OPERATOR SHA256
  sed -e "s|@ROLE@|$1|; s|@OPERATOR@|$2|; s|@SHA256@|$3|; s|@INSTALLED@|$installed|" \
    -e "s|@URL@|$(printf %s "$url" | sed 's/[\\&|]/\\&/g')|" "$here/daemonset.yaml" |
    kubectl apply -f -
  # The watch of `rollout status` ends when the server that it uses is restarted.
  for _ in $(seq 60); do
    kubectl -n kube-system rollout status "daemonset/skiff-upgrade-$1" --timeout=10s && return
    sleep 0.5
  done
  echo "upgrade: it has stopped; see kubectl -n kube-system logs -l upgrade=$1 -c replace" >&2
  exit 1
}

# A new DaemonSet starts on all nodes at once, so it is first created with nothing to do.
roll servers Exists none
roll servers Exists "$sha256"
roll workers DoesNotExist none
roll workers DoesNotExist "$sha256"
kubectl -n kube-system delete daemonset/skiff-upgrade-servers daemonset/skiff-upgrade-workers \
  configmap/skiff-upgrade

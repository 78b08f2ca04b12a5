#!/bin/sh
# Runs a command in a new network namespace that has only loopback, and so no route out.
#
#   sh tests/isolated.sh COMMAND [ARGUMENT...]
set -eu
unset http_proxy https_proxy all_proxy HTTP_PROXY HTTPS_PROXY ALL_PROXY
# Keeps servers and workers out of the machine's /var/log and /var/lib/kubelet.
export SKIFF_HOST_PATHS=private
if [ "$(id -u)" = 0 ]; then
  exec unshare --net sh -ec 'ip link set lo up; exec "$@"' sh "$@"
fi
# Without root, a user namespace lends the capability to bring loopback up.
exec unshare --user --map-current-user --keep-caps --net sh -ec \
  'ip link set lo up; exec setpriv --inh-caps=-all --ambient-caps=-all "$@"' sh "$@"

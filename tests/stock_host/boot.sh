#!/bin/sh
# Runs in the guest at each boot: configures eth0 and starts the agent.
#
# A guest without a network device gets a veth instead, because a host normally has a default route
# and pasta requires one. Its far end is the gateway, in the network namespace `outside`.
set -eu
modprobe -a virtio_pci virtio_console virtio_net
if [ ! -e /sys/class/net/eth0 ]; then
  ip netns add outside
  ip link add eth0 type veth peer name lan netns outside
  ip -n outside -batch - << 'COMMANDS'
address add 192.0.2.1/24 dev lan
link set lan up
link set lo up
COMMANDS
fi
ip -batch - << 'COMMANDS'
address add 192.0.2.10/24 dev eth0
link set eth0 up
route add default via 192.0.2.1
COMMANDS
# The agent's children must not keep the machine from shutting down.
systemd-run --quiet --no-block --unit=agent-process -p OOMPolicy=continue -p TimeoutStopSec=5 \
  -p StandardOutput=journal+console --setenv=HOME=/root python3 -B /payload/agent.py

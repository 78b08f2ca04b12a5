#!/bin/sh
# Runs the cases of rootless_v2_cases.py as an ordinary user, in the cgroups that systemd gives to
# users. boot.sh runs this script.
set -e
cd /sys/fs/cgroup
echo "+cpu +memory +pids" > cgroup.subtree_control
mkdir -p user/app.scope unit session /tmp/home
chown -R 1000:1000 user unit /tmp/home
cd /tmp/home

run_in() (
  echo 0 > "/sys/fs/cgroup/$1/cgroup.procs"
  exec env HOME=/tmp/home TMPDIR=/tmp/home SKIFF_ROOTLESS_NETWORK=host \
    PYTHONPATH=/run/source/tests:/run/source/bindings/python SKIFF_LIBRARY=/run/build/libskiff.so \
    setpriv --reuid 1000 --regid 1000 --clear-groups \
    /usr/bin/python3 -B /run/source/tests/linux/rootless_v2_cases.py "$2"
)
run_in user/app.scope Delegated # systemd-run --user --scope
run_in unit Delegated           # User= with Delegate=yes: Skiff starts in the delegated cgroup.
run_in session NotDelegated     # A login session.

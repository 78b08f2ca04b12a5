#!/bin/sh
# Runs the tests of real containers under a kernel that has every controller in cgroup v2, whatever
# this machine's own kernel has. boot.sh runs this script.
test=/run/build/runtime_test
filter=
for file in container exec_cgroup lost_record pids pod pod_cache process rights seccomp stop; do
  filter="$filter[#linux_${file}_test],"
done
# Catch2 3 renamed this option.
export NO_COLOUR=--use-colour=no
if "$test" --help | grep -q colour-mode; then NO_COLOUR=--colour-mode=none; fi
"$test" -# "$NO_COLOUR" "$filter"
code=$?
# This kernel cannot ID-map a tmpfs.
busybox insmod "/usr/lib/uml/modules/$(uname -r)/kernel/drivers/block/loop.ko"
mkdir /tmp/ext4
mke2fs -q -t ext4 /tmp/ext4.img 64M && mount -o loop /tmp/ext4.img /tmp/ext4
TMPDIR=/tmp/ext4 "$test" -# "$NO_COLOUR" "[#linux_users_test]" || code=1
# Once more inside a group that looks like a whole hierarchy, as a container's does: first with
# programs in its root, then with these moved away.
mkdir /sys/fs/cgroup/outer
echo $$ > /sys/fs/cgroup/outer/cgroup.procs
echo "+cpu +memory +pids" > /sys/fs/cgroup/cgroup.subtree_control
unshare -C -m sh -c 'umount /sys/fs/cgroup; mount -t cgroup2 cgroup2 /sys/fs/cgroup
  "$0" "$NO_COLOUR" RootWithProcessesOfItsOwnLosesLimitsNotPods || exit 1
  mkdir /sys/fs/cgroup/programs
  for pid in $(cat /sys/fs/cgroup/cgroup.procs); do
    echo $pid > /sys/fs/cgroup/programs/cgroup.procs 2> /dev/null
  done
  exec "$0" "$NO_COLOUR" MemoryLimitKillsAndSaysSo,CpuAndMemoryLimitsAreSet' "$test" || code=1
# As PID 1 of a container, Skiff moves the programs away itself.
mkdir /sys/fs/cgroup/container
unshare -p -f --mount-proc sh -c 'echo 0 > /sys/fs/cgroup/container/cgroup.procs
  exec unshare -C sh -c "$1" "$0"' "$test" 'umount /sys/fs/cgroup
  mount -t cgroup2 cgroup2 /sys/fs/cgroup
  exec "$0" "$NO_COLOUR" MemoryLimitKillsAndSaysSo,CpuAndMemoryLimitsAreSet' || code=1
exit $code

#!/bin/sh
# Process 1 of the emulated arm64 machine of arm64.py. Its root is the initramfs.
export PATH=/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin HOME=/root
if [ "${1:-}" != mounted ]; then
  # pivot_root(2) refuses the initramfs itself, but not a mount of it.
  busybox mount --bind / /mnt && cd /mnt && busybox mount --move . / &&
    exec busybox chroot . /init mounted
fi
busybox mount -t proc proc /proc
busybox mount -t sysfs sys /sys
busybox mount -t devtmpfs dev /dev
busybox mount -t cgroup2 -o nsdelegate cgroup2 /sys/fs/cgroup
busybox ip link set lo up
echo "machine: $(uname -m)"

check_seccomp() {
  sh /src/examples/make-image.sh busybox:v1 /image.tar
  skiff dev > /ready &
  until grep -q '^ready' /ready; do kill -0 $! && sleep 1 || return; done
  skiff image load /image.tar
  for profile in RuntimeDefault Unconfined; do
    name=$(echo $profile | tr '[:upper:]' '[:lower:]')
    skiff apply -f - << JOB
{apiVersion: batch/v1, kind: Job, metadata: {name: $name}, spec: {template: {spec: {
  restartPolicy: Never, securityContext: {seccompProfile: {type: $profile}},
  containers: [{name: main, image: "busybox:v1", command: [sh, -c,
    "grep Seccomp: /proc/self/status; busybox unshare -U true && echo allowed || echo denied"]}]}}}}
JOB
    skiff wait "job/$name" --for=condition=Complete --timeout=300s
    echo "$profile: $(skiff logs "job/$name" | xargs)"
  done
  kill $! && wait $!
}

sh /src/examples/quickstart.sh skiff
echo "quickstart: exit status $?"
check_seccomp
busybox poweroff -f

#!/bin/sh
# Runs a shell script as root under Debian's user-mode-linux, a kernel that is a program. That
# kernel has every controller in cgroup v2, which is mounted as systemd mounts it. Its root is this
# machine's, read-only, with a tmpfs at /tmp and /run. The source tree is at /run/source, and BUILD
# at /run/build. It exits with 0 if the script does, and with 77 if the kernel cannot run here.
#
#   boot.sh BUILD SCRIPT
set -u
source=$(realpath "$(dirname "$0")/../..")
build=$(realpath "$1")
kernel=$(command -v linux.uml) || {
  echo "SKIPPED: no user-mode-linux: pure cgroup v2 is NOT tested (apt-get install user-mode-linux)"
  exit 77
}
if [ "$(id -u)" != 0 ] || [ ! -x /bin/busybox ]; then
  echo "SKIPPED: needs root and /bin/busybox: pure cgroup v2 is NOT tested"
  exit 77
fi
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
cp "$2" "$scratch/script"
cat > "$scratch/init" << EOF
#!/bin/sh
export PATH=/bin:/usr/bin:/sbin:/usr/sbin TMPDIR=/tmp
mount -t proc proc /proc
mount -t sysfs sysfs /sys
mount -t cgroup2 -o nsdelegate,memory_recursiveprot cgroup2 /sys/fs/cgroup
mount -t tmpfs -o mode=755 tmpfs /run
mkdir /run/source /run/build /dev/pts
mount --bind "$source" /run/source
mount --bind "$build" /run/build
cp "$scratch/script" /run/script
mount -t tmpfs tmpfs /tmp
mount -t devpts devpts /dev/pts
ln -s /proc/self/fd/1 /dev/stdout
modules=/usr/lib/uml/modules/\$(uname -r)/kernel
for module in fs/overlayfs/overlay drivers/net/veth lib/crc-ccitt net/ipv6/ipv6 net/llc/llc \\
  net/802/stp net/bridge/bridge; do
  busybox insmod \$modules/\$module.ko
done
ip link set lo up
cd /tmp
echo "controllers: \$(cat /sys/fs/cgroup/cgroup.controllers)"
sh /run/script
echo "boot: exit code \$?"
busybox poweroff -f
EOF
chmod 755 "$scratch" "$scratch/init"
# Its memory is an unlinked file in TMPDIR, which is best in memory itself.
[ -w /dev/shm ] && export TMPDIR=/dev/shm
# Version 6.12 of this kernel panics in these tests when libuv uses io_uring.
timeout 380 "$kernel" mem=768M rootfstype=hostfs rootflags=/ ro init="$scratch/init" \
  sysctl.kernel.io_uring_disabled=2 con=null con0=fd:0,fd:1 quiet < /dev/null > "$scratch/log" 2>&1
cat "$scratch/log"
if ! grep -q '^controllers:' "$scratch/log"; then
  echo "SKIPPED: user-mode-linux does not start on this machine: pure cgroup v2 is NOT tested"
  exit 77
fi
grep -q '^boot: exit code 0' "$scratch/log"

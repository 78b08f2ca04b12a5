"""The guest's two disks: a cached Debian 12 root, and a payload that is made for each run."""

import hashlib
import pathlib
import tempfile

import roots
from roots import CACHE, ROOT, run

HERE = pathlib.Path(__file__).resolve().parent
# The kernel has its NVMe and ext4 drivers built in, and boots without an initramfs.
# tiny-initramfs is the cheapest way to satisfy the kernel package's dependency on one.
SYSTEM = ["linux-image-cloud-amd64", "tiny-initramfs", "systemd", "systemd-sysv", "udev", "kmod",
          "dbus-user-session", "libpam-systemd", "login", "netbase"]
TOOLS = ["busybox-static", "curl", "iproute2", "nfs-kernel-server", "passt", "procps", "python3",
         "python3-websocket", "uidmap"]
# Runs in a copy of the root. mmdebstrap gives a root the build machine's name and name servers.
CONFIGURE = """
useradd --prefix "$PWD" --uid 1000 --create-home --shell /bin/bash alice
echo alice:100000:65536 | tee etc/subuid > etc/subgid
echo stock > etc/hostname
printf '127.0.0.1 localhost\\n127.0.1.1 stock\\n' > etc/hosts
rm -f etc/resolv.conf
echo 'nameserver 192.0.2.1' > etc/resolv.conf
chroot . systemd-id128 new > etc/machine-id
chroot . systemctl --quiet disable nfs-server nfs-client.target nfs-blkmap rpcbind rpcbind.socket
mkdir payload
cat > etc/systemd/system/agent.service << 'UNIT'
[Unit]
Before=network-online.target
[Service]
Type=oneshot
RemainAfterExit=yes
StandardOutput=journal+console
ExecStart=mount -o ro /dev/nvme0n2 /payload
ExecStart=sh /payload/boot.sh
[Install]
WantedBy=multi-user.target network-online.target
UNIT
chroot . systemctl --quiet enable agent.service
"""


def make_ext4(tree, image, size):
    run("mke2fs", "-q", "-t", "ext4", "-E", "lazy_itable_init=0,lazy_journal_init=0", "-d", tree,
        image, size)


def root_disk(dependencies):
    """Returns the kernel and the image of a root that also has these packages."""
    root = roots.bootstrap("stock", sorted({*SYSTEM, *TOOLS, *dependencies}))
    image = root.with_name(f"{root.name}-{hashlib.sha256(CONFIGURE.encode()).hexdigest()[:8]}.ext4")
    if not image.exists():
        with tempfile.TemporaryDirectory(dir=CACHE) as scratch:
            tree, partial = pathlib.Path(scratch, "root"), pathlib.Path(scratch, "image")
            run("cp", "-a", root, tree)
            run("sh", "-ec", CONFIGURE, cwd=tree)
            make_ext4(tree, partial, "8G")
            partial.rename(image)
    return next(root.glob("boot/vmlinuz-*")), image


def payload_disk(scratch, files):
    """Returns an image with the agent, the examples, and `files` (name in the guest -> path)."""
    tree, image = scratch / "payload", scratch / "payload.ext4"
    (tree / "examples").mkdir(parents=True)
    run("cp", HERE / "agent.py", HERE / "boot.sh", HERE / "sandbox_steps.py", tree)
    run("cp", "-r", ROOT / "bindings/python/skiff", tree)
    run("cp", *filter(pathlib.Path.is_file, (ROOT / "examples").iterdir()), tree / "examples")
    run("sh", ROOT / "examples/make-image.sh", "box:v1", tree / "box.tar")
    for name, path in files.items():
        run("cp", path, tree / name)
    run("chmod", "-R", "a+rX", tree)
    make_ext4(tree, image, "2G")
    return image

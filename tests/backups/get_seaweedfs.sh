#!/bin/sh
# Usage: get_seaweedfs.sh DIR. Puts SeaweedFS from conda-forge at DIR/bin/weed.
# Needs curl, unzip and zstd.
set -eu
dir=$1
name=seaweedfs-4.18-hfc2019e_0
sum=9267bfd6eaa3b3c0fd8278f28cca98b8f63c8593b1ab02b309aad26043445288
[ -x "$dir/bin/weed" ] && exit 0
[ "$(uname -m)" = x86_64 ] || { echo "set WEED to SeaweedFS' program on this machine" >&2; exit 1; }
mkdir -p "$dir/partial"
curl --fail --silent --show-error --location --retry 3 --output "$dir/$name.conda" \
  "https://conda.anaconda.org/conda-forge/linux-64/$name.conda"
echo "$sum  $dir/$name.conda" | sha256sum --check --quiet
unzip -p "$dir/$name.conda" "pkg-$name.tar.zst" | zstd -d | tar -x -C "$dir/partial" bin/weed
mv "$dir/partial/bin" "$dir/bin"
rm -r "$dir/partial" "$dir/$name.conda"

#!/bin/sh
# Installs programs from pinned conda packages, unless PATH has them. Safe to repeat.
#
#   sh tests/clients/fetch_programs.sh LIST DIRECTORY
#
# A line of LIST has the program, the architecture, and the package's SHA-256 sum and address.
set -eu
mkdir -p "$2"
bin=$(cd "$2" && pwd)
scratch=$(mktemp -d "$bin/.fetch.XXXXXX")
trap 'rm -rf "$scratch"' EXIT

# Succeeds if the machine has a usable program of its own. The tests need kubectl 1.34.
# A `docker` may be Podman, and a `docker-compose` version 1, so the pinned ones are preferred.
is_on_path() {
  found=$(command -v "$1") && [ "$found" != "$bin/$1" ] || return 1
  case $1 in docker*) [ "$architecture" != "$(uname -m)" ] || return 1 ;; esac
  [ "$1" = kubectl ] || return 0
  minor=$(kubectl version --client -o json | sed -n 's/.*"minor": "\([0-9]*\).*/\1/p')
  [ "${minor:-0}" -ge 34 ]
}

# Unpacks the package with the sum $1 at the address $2 into the new directory $3.
unpack() {
  if command -v micromamba > /dev/null; then
    micromamba create --yes --quiet --no-rc --root-prefix "$3.root" --prefix "$3" "$2" >&2
    package=$(find "$3.root" -name "${2##*/}")
    verify "$1" "$2" "$package"
  else
    curl --fail --silent --show-error --location --retry 3 --output "$3.conda" "$2"
    verify "$1" "$2" "$3.conda"
    mkdir "$3"
    unzip -p "$3.conda" 'pkg-*.tar.zst' | tar --zstd --no-same-owner -xf - -C "$3"
  fi
}

verify() {
  [ "$(sha256sum < "$3")" = "$1  -" ] && return
  echo "fetch: $2 does not have the SHA-256 sum $1" >&2
  exit 1
}

while read -r program architecture sum address <&3; do
  stamp=$bin/.$program.$sum
  if { [ -e "$stamp" ] && [ -x "$bin/$program" ]; } || is_on_path "$program"; then
    continue
  fi
  if [ "$architecture" != "$(uname -m)" ]; then
    echo "fetch: no $program is pinned for $(uname -m); install it on PATH" >&2
    exit 1
  fi
  echo "fetch: installing ${address##*/}"
  unpack "$sum" "$address" "$scratch/$program"
  rm -f "$bin/.$program".*
  install -m 755 "$scratch/$program/bin/$program" "$bin/$program"
  touch "$stamp"
done 3< "$1"

#!/bin/sh
# Runs tests/host_program on the program and the library of a package. Needs root.
#
#   sh tests/dist/host_program.sh TARBALL_OR_DEB [TEST...]
set -eu
root=$(cd "$(dirname "$0")/../.." && pwd)
files=$(mktemp -d)
trap 'rm -rf "$files"' EXIT
case $1 in
  *.deb) dpkg-deb --extract "$1" "$files" ;;
  *) tar --extract --file "$1" -C "$files" ;;
esac
shift
c++ -std=c++20 -pthread -I "$root" "$root/tests/host_program/native_host.cc" -o "$files/native_host"
SKIFF_BINARY=$(find "$files" -path '*/bin/skiff') SKIFF_LIBRARY=$(find "$files" -name libskiff.so) \
  SKIFF_NATIVE_HOST=$files/native_host PYTHONPATH=$root/tests:$root/bindings/python \
  sh "$root/tests/isolated.sh" /usr/bin/python3 -B "$root/tests/host_program/hosts_test.py" -v "$@"

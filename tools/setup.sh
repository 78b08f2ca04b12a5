#!/bin/sh
# Installs the packages that are missing on Debian 12 or 13, then configures and builds Skiff in
# build/. On other systems it installs nothing, and names what is missing. Safe to repeat.
#
#   sh tools/setup.sh [TARGET...]     builds the targets (default: all)
#
# The targets `skiff` and `libskiff` need only tools/packages/product.txt. Any other target also
# gets the test tools and benchmark baselines of tools/packages/tests*.txt, except `wheel`, `dist`,
# `release` and their checks, which get the packaging tools. `stock_host` gets both, and QEMU.
# `site` gets the product's packages, Sphinx and Doxygen.
set -eu
cd "$(dirname "$0")/.."

lists=product
product_only=$(($# > 0))
for target in "$@"; do
  case $target in
    skiff | libskiff) ;;
    site) lists="$lists site" ;;
    wheel) lists="$lists wheel" ;;
    dist) lists="$lists wheel dist" ;;
    dist_check | dist_host_check) lists="$lists wheel dist dist-check" ;;
    release) lists="$lists wheel dist release" ;;
    release_check) lists="$lists wheel dist dist-check release release-check" ;;
    stock_host*) lists="$lists wheel dist stock-host" product_only=0 ;;
    *) product_only=0 ;;
  esac
done

install_with_apt() {
  test_lists="tools/packages/tests.txt tools/packages/tests-debian${system#debian }.txt"
  for_architecture="tools/packages/tests-$(dpkg --print-architecture).txt"
  [ ! -f "$for_architecture" ] || test_lists="$test_lists $for_architecture"
  files=$(printf 'tools/packages/%s.txt ' $lists)
  if [ "$product_only" = 1 ]; then
    sh tools/install_packages.sh $files
    # The tests stay configured where their packages are installed.
    [ -z "$(sh tools/install_packages.sh --missing $test_lists)" ] || tests=OFF
  else
    sh tools/install_packages.sh $files $test_lists
  fi
}

# CMake names the missing libraries.
check_programs() {
  missing=""
  for program in c++ cmake ninja pkg-config protoc python3; do
    command -v "$program" > /dev/null || missing="$missing $program"
  done
  if [ -n "$missing" ]; then
    echo "setup: these programs are missing:$missing" >&2
    echo "setup: install them, and the libraries that tools/packages/product.txt lists" >&2
    exit 1
  fi
  [ "$product_only" = 0 ] || tests=OFF
}

tests=ON
system=$(sed -nE 's/^(ID|VERSION_ID)="?([^"]*)"?$/\2/p' "${DPKG_ROOT:-}/etc/os-release" \
  2> /dev/null | sort -r | xargs)
case $system in
  "debian 12" | "debian 13") install_with_apt ;;
  *)
    echo "setup: this system (${system:-unknown}) is not Debian 12 or 13, so nothing is installed"
    check_programs
    ;;
esac

cmake -S . -B build -G Ninja -DCMAKE_BUILD_TYPE=Release -DSKIFF_TESTS=$tests \
  > build-configure.log 2>&1 || { cat build-configure.log; rm build-configure.log; exit 1; }
rm -f build-configure.log
ninja -C build "$@"

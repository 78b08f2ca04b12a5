#!/bin/sh
# Installs the Debian 12 packages that are missing, then configures and builds Skiff in build/.
# Safe to repeat.
#
#   sh tools/setup.sh [TARGET...]     builds the targets (default: all)
#
# The targets `skiff` and `libskiff` need only tools/packages/product.txt. Any other target also
# gets the test tools and benchmark baselines of tools/packages/tests*.txt, except `wheel`,
# `dist` and `dist_check`, which get the packaging tools. `stock_host` gets both, and QEMU.
set -eu
cd "$(dirname "$0")/.."

product_only=$(($# > 0))
for target in "$@"; do
  case $target in
    skiff | libskiff) ;;
    wheel) sh tools/install_packages.sh tools/packages/wheel.txt ;;
    dist) sh tools/install_packages.sh tools/packages/wheel.txt tools/packages/dist.txt ;;
    dist_check)
      sh tools/install_packages.sh tools/packages/wheel.txt tools/packages/dist*.txt
      ;;
    stock_host*)
      sh tools/install_packages.sh tools/packages/wheel.txt tools/packages/dist.txt \
        tools/packages/stock-host.txt
      product_only=0
      ;;
    *) product_only=0 ;;
  esac
done

test_lists="tools/packages/tests.txt"
for_architecture="tools/packages/tests-$(dpkg --print-architecture).txt"
[ ! -f "$for_architecture" ] || test_lists="$test_lists $for_architecture"

tests=ON
if [ "$product_only" = 1 ]; then
  sh tools/install_packages.sh tools/packages/product.txt
  # The tests stay configured where their packages are installed.
  [ -z "$(sh tools/install_packages.sh --missing $test_lists)" ] || tests=OFF
else
  sh tools/install_packages.sh tools/packages/product.txt $test_lists
fi

cmake -S . -B build -G Ninja -DCMAKE_BUILD_TYPE=Release -DSKIFF_TESTS=$tests \
  > build-configure.log 2>&1 || { cat build-configure.log; exit 1; }
rm -f build-configure.log
ninja -C build "$@"

#!/bin/sh
# Builds the Go and TypeScript packages, and runs their tests and examples without a route out.
#
#   sh tests/bindings/run_suite.sh BUILD [go|typescript]     default: both
set -eu
root=$(cd "$(dirname "$0")/../.." && pwd)
build=$(cd "$1" && pwd)
language=${2:-both}
export SKIFF_BINARY="${SKIFF_BINARY:-$build/skiff}"
isolated() { sh "$root/tests/isolated.sh" "$@"; }
need() { command -v "$1" > /dev/null || { echo "this suite needs $2 on PATH" >&2; exit 1; }; }

case $language in
  go | typescript | both) ;;
  *) echo "unknown language $language; give go or typescript" >&2; exit 2 ;;
esac

if [ "$language" != typescript ]; then
  need go "Go 1.26"
  cd "$root/bindings/go/example"
  # The example's module also runs the package's tests, so client-go is compiled only once.
  CGO_ENABLED=0 go test -count=1 -vet=off -exec "sh '$root/tests/isolated.sh'" \
    skiff.dev/skifftest .
fi

if [ "$language" != go ]; then
  need npm "Node.js 20 and npm"
  mkdir -p "$build/typescript"
  cd "$root/bindings/typescript"
  cp -R package.json package-lock.json tsconfig.json src test example "$build/typescript"
  cd "$build/typescript"
  npm ci --ignore-scripts
  isolated npm test
fi

#!/bin/sh
# Regenerates the API schema and the table of served resources from tools/api_tables/.
#
#   sh tools/regenerate.sh [DIR]   writes DIR/proto/k8s.io/ and DIR/resources.inc (DIR: src/api)
set -eu
tools=$(dirname "$0")
out=${1:-$tools/../src/api}

python3 -B "$tools/schema_from_tables.py" "$tools/api_tables" "$out/proto"
# Captured first, so that a failure of the generator leaves the old file in place.
resources=$(python3 -B "$tools/resources_from_tables.py" "$tools/api_tables")
printf '%s\n' "$resources" > "$out/resources.inc"

#!/bin/sh
# Installs the newest Python client, and kubectl and Helm in BUILD_DIRECTORY/tools/bin.
#
#   sh tests/clients/fetch.sh BUILD_DIRECTORY
set -u
here=$(dirname "$0")
status=0
PYTHONPATH="$here/.." python3 -B "$here/python_client_test.py" \
  --newest "$1/newest-python-client" --fetch || status=1
sh "$here/fetch_programs.sh" "$here/programs.txt" "$1/tools/bin" || status=1
exit "$status"

#!/bin/sh
# Installs the clients that the tests of this folder would otherwise download.
#
#   sh tests/clients/fetch.sh BUILD_DIRECTORY
set -u
here=$(dirname "$0")
status=0
python3 -B "$here/python_client_test.py" --newest "$1/newest-python-client" --fetch || status=1
/usr/bin/python3 -B "$here/helm_test.py" "$1/helm" --fetch || status=1
exit "$status"

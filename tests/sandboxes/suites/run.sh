#!/bin/sh
# Installs inspect-ai and langchain-tests in a virtual environment, and then runs their sandbox
# suites in a network namespace that has only loopback. Needs root.
#
#   sh tests/sandboxes/suites/run.sh ENVIRONMENT_DIRECTORY [PYTEST_ARGUMENT...]
set -eu
here=$(cd "$(dirname "$0")" && pwd)
root=$here/../../..
environment=$1
shift
[ -x "$environment/bin/python" ] || python3 -m venv "$environment"
"$environment/bin/python" -m pip install --quiet -r "$here/requirements.txt"
export PYTHONPYCACHEPREFIX="$environment/pycache"
PYTHONPATH=$root/tests:$root/bindings/python exec sh "$root/tests/isolated.sh" \
  "$environment/bin/python" -m pytest -p no:cacheprovider -c /dev/null --rootdir "$here" \
  --asyncio-mode=auto -o asyncio_default_fixture_loop_scope=function -rsx \
  "$here/inspect_suite.py" "$here/langchain_suite.py" "$@"

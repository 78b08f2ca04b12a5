# The audit log. Needs no root.
skiff_script_tests(audit ENVIRONMENT_MODIFICATION
  "PYTHONPATH=set:${CMAKE_CURRENT_SOURCE_DIR}/workers")

# Secrets encrypted in the embedded store. Needs no root.
skiff_script_tests(encryption ENVIRONMENT_MODIFICATION
  "PYTHONPATH=set:${CMAKE_CURRENT_SOURCE_DIR}/workers")

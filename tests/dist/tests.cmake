# packages.py is the target dist_check; these tests need no package.
skiff_script_tests(dist SKIP_RETURN_CODE 77)
set_property(TEST dist/tools_test APPEND PROPERTY ENVIRONMENT
  PYTHONPATH=${CMAKE_SOURCE_DIR}/tools/dist)

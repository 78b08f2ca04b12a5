# Services that sleep and wake, with real pods in network namespaces. Needs root.
skiff_script_tests(sleep SKIP_RETURN_CODE 77 TIMEOUT 400)

# The two-machine test with 500 cycles for each protocol instead of a few: `ninja sleep_cycles`.
add_custom_target(sleep_cycles DEPENDS skiff USES_TERMINAL
  COMMAND ${CMAKE_COMMAND} -E env SKIFF_BINARY=$<TARGET_FILE:skiff> SKIFF_SLEEP_CYCLES=500
    PYTHONPATH=${CMAKE_SOURCE_DIR}/tests sh ${CMAKE_SOURCE_DIR}/tests/isolated.sh
    /usr/bin/python3 -B ${CMAKE_CURRENT_LIST_DIR}/machines_test.py)

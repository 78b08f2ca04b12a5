# The results of Jobs through kills, restarts and reboots of their back end. Needs root.
if(NOT SKIFF_SANITIZE)  # The interpreter would have to load the sanitizer's library first.
  skiff_script_tests(job_results SKIP_RETURN_CODE 77 TIMEOUT 600
    ENVIRONMENT_MODIFICATION SKIFF_LIBRARY=set:$<TARGET_FILE:libskiff>)
endif()
add_custom_target(job_kills_long DEPENDS libskiff USES_TERMINAL
  COMMAND ${CMAKE_COMMAND} -E env SKIFF_LIBRARY=$<TARGET_FILE:libskiff> SKIFF_TEST_JOBS=500
    PYTHONPATH=${CMAKE_SOURCE_DIR}/tests:${CMAKE_SOURCE_DIR}/bindings/python
    /usr/bin/python3 -B ${CMAKE_CURRENT_LIST_DIR}/random_kills_test.py)

# The files of Jobs on several machines, in a bucket and in backups. Needs root.
if(NOT SKIFF_SANITIZE)  # The interpreter would have to load the sanitizer's library first.
  skiff_script_tests(files SKIP_RETURN_CODE 77 TIMEOUT 600
    ENVIRONMENT_MODIFICATION SKIFF_LIBRARY=set:$<TARGET_FILE:libskiff>)
endif()
# These download SeaweedFS and build the last release, so they are targets.
foreach(suite sweep upgrade)
  add_custom_target(files_${suite}_suite DEPENDS skiff libskiff USES_TERMINAL VERBATIM
    COMMAND sh ${CMAKE_CURRENT_LIST_DIR}/run_suite.sh ${suite} ${CMAKE_BINARY_DIR})
endforeach()

# Backups to a directory, and restores. Needs root.
skiff_script_tests(backups SKIP_RETURN_CODE 77 TIMEOUT 400)
# The same against SeaweedFS, which is downloaded, so it is a target.
add_custom_target(backups_s3 DEPENDS skiff USES_TERMINAL
  COMMAND sh ${CMAKE_CURRENT_LIST_DIR}/run_s3.sh ${CMAKE_BINARY_DIR})

# Dockerfile builds, through the library and the program. They run real containers and need root.
skiff_script_tests(dockerfile SKIP_RETURN_CODE 77 TIMEOUT 300)
# The same cases with buildah, which is downloaded, so it is a target.
add_custom_target(dockerfile_comparison DEPENDS skiff USES_TERMINAL
  COMMAND sh ${CMAKE_CURRENT_LIST_DIR}/run_comparison.sh ${CMAKE_BINARY_DIR})

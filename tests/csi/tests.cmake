# CSI volumes, Bidirectional mounts and enforced claim sizes, in real containers. Needs root.
skiff_script_tests(csi SKIP_RETURN_CODE 77)
# csi-sanity and Kubernetes' storage specs, with the standard sidecars. It compiles Go programs.
add_custom_target(csi_suite DEPENDS skiff USES_TERMINAL
  COMMAND ${CMAKE_COMMAND} -E env SKIFF_BINARY=$<TARGET_FILE:skiff>
          PYTHONPATH=${CMAKE_CURRENT_SOURCE_DIR}:${CMAKE_CURRENT_SOURCE_DIR}/conformance
          /usr/bin/python3 -B ${CMAKE_CURRENT_LIST_DIR}/suite.py ${CMAKE_BINARY_DIR}/conformance)

# Kubernetes' own end-to-end tests: half an hour, and a gigabyte of Go. No part of the suite.
set(conformance ${CMAKE_COMMAND} -E env SKIFF_BINARY=$<TARGET_FILE:skiff>
  python3 -B ${CMAKE_CURRENT_LIST_DIR}/conformance.py ${CMAKE_BINARY_DIR}/conformance)
add_custom_target(conformance DEPENDS skiff USES_TERMINAL COMMAND ${conformance})
add_custom_target(conformance_two_hosts DEPENDS skiff USES_TERMINAL
  COMMAND ${conformance} --two-hosts)
add_custom_target(conformance_netpol DEPENDS skiff USES_TERMINAL
  COMMAND ${conformance} --two-hosts --netpol)
add_custom_target(conformance_etcd DEPENDS skiff USES_TERMINAL COMMAND ${conformance} --etcd)

# Servers and workers with real pods, as hosts in network namespaces. Needs root. One case waits the
# 50 seconds after which a silent node counts as dead.
skiff_script_tests(multinode SKIP_RETURN_CODE 77 TIMEOUT 400)

# The kubectl tests of streams again, with the pods on a worker instead of inside the server.
foreach(file attach_test exec_test logs_test port_forward_test proxy_test)
  add_test(NAME multinode/kubectl_${file} COMMAND /usr/bin/python3 -B ${file}.py
    WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/kubectl)
  set_tests_properties(multinode/kubectl_${file} PROPERTIES TIMEOUT ${SKIFF_TEST_TIMEOUT}
    SKIP_RETURN_CODE 77 ENVIRONMENT "SKIFF_BINARY=$<TARGET_FILE:skiff>;SKIFF_TEST_ON_WORKER=1")
endforeach()

add_test(NAME examples/multi_node COMMAND sh ${CMAKE_SOURCE_DIR}/tests/examples/says.sh --root
  "no pod was restarted" sh ${CMAKE_SOURCE_DIR}/examples/multi-node.sh $<TARGET_FILE:skiff>)
set_tests_properties(examples/multi_node PROPERTIES TIMEOUT 180 SKIP_RETURN_CODE 77)

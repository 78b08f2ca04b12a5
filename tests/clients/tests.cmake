# Clients that others wrote, against `skiff dev` as a process. Where a client is not installed its
# entry is skipped, and says what is missing.
function(skiff_client_test name interpreter script)
  add_test(NAME clients/${name}
    COMMAND ${interpreter} -B ${CMAKE_CURRENT_LIST_DIR}/${script} ${ARGN}
    WORKING_DIRECTORY ${CMAKE_BINARY_DIR})
  set_tests_properties(clients/${name} PROPERTIES TIMEOUT 300 SKIP_RETURN_CODE 77
    ENVIRONMENT "SKIFF_BINARY=$<TARGET_FILE:skiff>")
endfunction()

if(NOT SKIFF_SANITIZE)
  skiff_client_test(kubectl_test /usr/bin/python3 kubectl_test.py)
  set_tests_properties(clients/kubectl_test PROPERTIES PROCESSORS 2)
  skiff_client_test(baseline_test /usr/bin/python3 baseline_test.py)
  skiff_client_test(answers_test /usr/bin/python3 answers_test.py)
  skiff_client_test(aggregation_test /usr/bin/python3 aggregation_test.py)
  skiff_client_test(helm_test /usr/bin/python3 helm_test.py)
  skiff_client_test(plain_manifests_test /usr/bin/python3 plain_manifests_test.py)
  skiff_client_test(fetch_programs_test /usr/bin/python3 fetch_programs_test.py)
  skiff_client_test(python_client_test /usr/bin/python3 python_client_test.py)
  # Whichever Python has a pip.
  skiff_client_test(newest_python_client_test python3 python_client_test.py
    --newest ${CMAKE_BINARY_DIR}/newest-python-client)
endif()

# Those of other languages need a toolchain each and long downloads, so they are no part of the
# suite: `ninja foreign_clients` runs them all.
add_custom_target(foreign_clients DEPENDS skiff USES_TERMINAL
  COMMAND ${CMAKE_COMMAND} -E env SKIFF_BINARY=$<TARGET_FILE:skiff>
    PYTHONPATH=${CMAKE_CURRENT_SOURCE_DIR}
    python3 -B ${CMAKE_CURRENT_LIST_DIR}/foreign_clients.py ${CMAKE_BINARY_DIR}/foreign-clients)

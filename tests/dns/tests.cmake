# Network options and cluster DNS, through the real program.
skiff_script_tests(dns SKIP_RETURN_CODE 77)

# The server alone, on loopback sockets, for server_test.py.
add_executable(dns_test_server ${CMAKE_CURRENT_LIST_DIR}/dns_test_server.cc)
target_compile_options(dns_test_server PRIVATE ${SKIFF_WARNINGS})
target_link_libraries(dns_test_server PRIVATE skiff_dns skiff_apiserver)
skiff_use_pch(dns_test_server)
set_property(TEST dns/server_test APPEND PROPERTY ENVIRONMENT
  "SKIFF_DNS_TEST_SERVER=$<TARGET_FILE:dns_test_server>")

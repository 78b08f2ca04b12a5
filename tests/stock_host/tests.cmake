# The .deb on an emulated Debian machine; see README.md. No part of CI.
set(stock_host_deb ${CMAKE_BINARY_DIR}/stock_host_files/skiff.deb)
file(GLOB stock_host_packaging ${CMAKE_SOURCE_DIR}/tools/dist/*.py
  ${CMAKE_SOURCE_DIR}/tools/dist/files/*)
add_custom_command(OUTPUT ${stock_host_deb}
  COMMAND /usr/bin/python3 -B ${CMAKE_SOURCE_DIR}/tools/dist/make_dist.py ${CMAKE_BINARY_DIR}
    ${PROJECT_VERSION} --only-deb ${stock_host_deb}
  DEPENDS skiff libskiff libskiff_static ${stock_host_packaging} VERBATIM)
add_custom_target(stock_host_deb DEPENDS ${stock_host_deb})

set(stock_host_path ${CMAKE_SOURCE_DIR}/tests/dist:${CMAKE_SOURCE_DIR}/tools/dist)
add_custom_target(stock_host USES_TERMINAL VERBATIM
  COMMAND ${CMAKE_COMMAND} -E env PYTHONPATH=${stock_host_path}
    /usr/bin/python3 -B ${CMAKE_CURRENT_LIST_DIR}/suite.py ${CMAKE_BINARY_DIR})
add_custom_target(stock_host_conformance USES_TERMINAL VERBATIM
  COMMAND ${CMAKE_COMMAND} -E env
    PYTHONPATH=${stock_host_path}:${CMAKE_SOURCE_DIR}/tests/conformance
    /usr/bin/python3 -B ${CMAKE_CURRENT_LIST_DIR}/node_conformance.py ${CMAKE_BINARY_DIR})
add_dependencies(stock_host stock_host_deb)
add_dependencies(stock_host_conformance stock_host_deb)

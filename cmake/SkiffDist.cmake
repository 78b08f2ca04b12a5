# `ninja -C build dist` makes every package in build/dist/, and `dist_check` tests each of them in
# a minimal Debian root. See docs/install.md.
add_custom_target(dist
  COMMAND /usr/bin/python3 -B ${CMAKE_SOURCE_DIR}/tools/dist/make_dist.py ${CMAKE_BINARY_DIR}
    ${PROJECT_VERSION}
  USES_TERMINAL VERBATIM)
add_dependencies(dist skiff libskiff libskiff_static)

add_custom_target(dist_check
  COMMAND /usr/bin/python3 -B ${CMAKE_SOURCE_DIR}/tests/dist/roots.py ${CMAKE_BINARY_DIR}
  COMMAND ${CMAKE_COMMAND} -E env SKIFF_BUILD_DIR=${CMAKE_BINARY_DIR}
    /usr/bin/python3 -B ${CMAKE_SOURCE_DIR}/tests/dist/packages.py -v
  USES_TERMINAL VERBATIM)
add_dependencies(dist_check dist)

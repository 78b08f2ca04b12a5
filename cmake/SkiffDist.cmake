# `ninja -C build dist` makes every package for this machine's architecture in build/dist/, and
# `dist_check` tests each of them in minimal Debian roots. `release` adds the packages for arm64,
# and `release_check` tests those under emulation too. See docs/install.md.
set(make_dist /usr/bin/python3 -B ${CMAKE_SOURCE_DIR}/tools/dist/make_dist.py ${CMAKE_BINARY_DIR}
  ${PROJECT_VERSION})
add_custom_target(dist COMMAND ${make_dist} USES_TERMINAL VERBATIM)
add_dependencies(dist skiff libskiff libskiff_static)

add_custom_target(release COMMAND ${make_dist} --machine aarch64 --require-sources
  USES_TERMINAL VERBATIM)
add_dependencies(release dist)

set(dist_tests ${CMAKE_SOURCE_DIR}/tests/dist)
set(run_dist_test ${CMAKE_COMMAND} -E env SKIFF_BUILD_DIR=${CMAKE_BINARY_DIR}
  PYTHONPATH=${CMAKE_SOURCE_DIR}/tools/dist /usr/bin/python3 -B)
# Runs tests/host_program on the program and the library of the tarball. It needs no Debian root.
add_custom_target(dist_host_check
  COMMAND sh ${dist_tests}/host_program.sh
    ${CMAKE_BINARY_DIR}/dist/skiff-${PROJECT_VERSION}-linux-${CMAKE_SYSTEM_PROCESSOR}.tar.gz
  USES_TERMINAL VERBATIM)
add_dependencies(dist_host_check dist)

add_custom_target(dist_check
  COMMAND ${run_dist_test} ${dist_tests}/roots.py ${CMAKE_BINARY_DIR}
  COMMAND ${run_dist_test} ${dist_tests}/packages.py -v
  COMMAND ${run_dist_test} ${dist_tests}/other_systems.py -v
  USES_TERMINAL VERBATIM)
add_dependencies(dist_check dist dist_host_check)

add_custom_target(release_check COMMAND ${run_dist_test} ${dist_tests}/arm64.py -v
  USES_TERMINAL VERBATIM)
add_dependencies(release_check release dist_check)

# `ninja -C build site` makes the manual and the references in build/site/.
add_custom_target(site
  COMMAND /usr/bin/python3 -B ${CMAKE_SOURCE_DIR}/tools/site/build_site.py ${CMAKE_BINARY_DIR}
  USES_TERMINAL VERBATIM)
add_dependencies(site libskiff)

# `ninja -C build wheel` makes the Python wheel in build/dist/.
add_custom_target(wheel
  COMMAND /usr/bin/python3 -B ${CMAKE_SOURCE_DIR}/tools/make_wheel.py ${CMAKE_BINARY_DIR}
  USES_TERMINAL VERBATIM)
add_dependencies(wheel skiff libskiff)

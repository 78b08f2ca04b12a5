skiff_room(sdk
  DIRS egress files images jobs objects pods ports queues remote sandboxes serve sessions shim
    transport waits
  DEPS skiff_apiserver skiff_loops skiff_node)
target_include_directories(skiff_sdk PUBLIC ${CMAKE_SOURCE_DIR}/include)

# The programs that run the cells of a session in a sandbox become string constants.
foreach(language py sh)
  file(READ sessions/driver.${language} driver_${language})
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS sessions/driver.${language})
endforeach()
configure_file(sessions/drivers.h.in generated/session_drivers.h @ONLY)
target_include_directories(skiff_sdk PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/generated)

skiff_room(sdk DIRS egress files images jobs objects pods queues remote sandboxes transport waits
  DEPS skiff_apiserver skiff_loops skiff_node)
target_include_directories(skiff_sdk PUBLIC ${CMAKE_SOURCE_DIR}/include)

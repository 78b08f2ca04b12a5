skiff_room(options DEPS skiff_config)
target_include_directories(skiff_options PUBLIC ${CMAKE_SOURCE_DIR}/include)

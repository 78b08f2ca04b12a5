skiff_room(cluster DEPS skiff_node skiff_apiserver skiff_controllers skiff_scheduler skiff_network
  skiff_runtime skiff_store skiff_dns)
target_include_directories(skiff_cluster PUBLIC ${CMAKE_SOURCE_DIR}/include)

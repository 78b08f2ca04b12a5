skiff_room(cluster DEPS skiff_worker skiff_apiserver skiff_controllers skiff_scheduler skiff_store)
target_include_directories(skiff_cluster PUBLIC ${CMAKE_SOURCE_DIR}/include)

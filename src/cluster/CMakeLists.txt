skiff_room(cluster
  DIRS control_plane extensions harness membership nodes objects operations/backups
    operations/manifests recovery serving workers workloads
  DEPS skiff_worker skiff_apiserver skiff_controllers skiff_scheduler skiff_store skiff_streaming)
target_include_directories(skiff_cluster PUBLIC ${CMAKE_SOURCE_DIR}/include)

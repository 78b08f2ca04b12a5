skiff_room(server DIRS components control_plane credentials membership serving workers
  DEPS skiff_worker skiff_images skiff_apiserver skiff_controllers skiff_scheduler skiff_store)

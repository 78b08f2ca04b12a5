skiff_room(docker_daemon DEPS
  skiff_docker_containers
  skiff_docker_images
  skiff_docker_system
)

skiff_room(docker_daemon DEPS
  skiff_docker_containers
  skiff_docker_files
  skiff_docker_build
  skiff_docker_images
  skiff_docker_networks
  skiff_docker_ports
  skiff_docker_system
  skiff_docker_volumes
)

skiff_room(docker_system DEPS skiff_docker_images)
target_compile_definitions(skiff_docker_system PRIVATE SKIFF_VERSION="${PROJECT_VERSION}")

# One target for each folder, from the bottom up.
add_subdirectory(http)
add_subdirectory(core)
add_subdirectory(images)
add_subdirectory(containers)
add_subdirectory(system)
add_subdirectory(daemon)

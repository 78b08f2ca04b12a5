file(GLOB sources CONFIGURE_DEPENDS *.cc compose/*.cc)
# The fuzzer links the part of `skiff compose` that needs no cluster.
set(needs_cluster "/compose/(compose|deployed_project|image_build|removal|separation)\\.cc$")
file(GLOB compose_sources CONFIGURE_DEPENDS compose/*.cc)
list(FILTER compose_sources EXCLUDE REGEX ${needs_cluster})
list(REMOVE_ITEM sources ${compose_sources})
add_library(skiff_compose STATIC ${compose_sources})
target_compile_options(skiff_compose PRIVATE ${SKIFF_WARNINGS})
target_link_libraries(skiff_compose PUBLIC skiff_api OpenSSL::Crypto)
skiff_use_pch(skiff_compose)
skiff_unity(skiff_compose)

add_executable(skiff ${sources})
target_compile_options(skiff PRIVATE ${SKIFF_WARNINGS})
target_compile_definitions(skiff PRIVATE SKIFF_VERSION="${PROJECT_VERSION}")
target_link_libraries(skiff PRIVATE skiff_allocator skiff_cluster skiff_compose
  skiff_dashboard skiff_http skiff_options)
skiff_use_pch(skiff)
skiff_unity(skiff)

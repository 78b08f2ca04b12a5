// Lets several files that protoc has generated share a translation unit. CMake defines
// SKIFF_PROTO_FILE anew for each.
#pragma once

#define SKIFF_PROTO_JOIN(name, file) name##_##file
#define SKIFF_PROTO_UNIQUE(name, file) SKIFF_PROTO_JOIN(name, file)
#define schemas SKIFF_PROTO_UNIQUE(schemas, SKIFF_PROTO_FILE)
#define file_default_instances SKIFF_PROTO_UNIQUE(file_default_instances, SKIFF_PROTO_FILE)

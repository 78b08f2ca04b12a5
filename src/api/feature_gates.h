// Kubernetes' feature gates, which are fixed at their defaults. As in Kubernetes, a field behind a
// disabled gate is accepted and not stored.
//
// Threads: any.
#pragma once

#include "google/protobuf/message.h"

namespace skiff::api {

bool IsDisabledField(const google::protobuf::FieldDescriptor& field);

// Clears the fields behind disabled gates, at any depth.
void DropDisabledFields(google::protobuf::Message* object);

}  // namespace skiff::api

// Lets stored pods and nodes share the parts that are equal among most of them, such as the
// ServiceAccount volume, tolerations, resources and conditions. They are about half of a pod.
//
// Threads: any. Each thread remembers a bounded number of the parts that it has seen last.
#pragma once

#include "api/object.h"

namespace skiff::api {

// Like Object::Make. Readers cannot tell the difference, and Object::Copy makes a deep copy. Small
// ConfigMaps, Secrets and Events, which the control plane seldom reads, get a packed copy instead.
ObjectPtr MakeWithSharedParts(MessagePtr message);

}  // namespace skiff::api

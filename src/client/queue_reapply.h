// Keeps a Job running when its manifest is applied again. The manifest of a queued Job says
// `suspend: true`, which the queue has changed by then. Each way of applying has a function here
// that tells the repeated value from a request to suspend the Job.
//
// Threads: any; the functions are pure, and ignore all objects but queued Jobs.
#pragma once

#include <string>

#include "api/json_value.h"
#include "api/object.h"

namespace skiff::client {

// For a three-way merge of a Job. `last` is the manifest that was applied before, if any.
void KeepAdmissionInPatch(const api::JsonValue& last, const api::JsonValue& live,
                          api::JsonValue* patch);

// For a server-side apply by the field manager `manager`.
void KeepAdmissionInApply(const api::Object& live, const std::string& manager,
                          api::JsonValue* config);

// For an update or patch, before its field owners are recorded.
void KeepAdmissionInUpdate(const google::protobuf::Message& old, const std::string& manager,
                           google::protobuf::Message* now);

}  // namespace skiff::client

// The admission plugin NodeDeclaredFeatures. It covers the pods that Skiff's scheduler does not
// place: those with spec.nodeName, and those that another scheduler binds.
//
// Threads: any.
#pragma once

#include "apiserver/admission/admission.h"

namespace skiff::apiserver {

// Rejects a new pod or a Binding if the node exists and lacks a feature that the pod needs.
absl::Status CheckDeclaredFeatures(const AdmissionRequest& request,
                                   const google::protobuf::Message* object);

}  // namespace skiff::apiserver

// The part of NodeRestriction that limits the Secrets which a node may create to the outputs of its
// own pods (client/run_protocol.h).
#pragma once

#include <string>

#include "apiserver/admission/admission.h"

namespace skiff::apiserver {

// Returns why the node may not do this write of a Secret, or "".
std::string CheckRunOutputSecret(const AdmissionRequest& request, const std::string& node,
                                 const google::protobuf::Message* object);

}  // namespace skiff::apiserver

// The NodeRestriction admission plugin. A node may change only its own Node and Lease and the
// status of its own pods, delete or evict only its own pods, and request only tokens that are bound
// to its own pods. Writes of other users pass unchanged.
//
// Threads: any.
#pragma once

#include "apiserver/admission/admission.h"

namespace skiff::apiserver {

AdmissionPlugin NodeRestriction();

}  // namespace skiff::apiserver

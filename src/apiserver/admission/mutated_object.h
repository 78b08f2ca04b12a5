// Writes what a mutating webhook or policy made of an object back into the request's object.
//
// Threads: any.
#pragma once

#include "absl/status/statusor.h"
#include "apiserver/admission/seen_request.h"

namespace skiff::apiserver {

// Whether a conversion webhook must be called first, which makes the current plan void.
bool AwaitsConversion(const AdmissionRequest& request);

// `mutated` replaces seen.object(), which is `object` in the matched version. It is defaulted and
// converted back. Returns whether `object` changed, or AwaitWebhooks().
absl::StatusOr<bool> TakeMutated(const AdmissionRequest& request, const SeenRequest& seen,
                                 api::MessagePtr mutated, google::protobuf::Message* object);

}  // namespace skiff::apiserver

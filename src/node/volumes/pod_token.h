// Tokens by which a pod calls the API, as its volumes ask for them: what is asked of the API, and
// when it is asked again. Pure.
#pragma once

#include <string>

#include "absl/time/time.h"
#include "client/client.h"

namespace skiff::node {

// What such a token goes by among a pod's References: its audience and how long it is to last.
std::string TokenReference(const corev1::ServiceAccountTokenProjection& wanted);
bool IsTokenReference(absl::string_view reference);

// The write whose answer is a TokenRequest with the token, bound to the pod.
client::Write RequestForToken(const api::Object& pod, const std::string& reference);

// When the next one is to take its place: after four fifths of its time, or a day.
absl::Time TokenRenewal(const api::Object& answer);

}  // namespace skiff::node

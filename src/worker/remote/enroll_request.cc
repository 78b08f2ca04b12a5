#include "worker/remote/enroll_request.h"

#include "absl/strings/str_cat.h"
#include "api/validation/addresses.h"
#include "api/validation/names.h"
#include "apiserver/auth/node_identity.h"

namespace skiff::worker {

absl::Status CheckEnrollRequest(const client::EnrollRequest& request) {
  // The name is also the value of the label kubernetes.io/hostname.
  if (!api::CheckDns1123Subdomain(request.name).empty() ||
      !api::CheckLabelValue(request.name).empty()) {
    return absl::InvalidArgumentError(absl::StrCat(
        "the node name \"", request.name, "\" is invalid: choose a name of at most 63 lower-case ",
        "letters, digits, '-' and '.' that starts and ends with a letter or digit"));
  }
  const auto address = api::IpAddress::ParseLoosely(request.address);
  if (!address || address->ToString() != request.address || request.address == "0.0.0.0" ||
      request.address == "::") {
    return absl::InvalidArgumentError(absl::StrCat(
        "the node IP \"", request.address, "\" is invalid: give an IP address of this machine"));
  }
  for (const auto& [key, value] : request.labels) {
    std::vector<std::string> faults = api::CheckQualifiedName(key);
    if (faults.empty()) faults = api::CheckLabelValue(value);
    if (faults.empty() && !apiserver::NodeMaySetLabel(key)) {
      faults = {"a node may not set it on itself; use `kubectl label node` after the join"};
    }
    if (!faults.empty()) {
      return absl::InvalidArgumentError(
          absl::StrCat("the node label \"", key, "=", value, "\" is invalid: ", faults.front()));
    }
  }
  return absl::OkStatus();
}

}  // namespace skiff::worker

#include <algorithm>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "api/pod_resources.h"
#include "api/validation/kinds.h"
#include "api/validation/names.h"

namespace skiff::api {
namespace {

constexpr absl::string_view kHugePages = "hugepages-";

bool IsHugePages(absl::string_view name) { return absl::StartsWith(name, kHugePages); }

// A resource of a domain other than Kubernetes' own: "example.com/gpu".
bool IsExtended(absl::string_view name) {
  return !IsNativeResource(name) && !absl::StartsWith(name, "requests.");
}

void CheckAmount(const std::string& name, const QuantityProto& amount, const Path& path,
                 ErrorList* errors) {
  const absl::StatusOr<Quantity> quantity = Quantity::FromProto(amount);
  if (!quantity.ok()) {
    errors->Invalid(path, amount.string(), std::string(quantity.status().message()));
    return;
  }
  if (quantity->Sign() < 0) {
    errors->Invalid(path, amount.string(), "must be greater than or equal to 0");
  }
  const bool whole = Quantity::FromInt(quantity->Value()) == *quantity;
  if (IsExtended(name) && !whole) errors->Invalid(path, amount.string(), "must be an integer");
}

// A number of pages of the size that the name tells.
void CheckHugePages(const std::string& name, const QuantityProto& amount, const Path& path,
                    ErrorList* errors) {
  const absl::StatusOr<Quantity> quantity = Quantity::FromProto(amount);
  const absl::StatusOr<Quantity> page = Quantity::Parse(absl::StripPrefix(name, kHugePages));
  if (!quantity.ok()) return;
  if (page.ok() && page->Value() > 0 && quantity->Value() % page->Value() == 0) return;
  errors->Invalid(
      path, quantity->ToString(),
      absl::StrCat(quantity->ToString(), " is not positive integer multiple of ", name));
}

using ResourceNameCheck = void (*)(const std::string& name, const Path& path, ErrorList* errors);

void CheckOne(const std::string& name, const QuantityProto& amount, ResourceNameCheck check_name,
              const Path& path, ErrorList* errors) {
  check_name(name, path, errors);
  CheckAmount(name, amount, path, errors);
  if (IsHugePages(name)) CheckHugePages(name, amount, path, errors);
}

template <typename Predicate>
bool AnyName(const ResourceList& list, Predicate fits) {
  return std::any_of(list.begin(), list.end(),
                     [&fits](const auto& entry) { return fits(entry.first); });
}

void CheckPodResourceName(const std::string& name, const Path& path, ErrorList* errors) {
  if (name == "cpu" || name == "memory" || IsHugePages(name)) return;
  const size_t known = errors->size();
  CheckContainerResourceName(name, path, errors);
  if (errors->size() == known) errors->NotSupported(path, name, {"cpu", "hugepages-", "memory"});
}

void CheckRequirements(const corev1::ResourceRequirements& resources, ResourceNameCheck check_name,
                       const Path& path, ErrorList* errors) {
  const Path limits = path / "limits";
  const Path requests = path / "requests";
  for (const auto& [name, amount] : resources.limits()) {
    CheckOne(name, amount, check_name, limits.Key(name), errors);
  }
  for (const auto& [name, amount] : resources.requests()) {
    CheckOne(name, amount, check_name, requests.Key(name), errors);
    const bool overcommits = !IsExtended(name) && !IsHugePages(name);
    const auto limit = resources.limits().find(name);
    if (limit == resources.limits().end()) {
      if (!overcommits) {
        errors->Required(limits, "Limit must be set for non overcommitable resources");
      }
      continue;
    }
    const absl::StatusOr<Quantity> asked = Quantity::FromProto(amount);
    const absl::StatusOr<Quantity> most = Quantity::FromProto(limit->second);
    if (!asked.ok() || !most.ok()) continue;
    if (!overcommits && !(*asked == *most)) {
      errors->Invalid(requests, asked->ToString(),
                      absl::StrCat("must be equal to ", name, " limit of ", most->ToString()));
    } else if (*asked > *most) {
      errors->Invalid(
          requests, asked->ToString(),
          absl::StrCat("must be less than or equal to ", name, " limit of ", most->ToString()));
    }
  }
  const auto both = [&resources](auto fits) {
    return AnyName(resources.limits(), fits) || AnyName(resources.requests(), fits);
  };
  if (both(IsHugePages) &&
      !both([](absl::string_view name) { return name == "cpu" || name == "memory"; })) {
    errors->Forbidden(path, "HugePages require cpu or memory");
  }
}

// What is said for a pod as a whole holds what its containers together ask for.
void CheckWholeHoldsParts(const corev1::PodSpec& spec, const Path& path, ErrorList* errors) {
  corev1::PodSpec parts;
  *parts.mutable_containers() = spec.containers();
  *parts.mutable_init_containers() = spec.init_containers();
  const auto compare = [&](const ResourceAmounts& sums, const ResourceList& list,
                           const char* what) {
    const ResourceAmounts whole = AmountsOf(list);
    for (const auto& [name, sum] : sums) {
      const auto given = whole.find(name);
      if (given == whole.end() || sum <= given->second) continue;
      errors->Invalid((path / what).Key(name), given->second.ToString(),
                      absl::StrCat("must be greater than or equal to aggregate container ", what,
                                   " of ", sum.ToString()));
    }
  };
  compare(PodRequests(parts), spec.resources().requests(), "requests");
  ResourceAmounts pages = PodLimits(parts);
  std::erase_if(pages, [](const auto& entry) { return !IsHugePages(entry.first); });
  compare(pages, spec.resources().limits(), "limits");
  const ResourceAmounts limits = AmountsOf(spec.resources().limits());
  for (int i = 0; i < spec.containers_size(); ++i) {
    for (const auto& [name, own] : AmountsOf(spec.containers(i).resources().limits())) {
      const auto whole = limits.find(name);
      if (whole == limits.end() || own <= whole->second) continue;
      errors->Invalid(
          (path / "containers")[i].Key(name) / "limits", own.ToString(),
          absl::StrCat("must be less than or equal to pod limits of ", whole->second.ToString()));
    }
  }
}

}  // namespace

void CheckBasicAmount(const QuantityProto& amount, const Path& path, ErrorList* errors) {
  const absl::StatusOr<Quantity> quantity = Quantity::FromProto(amount);
  if (!quantity.ok() || quantity->Sign() < 0) {
    errors->Invalid(path, quantity.ok() ? quantity->Value() : 0,
                    "must be a valid resource quantity");
  }
}

void CheckPositiveAmount(const QuantityProto& amount, const Path& path, ErrorList* errors) {
  const absl::StatusOr<Quantity> quantity = Quantity::FromProto(amount);
  if (!quantity.ok() || quantity->Sign() <= 0) {
    errors->Invalid(path, quantity.ok() ? quantity->ToString() : amount.string(),
                    "must be greater than zero");
  }
}

void CheckNodeResources(const ResourceList& list, const Path& path, ErrorList* errors) {
  for (const auto& [name, amount] : list) CheckAmount(name, amount, path / name, errors);
}

void CheckOverhead(const ResourceList& list, const Path& path, ErrorList* errors) {
  corev1::ResourceRequirements overhead;
  *overhead.mutable_limits() = list;
  CheckResources(overhead, path, errors);
}

void CheckResources(const corev1::ResourceRequirements& resources, const Path& path,
                    ErrorList* errors) {
  CheckRequirements(resources, CheckContainerResourceName, path, errors);
}

void CheckPodResources(const corev1::PodSpec& spec, const Path& path, ErrorList* errors) {
  if (!spec.has_resources()) return;
  if (spec.os().name() == "windows") {
    return errors->Forbidden(path, "may not be set for a windows pod");
  }
  if (!spec.resources().claims().empty()) {
    errors->Forbidden(path / "claims", "claims may not be set for Resources at pod-level");
  }
  CheckRequirements(spec.resources(), CheckPodResourceName, path, errors);
  CheckWholeHoldsParts(spec, path, errors);
}

ClaimNames::ClaimNames(const corev1::PodSpec& pod) {
  for (const corev1::PodResourceClaim& claim : pod.resource_claims()) known_.insert(claim.name());
  unknown_ = absl::StrCat("must be one of the names in pod.spec.resourceClaims",
                          known_.empty() ? " which is empty" : ": ", absl::StrJoin(known_, ", "));
}

void ClaimNames::Check(const google::protobuf::RepeatedPtrField<corev1::ResourceClaim>& claims,
                       const Path& path, ErrorList* errors) const {
  std::set<std::string> seen;  // "claim", or "claim/request" for a part of one.
  for (int i = 0; i < claims.size(); ++i) {
    const std::string& name = claims[i].name();
    const std::string& request = claims[i].request();
    if (name.empty()) {
      errors->Required(path[i]);
      continue;
    }
    if (!request.empty()) {
      errors->InvalidEach(path[i] / "request", request, CheckDns1123Label(request));
    }
    const std::string parts = absl::StrCat(name, "/");
    const auto part = seen.lower_bound(parts);
    const bool is_shared = part != seen.end() && absl::StartsWith(*part, parts);
    const std::string key = request.empty() ? name : absl::StrCat(parts, request);
    if (seen.contains(name) || (request.empty() && is_shared)) {
      errors->Duplicate(path[i], name);
    } else if (!seen.insert(key).second) {
      errors->Duplicate(path[i], key);
    }
    if (!known_.contains(name)) errors->NotFound(path[i], name, unknown_);
  }
}

}  // namespace skiff::api

#include "api/resource.h"

#include <algorithm>
#include <initializer_list>
#include <memory>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/str_cat.h"
#include "api/custom_kind.h"
#include "api/types.h"
#include "base/status.h"
#include "k8s.io/api/admissionregistration/v1/generated.pb.h"
#include "k8s.io/api/authentication/v1/generated.pb.h"
#include "k8s.io/api/authorization/v1/generated.pb.h"
#include "k8s.io/api/autoscaling/v2/generated.pb.h"
#include "k8s.io/api/certificates/v1/generated.pb.h"
#include "k8s.io/api/discovery/v1/generated.pb.h"
#include "k8s.io/api/events/v1/generated.pb.h"
#include "k8s.io/api/flowcontrol/v1/generated.pb.h"
#include "k8s.io/api/networking/v1/generated.pb.h"
#include "k8s.io/api/policy/v1/generated.pb.h"
#include "k8s.io/api/rbac/v1/generated.pb.h"
#include "k8s.io/api/resource/v1/generated.pb.h"
#include "k8s.io/api/scheduling/v1/generated.pb.h"
#include "k8s.io/api/storage/v1/generated.pb.h"
#include "k8s.io/api/storagemigration/v1/generated.pb.h"
#include "k8s.io/apiextensions_apiserver/pkg/apis/apiextensions/v1/generated.pb.h"
#include "k8s.io/kube_aggregator/pkg/apis/apiregistration/v1/generated.pb.h"

namespace skiff::api {
namespace {

// The rows, and the lists that their spans point into. Built once, on first use; never changed.
class Table {
 public:
  Table() {
    rows_ = {
#include "api/resources.inc"
    };
    for (const ResourceInfo& row : rows_) {
      by_resource_[absl::StrCat(row.api_version(), "/", row.resource)] = &row;
      by_kind_[absl::StrCat(row.api_version(), "/", row.kind)] = &row;
      by_descriptor_[row.prototype->GetDescriptor()] = &row;
    }
    by_descriptor_[token_request_.prototype->GetDescriptor()] = &token_request_;
    const std::pair<const google::protobuf::Message*, const google::protobuf::Message*> stored[] = {
        {&autoscalingv1::HorizontalPodAutoscaler::default_instance(),
         &autoscalingv2::HorizontalPodAutoscaler::default_instance()},
        {&eventsv1::Event::default_instance(), &corev1::Event::default_instance()},
    };
    for (const auto& [version, kept] : stored) {
      const ResourceInfo* row = by_descriptor_[version->GetDescriptor()];
      rows_[row - rows_.data()].stored_as = by_descriptor_[kept->GetDescriptor()];
    }
  }

  std::span<const ResourceInfo> rows() const { return rows_; }

  const ResourceInfo* FindResource(absl::string_view api_version, absl::string_view name) const {
    return Find(by_resource_, absl::StrCat(api_version, "/", name));
  }
  const ResourceInfo* FindKind(absl::string_view api_version, absl::string_view kind) const {
    return Find(by_kind_, absl::StrCat(api_version, "/", kind));
  }
  const ResourceInfo* FindDescriptor(const google::protobuf::Descriptor* descriptor) const {
    const auto it = by_descriptor_.find(descriptor);
    return it == by_descriptor_.end() ? nullptr : it->second;
  }

 private:
  using Index = absl::flat_hash_map<std::string, const ResourceInfo*>;

  static const ResourceInfo* Find(const Index& index, const std::string& key) {
    const auto it = index.find(key);
    return it == index.end() ? nullptr : it->second;
  }

  std::span<const absl::string_view> Strings(std::initializer_list<absl::string_view> list) {
    if (list.size() == 0) return {};
    return *strings_.emplace_back(std::make_unique<std::vector<absl::string_view>>(list));
  }
  std::span<const ResourceInfo::Subresource> Subresources(
      std::initializer_list<ResourceInfo::Subresource> list) {
    if (list.size() == 0) return {};
    return *subresources_.emplace_back(
        std::make_unique<std::vector<ResourceInfo::Subresource>>(list));
  }

  // An object that comes and goes on a path of service accounts, and has none of its own.
  const ResourceInfo token_request_ = {"authentication.k8s.io",
                                       "v1",
                                       "tokenrequests",
                                       "tokenrequest",
                                       "TokenRequest",
                                       true,
                                       {},
                                       {},
                                       {},
                                       {},
                                       &authenticationv1::TokenRequest::default_instance()};
  std::vector<ResourceInfo> rows_;
  std::vector<std::unique_ptr<std::vector<absl::string_view>>> strings_;
  std::vector<std::unique_ptr<std::vector<ResourceInfo::Subresource>>> subresources_;
  Index by_resource_;
  Index by_kind_;
  absl::flat_hash_map<const google::protobuf::Descriptor*, const ResourceInfo*> by_descriptor_;
};

const Table& TheTable() {
  // For ever: threads of a cluster that nobody closed go on while the process exits.
  static const Table* const table = new Table;
  return *table;
}

std::string ApiVersion(absl::string_view group, absl::string_view version) {
  return group.empty() ? std::string(version) : absl::StrCat(group, "/", version);
}

}  // namespace

bool ResourceInfo::has_verb(absl::string_view verb) const {
  return std::find(verbs.begin(), verbs.end(), verb) != verbs.end();
}

absl::string_view ResourceInfo::deprecation() const {
  if (!group.empty()) return "";
  if (kind == "ComponentStatus") return "v1 ComponentStatus is deprecated in v1.19+";
  if (kind == "Endpoints") {
    return "v1 Endpoints is deprecated in v1.33+; use discovery.k8s.io/v1 EndpointSlice";
  }
  return "";
}

bool ResourceInfo::delete_returns_object() const {
  if (group == "resource.k8s.io") return true;
  if (group == "storage.k8s.io") return resource != "csistoragecapacities";
  constexpr absl::string_view kCore[] = {"persistentvolumeclaims", "persistentvolumes", "pods",
                                         "podtemplates",           "resourcequotas",    "services",
                                         "serviceaccounts"};
  return group.empty() &&
         std::find(std::begin(kCore), std::end(kCore), resource) != std::end(kCore);
}

std::string ResourceInfo::api_version() const { return ApiVersion(group, version); }

std::string ResourceInfo::qualified() const {
  return group.empty() ? std::string(resource) : absl::StrCat(resource, ".", group);
}

std::span<const ResourceInfo> Resources() { return TheTable().rows(); }

const ResourceInfo* FindResource(absl::string_view group, absl::string_view version,
                                 absl::string_view resource) {
  return TheTable().FindResource(ApiVersion(group, version), resource);
}

const ResourceInfo* FindKind(absl::string_view api_version, absl::string_view kind) {
  return TheTable().FindKind(api_version, kind);
}

const ResourceInfo& ResourceOfDescriptor(const google::protobuf::Descriptor* descriptor) {
  const ResourceInfo* found = TheTable().FindDescriptor(descriptor);
  if (found == nullptr) found = FindCustomKind(descriptor);
  SKIFF_CHECK(found != nullptr);
  return *found;
}

}  // namespace skiff::api

// What the server serves, in every form that clients ask for it.
#pragma once

#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "apiserver/aggregation/aggregated_api.h"
#include "apiserver/custom/definition.h"

namespace skiff::apiserver::http {

std::string ApiVersionsJson(absl::string_view server_address);  // GET /api
std::string VersionJson();                                      // GET /version

// The groups, their versions, and the resources of each: those that every cluster has, custom ones,
// and those of aggregated servers.
//
// Threads: any; immutable.
class Discovery {
 public:
  // `aggregated`: null for none. `fallback` has the versions of one group, which are listed like
  // those unless the group is taken.
  explicit Discovery(std::vector<CustomDefinitionPtr> custom,
                     std::shared_ptr<const AggregatedApis> aggregated = nullptr,
                     absl::Span<const AggregatedApi> fallback = {});

  const std::vector<CustomDefinitionPtr>& custom() const { return custom_; }
  const std::shared_ptr<const AggregatedApis>& aggregated() const { return aggregated_; }

  std::string GroupListJson() const;                     // GET /apis
  std::string GroupJson(absl::string_view group) const;  // GET /apis/<group>; "" if unknown
  // Who answers for that version; null: this server, or nobody.
  const AggregatedApi* Elsewhere(absl::string_view group, absl::string_view version) const;
  // GET /api/v1, /apis/<group>/<version>; "" if this server does not answer for it.
  std::string ResourceListJson(absl::string_view group, absl::string_view version) const;
  // Aggregated: of the core group (/api) or all others (/apis). `version` is v2 or v2beta1.
  std::string AggregatedJson(bool core, absl::string_view version) const;

 private:
  struct Version {
    absl::string_view name;
    std::vector<const api::ResourceInfo*> resources;
    const AggregatedApi* elsewhere = nullptr;  // Instead of them.
  };
  struct Group {
    absl::string_view name;
    std::vector<Version> versions;  // The preferred one first.
  };
  // Made if it is not there yet.
  Version* VersionOf(absl::string_view group, absl::string_view version);
  const Group* Find(absl::string_view group) const;
  const Version* Find(absl::string_view group, absl::string_view version) const;
  static std::string Body(const Group& group);

  const std::vector<CustomDefinitionPtr> custom_;
  const std::shared_ptr<const AggregatedApis> aggregated_;
  // In Kubernetes' order; then custom ones by name; then aggregated ones.
  std::vector<Group> groups_;
};

}  // namespace skiff::apiserver::http

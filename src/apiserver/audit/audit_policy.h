// An audit.k8s.io/v1 Policy: how much of which request is recorded.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "apiserver/auth/authorizer.h"

namespace skiff::apiserver {

enum class AuditLevel : uint8_t { kNone, kMetadata, kRequest, kRequestResponse };
absl::string_view AuditLevelName(AuditLevel level);

struct AuditRule {
  struct GroupResources {
    std::string group;
    std::vector<std::string> resources;
    std::vector<std::string> names;
  };
  AuditLevel level = AuditLevel::kNone;
  // An empty list matches everything.
  std::vector<std::string> users;
  std::vector<std::string> groups;
  std::vector<std::string> verbs;
  std::vector<std::string> namespaces;
  std::vector<std::string> paths;
  std::vector<GroupResources> resources;
  // These include what the policy sets for all rules.
  std::vector<std::string> omitted_stages;
  bool omit_managed_fields = false;
};

class AuditPolicy {
 public:
  // From YAML or JSON. kInvalidArgument names the field. Unknown fields are errors, because a
  // misspelled condition would match every request.
  static absl::StatusOr<AuditPolicy> Parse(absl::string_view text);

  // The first rule that matches, or null.
  const AuditRule* RuleFor(const Attributes& request) const;

 private:
  std::vector<AuditRule> rules_;
};

}  // namespace skiff::apiserver

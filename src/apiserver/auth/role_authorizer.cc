#include "apiserver/auth/role_authorizer.h"

#include <algorithm>

#include "absl/functional/function_ref.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "api/json_value.h"
#include "api/types.h"
#include "apiserver/auth/node_authorizer.h"
#include "k8s.io/api/rbac/v1/generated.pb.h"

namespace skiff::apiserver {
namespace {

using Words = google::protobuf::RepeatedPtrField<std::string>;
using PolicyRules = google::protobuf::RepeatedPtrField<rbacv1::PolicyRule>;

bool Lists(const Words& words, absl::string_view wanted) {
  return std::find(words.begin(), words.end(), wanted) != words.end();
}

bool ListsOrAll(const Words& words, absl::string_view wanted) {
  return Lists(words, "*") || Lists(words, wanted);
}

// `name_space`: the binding's, which accounts are in that name none.
bool IsFor(const rbacv1::Subject& subject, const User& user, const std::string& name_space) {
  if (subject.kind() == "User") return user.name == subject.name();
  if (subject.kind() == "Group") {
    return std::find(user.groups.begin(), user.groups.end(), subject.name()) != user.groups.end();
  }
  const std::string& home = subject.namespace_().empty() ? name_space : subject.namespace_();
  return subject.kind() == "ServiceAccount" && !home.empty() &&
         user.name == absl::StrCat("system:serviceaccount:", home, ":", subject.name());
}

// One binding that is for the user.
struct Grant {
  const char* kind;
  const metav1::ObjectMeta& binding;
  const rbacv1::RoleRef& role;
  const rbacv1::Subject& subject;

  // In Kubernetes' words: ClusterRoleBinding "b" of ClusterRole "view" to Group "dev".
  std::string Text() const {
    const auto placed = [](const std::string& name, const std::string& name_space) {
      return api::JsonString(name_space.empty() ? name : absl::StrCat(name, "/", name_space));
    };
    const std::string& home =
        subject.namespace_().empty() ? binding.namespace_() : subject.namespace_();
    const bool account = subject.kind() == "ServiceAccount";
    return absl::StrCat(kind, " ", placed(binding.name(), binding.namespace_()), " of ",
                        role.kind(), " ", api::JsonString(role.name()), " to ", subject.kind(), " ",
                        placed(subject.name(), account ? home : ""));
  }
};

// Goes through the rules that bindings give a user.
class GrantedRules {
 public:
  // False: that is enough.
  using Visit = absl::FunctionRef<bool(const rbacv1::PolicyRule& rule, const Grant& grant)>;

  GrantedRules(const store::Snapshot& state, const User& user) : state_(state), user_(user) {}

  // Those of the whole cluster, then those of that namespace, if any is named.
  void ForEach(absl::string_view name_space, Visit visit) {
    if (!InBindings<rbacv1::ClusterRoleBinding>("ClusterRoleBinding", "", visit)) return;
    if (!name_space.empty()) InBindings<rbacv1::RoleBinding>("RoleBinding", name_space, visit);
  }

  // Roles that bindings name and that are not there.
  const std::vector<std::string>& missing() const { return missing_; }

 private:
  template <typename Binding>
  bool InBindings(const char* kind, absl::string_view name_space, Visit visit) {
    bool more = true;
    state_.Scan(store::Prefix(api::ResourceOf<Binding>(), name_space), "",
                [&](absl::string_view, const api::ObjectPtr& object) {
                  const Binding& binding = object->As<Binding>();
                  for (const rbacv1::Subject& subject : binding.subjects()) {
                    if (!IsFor(subject, user_, object->meta().namespace_())) continue;
                    more = InRole({kind, object->meta(), binding.role_ref(), subject}, visit);
                    break;
                  }
                  return more;
                });
    return more;
  }

  bool InRole(const Grant& grant, Visit visit) {
    const bool own = grant.role.kind() == "Role";
    const api::ResourceInfo& resource =
        own ? api::ResourceOf<rbacv1::Role>() : api::ResourceOf<rbacv1::ClusterRole>();
    const api::ObjectPtr role =
        state_.Get(store::Key(resource, own ? grant.binding.namespace_() : "", grant.role.name()));
    if (role == nullptr) {
      missing_.push_back(absl::StrCat(resource.singular, ".", resource.group, " ",
                                      api::JsonString(grant.role.name()), " not found"));
      return true;
    }
    const PolicyRules& rules =
        own ? role->As<rbacv1::Role>().rules() : role->As<rbacv1::ClusterRole>().rules();
    return std::all_of(rules.begin(), rules.end(),
                       [&](const rbacv1::PolicyRule& rule) { return visit(rule, grant); });
  }

  const store::Snapshot& state_;
  const User& user_;
  std::vector<std::string> missing_;
};

// "pods/log" is also among "*/log".
bool HasResource(const Words& resources, const Attributes& asked) {
  if (asked.subresource.empty()) return ListsOrAll(resources, asked.resource);
  return ListsOrAll(resources, absl::StrCat(asked.resource, "/", asked.subresource)) ||
         Lists(resources, absl::StrCat("*/", asked.subresource));
}

bool HasPath(const Words& paths, absl::string_view path) {
  return std::any_of(paths.begin(), paths.end(), [path](absl::string_view one) {
    return one == path || (absl::ConsumeSuffix(&one, "*") && absl::StartsWith(path, one));
  });
}

bool Allows(const rbacv1::PolicyRule& rule, const Attributes& asked) {
  if (!ListsOrAll(rule.verbs(), asked.verb)) return false;
  if (asked.resource.empty()) return HasPath(rule.non_resource_urls(), asked.path);
  return ListsOrAll(rule.api_groups(), asked.group) && HasResource(rule.resources(), asked) &&
         (rule.resource_names().empty() || Lists(rule.resource_names(), asked.name));
}

std::vector<std::string> Copied(const Words& words) { return {words.begin(), words.end()}; }

}  // namespace

Decision RoleAuthorizer::Authorize(const Attributes& asked) const {
  Decision decision = first_->Authorize(asked);
  if (decision.kind != Decision::Kind::kNoOpinion) return decision;
  const auto state = state_();
  decision = AuthorizeNode(*state, asked);
  if (decision.kind != Decision::Kind::kNoOpinion) return decision;
  GrantedRules rules(*state, *asked.user);
  rules.ForEach(asked.resource.empty() ? "" : asked.name_space, [&](const rbacv1::PolicyRule& rule,
                                                                    const Grant& grant) {
    if (!Allows(rule, asked)) return true;
    decision = {Decision::Kind::kAllow, absl::StrCat("RBAC: allowed by ", grant.Text())};
    return false;
  });
  if (decision.allowed() || rules.missing().empty()) return decision;
  const std::string missing = absl::StrJoin(rules.missing(), ", ");
  decision.reason = rules.missing().size() == 1 ? absl::StrCat("RBAC: ", missing)
                                                : absl::StrCat("RBAC: [", missing, "]");
  return decision;
}

std::vector<Rule> RoleAuthorizer::RulesOf(const User& user, absl::string_view name_space) const {
  std::vector<Rule> out = first_->RulesOf(user, name_space);
  const auto state = state_();
  GrantedRules(*state, user).ForEach(name_space, [&](const rbacv1::PolicyRule& rule, const Grant&) {
    if (rule.non_resource_urls().empty()) {
      out.push_back({Copied(rule.verbs()),
                     Copied(rule.api_groups()),
                     Copied(rule.resources()),
                     {},
                     Copied(rule.resource_names())});
    } else {
      out.push_back({Copied(rule.verbs()), {}, {}, Copied(rule.non_resource_urls()), {}});
    }
    return true;
  });
  return out;
}

}  // namespace skiff::apiserver

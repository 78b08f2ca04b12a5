#include "controllers/token_secret.h"

#include <memory>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "api/time.h"
#include "base/certificate.h"
#include "controllers/controllers.h"

namespace skiff::controllers {
namespace {

constexpr char kTokenSecret[] = "kubernetes.io/service-account-token";
// By then an account that was there before its secret is in the view.
constexpr absl::Duration kAccountSeen = absl::Seconds(2);

std::string Annotation(const api::Object& object, const char* name) {
  const auto found = object.meta().annotations().find(name);
  return found == object.meta().annotations().end() ? "" : found->second;
}

// Empty: it is a secret of another type.
std::string AccountOf(const api::Object& secret) {
  if (secret.As<corev1::Secret>().type() != kTokenSecret) return "";
  return Annotation(secret, "kubernetes.io/service-account.name");
}

std::string DataOf(const corev1::Secret& secret, const char* key) {
  const auto found = secret.data().find(key);
  return found == secret.data().end() ? "" : found->second;
}

}  // namespace

Plan ReconcileTokenSecret(const TokenSecretObserved& observed) {
  Plan plan;
  const auto& secret = observed.secret->As<corev1::Secret>();
  if (secret.metadata().has_deletion_timestamp()) return plan;
  const std::string uid = Annotation(*observed.secret, "kubernetes.io/service-account.uid");
  if (observed.account == nullptr || (!uid.empty() && uid != observed.account->meta().uid())) {
    const absl::Time sure = api::ToAbsl(secret.metadata().creation_timestamp()) + kAccountSeen;
    if (observed.now < sure) {
      plan.WakeAt(sure);
    } else {
      plan.writes.push_back(client::Write::Delete(*observed.secret));
    }
    return plan;
  }
  const bool whole = !DataOf(secret, "token").empty() && !DataOf(secret, "namespace").empty() &&
                     (observed.authority_pem.empty() ||
                      HaveOneKey(DataOf(secret, "ca.crt"), observed.authority_pem));
  if (whole || secret.immutable()) return plan;
  plan.writes.push_back(client::Write::Update(observed.secret->Copy()));
  return plan;
}

void ControllerManager::AddTokenSecrets() {
  client::Informer& secrets = informers_.Of<corev1::Secret>();
  client::Informer& accounts = informers_.Of<corev1::ServiceAccount>();
  Runner* runner =
      Add("serviceaccount-token-controller", [this, &secrets, &accounts](const std::string& key) {
        const api::ObjectPtr secret = secrets.Get(key);
        if (secret == nullptr || AccountOf(*secret).empty()) return Plan();
        const std::string account =
            absl::StrCat(secret->meta().namespace_(), "/", AccountOf(*secret));
        return ReconcileTokenSecret(
            {secret, accounts.Get(account), authority_pem_, executor_->clock().Now()});
      });
  // By the key of their account. A search of the namespace would unpack its other Secrets.
  const auto tokens = std::make_shared<std::set<std::pair<std::string, std::string>>>();
  secrets.AddHandler([runner, tokens](const api::ObjectPtr& before, const api::ObjectPtr& now) {
    const auto entry = [](const api::Object& secret) {
      return std::pair(absl::StrCat(secret.meta().namespace_(), "/", AccountOf(secret)),
                       client::Informer::KeyOf(secret));
    };
    if (before != nullptr) tokens->erase(entry(*before));
    if (now == nullptr || AccountOf(*now).empty()) return;
    runner->Enqueue(tokens->insert(entry(*now)).first->second);
  });
  accounts.AddHandler([runner, tokens](const api::ObjectPtr& before, const api::ObjectPtr& now) {
    const api::ObjectPtr& any = now != nullptr ? now : before;
    if (any == nullptr) return;
    const std::string account = client::Informer::KeyOf(*any);
    for (auto it = tokens->lower_bound({account, ""}); it != tokens->end() && it->first == account;
         ++it) {
      runner->Enqueue(it->second);
    }
  });
}

}  // namespace skiff::controllers

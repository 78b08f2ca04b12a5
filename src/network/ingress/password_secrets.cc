#include "network/ingress/password_secrets.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "api/ingress_class.h"

namespace skiff::network::ingress {

void PasswordSecrets::Follow(const std::vector<api::ObjectPtr>& ingresses) {
  auto unused = std::exchange(informers_, {});
  for (const api::ObjectPtr& ingress : ingresses) {
    const std::string& name_space = ingress->meta().namespace_();
    const std::string name = api::BasicAuthSecretOf(*ingress);
    const std::string key = absl::StrCat(name_space, "/", name);
    if (name.empty() || informers_.contains(key)) continue;
    if (auto running = unused.extract(key)) {
      informers_.insert(std::move(running));
      continue;
    }
    // With this type in the selector, a worker asks for the password hashes alone.
    auto informer = std::make_unique<client::Informer>(
        client_, executor_, api::ResourceOf<corev1::Secret>(),
        client::WatchOptions{.name_space = name_space,
                             .field_selector = "metadata.name=" + name + ",type=Opaque"});
    informer->AddHandler([this](const api::ObjectPtr&, const api::ObjectPtr&) { changed_(); });
    informer->Start();
    informers_[key] = std::move(informer);
  }
}

bool PasswordSecrets::synced() const {
  return absl::c_all_of(informers_, [](const auto& entry) { return entry.second->synced(); });
}

ObjectsByKey PasswordSecrets::Secrets() const {
  ObjectsByKey out;
  for (const auto& [key, informer] : informers_) {
    if (api::ObjectPtr secret = informer->Get(key)) out[key] = std::move(secret);
  }
  return out;
}

}  // namespace skiff::network::ingress

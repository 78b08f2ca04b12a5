#include "network/ingress/tls_secrets.h"

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "k8s.io/api/networking/v1/generated.pb.h"
#include "network/ingress/proxy_loop.h"

namespace skiff::network::ingress {
namespace {

absl::StatusOr<std::shared_ptr<const TlsContext>> LoadTlsSecret(const api::ObjectPtr& secret) {
  if (secret == nullptr) return absl::NotFoundError("it does not exist");
  const auto& data = secret->As<corev1::Secret>().data();
  if (!data.contains("tls.crt") || !data.contains("tls.key")) {
    return absl::InvalidArgumentError("it needs the keys tls.crt and tls.key");
  }
  SKIFF_ASSIGN_OR_RETURN(
      TlsContext context,
      TlsContext::Make(ProxyTlsOptions({data.at("tls.crt"), data.at("tls.key")})));
  return std::make_shared<const TlsContext>(std::move(context));
}

}  // namespace

void TlsSecrets::Follow(const std::vector<api::ObjectPtr>& ingresses) {
  auto unused = std::exchange(informers_, {});
  for (const api::ObjectPtr& ingress : ingresses) {
    const std::string& name_space = ingress->meta().namespace_();
    for (const auto& tls : ingress->As<networkingv1::Ingress>().spec().tls()) {
      const std::string key = absl::StrCat(name_space, "/", tls.secret_name());
      if (tls.secret_name().empty() || informers_.contains(key)) continue;
      auto running = unused.extract(key);
      informers_[key] =
          running ? std::move(running.mapped()) : Watch(name_space, tls.secret_name());
    }
  }
  for (const auto& [key, informer] : unused) certificates_.erase(key);
}

std::unique_ptr<client::Informer> TlsSecrets::Watch(const std::string& name_space,
                                                    const std::string& name) {
  auto informer = std::make_unique<client::Informer>(
      client_, executor_, api::ResourceOf<corev1::Secret>(),
      client::WatchOptions{.name_space = name_space, .field_selector = "metadata.name=" + name});
  informer->AddHandler([this, self = informer.get(), key = absl::StrCat(name_space, "/", name)](
                           const api::ObjectPtr&, const api::ObjectPtr&) {
    if (!self->synced()) return;
    certificates_.insert_or_assign(key, LoadTlsSecret(self->Get(key)));
    changed_();
  });
  informer->Start();
  return informer;
}

}  // namespace skiff::network::ingress

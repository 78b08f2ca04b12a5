#include "controllers/pod_certificates.h"

#include "absl/algorithm/container.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "api/time.h"
#include "base/certificate.h"
#include "base/x509.h"
#include "k8s.io/api/certificates/v1/generated.pb.h"

namespace skiff::controllers {
namespace {

constexpr absl::Duration kPodCertificateRequestLifetime = absl::Minutes(15);
constexpr char kServingSigner[] = "kubernetes.io/kube-apiserver-serving";
constexpr char kServingBundlePrefix[] = "kubernetes.io:kube-apiserver-serving:";
constexpr size_t kServingBundleHashBytes = 12;

class PodCertificateRequestCleaner final : public Reconciler {
 public:
  explicit PodCertificateRequestCleaner(const ControllerContext& context)
      : requests_(context.informers->Of<certificatesv1::PodCertificateRequest>()),
        clock_(context.executor->clock()) {
    EnqueueOnChange(requests_, context.runner);
  }

  Plan Reconcile(const std::string& key) override {
    Plan plan;
    const api::ObjectPtr request = requests_.Get(key);
    if (request == nullptr || request->meta().has_deletion_timestamp()) return plan;
    const absl::Time end =
        api::ToAbsl(request->meta().creation_timestamp()) + kPodCertificateRequestLifetime;
    if (clock_.Now() < end) {
      plan.WakeAt(end);
    } else {
      plan.writes.push_back(client::Write::Delete(*request));
    }
    return plan;
  }

 private:
  client::Informer& requests_;
  const Clock& clock_;
};

bool ProjectsTrustBundle(const corev1::Pod& pod) {
  return absl::c_any_of(pod.spec().volumes(), [](const corev1::Volume& volume) {
    return absl::c_any_of(volume.volume_source().projected().sources(),
                          [](const auto& source) { return source.has_cluster_trust_bundle(); });
  });
}

class ServingBundlePublisher final : public Reconciler {
 public:
  explicit ServingBundlePublisher(const ControllerContext& context)
      : bundles_(context.informers->Of<certificatesv1::ClusterTrustBundle>()),
        authority_pem_(context.settings->authority_pem) {
    if (authority_pem_.empty()) return;
    Runner* const runner = context.runner;
    bundles_.AddHandler([runner](const api::ObjectPtr& before, const api::ObjectPtr& now) {
      if (before != nullptr || now != nullptr) runner->Enqueue(kServingSigner);
    });
    context.informers->Of<corev1::Pod>().AddHandler(
        [runner](const api::ObjectPtr& before, const api::ObjectPtr& now) {
          if (before == nullptr && now != nullptr && ProjectsTrustBundle(now->As<corev1::Pod>())) {
            runner->Enqueue(kServingSigner);
          }
        });
  }

  Plan Reconcile(const std::string& /*key*/) override {
    const std::string name = absl::StrCat(
        kServingBundlePrefix,
        absl::BytesToHexString(Sha256Of(authority_pem_).substr(0, kServingBundleHashBytes)));
    Plan plan;
    bool published = false;
    for (const auto& [key, object] : bundles_.objects()) {
      const auto& spec = object->As<certificatesv1::ClusterTrustBundle>().spec();
      if (spec.signer_name() != kServingSigner) continue;
      // Each member has its own certificate for the cluster's one CA key.
      if (!published && HaveOneKey(spec.trust_bundle(), authority_pem_)) {
        published = true;
      } else if (object->meta().name() == name) {
        auto repaired = object->CopyAs<certificatesv1::ClusterTrustBundle>();
        repaired->mutable_spec()->set_trust_bundle(authority_pem_);
        plan.writes.push_back(client::Write::Update(std::move(repaired)));
        published = true;
      } else if (!object->meta().has_deletion_timestamp()) {
        plan.writes.push_back(client::Write::Delete(*object));
      }
    }
    if (published) return plan;
    auto bundle = std::make_unique<certificatesv1::ClusterTrustBundle>();
    bundle->mutable_metadata()->set_name(name);
    bundle->mutable_spec()->set_signer_name(kServingSigner);
    bundle->mutable_spec()->set_trust_bundle(authority_pem_);
    plan.writes.push_back(client::Write::Create(std::move(bundle)));
    return plan;
  }

 private:
  client::Informer& bundles_;
  const std::string authority_pem_;
};

}  // namespace

std::unique_ptr<Reconciler> MakePodCertificateRequestCleaner(const ControllerContext& context) {
  return std::make_unique<PodCertificateRequestCleaner>(context);
}

std::unique_ptr<Reconciler> MakeServingBundlePublisher(const ControllerContext& context) {
  return std::make_unique<ServingBundlePublisher>(context);
}

}  // namespace skiff::controllers

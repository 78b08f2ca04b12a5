#include "node/volumes/pod_certificates.h"

#include <algorithm>
#include <optional>

#include "absl/strings/str_cat.h"
#include "api/time.h"
#include "k8s.io/api/certificates/v1/generated.pb.h"

namespace skiff::node {
namespace {

using certificatesv1::PodCertificateRequest;

constexpr absl::Duration kCertificateRetry = absl::Seconds(5);
constexpr absl::Duration kCertificateRecheck = absl::Seconds(30);
constexpr absl::Duration kRefreshOverdue = absl::Minutes(10);

// Drops the headers and comments that a signer may have put into the chain.
std::string NormalizedChain(const std::string& pem) {
  std::string out;
  for (const PemBlock& block : DecodePem(pem).value_or(std::vector<PemBlock>())) {
    out += EncodePem(kCertificateBlock, block.der);
  }
  return out;
}

}  // namespace

struct PodCertificates::Source {
  enum class Step { kIdle, kRequesting, kAwaitingSigner, kRejected };

  ~Source() {
    if (timer != 0) loop->Cancel(timer);
  }

  Executor* loop = nullptr;
  api::ObjectPtr pod;
  const corev1::PodCertificateProjection* projection = nullptr;  // In `pod`.
  Step step = Step::kIdle;
  absl::Time next_request = absl::InfinitePast();  // While idle.
  Executor::TimerId timer = 0;

  std::optional<KeyAndRequest> next_key;  // Kept while its request cannot be created.
  api::ObjectPtr request;                 // As it was created.

  absl::StatusOr<PodCredential> credential;
  absl::Time overdue_at = absl::InfiniteFuture();  // Each is reset once its warning is recorded.
  absl::Time expires_at = absl::InfiniteFuture();
};

absl::StatusOr<PodCredential> PodCertificates::Get(const api::ObjectPtr& pod,
                                                   const std::string& reference) {
  const auto* projection = FindPodCertificate(pod->As<corev1::Pod>().spec(), reference);
  if (projection == nullptr) return absl::NotFoundError("the pod has no such certificate");
  SourcePtr& source = sources_[pod->meta().uid()][reference];
  if (source != nullptr) return source->credential;
  source = std::make_shared<Source>();
  source->loop = node_.loop;
  source->pod = pod;
  source->projection = projection;
  source->credential = absl::UnavailableError(absl::StrCat(
      "the signer \"", projection->signer_name(), "\" has not issued the pod certificate yet"));
  if (requests_ == nullptr) {
    client::WatchOptions options;
    options.field_selector = absl::StrCat("spec.nodeName=", node_.options.name);
    requests_ = std::make_unique<client::Informer>(
        node_.client, node_.loop, api::ResourceOf<PodCertificateRequest>(), options);
    requests_->AddHandler([this](const api::ObjectPtr& before, const api::ObjectPtr& now) {
      if (now != nullptr || before != nullptr) OnRequestChanged(now != nullptr ? *now : *before);
    });
    requests_->Start();
  }
  Advance(source);
  return source->credential;
}

void PodCertificates::Forget(const std::string& uid) {
  sources_.erase(uid);
  if (sources_.empty()) requests_.reset();
}

void PodCertificates::Advance(const SourcePtr& source) {
  if (source->step == Source::Step::kAwaitingSigner) ReadAnswer(*source);
  WarnIfLate(*source);
  const absl::Time now = node_.loop->clock().Now();
  if (source->step == Source::Step::kIdle && now >= source->next_request) GenerateKey(source);
  absl::Time next = std::min(source->overdue_at, source->expires_at);
  if (source->step == Source::Step::kIdle) next = std::min(next, source->next_request);
  if (source->step == Source::Step::kAwaitingSigner) {
    next = std::min(next, now + kCertificateRecheck);
  }
  WakeAt(source, next);
}

void PodCertificates::WakeAt(const SourcePtr& source, absl::Time time) {
  if (source->timer != 0) node_.loop->Cancel(std::exchange(source->timer, 0));
  if (time == absl::InfiniteFuture()) return;
  source->timer = node_.loop->PostByWallClock(time + absl::Milliseconds(1),
                                              [this, weak = std::weak_ptr(source)] {
                                                const SourcePtr due = weak.lock();
                                                if (due == nullptr) return;
                                                due->timer = 0;
                                                Advance(due);
                                              });
}

void PodCertificates::WarnIfLate(Source& source) {
  const absl::Time now = node_.loop->clock().Now();
  if (now >= source.overdue_at) {
    source.overdue_at = absl::InfiniteFuture();
    Warn(source, "CertificateOverdueForRefresh", "PodCertificate refresh overdue");
  }
  if (now >= source.expires_at) {
    source.expires_at = absl::InfiniteFuture();
    Warn(source, "CertificateExpired", "PodCertificate expired");
  }
}

void PodCertificates::GenerateKey(const SourcePtr& source) {
  source->step = Source::Step::kRequesting;
  if (source->next_key) return FetchAccount(source);
  pool_->Run([this, loop = node_.loop, weak = std::weak_ptr(source),
              type = source->projection->key_type()] {
    loop->Post([this, weak, key = GenerateKeyAndRequest(type)] {
      const SourcePtr waiting = weak.lock();
      if (waiting == nullptr) return;
      if (!key.ok()) return RetryLater(waiting, key.status());
      waiting->next_key = *key;
      FetchAccount(waiting);
    });
  });
}

void PodCertificates::FetchAccount(const SourcePtr& source) {
  node_.client->Get(
      api::ResourceOf<corev1::ServiceAccount>(), source->pod->meta().namespace_(),
      source->pod->As<corev1::Pod>().spec().service_account_name(), node_.loop,
      [this, weak = std::weak_ptr(source)](const absl::StatusOr<api::ObjectPtr>& account) {
        const SourcePtr waiting = weak.lock();
        if (waiting == nullptr) return;
        if (!account.ok()) return RetryLater(waiting, account.status());
        CreateRequest(waiting, (*account)->meta().uid());
      });
}

void PodCertificates::CreateRequest(const SourcePtr& source, const std::string& account_uid) {
  const api::ObjectPtr node = node_.NodeObject();
  if (node == nullptr) {
    return RetryLater(source, absl::UnavailableError("the node is not registered yet"));
  }
  const metav1::ObjectMeta& pod = source->pod->meta();
  auto request = std::make_unique<PodCertificateRequest>();
  request->mutable_metadata()->set_namespace_(pod.namespace_());
  request->mutable_metadata()->set_generate_name("req-");
  metav1::OwnerReference* owner = request->mutable_metadata()->add_owner_references();
  owner->set_api_version("v1");
  owner->set_kind("Pod");
  owner->set_name(pod.name());
  owner->set_uid(pod.uid());
  auto* spec = request->mutable_spec();
  spec->set_signer_name(source->projection->signer_name());
  spec->set_pod_name(pod.name());
  spec->set_pod_uid(pod.uid());
  spec->set_service_account_name(source->pod->As<corev1::Pod>().spec().service_account_name());
  spec->set_service_account_uid(account_uid);
  spec->set_node_name(node_.options.name);
  spec->set_node_uid(node->meta().uid());
  if (source->projection->has_max_expiration_seconds()) {
    spec->set_max_expiration_seconds(source->projection->max_expiration_seconds());
  }
  *spec->mutable_unverified_user_annotations() = source->projection->user_annotations();
  spec->set_stub_pkcs10_request(source->next_key->request_der);
  std::vector<client::Write> writes;
  writes.push_back(client::Write::Create(std::move(request)));
  node_.client->Commit(
      client::By("kubelet", std::move(writes)), node_.loop,
      [this, weak = std::weak_ptr(source)](const absl::StatusOr<client::WriteResult>& result) {
        const SourcePtr waiting = weak.lock();
        if (waiting == nullptr) return;
        if (!result.ok()) return RetryLater(waiting, result.status());
        waiting->request = result->objects[0];
        waiting->step = Source::Step::kAwaitingSigner;
        Advance(waiting);  // The watch may have brought the answer already.
      });
}

void PodCertificates::RetryLater(const SourcePtr& source, const absl::Status& why) {
  Warn(*source, "FailedPodCertificateRequest",
       absl::StrCat("cannot request a certificate from the signer \"",
                    source->projection->signer_name(), "\": ", why.message()));
  source->step = Source::Step::kIdle;
  source->next_request = node_.loop->clock().Now() + kCertificateRetry;
  Advance(source);
}

void PodCertificates::OnRequestChanged(const api::Object& request) {
  const auto pod = sources_.find(request.As<PodCertificateRequest>().spec().pod_uid());
  if (pod == sources_.end()) return;
  for (const auto& [reference, source] : pod->second) {
    if (source->step == Source::Step::kAwaitingSigner) Advance(source);
  }
}

void PodCertificates::ReadAnswer(Source& source) {
  const std::string name = client::Informer::KeyOf(*source.request);
  const api::ObjectPtr found = requests_->Get(name);
  if (found == nullptr || found->meta().uid() != source.request->meta().uid()) {
    // Unanswered requests are deleted after a while, and a signer that starts later needs one.
    if (requests_->current() && requests_->revision() >= source.request->revision()) {
      source.step = Source::Step::kIdle;
      source.next_request = node_.loop->clock().Now() + kCertificateRetry;
    }
    return;
  }
  const auto& status = found->As<PodCertificateRequest>().status();
  if (status.conditions().empty()) return;
  const metav1::Condition& answer = status.conditions(0);
  if (answer.type() == "Issued") {
    source.credential =
        PodCredential{source.next_key->key_pem, NormalizedChain(status.certificate_chain())};
    source.step = Source::Step::kIdle;
    // The lower bound prevents a tight loop if the node's clock is ahead of the signer's.
    source.next_request = std::max(api::ToAbsl(status.begin_refresh_at()),
                                   node_.loop->clock().Now() + kCertificateRecheck);
    source.overdue_at = source.next_request + kRefreshOverdue;
    source.expires_at = api::ToAbsl(status.not_after());
  } else {
    const std::string message = absl::StrCat(
        "PodCertificateRequest ", name, answer.type() == "Denied" ? " was denied" : " failed",
        ", reason=\"", answer.reason(), "\", message=\"", answer.message(), "\"");
    Warn(source, answer.type(), message);
    source.step = Source::Step::kRejected;
    if (!source.credential.ok()) source.credential = absl::PermissionDeniedError(message);
  }
  source.next_key.reset();
  source.request = nullptr;
  RefreshVolumes(source);
}

// Posted, because a sync can forget the pod and so destroy the source.
void PodCertificates::RefreshVolumes(const Source& source) {
  node_.loop->Post([node = &node_, alive = node_.alive, uid = source.pod->meta().uid()] {
    const PodRecordPtr pod = *alive ? node->Find(uid) : nullptr;
    if (pod == nullptr || pod->object == nullptr) return;
    pod->stale_volumes = true;
    node->workers.Sync(uid);
  });
}

void PodCertificates::Warn(const Source& source, absl::string_view reason,
                           const std::string& message) {
  const PodRecordPtr pod = node_.Find(source.pod->meta().uid());
  if (pod != nullptr && pod->object != nullptr) node_.RecordEvent(*pod, "Warning", reason, message);
}

}  // namespace skiff::node

#include "server/credentials/client_ca_rotation.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "api/errors.h"
#include "api/json_value.h"
#include "api/time.h"
#include "apiserver/http/answer.h"
#include "base/run_on_loop.h"
#include "base/status.h"
#include "client/remote/worker_protocol.h"
#include "server/credentials/api_certificates.h"
#include "server/credentials/join_token_records.h"

namespace skiff::server {
namespace {

constexpr char kClientCaNamespace[] = "kube-system";
constexpr char kClientCaMap[] = "skiff-client-ca";
constexpr char kClientCaField[] = "generation";
constexpr absl::Duration kClientCaRetry = absl::Seconds(5);
constexpr absl::Duration kClientCaLease = absl::Milliseconds(500);
// Longer than a lease, because another member's clock may run slower.
constexpr absl::Duration kClientCaLeaseWait = absl::Seconds(1);

std::string ClientCaKey() {
  return store::Key(api::ResourceOf<corev1::ConfigMap>(), kClientCaNamespace, kClientCaMap);
}

std::string StoredClientCaRecord(const store::Snapshot& state) {
  const api::ObjectPtr map = state.Get(ClientCaKey());
  if (map == nullptr) return "";
  const auto& data = map->As<corev1::ConfigMap>().data();
  return data.contains(kClientCaField) ? data.at(kClientCaField) : "";
}

std::string CertificateUserJson(const client::UserPtr& user) {
  api::JsonValue out = api::JsonValue::Object();
  if (user == nullptr) return out.ToString();
  out.Member("name") = api::JsonValue::String(user->name);
  api::JsonValue& groups = out.Member("groups") = api::JsonValue::Array();
  for (const std::string& group : user->groups) {
    groups.items().push_back(api::JsonValue::String(group));
  }
  return out.ToString();
}

struct ServedClientCa {
  TlsIdentity root;
  uint64_t generation = 0;
  std::string url;
};

absl::StatusOr<ServedClientCa> AskForClientCa(const std::string& data_dir) {
  ServedClientCa out;
  SKIFF_ASSIGN_OR_RETURN(out.root, StoredApiAuthority(data_dir));
  const absl::StatusOr<std::string> text =
      CallServerOf(data_dir, {.ca_pem = out.root.certificate_pem}, "GET", kClientCaRoute, "");
  if (absl::IsUnavailable(text.status())) return text.status();
  const api::JsonValue state = api::JsonValue::Parse(text.value_or("")).value_or(api::JsonValue());
  if (!absl::SimpleAtoi(state.TextOf("generation"), &out.generation)) {
    return absl::FailedPreconditionError(
        "the server does not support it: it is an older version, or has the test API or a "
        "virtual clock");
  }
  out.url = state.TextOf("url");
  return out;
}

}  // namespace

absl::Status AdoptStoredClientCa(const store::Snapshot& state, ClientCa* ca) {
  return ca->Adopt(StoredClientCaRecord(state)).status();
}

void ClientCaRotation::Start() {
  options_.loop->Post([this] {
    client::WatchOptions only;
    only.name_space = kClientCaNamespace;
    only.field_selector = absl::StrCat("metadata.name=", kClientCaMap);
    informer_ = std::make_unique<client::Informer>(&options_.plane->server(), options_.loop,
                                                   api::ResourceOf<corev1::ConfigMap>(), only);
    informer_->AddHandler([this](const api::ObjectPtr&, const api::ObjectPtr&) { Sync(); });
    informer_->Start();
    Sync();
  });
}

void ClientCaRotation::Stop() {
  RunOnLoop(options_.loop, [this] {
    stopped_ = true;
    options_.loop->Cancel(retry_);
    informer_.reset();
  });
}

bool ClientCaRotation::Handle(const std::shared_ptr<http::Exchange>& exchange, Executor* loop) {
  const std::string& path = exchange->request().path;
  if (path != kClientCaRoute && path != client::kClientCertificateRoute) return false;
  // Without a quorum too, so that an administrator can always get a certificate for this server.
  if (path == kClientCaRoute && exchange->request().method == "GET") {
    apiserver::http::SendJson(*exchange, 200,
                              absl::StrCat(R"({"generation":)", options_.ca->current()->number,
                                           R"(,"url":)", api::JsonString(options_.url), "}"));
    return true;
  }
  RenewLease(loop, [this, exchange, loop](const absl::Status& fresh) {
    if (!fresh.ok()) return apiserver::http::SendError(*exchange, fresh);
    Answer(exchange, loop);
  });
  return true;
}

bool ClientCaRotation::HasLease() const {
  return options_.plane->store().alone() ||
         options_.loop->clock().SinceBoot() < absl::Nanoseconds(lease_end_.load());
}

void ClientCaRotation::RenewLease(Executor* loop, Done done) {
  const absl::Duration end = options_.loop->clock().SinceBoot() + kClientCaLease;
  apiserver::Server& server = options_.plane->server();
  server.Fresh(loop, [this, &server, end, done = std::move(done)](absl::Status status) mutable {
    if (status.ok()) status = AdoptStoredClientCa(*server.snapshot(), options_.ca.get());
    if (status.ok()) lease_end_ = absl::ToInt64Nanoseconds(end);
    std::move(done)(std::move(status));
  });
}

void ClientCaRotation::Answer(const std::shared_ptr<http::Exchange>& exchange, Executor* loop) {
  const http::Request& request = exchange->request();
  const ClientCa& ca = *options_.ca;
  if (exchange->tls()->peer_common_name().empty() &&
      request.path == client::kClientCertificateRoute) {
    return apiserver::http::SendError(*exchange, api::Unauthorized("Unauthorized"));
  }
  if (request.path == client::kClientCertificateRoute) {
    if (ca.current()->number == 0) {
      return apiserver::http::SendError(*exchange, absl::NotFoundError("there was no rotation"));
    }
    return apiserver::http::SendJson(*exchange, 200, CertificateUserJson(ca.UserOf(request.body)));
  }
  if (request.method != "POST" || ca.NumberOf(request.body) == 0) {
    return apiserver::http::SendError(
        *exchange, api::Unauthorized("a rotation needs the CA key in a server's data directory"));
  }
  options_.loop->Post([this, held = exchange, loop, record = request.body]() mutable {
    Rotate(record, [this, held = std::move(held), loop](absl::Status status) mutable {
      loop->Post([this, held = std::move(held), loop, status = std::move(status)] {
        if (!status.ok()) return apiserver::http::SendError(*held, status);
        loop->PostAfter(options_.plane->store().alone() ? absl::ZeroDuration() : kClientCaLeaseWait,
                        [held] { apiserver::http::SendJson(*held, 200, "{}"); });
      });
    });
  });
}

// The file is written first. After a crash from there on, the next start completes the rotation.
void ClientCaRotation::Rotate(const std::string& record, Done done) {
  if (stopped_) return std::move(done)(absl::UnavailableError("the server is stopping"));
  ClientCa& ca = *options_.ca;
  if (ca.NumberOf(record) <= ca.current()->number) {
    return std::move(done)(absl::AbortedError("another rotation came first; run it again"));
  }
  absl::Status status = ca.Save(record);
  if (!status.ok()) return std::move(done)(Annotate(status, "nothing was changed"));
  status = ca.Adopt(record).status();
  if (!status.ok()) return std::move(done)(status);
  announced_ = ca.current()->number;
  options_.on_change();
  options_.logger.Warning("rotated the client CA to generation %d", announced_);
  Publish([done = std::move(done)](const absl::Status& published) mutable {
    if (published.ok()) return std::move(done)(published);
    std::move(done)(absl::UnavailableError(absl::StrCat(
        "this server has the new CA, but other servers accept the old certificates until it can "
        "write to the store, which it keeps trying: ",
        published.message())));
  });
}

void ClientCaRotation::Sync() {
  if (stopped_) return;
  ClientCa& ca = *options_.ca;
  const std::string stored = StoredClientCaRecord(*options_.plane->server().snapshot());
  // A full disk must not keep the old certificates valid, so the file is written afterwards.
  absl::Status status = ca.Adopt(stored).status();
  const auto current = ca.current();
  if (std::exchange(announced_, current->number) != current->number) options_.on_change();
  status.Update(ca.Save(current->record));
  if (!status.ok()) RetryLater(status);
  if (ca.NumberOf(stored) < current->number) Publish([](const absl::Status&) {});
}

// Writes to the store itself, so that no admission webhook or policy of an intruder can prevent it.
void ClientCaRotation::Publish(Done done) {
  auto map = std::make_unique<corev1::ConfigMap>();
  metav1::ObjectMeta* meta = map->mutable_metadata();
  meta->set_namespace_(kClientCaNamespace);
  meta->set_name(kClientCaMap);
  meta->set_uid(Rng::FromSystem().Uuid());
  *meta->mutable_creation_timestamp() = api::MakeTime(options_.loop->clock().Now());
  if (const api::ObjectPtr old = options_.plane->server().snapshot()->Get(ClientCaKey())) {
    meta->set_uid(old->meta().uid());
    *meta->mutable_creation_timestamp() = old->meta().creation_timestamp();
  }
  (*map->mutable_data())[kClientCaField] = options_.ca->current()->record;
  store::Txn txn;
  txn.ops.push_back(store::Op::Put(ClientCaKey(), std::move(map)));
  options_.plane->store().Commit(
      std::move(txn),
      [this, done = std::move(done)](const absl::StatusOr<store::TxnResult>& result) mutable {
        options_.loop->Post([this, done = std::move(done), status = result.status()]() mutable {
          if (!status.ok()) RetryLater(status);
          std::move(done)(status);
        });
      });
}

void ClientCaRotation::RetryLater(const absl::Status& why) {
  if (stopped_) return;
  options_.logger.Warning("cannot record the rotated client CA: %s; retrying", why.message());
  options_.loop->Cancel(retry_);
  retry_ = options_.loop->PostAfter(kClientCaRetry, [this] { Sync(); });
}

absl::Status RotateClientCa(const std::string& data_dir) {
  SKIFF_ASSIGN_OR_RETURN(const ServedClientCa served, AskForClientCa(data_dir));
  // By the clock, so that a cluster that is restored from an old backup repeats no generation.
  const int64_t seconds = std::max<int64_t>(absl::ToUnixSeconds(SystemClock().Now()), 0);
  const uint64_t next = std::max(served.generation + 1, static_cast<uint64_t>(seconds));
  SKIFF_ASSIGN_OR_RETURN(const std::string record, ClientCa(served.root, "").MakeRecord(next));
  absl::Status status = CallServerOf(data_dir, {.ca_pem = served.root.certificate_pem}, "POST",
                                     kClientCaRoute, record)
                            .status();
  if (!absl::IsUnavailable(status)) return status;
  return absl::UnavailableError(
      absl::StrCat(status.message(), "; the rotation may be incomplete, so run the command again"));
}

absl::StatusOr<std::string> RotatedKubeconfig(const std::string& data_dir) {
  SKIFF_ASSIGN_OR_RETURN(const ServedClientCa served, AskForClientCa(data_dir));
  if (served.generation == 0) return "";
  ClientCa ca(served.root, "");
  SKIFF_ASSIGN_OR_RETURN(const std::string record, ca.MakeRecord(served.generation));
  SKIFF_RETURN_IF_ERROR(ca.Adopt(record).status());
  const ApiCertificates certificates{served.root.certificate_pem, {}, ca.current()->admin};
  return Kubeconfig(served.url, &certificates);
}

}  // namespace skiff::server

#include "cluster/serving/client_ca_rotation.h"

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
#include "cluster/serving/api_certificates.h"
#include "cluster/workers/join_token_records.h"

namespace skiff::cluster {
namespace {

constexpr char kClientCaNamespace[] = "kube-system";
constexpr char kClientCaMap[] = "skiff-client-ca";
constexpr char kClientCaField[] = "generation";
constexpr absl::Duration kClientCaRetry = absl::Seconds(5);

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
  if (path != kClientCaRoute && path != kClientCertificateRoute) return false;
  options_.plane->server().Fresh(loop, [this, exchange, loop](const absl::Status& fresh) {
    if (!fresh.ok()) return apiserver::http::SendError(*exchange, fresh);
    Answer(exchange, loop);
  });
  return true;
}

void ClientCaRotation::Answer(const std::shared_ptr<http::Exchange>& exchange, Executor* loop) {
  const http::Request& request = exchange->request();
  const ClientCa& ca = *options_.ca;
  if (exchange->tls()->peer_common_name().empty() && request.path == kClientCertificateRoute) {
    return apiserver::http::SendError(*exchange, api::Unauthorized("Unauthorized"));
  }
  if (request.path == kClientCertificateRoute) {
    if (ca.current()->number == 0) {
      return apiserver::http::SendError(*exchange, absl::NotFoundError("there was no rotation"));
    }
    return apiserver::http::SendJson(*exchange, 200, CertificateUserJson(ca.UserOf(request.body)));
  }
  if (request.method == "GET") {
    return apiserver::http::SendJson(*exchange, 200,
                                     absl::StrCat(R"({"generation":)", ca.current()->number, "}"));
  }
  if (request.method != "POST" || ca.NumberOf(request.body) == 0) {
    return apiserver::http::SendError(
        *exchange, api::Unauthorized("a rotation needs the CA key in a server's data directory"));
  }
  options_.loop->Post([this, held = exchange, loop, record = request.body]() mutable {
    Rotate(record, [this, held = std::move(held), loop](absl::Status status) mutable {
      loop->Post([this, held = std::move(held), status = std::move(status)] {
        if (!status.ok()) return apiserver::http::SendError(*held, status);
        apiserver::http::SendJson(*held, 200,
                                  absl::StrCat(R"({"url":)", api::JsonString(options_.url), "}"));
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
  if (status.ok()) status = ca.Adopt(record).status();
  if (!status.ok()) return std::move(done)(status);
  announced_ = ca.current()->number;
  options_.on_change();
  options_.logger.Warning("rotated the client CA to generation %d", announced_);
  Publish([done = std::move(done)](const absl::Status& published) mutable {
    if (published.ok()) return std::move(done)(published);
    std::move(done)(absl::UnavailableError(absl::StrCat(
        "this server has the new CA, and will keep trying to pass it to the other members: ",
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

absl::StatusOr<std::string> RotateClientCa(const std::string& data_dir) {
  SKIFF_ASSIGN_OR_RETURN(const TlsIdentity root, StoredApiAuthority(data_dir));
  SKIFF_ASSIGN_OR_RETURN(const std::shared_ptr<ClientCa> ca, ClientCa::Open(root, data_dir));
  const auto call = [&](const char* method, std::string body) -> absl::StatusOr<api::JsonValue> {
    SKIFF_ASSIGN_OR_RETURN(const std::string text,
                           CallServerOf(data_dir, {.ca_pem = root.certificate_pem}, method,
                                        kClientCaRoute, std::move(body)));
    return api::JsonValue::Parse(text);
  };
  const absl::StatusOr<api::JsonValue> state = call("GET", "");
  if (absl::IsUnavailable(state.status())) return state.status();
  uint64_t number = 0;
  if (!state.ok() || !absl::SimpleAtoi(state->TextOf("generation"), &number)) {
    return absl::FailedPreconditionError(
        "the server does not support it: it is an older version, or has the test API or a "
        "virtual clock");
  }
  // By the clock, so that a cluster that is restored from an old backup repeats no generation.
  const int64_t seconds = std::max<int64_t>(absl::ToUnixSeconds(SystemClock().Now()), 0);
  SKIFF_ASSIGN_OR_RETURN(const std::string record,
                         ca->MakeRecord(std::max(number + 1, static_cast<uint64_t>(seconds))));
  SKIFF_RETURN_IF_ERROR(ca->Adopt(record).status());
  SKIFF_ASSIGN_OR_RETURN(const api::JsonValue rotated, call("POST", record));
  const ApiCertificates certificates{root.certificate_pem, {}, ca->current()->admin};
  return Kubeconfig(rotated.TextOf("url"), &certificates);
}

}  // namespace skiff::cluster

#include "harness/test_api.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "api/errors.h"
#include "api/time.h"
#include "apiserver/http/answer.h"
#include "base/status.h"
#include "harness/fault_json.h"

namespace skiff::harness {
namespace {

using api::JsonValue;

// Each request that waits, as await-crash does, takes a thread.
constexpr int kMaxTestApiThreads = 64;
constexpr absl::Duration kDefaultTestTimeout = absl::Seconds(60);

JsonValue DescribeTestClient(const apiserver::TestClient& client) {
  const apiserver::TestClient::State state = client.state();
  JsonValue out = JsonValue::Object();
  out.Member("name") = JsonValue::String(client.name());
  out.Member("inProcess") = JsonValue::Bool(client.in_process());
  out.Member("crashed") = JsonValue::Bool(state.crashed);
  out.Member("restarts") = JsonValue::Number(state.restarts);
  out.Member("fault") = JsonValue::String(state.fault ? state.fault->ToString() : "");
  out.Member("fired") = JsonValue::Bool(state.fired);
  return out;
}

JsonValue DescribeClientRecord(const apiserver::ClientRecord& record) {
  JsonValue entries = JsonValue::Array();
  for (const apiserver::RecordEntry& entry : record.entries()) {
    JsonValue& one = entries.items().emplace_back(JsonValue::Object());
    one.Member("type") = JsonValue::String(entry.TypeName());
    one.Member("verb") = JsonValue::String(entry.verb);
    one.Member("resource") = JsonValue::String(entry.resource);
    one.Member("namespace") = JsonValue::String(entry.name_space);
    one.Member("name") = JsonValue::String(entry.name);
    one.Member("code") = JsonValue::Number(entry.code);
    one.Member("text") = JsonValue::String(entry.Text());
  }
  std::vector<std::string> points;
  for (const apiserver::FaultPoint& point : record.Points()) points.push_back(point.ToString());
  JsonValue out = JsonValue::Object();
  out.Member("entries") = std::move(entries);
  out.Member("truncated") = JsonValue::Bool(record.truncated());
  out.Member("points") = JsonStringArray(points);
  return out;
}

// An empty text is no point.
absl::StatusOr<std::optional<apiserver::FaultPoint>> ParseOptionalPoint(const std::string& text) {
  if (text.empty()) return std::nullopt;
  return apiserver::FaultPoint::Parse(text);
}

absl::StatusOr<ExplorationOptions> ExplorationOptionsOf(const TestCall& call,
                                                        const TestClients& clients) {
  ExplorationOptions out;
  SKIFF_ASSIGN_OR_RETURN(out.client, clients.Find(call.body.TextOf("client")));
  for (const std::string& name : call.Strings("faults")) {
    SKIFF_ASSIGN_OR_RETURN(const auto fault, apiserver::ParseClientFault(name));
    out.faults.insert(fault);
  }
  out.budget = call.Seconds("budgetSeconds");
  out.patience = call.Seconds("patienceSeconds", out.patience);
  out.timeout = call.Seconds("timeoutSeconds", out.timeout);
  out.ignore = call.Strings("ignore");
  SKIFF_ASSIGN_OR_RETURN(out.replay, ParseOptionalPoint(call.body.TextOf("replay")));
  out.replay_command = call.body.TextOf("replayCommand");
  return out;
}

}  // namespace

TestApi::TestApi(TestApiParts parts)
    : parts_(std::move(parts)), pool_(std::make_unique<ElasticPool>(kMaxTestApiThreads)) {}

void TestApi::Stop() {
  std::unique_ptr<ElasticPool> pool;
  {
    MutexLock lock(&pool_mutex_);
    pool = std::move(pool_);
  }
  pool.reset();
  clients_.ResetAll();
  clients_.Stop();
  MutexLock lock(&mutex_);
  exploration_.reset();
  saved_.clear();
}

bool TestApi::Serve(const std::shared_ptr<http::Exchange>& exchange, const apiserver::User& user,
                    Executor* loop) {
  const http::Request& request = exchange->request();
  absl::string_view path = request.path;
  if (!absl::ConsumePrefix(&path, kTestApiPrefix)) return false;
  // A role that allows every non-resource URL is not enough.
  if (std::ranges::count(user.groups, apiserver::kAdmins) == 0) {
    apiserver::http::SendError(
        *exchange, absl::PermissionDeniedError(absl::StrCat(
                       "the test control API is only for the group ", apiserver::kAdmins)));
    return true;
  }
  Executor::Task work = [cluster = parts_.cluster, exchange, loop, method = request.method,
                         path = std::string(path), body = request.body]() mutable {
    auto result = cluster->TestRequest(method, path, body);
    // Without a reason of its own, a timeout would be sent as 500.
    if (absl::IsDeadlineExceeded(result.status())) {
      result = api::ServerTimeout(result.status().message());
    }
    loop->Post([exchange = std::move(exchange), result = std::move(result)] {
      if (!result.ok()) return apiserver::http::SendError(*exchange, result.status());
      apiserver::http::SendJson(*exchange, 200, *result + "\n");
    });
  };
  MutexLock lock(&pool_mutex_);
  if (pool_ == nullptr || !pool_->TryRun(&work)) {
    apiserver::http::SendError(
        *exchange, absl::UnavailableError("the cluster is closed, or cannot start a thread"));
  }
  return true;
}

absl::StatusOr<std::string> TestApi::Call(const std::string& method, const std::string& path,
                                          const std::string& body) {
  SKIFF_ASSIGN_OR_RETURN(const TestCall call, ParseTestCall(method, path, body));
  SKIFF_ASSIGN_OR_RETURN(const JsonValue result, Dispatch(call));
  return result.ToString();
}

TestApi::Result TestApi::WithTime(const absl::Status& status) const {
  SKIFF_RETURN_IF_ERROR(status);
  JsonValue out = JsonValue::Object();
  out.Member("time") = JsonValue::String(api::FormatMicroTime(parts_.cluster->Now()));
  return out;
}

TestApi::Result TestApi::Dispatch(const TestCall& call) {
  Cluster& cluster = *parts_.cluster;
  switch (call.operation) {
    case TestOperation::kOpenApi:
      return TestApiOpenApi();
    case TestOperation::kAdvance:
      return WithTime(cluster.Advance(call.Seconds("seconds")));
    case TestOperation::kAssertIdle:
      return WithTime(cluster.AssertIdle(call.Seconds("seconds")));
    case TestOperation::kSettle: {
      MutexLock lock(&mutex_);
      const bool exploring = exploration_ != nullptr;
      return WithTime(
          clients_.Settle({.timeout = call.Seconds("timeoutSeconds", kDefaultTestTimeout),
                           .supervised = exploring,
                           .rewind = !exploring}));
    }
    case TestOperation::kInspect: {
      SKIFF_ASSIGN_OR_RETURN(const std::string json, cluster.Inspect());
      return JsonValue::Parse(json);
    }
    case TestOperation::kInjectFault: {
      SKIFF_ASSIGN_OR_RETURN(const Fault fault, ParseFault(call.body.ToString()));
      SKIFF_RETURN_IF_ERROR(cluster.InjectFault(fault));
      return JsonValue::Object();
    }
    case TestOperation::kSave:
    case TestOperation::kRestore:
    case TestOperation::kDeleteSaved:
      return OnSavedState(call);
    case TestOperation::kPutClient:
      return PutClient(call);
    case TestOperation::kGetClient:
    case TestOperation::kDeleteClient:
    case TestOperation::kGetRecord:
    case TestOperation::kArmFault:
    case TestOperation::kAwaitCrash:
    case TestOperation::kRestartClient:
      return OnClient(call);
    default:
      return OnExploration(call);
  }
}

TestApi::Result TestApi::OnSavedState(const TestCall& call) {
  std::string name = call.name.empty() ? call.body.TextOf("name") : call.name;
  if (name.empty()) name = "default";
  MutexLock lock(&mutex_);
  if (call.operation == TestOperation::kSave) {
    SKIFF_ASSIGN_OR_RETURN(auto state, parts_.cluster->Save());
    saved_[name] = std::move(state);
    JsonValue out = JsonValue::Object();
    out.Member("name") = JsonValue::String(name);
    return out;
  }
  const auto found = saved_.find(name);
  if (found == saved_.end()) {
    return absl::NotFoundError(absl::StrCat("no state was saved as \"", name, "\""));
  }
  if (call.operation == TestOperation::kDeleteSaved) {
    saved_.erase(found);
    return JsonValue::Object();
  }
  if (exploration_ != nullptr) {
    return absl::FailedPreconditionError("the cluster cannot be restored during an exploration");
  }
  clients_.ResetAll();
  return WithTime(parts_.cluster->Restore(found->second));
}

TestApi::Result TestApi::PutClient(const TestCall& call) {
  const std::string& user = call.body.TextOf("user");
  const bool has_tls = parts_.certificates->has_value();
  if (user.empty() && !has_tls && !clients_.Find(call.name).ok()) {
    return absl::FailedPreconditionError(absl::StrCat(
        "\"", call.name, "\" is not an in-process controller, and another process can be a ",
        "client only if the cluster listens with TLS or the client names a user"));
  }
  SKIFF_ASSIGN_OR_RETURN(const TestClients::ClientPtr client, clients_.Register(call.name, user));
  apiserver::ClientSettings settings = client->settings();
  if (int pid = 0; absl::SimpleAtoi(call.body.TextOf("pid"), &pid)) settings.pid = pid;
  settings.quiet = call.Seconds("quietSeconds", settings.quiet);
  settings.start = call.Seconds("startSeconds", settings.start);
  settings.retry = call.Seconds("retrySeconds", settings.retry);
  settings.hold = call.Seconds("holdSeconds", settings.hold);
  if (const JsonValue* on = call.body.Find("cachedReads")) settings.cached_reads = on->boolean();
  client->Configure(settings);
  JsonValue out = DescribeTestClient(*client);
  if (!has_tls || settings.user != TestClients::DefaultUser(call.name)) return out;
  server::ApiCertificates credentials = **parts_.certificates;
  CertificateRequest request;
  request.common_name = settings.user;
  request.organizations = {apiserver::kAdmins};
  SKIFF_ASSIGN_OR_RETURN(credentials.admin,
                         IssueCertificate(parts_.authority, request, SystemClock().Now()));
  out.Member("url") = JsonValue::String(parts_.cluster->url());
  out.Member("kubeconfig") =
      JsonValue::String(server::Kubeconfig(parts_.cluster->url(), &credentials));
  out.Member("certificateAuthority") = JsonValue::String(credentials.authority_pem);
  out.Member("clientCertificate") = JsonValue::String(credentials.admin.certificate_pem);
  out.Member("clientKey") = JsonValue::String(credentials.admin.key_pem);
  return out;
}

TestApi::Result TestApi::OnClient(const TestCall& call) {
  SKIFF_ASSIGN_OR_RETURN(const TestClients::ClientPtr client, clients_.Find(call.name));
  if (call.operation == TestOperation::kGetRecord) return DescribeClientRecord(client->record());
  if (call.operation == TestOperation::kDeleteClient) {
    SKIFF_RETURN_IF_ERROR(clients_.Remove(call.name));
    return JsonValue::Object();
  }
  if (call.operation == TestOperation::kArmFault) {
    SKIFF_ASSIGN_OR_RETURN(auto point, ParseOptionalPoint(call.body.TextOf("point")));
    client->Arm(std::move(point));
  } else if (call.operation == TestOperation::kAwaitCrash) {
    SKIFF_RETURN_IF_ERROR(
        clients_.AwaitCrash(*client, call.Seconds("timeoutSeconds", kDefaultTestTimeout)));
  } else if (call.operation == TestOperation::kRestartClient) {
    if (client->in_process()) {
      return absl::FailedPreconditionError(
          absl::StrCat("the in-process controller \"", call.name, "\" restarts by itself"));
    }
    client->Restart();
  }
  return DescribeTestClient(*client);
}

TestApi::Result TestApi::OnExploration(const TestCall& call) {
  MutexLock lock(&mutex_);
  if (call.operation == TestOperation::kStartExploration) {
    if (exploration_ != nullptr) {
      return absl::FailedPreconditionError("an exploration is under way; delete it first");
    }
    SKIFF_ASSIGN_OR_RETURN(ExplorationOptions options, ExplorationOptionsOf(call, clients_));
    SKIFF_ASSIGN_OR_RETURN(exploration_,
                           Exploration::Start(&parts_, &clients_, std::move(options)));
    return JsonValue::Object();
  }
  if (exploration_ == nullptr) return absl::NotFoundError("no exploration has been started");
  if (call.operation == TestOperation::kNextRun) return exploration_->Next();
  if (call.operation == TestOperation::kGetExploration) return exploration_->Report();
  if (call.operation == TestOperation::kFinishRun) {
    return exploration_->Finish(call.body.TextOf("error"));
  }
  SKIFF_RETURN_IF_ERROR(std::exchange(exploration_, nullptr)->End());
  return JsonValue::Object();
}

}  // namespace skiff::harness

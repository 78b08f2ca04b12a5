#include "apiserver/aggregation/aggregator.h"

#include <algorithm>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "api/conditions.h"
#include "api/same.h"
#include "k8s.io/kube_aggregator/pkg/apis/apiregistration/v1/generated.pb.h"

namespace skiff::apiserver {
namespace {

using ApiService = apiregistrationv1::APIService;

// As Kubernetes has them; what is not there may be there soon.
constexpr absl::Duration kCheckEvery = absl::Seconds(30);
constexpr absl::Duration kLookAgain = absl::Seconds(1);
constexpr absl::Duration kCheckPatience = absl::Seconds(5);
constexpr size_t kLongestDiscovery = 1 << 20;
constexpr char kPassed[] = "Passed";
constexpr char kFailed[] = "FailedDiscoveryCheck";

// As messages name it.
std::string NamedService(const ServicePort& service) {
  return absl::StrCat("service/", service.name, " in \"", service.name_space, "\"");
}

absl::StatusOr<TlsContext> TlsFor(const apiregistrationv1::APIServiceSpec& spec,
                                  const FrontProxy& proxy) {
  TlsOptions options;
  options.role = TlsOptions::Role::kClient;
  options.identity = proxy.identity;
  options.authorities_pem = spec.ca_bundle();
  options.allow_1_2 = true;
  if (spec.insecure_skip_tls_verify()) {
    options.peer = TlsOptions::Peer::kAnybody;
  } else if (spec.ca_bundle().empty()) {
    return absl::InvalidArgumentError(
        "nobody vouches for the server's certificate: spec.caBundle is to have the authority that "
        "signed it");
  }
  return TlsContext::Make(options);
}

std::shared_ptr<const AggregatedApi> ReadApi(const apiregistrationv1::APIServiceSpec& spec,
                                             const FrontProxy& proxy) {
  auto out = std::make_shared<AggregatedApi>();
  out->group = spec.group();
  out->version = spec.version();
  out->group_priority = spec.group_priority_minimum();
  out->version_priority = spec.version_priority();
  const auto& service = spec.service();
  out->service = {service.namespace_(), service.name(), service.has_port() ? service.port() : 443};
  out->tls = TlsFor(spec, proxy);
  if (!spec.insecure_skip_tls_verify()) {
    out->server_name = absl::StrCat(service.name(), ".", service.namespace_(), ".svc");
  }
  return out;
}

// Such a change leaves the API available.
bool DiffersOnlyInPriority(apiregistrationv1::APIServiceSpec before,
                           const apiregistrationv1::APIServiceSpec& now) {
  before.set_group_priority_minimum(now.group_priority_minimum());
  before.set_version_priority(now.version_priority());
  return api::LooksSame(before, now);
}

std::vector<std::string> OwnHeaders() {
  std::vector<std::string> out;
  for (const auto& [name, value] : IdentityHeaders(AggregatorUser())) {
    out.push_back(absl::StrCat(name, ": ", value));
  }
  return out;
}

}  // namespace

Aggregator::Aggregator(Server* server, Executor* loop, std::unique_ptr<HttpsPort> https,
                       std::shared_ptr<const FrontProxy> proxy, std::function<bool()> leads)
    : server_(server),
      loop_(loop),
      https_(std::move(https)),
      proxy_(std::move(proxy)),
      leads_(std::move(leads)),
      authentication_map_(server, loop, proxy_),
      api_services_(server, loop, api::ResourceOf<ApiService>()) {
  api_services_.AddHandler([this](const api::ObjectPtr& before, const api::ObjectPtr& now) {
    if (before != nullptr || now != nullptr) OnApiService(before, now);
  });
  api_services_.Start();
}

Aggregator::~Aggregator() {
  *alive_ = false;
  https_->Stop();
  for (const auto& [name, known] : known_) loop_->Cancel(known.next_check);
  server_->SetAggregated(nullptr);
}

void Aggregator::OnApiService(const api::ObjectPtr& before, const api::ObjectPtr& now) {
  const auto spec_of = [](const api::ObjectPtr& object) -> const auto& {
    return object->As<ApiService>().spec();
  };
  const bool elsewhere = now != nullptr && spec_of(now).has_service();
  if (elsewhere && before != nullptr && api::LooksSame(spec_of(before), spec_of(now))) return;
  const std::string& name = (now != nullptr ? now : before)->meta().name();
  const auto found = known_.find(name);
  if (found == known_.end() && !elsewhere) return;
  if (found != known_.end() && elsewhere && before != nullptr &&
      DiffersOnlyInPriority(spec_of(before), spec_of(now))) {
    auto changed = std::make_shared<AggregatedApi>(*found->second.api);
    changed->group_priority = spec_of(now).group_priority_minimum();
    changed->version_priority = spec_of(now).version_priority();
    found->second.api = std::move(changed);
    return Publish();
  }
  if (found != known_.end()) {
    loop_->Cancel(found->second.next_check);
    known_.erase(found);
  }
  if (elsewhere) known_[name].api = ReadApi(spec_of(now), *proxy_);
  Publish();
  if (elsewhere) Check(name);
}

void Aggregator::Check(const std::string& name) {
  Known& known = known_.at(name);
  const AggregatedApi& api = *known.api;
  known.check = ++checks_;
  if (!api.tls.ok()) return Conclude(name, {kFailed, std::string(api.tls.status().message())});
  const auto snapshot = server_->snapshot();
  const auto address = AddressOf(api.service, *snapshot, loop_->rng().Next());
  if (!address.ok()) return Conclude(name, WhyNowhere(api.service, *snapshot));
  const std::string path = absl::StrCat("/apis/", api.group, "/", api.version);
  Ask(name, *address, path,
      [this, name, url = api.service.Url(path), address = *address](const auto& reply) {
        Answered(name, url, address, reply);
      });
}

void Aggregator::Ask(const std::string& name, const std::string& address, const std::string& path,
                     std::function<void(const absl::StatusOr<HttpsReply>& reply)> answered) {
  const auto& spec = api_services_.Get(absl::StrCat("/", name))->As<ApiService>().spec();
  const Known& known = known_.at(name);
  HttpsRequest request;
  request.url = known.api->service.Url(path);
  request.headers = OwnHeaders();
  request.address = address;
  request.authorities_pem = spec.ca_bundle();
  request.any_certificate = spec.insecure_skip_tls_verify();
  request.identity = proxy_->identity;
  request.timeout = kCheckPatience;
  request.longest_reply = kLongestDiscovery;
  auto on_loop = [this, alive = alive_, check = known.check, name,
                  answered = std::move(answered)](const absl::StatusOr<HttpsReply>& reply) {
    if (!*alive) return;
    const auto asked = known_.find(name);
    if (asked != known_.end() && asked->second.check == check) answered(reply);
  };
  https_->Post(std::move(request), [loop = loop_, on_loop = std::move(on_loop)](
                                       absl::StatusOr<HttpsReply> reply) mutable {
    loop->Post([on_loop = std::move(on_loop), reply = std::move(reply)] { on_loop(reply); });
  });
}

void Aggregator::Answered(const std::string& name, const std::string& url,
                          const std::string& address, const absl::StatusOr<HttpsReply>& reply) {
  const AggregatedApi& api = *known_.at(name).api;
  absl::StatusOr<std::string> resources = "";
  std::string why;
  if (!reply.ok()) {
    why = WhyNoAnswer(reply.status(), address);
  } else if (reply->status < 200 || reply->status > 299) {
    why = absl::StrCat("bad status from ", url, ": ", reply->status);
  } else {
    resources = AggregatedResources(api.group, api.version, reply->body);
    if (absl::IsResourceExhausted(resources.status())) {
      why = std::string(resources.status().message());
    }
  }
  if (!why.empty()) {
    return Conclude(name,
                    {kFailed, absl::StrCat("failing or missing response from ", url, ": ", why)});
  }
  // Known by the time it is available, so that who has waited for that can have it explained.
  Ask(name, address, "/openapi/v3",
      [this, name, resources = resources.value_or("")](const absl::StatusOr<HttpsReply>& index) {
        const AggregatedApi& described = *known_.at(name).api;
        const bool has = index.ok() && index->status == 200;
        Conclude(name, {kPassed, "all checks passed"}, resources,
                 has ? OpenApiHash(described.group, described.version, index->body) : "");
      });
}

void Aggregator::Conclude(const std::string& name, const Finding& finding, std::string resources,
                          std::string openapi_hash) {
  Known& known = known_.at(name);
  const bool available = finding.reason == kPassed;
  if (known.api->available != available || known.api->resources != resources ||
      known.api->openapi_hash != openapi_hash) {
    auto changed = std::make_shared<AggregatedApi>(*known.api);
    changed->available = available;
    changed->resources = std::move(resources);
    changed->openapi_hash = std::move(openapi_hash);
    known.api = std::move(changed);
    Publish();
  }
  CheckAfter(available ? kCheckEvery : kLookAgain, name);
  Tell(name, finding);
}

void Aggregator::CheckAfter(absl::Duration delay, const std::string& name) {
  Executor::TimerId& timer = known_.at(name).next_check;
  loop_->Cancel(timer);
  timer = loop_->PostAfter(delay, [this, name] { Check(name); });
}

void Aggregator::Tell(const std::string& name, const Finding& finding) {
  if (!leads_()) return;
  const api::ObjectPtr object = api_services_.Get(absl::StrCat("/", name));
  auto changed = object->CopyAs<ApiService>();
  api::SetCondition("Available", finding.reason == kPassed ? "True" : "False", finding.reason,
                    finding.message, loop_->clock().Now(),
                    changed->mutable_status()->mutable_conditions());
  if (api::LooksSame(changed->status(), object->As<ApiService>().status())) return;
  std::vector<client::Write> writes;
  writes.push_back(client::Write::Update(std::move(changed), "status"));
  server_->Commit(client::By("kube-apiserver", std::move(writes)), loop_,
                  [this, alive = alive_, name](const absl::StatusOr<client::WriteResult>& written) {
                    // Somebody else has changed it.
                    if (*alive && !written.ok() && known_.contains(name)) {
                      CheckAfter(kLookAgain, name);
                    }
                  });
}

void Aggregator::Publish() {
  AggregatedApis all;
  for (const auto& [name, known] : known_) all.push_back(known.api);
  std::stable_sort(all.begin(), all.end(), [](const auto& a, const auto& b) {
    return std::tie(b->group_priority, a->group, b->version_priority) <
           std::tie(a->group_priority, b->group, a->version_priority);
  });
  server_->SetAggregated(std::make_shared<const AggregatedApis>(std::move(all)));
}

Aggregator::Finding Aggregator::WhyNowhere(const ServicePort& service,
                                           const store::Snapshot& snapshot) {
  const api::ObjectPtr found = snapshot.Get(
      store::Key(api::ResourceOf<corev1::Service>(), service.name_space, service.name));
  if (found == nullptr) return {"ServiceNotFound", NamedService(service) + " is not present"};
  for (const corev1::ServicePort& port : found->As<corev1::Service>().spec().ports()) {
    if (port.port() != service.port) continue;
    return {"MissingEndpoints",
            absl::StrCat("endpointslices for ", NamedService(service),
                         " have no addresses with port name \"", port.name(), "\"")};
  }
  return {"ServicePortError",
          absl::StrCat(NamedService(service), " is not listening on port ", service.port)};
}

}  // namespace skiff::apiserver

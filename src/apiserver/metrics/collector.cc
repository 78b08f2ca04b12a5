#include "apiserver/metrics/collector.h"

#include "absl/strings/str_cat.h"
#include "api/api_services.h"
#include "api/errors.h"
#include "api/json_value.h"
#include "base/run_on_loop.h"
#include "k8s.io/kube_aggregator/pkg/apis/apiregistration/v1/generated.pb.h"

namespace skiff::apiserver {
namespace {

constexpr absl::Duration kKubeletStatsTimeout = absl::Seconds(5);
constexpr absl::Duration kAdapterTimeout = absl::Seconds(10);

// One call of ReadNodes.
struct StatsRound {
  MetricsCollector::StatsByNode stats;
  size_t missing = 0;
  Executor::TimerId timer = 0;
  std::shared_ptr<const bool> running;
  std::function<void(const MetricsCollector::StatsByNode&)> done;

  void Finish() {
    if (done && *running) std::exchange(done, nullptr)(stats);
  }
};

absl::StatusOr<std::string> AdapterBody(const std::string& name, absl::StatusOr<HttpsReply> reply) {
  if (reply.ok() && reply->status == 200) return std::move(reply->body);
  std::string cause(reply.status().message());
  if (reply.ok()) {
    const auto status = api::JsonValue::Parse(reply->body);
    constexpr size_t kLongestCause = 512;
    cause = absl::StrCat("HTTP ", reply->status, " ",
                         status.ok() ? status->TextOf("message").substr(0, kLongestCause) : "");
  }
  return api::ServiceUnavailable(absl::StrCat("query APIService ", name, ": ", cause));
}

}  // namespace

MetricsCollector::~MetricsCollector() { Stop(); }

void MetricsCollector::SetNodes(client::NodeDirectory* nodes) {
  MutexLock lock(&mutex_);
  nodes_ = nodes;
}

void MetricsCollector::SetFrontProxy(std::shared_ptr<const FrontProxy> proxy) {
  MutexLock lock(&mutex_);
  proxy_ = std::move(proxy);
}

void MetricsCollector::Stop() {
  Executor* loop = nullptr;
  UvExecutor* own_loop = nullptr;
  std::shared_ptr<HttpsClient> https;
  {
    MutexLock lock(&mutex_);
    if (std::exchange(stopped_, true)) return;
    loop = loop_;
    own_loop = own_loop_.get();
    https = https_;
  }
  if (https != nullptr) https->Stop();
  if (loop == nullptr) return;
  RunOnLoop(loop, [this] {
    *running_ = false;
    scraper_.reset();
  });
  if (own_loop != nullptr) own_loop->Stop();
}

void MetricsCollector::Run(absl::AnyInvocable<void(Executor*, client::NodeDirectory*) &&> task) {
  MutexLock lock(&mutex_);
  if (stopped_) return;
  if (loop_ == nullptr) {
    own_loop_ = std::make_unique<UvExecutor>("skiff-metrics");
    loop_ = own_loop_.get();
  }
  loop_->Post([running = running_, loop = loop_, nodes = nodes_, task = std::move(task)]() mutable {
    if (*running) std::move(task)(loop, nodes);
  });
}

void MetricsCollector::ReadNodes(std::set<std::string> names,
                                 std::function<void(const StatsByNode&)> done) {
  auto round = std::make_shared<StatsRound>();
  round->running = running_;
  round->done = std::move(done);
  Run([round, names = std::move(names)](Executor* loop, client::NodeDirectory* nodes) {
    for (const std::string& name : names) {
      round->stats[name] =
          api::ServiceUnavailable(absl::StrCat("node ", name, " cannot be reached"));
      client::NodeApi* const node = nodes == nullptr ? nullptr : nodes->Find(name);
      if (node == nullptr) continue;
      ++round->missing;
      node->ReadStats(loop, [round, loop, name](absl::StatusOr<client::NodeStats> stats) {
        round->stats[name] = std::move(stats);
        if (--round->missing > 0) return;
        loop->Cancel(round->timer);
        round->Finish();
      });
    }
    if (round->missing == 0) return round->Finish();
    round->timer = loop->PostAfter(kKubeletStatsTimeout, [round] { round->Finish(); });
  });
}

void MetricsCollector::ScrapePods(std::vector<api::ObjectPtr> pods, PodScraper::Done done) {
  Run([this, pods = std::move(pods), done = std::move(done)](Executor* loop,
                                                             client::NodeDirectory* nodes) {
    if (scraper_ == nullptr) scraper_ = std::make_unique<PodScraper>(loop);
    scraper_->Scrape(pods, nodes, done);
  });
}

void MetricsCollector::QueryAdapter(const AggregatedApi& adapter, const store::Snapshot& snapshot,
                                    const client::MetricsQuery& query,
                                    client::MetricsCallback done) {
  using ApiService = apiregistrationv1::APIService;
  const std::string name = api::ApiServiceName(adapter.group, adapter.version);
  const api::ObjectPtr service = snapshot.Get(store::Key(api::ResourceOf<ApiService>(), "", name));
  HttpsRequest request;
  std::shared_ptr<HttpsClient> https;
  uint64_t turn = 0;
  {
    MutexLock lock(&mutex_);
    if (stopped_) return;
    if (https_ == nullptr) https_ = std::make_shared<HttpsClient>();
    https = https_;
    turn = adapter_requests_++;
    if (proxy_ != nullptr) request.identity = proxy_->identity;
  }
  const auto address = AddressOf(adapter.service, snapshot, turn);
  if (service == nullptr || !adapter.available || !address.ok()) {
    return done(api::ServiceUnavailable(absl::StrCat("APIService ", name, " is not available")));
  }
  request.url = adapter.service.Url(query.Target());
  for (const auto& [header, value] : IdentityHeaders(AggregatorUser())) {
    request.headers.push_back(absl::StrCat(header, ": ", value));
  }
  request.address = *address;
  request.authorities_pem = service->As<ApiService>().spec().ca_bundle();
  request.any_certificate = service->As<ApiService>().spec().insecure_skip_tls_verify();
  request.timeout = kAdapterTimeout;
  https->Post(std::move(request), [name, done = std::move(done)](absl::StatusOr<HttpsReply> reply) {
    done(AdapterBody(name, std::move(reply)));
  });
}

}  // namespace skiff::apiserver

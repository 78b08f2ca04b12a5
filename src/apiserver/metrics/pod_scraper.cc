#include "apiserver/metrics/pod_scraper.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "client/remote/worker_protocol.h"
#include "http/parser.h"

namespace skiff::apiserver {
namespace {

constexpr absl::Duration kScrapeReuse = absl::Seconds(2);
constexpr absl::Duration kScrapeTimeout = absl::Seconds(5);
constexpr absl::Duration kScrapeRetention = absl::Minutes(2);
constexpr size_t kLargestScrapeBytes = 4 << 20;

std::string ScrapeAnnotation(const metav1::ObjectMeta& meta, absl::string_view key,
                             const char* fallback) {
  const auto found = meta.annotations().find(absl::StrCat("prometheus.io/", key));
  return found == meta.annotations().end() ? fallback : found->second;
}

struct ScrapeRequest {
  uint16_t port = 0;
  std::string head;
};

absl::StatusOr<ScrapeRequest> ScrapeRequestFor(const corev1::Pod& pod) {
  int32_t port = 0;
  for (const corev1::Container& container : pod.spec().containers()) {
    if (port == 0 && !container.ports().empty()) port = container.ports(0).container_port();
  }
  const std::string stated = ScrapeAnnotation(pod.metadata(), "port", "");
  if ((!stated.empty() && !absl::SimpleAtoi(stated, &port)) || port < 1 || port > 65535) {
    return absl::InvalidArgumentError("set the annotation prometheus.io/port to a port number");
  }
  const std::string path = ScrapeAnnotation(pod.metadata(), "path", "/metrics");
  if (!path.starts_with("/") || !std::all_of(path.begin(), path.end(), absl::ascii_isgraph)) {
    return absl::InvalidArgumentError("the annotation prometheus.io/path is not a URL path");
  }
  if (ScrapeAnnotation(pod.metadata(), "scheme", "http") != "http") {
    return absl::InvalidArgumentError("only prometheus.io/scheme: http is supported");
  }
  return ScrapeRequest{
      static_cast<uint16_t>(port),
      absl::StrCat("GET ", path, " HTTP/1.1\r\nHost: ",
                   client::JoinHostPort(pod.status().pod_ip(), static_cast<int>(port)),
                   "\r\nAccept: text/plain;version=0.0.4\r\nConnection: close\r\n\r\n")};
}

}  // namespace

bool IsScrapeTarget(const api::Object& pod) {
  return ScrapeAnnotation(pod.meta(), "scrape", "") == "true" &&
         pod.As<corev1::Pod>().status().phase() == "Running";
}

struct PodScraper::Target {
  // One HTTP request. The stream's callbacks hold it weakly, so they end with it.
  struct Fetch {
    skiff::http::ResponseParser parser{/*to_head=*/false};
    size_t bytes = 0;
    std::unique_ptr<ProcessStream> stream;
    Executor::TimerId timer = 0;
  };

  void Finish(const absl::Status& status) {
    const std::shared_ptr<Fetch> ended = std::move(fetch);
    const absl::Duration now = loop->clock().Monotonic();
    if (!status.ok()) {
      result = status;
    } else if (ended->parser.status() != 200) {
      result = absl::UnavailableError(absl::StrCat("HTTP status ", ended->parser.status()));
    } else if (auto parsed = ParseExposition(ended->parser.TakeBody()); !parsed.ok()) {
      result = parsed.status();
    } else {
      auto metrics = std::make_shared<ScrapedMetrics>(*std::move(parsed));
      if (result.ok()) AddCounterRates(**result, now - finished_at, metrics.get());
      result = std::shared_ptr<const ScrapedMetrics>(std::move(metrics));
    }
    finished_at = now;
    loop->Cancel(ended->timer);
    // The stream may be inside a call of its sink, so it is destroyed in a later task.
    loop->Post([stream = std::move(ended->stream)] {});
    for (const auto& waiter : std::exchange(waiters, {})) waiter(result);
  }

  void OnParsed(skiff::http::ResponseParser::State state, bool at_end) {
    using State = skiff::http::ResponseParser::State;
    if (state == State::kDone) return Finish(absl::OkStatus());
    if (state == State::kFailed || at_end) {
      return Finish(absl::UnavailableError("the port did not send an HTTP response"));
    }
    if (fetch->bytes > kLargestScrapeBytes) {
      Finish(absl::ResourceExhaustedError("the response is larger than 4 MiB"));
    }
  }

  Executor* loop = nullptr;
  std::shared_ptr<Fetch> fetch;  // Null unless a scrape is under way.
  std::vector<std::function<void(const Result&)>> waiters;
  Result result = absl::UnavailableError("not scraped yet");
  absl::Duration finished_at = -absl::InfiniteDuration();
};

PodScraper::~PodScraper() { loop_->Cancel(cleanup_); }

void PodScraper::Scrape(const std::vector<api::ObjectPtr>& pods, client::NodeDirectory* nodes,
                        Done done) {
  if (pods.empty()) return done({});
  if (cleanup_ == 0) cleanup_ = loop_->PostAfter(kScrapeRetention, [this] { ForgetUnused(); });
  const auto results = std::make_shared<Results>();
  for (const api::ObjectPtr& pod : pods) {
    std::shared_ptr<Target>& target = targets_[pod->meta().uid()];
    if (target == nullptr) {
      target = std::make_shared<Target>();
      target->loop = loop_;
    }
    const auto record = [results, name = pod->meta().name(), count = pods.size(),
                         done](const Result& result) {
      results->emplace(name, result);
      if (results->size() == count) done(*results);
    };
    if (loop_->clock().Monotonic() - target->finished_at < kScrapeReuse) {
      record(target->result);
      continue;
    }
    target->waiters.emplace_back(record);
    if (target->fetch == nullptr) Begin(pod->As<corev1::Pod>(), nodes, target);
  }
}

void PodScraper::Begin(const corev1::Pod& pod, client::NodeDirectory* nodes,
                       const std::shared_ptr<Target>& target) {
  target->fetch = std::make_shared<Target::Fetch>();
  const auto request = ScrapeRequestFor(pod);
  if (!request.ok()) return target->Finish(request.status());
  client::NodeApi* const node = nodes == nullptr ? nullptr : nodes->Find(pod.spec().node_name());
  if (node == nullptr) return target->Finish(absl::UnavailableError("its node cannot be reached"));
  // Only the target owns a fetch, so the target exists as long as the fetch does.
  const std::weak_ptr<Target::Fetch> fetch = target->fetch;
  Target* const self = target.get();
  self->fetch->timer = loop_->PostAfter(kScrapeTimeout, [fetch, self] {
    if (!fetch.expired()) self->Finish(absl::DeadlineExceededError("no response in 5 seconds"));
  });
  ProcessSink sink;
  sink.on_output = [fetch, self](Output, const std::string& data) {
    if (fetch.expired()) return;
    self->fetch->bytes += data.size();
    self->OnParsed(self->fetch->parser.Feed(data), /*at_end=*/false);
  };
  sink.on_output_end = [fetch, self] {
    if (!fetch.expired()) self->OnParsed(self->fetch->parser.End(), /*at_end=*/true);
  };
  sink.on_end = [end = sink.on_output_end](const absl::StatusOr<int>&) { end(); };
  node->OpenPort(
      pod.metadata().namespace_(), pod.metadata().name(), request->port, client::PortSide::kAddress,
      loop_, std::move(sink),
      [fetch, self, head = request->head](absl::StatusOr<std::unique_ptr<ProcessStream>> stream) {
        if (fetch.expired()) return;
        if (!stream.ok()) return self->Finish(stream.status());
        self->fetch->stream = *std::move(stream);
        self->fetch->stream->Write(head);
      });
}

void PodScraper::ForgetUnused() {
  const absl::Duration oldest = loop_->clock().Monotonic() - kScrapeRetention;
  std::erase_if(targets_, [oldest](const auto& entry) {
    return entry.second->fetch == nullptr && entry.second->finished_at <= oldest;
  });
  cleanup_ = targets_.empty() ? 0 : loop_->PostAfter(kScrapeRetention, [this] { ForgetUnused(); });
}

}  // namespace skiff::apiserver

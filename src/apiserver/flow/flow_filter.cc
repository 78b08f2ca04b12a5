#include "apiserver/flow/flow_filter.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "api/errors.h"

namespace skiff::apiserver::http {

// What the requests of one FlowSchema on one loop have in common.
struct FlowClass {
  Executor* loop;
  Metrics* metrics;
  std::shared_ptr<SeatPool> seats;
  std::shared_ptr<FairScheduler> scheduler;
  FlowConfig::Schema schema;
  std::map<std::string, std::string> labels = {{"flow_schema", schema.object->meta().name()},
                                               {"priority_level", schema.level->meta().name()}};
  prometheus::Counter& dispatched = metrics->Counter(
      "apiserver_flowcontrol_dispatched_requests_total", "Requests that began to execute.", labels);
  prometheus::Gauge& queued = metrics->Gauge("apiserver_flowcontrol_current_inqueue_requests",
                                             "Requests that are waiting for seats.", labels);
  prometheus::Gauge& executing = metrics->Gauge("apiserver_flowcontrol_current_executing_requests",
                                                "Requests that are executing.", labels);
  prometheus::Gauge& executing_seats = metrics->Gauge(
      "apiserver_flowcontrol_current_executing_seats", "Seats that are occupied.", labels);
  prometheus::Histogram& execution_time =
      metrics->Histogram("apiserver_flowcontrol_request_execution_seconds",
                         "Time for which a request occupied its seats.", labels);
  prometheus::Histogram& wait_time = WaitTime("true");

  prometheus::Histogram& WaitTime(const char* executed) const {
    auto all = labels;
    all["execute"] = executed;
    return metrics->Histogram("apiserver_flowcontrol_request_wait_duration_seconds",
                              "Time for which a request waited for seats.", all);
  }

  void CountRejected(const char* reason) const {
    auto all = labels;
    all["reason"] = reason;
    metrics
        ->Counter("apiserver_flowcontrol_rejected_requests_total",
                  "Requests that were rejected, or cancelled while waiting.", all)
        .Increment();
  }
};

namespace {

// A request waits for a quarter of its timeout, as in Kubernetes.
constexpr absl::Duration kAssumedRequestTimeout = absl::Minutes(1);
constexpr absl::Duration kLongestSeatWait = absl::Minutes(1);
// A body occupies one more seat for each of these, which bounds the bytes on their way to the log.
constexpr size_t kBodyBytesPerSeat = 64 << 10;

// Holds a request's seats until its response begins, or until the handler drops it. A client that
// disconnects does not free them early, because its write is still running.
class SeatedExchange final : public Exchange, public std::enable_shared_from_this<SeatedExchange> {
 public:
  SeatedExchange(std::shared_ptr<Exchange> inner, std::shared_ptr<const FlowClass> flow_class,
                 FairScheduler::ClientId client)
      : inner_(std::move(inner)), class_(std::move(flow_class)), client_(client), since_(Now()) {}
  ~SeatedExchange() override { ReleaseSeats(); }
  SeatedExchange(const SeatedExchange&) = delete;
  SeatedExchange& operator=(const SeatedExchange&) = delete;

  void Admit(const Attributes& attributes, absl::Duration timeout, FlowFilter::Decided decided) {
    decided_ = std::move(decided);
    if (class_->schema.exempt) return Execute();
    ticket_.flow = class_->schema.FlowOf(attributes);
    ticket_.distinguished = class_->schema.distinguisher != FlowConfig::Distinguisher::kNone;
    ticket_.seats = static_cast<int64_t>(1 + request().body.size() / kBodyBytesPerSeat);
    ticket_.on_granted = [loop = class_->loop, weak = weak_from_this()] {
      loop->Post([weak] {
        if (const auto self = weak.lock(); self != nullptr && self->LeaveQueue()) self->Execute();
      });
    };
    switch (class_->seats->Acquire(class_->schema.level->meta().name(), since_, &ticket_)) {
      case SeatPool::Outcome::kGranted:
        return Execute();
      case SeatPool::Outcome::kQueued:
        return Wait(timeout > absl::ZeroDuration() ? timeout : kAssumedRequestTimeout);
      case SeatPool::Outcome::kQueueFull:
        return Reject("queue-full");
      case SeatPool::Outcome::kConcurrencyLimit:
        return Reject("concurrency-limit");
    }
  }

  const Request& request() const override { return inner_->request(); }
  const TlsSession* tls() const override { return inner_->tls(); }
  std::string client_address() const override { return inner_->client_address(); }
  void ReadBody(BodySink sink) override { inner_->ReadBody(std::move(sink)); }
  void PauseBody(bool paused) override { inner_->PauseBody(paused); }
  void Finish() override { inner_->Finish(); }
  size_t queued_bytes() const override { return inner_->queued_bytes(); }
  void OnTaken(std::function<void()> callback) override { inner_->OnTaken(std::move(callback)); }
  void OnClose(std::function<void()> callback) override { inner_->OnClose(std::move(callback)); }
  void Observe(const std::shared_ptr<AnswerObserver>& observer) override {
    inner_->Observe(observer);
  }

  void Send(Response response) override {
    BeginResponse(&response);
    class_->scheduler->ChargeResponse(client_, response.body_bytes());
    inner_->Send(std::move(response));
  }
  void Start(Response head) override {
    BeginResponse(&head);
    inner_->Start(std::move(head));
  }
  // The first write of a watch holds its initial events, which cost as much as a list.
  bool Write(std::vector<Piece> pieces) override {
    if (!std::exchange(written_, true)) {
      size_t bytes = 0;
      for (const Piece& piece : pieces) bytes += piece->size();
      class_->scheduler->ChargeResponse(client_, bytes);
    }
    return inner_->Write(std::move(pieces));
  }
  std::shared_ptr<Duplex> Upgrade(Response head) override {
    BeginResponse(&head);
    return inner_->Upgrade(std::move(head));
  }

 private:
  absl::Duration Now() const { return class_->loop->clock().Monotonic(); }

  // The timer owns a request while it waits.
  void Wait(absl::Duration timeout) {
    class_->queued.Increment();
    waiting_ = true;
    timer_ = class_->loop->PostAfter(std::min(timeout / 4, kLongestSeatWait),
                                     [self = shared_from_this()] { self->GiveUp("time-out"); });
    inner_->OnClose([weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->GiveUp("cancelled");
    });
  }

  // Returns false if the request was not waiting.
  bool LeaveQueue() {
    if (!std::exchange(waiting_, false)) return false;
    class_->queued.Decrement();
    class_->loop->Cancel(timer_);
    return true;
  }

  void GiveUp(const char* reason) {
    if (!LeaveQueue()) return;
    class_->seats->Release(&ticket_);
    class_->WaitTime("false").Observe(absl::ToDoubleSeconds(Now() - since_));
    Reject(reason);
  }

  void Reject(const char* reason) {
    class_->CountRejected(reason);
    Decide(api::TooManyRequests("Too many requests, please try again later.", 1));
  }

  void Execute() {
    const absl::Duration arrived = std::exchange(since_, Now());
    executing_ = true;
    class_->wait_time.Observe(absl::ToDoubleSeconds(since_ - arrived));
    class_->dispatched.Increment();
    class_->executing.Increment();
    class_->executing_seats.Increment(static_cast<double>(ticket_.seats));
    Decide(absl::OkStatus());
  }

  void Decide(const absl::Status& status) {
    std::exchange(decided_, nullptr)(shared_from_this(), status);
  }

  void BeginResponse(Response* response) {
    response->headers.emplace_back("X-Kubernetes-Pf-Flowschema-Uid",
                                   class_->schema.object->meta().uid());
    response->headers.emplace_back("X-Kubernetes-Pf-Prioritylevel-Uid",
                                   class_->schema.level->meta().uid());
    if (executing_) class_->execution_time.Observe(absl::ToDoubleSeconds(Now() - since_));
    ReleaseSeats();
  }

  void ReleaseSeats() {
    class_->seats->Release(&ticket_);
    if (!std::exchange(executing_, false)) return;
    class_->executing.Decrement();
    class_->executing_seats.Decrement(static_cast<double>(ticket_.seats));
  }

  const std::shared_ptr<Exchange> inner_;
  const std::shared_ptr<const FlowClass> class_;
  const FairScheduler::ClientId client_;
  absl::Duration since_;  // When it arrived, and later when it began to execute.
  FlowFilter::Decided decided_;
  SeatPool::Ticket ticket_;
  Executor::TimerId timer_ = 0;
  bool waiting_ = false;
  bool executing_ = false;
  bool written_ = false;
};

}  // namespace

FlowFilter::FlowFilter(const Server* server, Executor* loop, Metrics* metrics,
                       std::shared_ptr<SeatPool> seats, std::shared_ptr<FairScheduler> scheduler)
    : server_(server),
      loop_(loop),
      metrics_(metrics),
      seats_(std::move(seats)),
      scheduler_(std::move(scheduler)) {}

void FlowFilter::Refresh() {
  const auto snapshot = server_->snapshot();
  if (snapshot == checked_.lock()) return;
  checked_ = snapshot;
  if (config_ != nullptr && config_->IsCurrent(*snapshot)) return;
  classes_.clear();
  seats_->Configure([this] {
    config_ = std::make_unique<const FlowConfig>(*server_->snapshot());
    return config_->Levels();
  });
}

void FlowFilter::Admit(std::shared_ptr<Exchange> exchange, const Attributes& request,
                       absl::Duration timeout, FairScheduler::ClientId client, Decided decided) {
  Refresh();
  const FlowConfig::Schema* const schema = config_->Classify(request);
  if (schema == nullptr) return decided(exchange, absl::OkStatus());
  std::shared_ptr<const FlowClass>& flow_class = classes_[schema];
  if (flow_class == nullptr) {
    flow_class =
        std::make_shared<const FlowClass>(FlowClass{loop_, metrics_, seats_, scheduler_, *schema});
  }
  std::make_shared<SeatedExchange>(std::move(exchange), flow_class, client)
      ->Admit(request, timeout, std::move(decided));
}

}  // namespace skiff::apiserver::http

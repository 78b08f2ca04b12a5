#include "server/control_plane/control_plane.h"

#include "apiserver/metrics/metrics_api.h"
#include "base/status.h"
#include "k8s.io/api/certificates/v1/generated.pb.h"
#include "loops/await.h"

namespace skiff::server {
namespace {

// Longer than any write takes: webhooks have a minute, and the store half of one.
constexpr absl::Duration kPatience = absl::Minutes(2);
constexpr absl::Duration kBootstrapAgain = absl::Milliseconds(100);

// See controllers::MayHave.
bool MayHaveCertificate(const apiserver::Authorizer& authorizer,
                        const certificatesv1::CertificateSigningRequestSpec& from,
                        absl::string_view right) {
  apiserver::User user{.name = from.username(),
                       .uid = from.uid(),
                       .groups = {from.groups().begin(), from.groups().end()}};
  apiserver::Attributes asked;
  asked.user = &user;
  asked.verb = "create";
  asked.group = "certificates.k8s.io";
  asked.version = "*";
  asked.resource = "certificatesigningrequests";
  asked.subresource = right;
  return authorizer.Authorize(asked).allowed();
}

void PreviewCreate(apiserver::Server* server, api::MessagePtr object, Executor* reply_on,
                   client::Callback<api::ObjectPtr> done) {
  std::vector<client::Write> writes;
  writes.push_back(client::Write::Create(std::move(object)));
  writes[0].admitted = true;  // A quota that is used up now must not hide the result.
  server->Write(client::By("kube-controller-manager", std::move(writes)), {.dry_run = true},
                reply_on,
                [done = std::move(done)](absl::StatusOr<apiserver::Written> written) mutable {
                  if (!written.ok()) return std::move(done)(written.status());
                  std::move(done)(written->items.at(0).object);
                });
}

}  // namespace

absl::StatusOr<std::unique_ptr<ControlPlane>> ControlPlane::Open(ControlPlaneOptions options,
                                                                 Loops* loops,
                                                                 std::shared_ptr<LogSink> sink,
                                                                 Metrics* metrics) {
  std::unique_ptr<ControlPlane> out(new ControlPlane());
  out->options_ = std::move(options);
  out->loops_ = loops;
  out->sink_ = std::move(sink);
  out->metrics_ = metrics;
  out->store_loop_ = loops->New("skiff-store");
  SKIFF_ASSIGN_OR_RETURN(std::unique_ptr<store::Store> store, out->OpenStore());
  out->store_ =
      std::make_unique<FaultyStore>(std::move(store), out->store_loop_.get(), out->options_.faults);
  out->server_ = std::make_unique<apiserver::Server>(
      out->store_.get(), &loops->clock(), loops->NewRng(), std::move(out->options_.plugins),
      loops->NewHttpsClient());
  out->server_->SetFurnishesNamespaces(out->options_.furnishes_namespaces);
  out->server_->SetTokens(out->options_.tokens);
  out->server_->SetNetwork(out->options_.network);
  out->server_->SetMetricsCollector(out->options_.metrics_collector);
  if (out->options_.elects()) {
    out->FollowLeadership();
    return out;
  }
  SKIFF_RETURN_IF_ERROR(out->Bootstrap());
  out->StartLoops();
  return out;
}

absl::StatusOr<std::unique_ptr<store::Store>> ControlPlane::OpenStore() {
  if (options_.open_store) return options_.open_store(store_loop_.get());
  store::StoreOptions options;
  options.keys = options_.keys;
  options.data_dir = options_.store_dir;
  options.storage = std::move(options_.storage);
  if (options_.meet) {
    SKIFF_ASSIGN_OR_RETURN(options.membership, options_.meet(store_loop_.get()));
  }
  return store::Store::Open(std::move(options), store_loop_.get(), loops_->store_pool(),
                            Logger(sink_, "store"), metrics_);
}

absl::Status ControlPlane::Bootstrap() {
  return Await<uint64_t>(store_loop_.get(),
                         [&](client::Callback<uint64_t> done) {
                           store_loop_->Post([this, done = std::move(done)]() mutable {
                             server_->Bootstrap(store_loop_.get(), std::move(done));
                           });
                         })
      .status();
}

void ControlPlane::FollowLeadership() {
  store_->OnLeadership([this](bool leads) {
    {
      MutexLock lock(&mutex_);
      leads_ = leads;
      if (stopping_ || std::exchange(switching_, true)) return;
    }
    if (VirtualTime::OnDriver()) {
      store_loop_->Post([this] { SwitchOnDriver(); });
    } else {
      loops_->pool()->Run([this] { SwitchLoops(); });
    }
  });
}

bool ControlPlane::MustSwitch(bool* leads) {
  MutexLock lock(&mutex_);
  *leads = leads_;
  if (!stopping_ && leads_ != (controllers_ != nullptr)) return true;
  switching_ = false;
  switched_.NotifyAll();
  return false;
}

// Until loops run just where this member leads.
void ControlPlane::SwitchLoops() {
  bool leads = false;
  while (MustSwitch(&leads)) {
    if (!leads) {
      MutexLock lock(&steady_);
      Pause();
    } else if (const absl::Status made = Bootstrap(); made.ok()) {
      MutexLock lock(&steady_);
      StartLoops();
    } else {
      Logger(sink_, "control-plane").Warning("cannot begin to lead: %s", made.message());
      MutexLock lock(&mutex_);
      const auto moot = [this]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return stopping_ || !leads_; };
      switched_.AwaitFor(&mutex_, kBootstrapAgain, moot);
    }
  }
}

// As SwitchLoops, where nothing may wait: what it waits for takes virtual time.
void ControlPlane::SwitchOnDriver() {
  bool leads = false;
  if (!MustSwitch(&leads)) return;
  if (!leads) {
    Pause();
    return SwitchOnDriver();
  }
  server_->Bootstrap(store_loop_.get(), [this](const absl::StatusOr<uint64_t>& made) {
    bool still = false;
    {
      MutexLock lock(&mutex_);
      still = leads_ && !stopping_;
    }
    if (made.ok() && still) {
      StartLoops();
    } else if (!made.ok()) {
      Logger(sink_, "control-plane").Warning("cannot begin to lead: %s", made.status().message());
    }
    store_loop_->PostAfter(made.ok() ? absl::ZeroDuration() : kBootstrapAgain,
                           [this] { SwitchOnDriver(); });
  });
}

void ControlPlane::StartLoops() {
  control_loop_ = loops_->New("skiff-control");
  scheduler_loop_ = loops_->New("skiff-sched");
  controllers_ = std::make_unique<controllers::ControllerManager>(
      server_.get(), control_loop_.get(), Logger(sink_, "controllers"), metrics_,
      options_.controllers_off, options_.tokens->authority_pem(), options_.sign_for_client,
      [server = server_.get()](const auto& user, absl::string_view right) {
        return MayHaveCertificate(*server->authorizer(), user, right);
      },
      controllers::ControllerSettings{
          .network = options_.network,
          .query_metrics = std::bind_front(apiserver::QueryMetricsApi, server_.get()),
          .authority_pem = options_.tokens->authority_pem(),
          .preview_create = std::bind_front(PreviewCreate, server_.get())});
  scheduler_ = std::make_unique<scheduler::Scheduler>(
      server_.get(), scheduler_loop_.get(),
      /*record=*/nullptr, Logger(sink_, "scheduler"), metrics_, options_.scheduling);
  RunOnLoop(control_loop_.get(), [&] { controllers_->Start(); });
  if (options_.scheduler) RunOnLoop(scheduler_loop_.get(), [&] { scheduler_->Start(); });
}

void ControlPlane::StopLoops() {
  if (scheduler_loop_ == nullptr) return;
  RunOnLoop(scheduler_loop_.get(), [&] { scheduler_->Stop(); });
  RunOnLoop(control_loop_.get(), [&] { controllers_->Stop(); });
  scheduler_loop_->Stop();
  control_loop_->Stop();
}

void ControlPlane::Pause() {
  StopLoops();
  store_->EndDelays(absl::OkStatus());
  // Once for what they have committed, and once for what was committed again after losing a race.
  RunOnLoop(store_loop_.get(), [] {});
  RunOnLoop(store_loop_.get(), [] {});
  // What a majority has not answered yet may be answered as long as the store is patient.
  const absl::Duration now = store_loop_->clock().Monotonic();
  while (!retired_.empty() && (!options_.elects() || retired_.front().since < now - kPatience)) {
    retired_.pop_front();
  }
  retired_.push_back({now, std::move(control_loop_), std::move(scheduler_loop_),
                      std::move(scheduler_), std::move(controllers_)});
}

void ControlPlane::Resume() { StartLoops(); }

ControlPlane::~ControlPlane() { Stop(); }

void ControlPlane::Stop() {
  if (stopped_) return;
  stopped_ = true;
  {
    MutexLock lock(&mutex_);
    stopping_ = true;
    const bool on_driver = VirtualTime::OnDriver() && store_loop_->InLoop();
    if (switching_ && !on_driver) store_->Close();  // It may wait for a majority that is not there.
    if (on_driver) switching_ = false;              // What there is goes with its loop.
    switched_.Await(&mutex_, [this]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return !switching_; });
  }
  StopLoops();
  if (server_ != nullptr) server_->StopWebhooks();
  if (store_ != nullptr) store_->Close();
  if (store_loop_ != nullptr) store_loop_->Stop();
  // Only now: until the store was closed it could still answer to the stopped loops.
  scheduler_.reset();
  controllers_.reset();
  retired_.clear();
}

}  // namespace skiff::server

#include "network/ingress/ingress_controller.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "api/ingress_class.h"
#include "client/add_ons_watch.h"
#include "client/event_recorder.h"
#include "k8s.io/api/discovery/v1/generated.pb.h"
#include "network/ingress/password_secrets.h"
#include "network/ingress/reverse_proxy.h"
#include "network/ingress/route_builder.h"
#include "network/ingress/tls_secrets.h"

namespace skiff::network::ingress {

struct ListenSettings {
  std::string ip;  // Empty: every address.
  uint16_t http_port = 80;
  uint16_t https_port = 443;
};

namespace {

constexpr absl::Duration kListenRetry = absl::Seconds(1);
// A change waits this long for new Secrets, so that no client sees the default certificate.
constexpr absl::Duration kSecretWait = absl::Seconds(1);
// Events expire after an hour.
constexpr absl::Duration kEventRepeat = absl::Minutes(30);

// Reads the annotations of the built-in IngressClass. A bad value opens no port.
absl::StatusOr<ListenSettings> ReadListenSettings(const api::ObjectPtr& ingress_class) {
  ListenSettings out;
  const auto invalid = [](absl::string_view key, absl::string_view wanted) {
    return absl::InvalidArgumentError(
        absl::StrCat("annotation ", key, " of the IngressClass skiff must be ", wanted));
  };
  for (const auto& [key, value] : ingress_class->meta().annotations()) {
    if (key == "skiff.dev/listen-address") {
      if (!ParseClientIp(value)) return invalid(key, "an IPv4 or IPv6 address");
      out.ip = value;
    } else if (key == "skiff.dev/http-port" || key == "skiff.dev/https-port") {
      uint32_t port = 0;
      if (!absl::SimpleAtoi(value, &port) || port > UINT16_MAX) {
        return invalid(key, "a port number, or 0 for none");
      }
      (key == "skiff.dev/http-port" ? out.http_port : out.https_port) = static_cast<uint16_t>(port);
    }
  }
  return out;
}

}  // namespace

class IngressController::Reconciler {
 public:
  Reconciler(IngressNode node, const client::Informer* ingresses, client::Client* client,
             UvExecutor* loop, Logger logger)
      : node_(std::move(node)),
        ingresses_(ingresses),
        client_(client),
        loop_(loop),
        logger_(std::move(logger)),
        events_(client, loop, "kubelet", "skiff-ingress", node_.name),
        classes_(client, loop, api::ResourceOf<networkingv1::IngressClass>()),
        services_(client, loop, api::ResourceOf<corev1::Service>()),
        slices_(client, loop, api::ResourceOf<discoveryv1::EndpointSlice>()),
        secrets_(client, loop, [this] { Schedule(); }),
        passwords_(client, loop, [this] { Schedule(); }),
        proxy_(loop, node_.state_dir, logger_) {
    classes_.AddHandler([this](const api::ObjectPtr&, const api::ObjectPtr&) { Schedule(); });
    WatchBackends(&services_, client::Informer::KeyOf);
    WatchBackends(&slices_, ServiceKeyOfSlice);
  }
  ~Reconciler() {
    for (const Executor::TimerId timer :
         {sync_timer_, listen_timer_, secret_timer_, repeat_timer_}) {
      loop_->Cancel(timer);
    }
  }

  void SetNodeAddress(std::string address) {
    node_.address = std::move(address);
    OnIngressChange();
  }

  void OnIngressChange() {
    if (add_ons_ == nullptr) {
      if (ingresses_->objects().empty()) return;
      add_ons_ = std::make_unique<client::AddOnsWatch>(client_, loop_,
                                                       [this](const api::AddOns&) { Schedule(); });
      classes_.Start();
    }
    Schedule();
  }

 private:
  absl::Duration Now() const { return loop_->clock().Monotonic(); }

  void WatchBackends(client::Informer* informer, std::string (*service_of)(const api::Object&)) {
    informer->AddHandler(
        [this, service_of](const api::ObjectPtr& before, const api::ObjectPtr& now) {
          const auto matters = [&](const api::ObjectPtr& one) {
            return one != nullptr && used_services_.contains(service_of(*one));
          };
          if (before == now || matters(before) || matters(now)) Schedule();
        });
  }

  void Schedule() {
    if (sync_timer_ != 0) return;
    sync_timer_ = loop_->PostAfter(next_sync_ - Now(), [this] {
      sync_timer_ = 0;
      const absl::Duration start = Now();
      Sync();
      // With many Ingresses, rebuilding takes at most a quarter of the loop's time.
      next_sync_ = Now() + (Now() - start) * 3;
    });
  }

  void SyncAfter(absl::Duration delay, Executor::TimerId* timer) {
    loop_->Cancel(*timer);
    *timer = loop_->PostAfter(delay, [this] { Schedule(); });
  }

  std::vector<api::ObjectPtr> ServedIngresses() const {
    std::vector<api::ObjectPtr> served;
    if (add_ons_->add_ons().value_or(api::AddOns()).IsDisabled(api::AddOn::kIngress)) return served;
    api::ServedIngressClasses classes;
    for (const auto& [key, one] : classes_.objects()) classes.Add(*one);
    for (const auto& [key, ingress] : ingresses_->objects()) {
      if (classes.Serves(*ingress)) served.push_back(ingress);
    }
    return served;
  }

  bool AwaitsSecrets() {
    if (secrets_.synced() && passwords_.synced()) {
      secret_deadline_.reset();
      return false;
    }
    if (!secret_deadline_) secret_deadline_ = Now() + kSecretWait;
    if (Now() >= *secret_deadline_) return false;
    SyncAfter(*secret_deadline_ - Now(), &secret_timer_);
    return true;
  }

  void Sync() {
    if (!ingresses_->synced() || !classes_.synced() || !add_ons_->add_ons()) return;
    served_ = ServedIngresses();
    secrets_.Follow(served_);
    passwords_.Follow(served_);
    if (!served_.empty() && !std::exchange(watches_backends_, true)) {
      services_.Start();
      slices_.Start();
    }
    if (!services_.synced() || !slices_.synced() || AwaitsSecrets()) return;
    const api::AddOns& options = *add_ons_->add_ons();
    BuiltRoutes built =
        BuildRoutes(served_, {services_.objects(), slices_.objects(), secrets_.certificates(),
                              passwords_.Secrets(), node_.cluster_domain,
                              options.ingress_exclusive_hosts, node_.gate_of});
    for (const auto& trusted : options.ingress_trusted_proxies) {
      if (const auto range = ClientRange::Parse(trusted.ToString())) {
        built.table->trusted_proxies.push_back(*range);
      }
    }
    // A deleted class is created again at once, and the ports stay until then.
    if (auto found = classes_.Get(absl::StrCat("/", api::kBuiltInIngressClass))) {
      listen_ = ReadListenSettings(found);
    }
    if (listen_.ok()) built.table->https_port = listen_->https_port;
    needs_tls_ = !built.table->certificates.empty();
    used_services_ = std::move(built.services);
    problems_ = std::move(built.problems);
    // One node reports what is the same on all: the first in the Ingress's status.
    std::erase_if(problems_, [this](const Problem& problem) {
      const auto& addresses =
          problem.ingress->As<networkingv1::Ingress>().status().load_balancer().ingress();
      return addresses.empty() || addresses[0].ip() != node_.address;
    });
    proxy_.SetRoutes(std::move(built.table));
    Listen();
  }

  void Listen() {
    loop_->Cancel(listen_timer_);
    std::vector<Problem> problems = problems_;
    const auto report = [&](const absl::Status& status) {
      if (status.ok()) return;
      const std::string message = absl::StrCat(
          "node ", node_.name, " cannot serve Ingresses: ", status.message(),
          "; free the port, or set skiff.dev/http-port and skiff.dev/https-port on the "
          "IngressClass skiff");
      for (const api::ObjectPtr& one : served_)
        problems.push_back({one, "PortUnavailable", message});
    };
    report(listen_.status());
    ListenSettings wanted = listen_.value_or(ListenSettings());
    if (wanted.ip.empty()) wanted.ip = node_.ipv6 ? "::" : "0.0.0.0";
    const bool open = listen_.ok() && !served_.empty();
    const absl::Status plain = proxy_.Listen(false, wanted.ip, open ? wanted.http_port : 0);
    const absl::Status secure =
        proxy_.Listen(true, wanted.ip, open && needs_tls_ ? wanted.https_port : 0);
    report(plain);
    report(secure);
    if (!plain.ok() || !secure.ok()) {
      listen_timer_ = loop_->PostAfter(kListenRetry, [this] { Listen(); });
    }
    Report(problems);
  }

  // Records the problems that are new.
  void Report(const std::vector<Problem>& problems) {
    if (Now() >= repeat_events_at_) {
      reported_.clear();
      repeat_events_at_ = Now() + kEventRepeat;
    }
    std::set<std::string> current;
    for (const Problem& problem : problems) {
      const std::string key = absl::StrCat(problem.ingress->meta().uid(), problem.message);
      if (!current.insert(key).second || reported_.contains(key)) continue;
      events_.Record(*problem.ingress, "Warning", problem.reason, problem.message);
      logger_.Warning("Ingress %s: %s", client::Informer::KeyOf(*problem.ingress), problem.message);
    }
    reported_ = std::move(current);
    if (!reported_.empty()) SyncAfter(repeat_events_at_ - Now(), &repeat_timer_);
  }

  IngressNode node_;
  const client::Informer* const ingresses_;
  client::Client* const client_;
  UvExecutor* const loop_;
  const Logger logger_;
  client::EventRecorder events_;
  std::unique_ptr<client::AddOnsWatch> add_ons_;
  client::Informer classes_;
  client::Informer services_;
  client::Informer slices_;
  TlsSecrets secrets_;
  PasswordSecrets passwords_;
  ReverseProxy proxy_;
  bool watches_backends_ = false;
  std::vector<api::ObjectPtr> served_;
  std::set<std::string> used_services_;
  absl::StatusOr<ListenSettings> listen_ = ListenSettings();
  bool needs_tls_ = false;
  std::vector<Problem> problems_;
  std::set<std::string> reported_;
  absl::Duration repeat_events_at_;
  absl::Duration next_sync_;
  std::optional<absl::Duration> secret_deadline_;
  Executor::TimerId sync_timer_ = 0;
  Executor::TimerId listen_timer_ = 0;
  Executor::TimerId secret_timer_ = 0;
  Executor::TimerId repeat_timer_ = 0;
};

IngressController::IngressController(IngressNode node, client::Client* client, UvExecutor* loop,
                                     Logger logger)
    : ingresses_(client, loop, api::ResourceOf<networkingv1::Ingress>()),
      reconciler_(std::make_unique<Reconciler>(std::move(node), &ingresses_, client, loop,
                                               std::move(logger))) {
  ingresses_.AddHandler(
      [this](const api::ObjectPtr&, const api::ObjectPtr&) { reconciler_->OnIngressChange(); });
  ingresses_.Start();
}

IngressController::~IngressController() = default;

void IngressController::SetNodeAddress(std::string address) {
  reconciler_->SetNodeAddress(std::move(address));
}

}  // namespace skiff::network::ingress

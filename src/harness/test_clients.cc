#include "harness/test_clients.h"

#include <algorithm>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/run_on_loop.h"
#include "base/status.h"
#include "harness/process_activity.h"

namespace skiff::harness {
namespace {

constexpr absl::Duration kClientPollPeriod = absl::Milliseconds(5);
// The total of the back-offs of in-process controllers that one settle waits for.
constexpr absl::Duration kRetryAllowance = absl::Seconds(3);
// A process that has been running for so long without a request is taken to be spinning.
constexpr absl::Duration kLongestSilentWork = absl::Seconds(10);
// The prefix of DefaultUser and the name must fit the 64 characters of a certificate's common name.
constexpr size_t kMaxClientName = 50;

bool IsClientName(const std::string& name) {
  return !name.empty() && name.size() <= kMaxClientName && std::ranges::all_of(name, [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '-' || c == '.' || c == '_';
  });
}

// Returns what a client in another process is doing, or nothing if it appears to be idle.
std::string ProcessActivity(const apiserver::TestClient& client, bool supervised) {
  const int pid = client.settings().pid;
  std::string busy = client.Busy(supervised, /*exited=*/pid > 0 && HasProcessEnded(pid));
  if (busy.empty() && pid > 0 && client.SilentFor() < kLongestSilentWork &&
      IsProcessTreeRunning(pid)) {
    busy = "is running";
  }
  return busy;
}

}  // namespace

void TestClients::EndWaits() {
  MutexLock lock(&mutex_);
  closed_ = true;
  closing_.NotifyAll();
}

absl::Status TestClients::Pause(absl::Duration time) {
  MutexLock lock(&mutex_);
  const auto closed = [this]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return closed_; };
  return closing_.AwaitFor(&mutex_, time, closed) ? absl::UnavailableError("the cluster is closed")
                                                  : absl::OkStatus();
}

extensions::ControllerInterceptor* TestClients::InterceptorOf(const std::string& name) {
  server::ControlPlane* const plane = parts_.control_plane;
  if (plane == nullptr) return nullptr;
  MutexLock lock(&mutex_);
  std::unique_ptr<TestedController>& controller = controllers_[name];
  if (controller == nullptr) {
    clients_[name] = std::make_shared<apiserver::TestClient>(name, /*in_process=*/true,
                                                             &plane->store(), &timers_);
    controller = std::make_unique<TestedController>(clients_[name], &plane->server(), parts_.client,
                                                    parts_.front);
  }
  return controller.get();
}

absl::StatusOr<TestClients::ClientPtr> TestClients::Register(const std::string& name,
                                                             const std::string& user) {
  if (parts_.control_plane == nullptr) {
    return absl::FailedPreconditionError(
        "faults can be aimed at a client only in a cluster with one member");
  }
  MutexLock lock(&mutex_);
  if (const auto known = clients_.find(name); known != clients_.end()) {
    if (user.empty() || user == known->second->settings().user) return known->second;
    return absl::FailedPreconditionError(
        absl::StrCat("the user of the client \"", name, "\" cannot be changed"));
  }
  if (!IsClientName(name)) {
    return absl::InvalidArgumentError(absl::StrCat("the client name \"", name, "\" is not 1 to ",
                                                   kMaxClientName, " letters, digits or \"-._\""));
  }
  apiserver::ClientSettings settings;
  settings.user = user.empty() ? DefaultUser(name) : user;
  if (const auto other = by_user_.find(settings.user); other != by_user_.end()) {
    return absl::AlreadyExistsError(absl::StrCat(
        "the user \"", settings.user, "\" is already the client \"", other->second->name(), "\""));
  }
  const auto client = std::make_shared<apiserver::TestClient>(
      name, /*in_process=*/false, &parts_.control_plane->store(), &timers_);
  client->Configure(settings);
  by_user_[settings.user] = client;
  clients_[name] = client;
  return client;
}

absl::StatusOr<TestClients::ClientPtr> TestClients::Find(const std::string& name) const {
  MutexLock lock(&mutex_);
  if (const auto known = clients_.find(name); known != clients_.end()) return known->second;
  return absl::NotFoundError(absl::StrCat("there is no test client \"", name,
                                          "\"; register it, or name an in-process controller"));
}

TestClients::ClientPtr TestClients::FindByUser(const std::string& user) const {
  MutexLock lock(&mutex_);
  const auto known = by_user_.find(user);
  return known == by_user_.end() ? nullptr : known->second;
}

absl::Status TestClients::Remove(const std::string& name) {
  SKIFF_ASSIGN_OR_RETURN(const ClientPtr client, Find(name));
  client->Reset(std::nullopt);
  if (client->in_process()) return absl::OkStatus();
  MutexLock lock(&mutex_);
  clients_.erase(name);
  by_user_.erase(client->settings().user);
  return absl::OkStatus();
}

std::vector<TestClients::ClientPtr> TestClients::All() const {
  MutexLock lock(&mutex_);
  std::vector<ClientPtr> out;
  for (const auto& [name, client] : clients_) out.push_back(client);
  return out;
}

void TestClients::ResetAll() {
  for (const ClientPtr& client : All()) client->Reset(std::nullopt);
}

absl::Status TestClients::AwaitCrash(const apiserver::TestClient& client, absl::Duration timeout) {
  const absl::Duration deadline = Now() + timeout;
  while (!client.state().crashed && Now() < deadline) {
    SKIFF_RETURN_IF_ERROR(Pause(kClientPollPeriod));
  }
  return absl::OkStatus();
}

uint64_t TestClients::Revision() const { return parts_.control_plane->server().revision(); }

// Cluster::Settle does not wait for a back-off, but a failed reconcile is unfinished work.
absl::StatusOr<bool> TestClients::AwaitRetry(absl::Duration* allowed) {
  const extensions::HostedControllers* hosted = parts_.hosted->get();
  if (hosted == nullptr || hosted->loop() == nullptr) return false;
  absl::Duration wait = absl::InfiniteDuration();
  RunOnLoop(hosted->loop(), [&] {
    for (const extensions::CustomController* controller : hosted->all()) {
      const auto view = controller->Inspect();
      if (view.failures.empty()) continue;
      wait = std::min(wait, view.next_wake - hosted->loop()->clock().Now());
    }
  });
  wait = std::max(wait, absl::Milliseconds(1));
  if (wait > *allowed) return false;
  *allowed -= wait;
  SKIFF_RETURN_IF_ERROR(parts_.virtual_clock ? parts_.cluster->Advance(wait) : Pause(wait));
  return true;
}

absl::StatusOr<bool> TestClients::AwaitProcesses(const std::vector<ClientPtr>& clients,
                                                 bool supervised, absl::Duration deadline) {
  for (bool waited = false;; waited = true) {
    std::string busy;
    for (const ClientPtr& client : clients) {
      const std::string activity = client->in_process() ? "" : ProcessActivity(*client, supervised);
      if (!activity.empty()) busy = absl::StrCat("the client \"", client->name(), "\" ", activity);
    }
    if (busy.empty()) return waited;
    if (Now() >= deadline) {
      return absl::DeadlineExceededError("timed out waiting for the cluster to settle: " + busy);
    }
    SKIFF_RETURN_IF_ERROR(Pause(kClientPollPeriod));
  }
}

// Takes the steps of faults that wait for an idle client.
bool TestClients::ContinueFaults(const std::vector<ClientPtr>& clients, bool rewind) {
  bool changed = false;
  for (const ClientPtr& client : clients) {
    client->MarkIdle();
    if (client->EndStaleReads()) {
      changed = true;
    } else if (rewind && client->Rewind()) {
      changed = true;
      if (!client->in_process()) continue;
      extensions::HostedControllers* const hosted = parts_.hosted->get();
      RunOnLoop(hosted->loop(), [hosted] { hosted->RestartCrashed(); });
    }
  }
  return changed;
}

absl::Status TestClients::Settle(const SettleOptions& options) {
  const std::vector<ClientPtr> clients = All();
  if (clients.empty()) return parts_.cluster->Settle(options.timeout);
  const absl::Duration deadline = Now() + options.timeout;
  for (const ClientPtr& client : clients) client->SetSettling(true);
  const absl::Cleanup done = [&] {
    for (const ClientPtr& client : clients) client->SetSettling(false);
  };
  absl::Duration retries = kRetryAllowance;
  for (bool first = true;; first = false) {
    const uint64_t revision = Revision();
    SKIFF_RETURN_IF_ERROR(parts_.cluster->Settle(std::max(deadline - Now(), absl::ZeroDuration())));
    // The latest events may still be on their way to a client that has long been silent.
    if (first || Revision() != revision) {
      for (const ClientPtr& client : clients) client->Touch();
    }
    SKIFF_ASSIGN_OR_RETURN(const bool retried, AwaitRetry(&retries));
    if (retried) continue;
    SKIFF_ASSIGN_OR_RETURN(const bool waited,
                           AwaitProcesses(clients, options.supervised, deadline));
    if (waited) continue;
    if (!ContinueFaults(clients, options.rewind)) return absl::OkStatus();
    retries = 2 * kRetryAllowance;  // Back-offs have doubled while the reads were stale.
  }
}

}  // namespace skiff::harness

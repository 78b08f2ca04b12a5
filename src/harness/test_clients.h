// The clients under test of one cluster, and the wait until they and the cluster are idle.
//
// Threads: any. Settle, Pause and AwaitCrash block, and must not be called on a loop.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "apiserver/testing/test_client.h"
#include "base/mutex.h"
#include "base/uv_executor.h"
#include "harness/tested_controller.h"
#include "server/control_plane/control_plane.h"
#include "server/credentials/api_certificates.h"
#include "skiff/cluster.h"

namespace skiff::harness {

// The parts of the cluster that the test control API uses. They are valid until it is stopped.
struct TestApiParts {
  Cluster* cluster = nullptr;
  server::ControlPlane* control_plane = nullptr;  // Null with several members.
  client::Client* client = nullptr;               // Carries the host program's calls.
  Executor* front = nullptr;
  const std::unique_ptr<extensions::HostedControllers>* hosted = nullptr;
  bool virtual_clock = false;
  const std::optional<server::ApiCertificates>* certificates =
      nullptr;  // Empty without a TLS listener.
  TlsIdentity authority;
};

struct SettleOptions {
  absl::Duration timeout = absl::Seconds(60);
  // Whether somebody restarts crashed programs, so that it is worth waiting for them.
  bool supervised = false;
  // Whether a client with the fault stale-read:RESOURCE:N now restarts with its old cache.
  bool rewind = false;
};

class TestClients {
 public:
  using ClientPtr = std::shared_ptr<apiserver::TestClient>;

  // `parts` outlives it.
  explicit TestClients(const TestApiParts* parts) : parts_(*parts) {}

  // Ends every wait, now and later, with kUnavailable.
  void EndWaits();
  // Ends the timers. Call it while the cluster's loops still run.
  void Stop() { timers_.Stop(); }

  // Makes a controller of the host program a client. Returns null with several members.
  extensions::ControllerInterceptor* InterceptorOf(const std::string& name);
  // Returns the client of that name, which is created if necessary. `user` may be empty.
  // kAlreadyExists: another client has that user. kFailedPrecondition: there are several members.
  absl::StatusOr<ClientPtr> Register(const std::string& name, const std::string& user);
  absl::StatusOr<ClientPtr> Find(const std::string& name) const;
  ClientPtr FindByUser(const std::string& user) const;
  absl::Status Remove(const std::string& name);
  // The user of a client that names none.
  static std::string DefaultUser(const std::string& name) { return "skiff-test:" + name; }
  // Clears the faults and records of all clients.
  void ResetAll();

  // Waits until the cluster and every client are idle, and ends stale reads on the way.
  // kDeadlineExceeded names what is busy.
  absl::Status Settle(const SettleOptions& options);
  // Lets real time pass.
  absl::Status Pause(absl::Duration time);
  // Returns when the client has crashed, or after `timeout`.
  absl::Status AwaitCrash(const apiserver::TestClient& client, absl::Duration timeout);
  // The machine's monotonic clock.
  absl::Duration Now() const { return timers_.clock().Monotonic(); }

 private:
  std::vector<ClientPtr> All() const;
  uint64_t Revision() const;
  // These three return whether they waited or changed anything.
  absl::StatusOr<bool> AwaitRetry(absl::Duration* allowed);
  absl::StatusOr<bool> AwaitProcesses(const std::vector<ClientPtr>& clients, bool supervised,
                                      absl::Duration deadline);
  bool ContinueFaults(const std::vector<ClientPtr>& clients, bool rewind);

  const TestApiParts& parts_;
  UvExecutor timers_{"skiff-test"};
  mutable Mutex mutex_;
  CondVar closing_;
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;
  std::map<std::string, ClientPtr> clients_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, ClientPtr> by_user_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, std::unique_ptr<TestedController>> controllers_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace skiff::harness

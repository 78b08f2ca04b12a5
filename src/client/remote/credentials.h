// The credentials of a kubeconfig's user, kept current: a client certificate, a token, a token file
// that rotates, a password, an exec plugin or an auth-provider.
//
//   Credentials credentials(config);
//   SKIFF_ASSIGN_OR_RETURN(const Credential credential, credentials.Get());
//   …  if (response.status == 401 && credentials.Invalidate(credential)) SendOnceMore();
//
// As in kubectl, there is no Authorization header for a server without TLS, unless it is on
// loopback, and no plugin runs for such a server.
//
// Threads: any. A plugin or provider runs on a thread of this object that exists only meanwhile,
// and concurrent calls share one run.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "base/clock.h"
#include "base/mutex.h"
#include "base/thread.h"
#include "client/remote/credential.h"
#include "client/remote/kubeconfig.h"
#include "http/client.h"

namespace skiff::client {

class Credentials {
 public:
  using Callback = absl::AnyInvocable<void(absl::StatusOr<Credential>) &&>;

  // Runs nothing yet. `clock` outlives the object; null means the system's.
  explicit Credentials(RestConfig config, const Clock* clock = nullptr);
  ~Credentials() {
    Stop();
    delete fetched_.load();
  }

  // In a forked child, before the first Get: takes over what a plugin or provider has given the
  // parent's object, whose lock may be held for ever.
  void Inherit(const Credentials& parents);

  // Blocks while a plugin or provider runs. kUnauthenticated: it failed, and the next call runs it
  // again. After kDeadlineExceeded or kCancelled it goes on running, for later calls.
  absl::StatusOr<Credential> Get(absl::Duration timeout = absl::InfiniteDuration(),
                                 const http::Cancellation* cancellation = nullptr);
  // Get for event loops. `done` runs once: within this call if no plugin or provider has to run,
  // and otherwise on this object's thread, where it must not call Get or Stop.
  void GetAsync(Callback done);
  // Returns the credential if no plugin or provider has to run for it.
  std::optional<Credential> TryGet();

  // Reports that the server has answered 401 to `rejected`. Returns whether Get may now return
  // another credential, so that the request is worth repeating.
  bool Invalidate(const Credential& rejected);

  // Kills a running plugin, and returns after the last callback. From now on, a call that needs a
  // plugin or provider gets kCancelled. Idempotent.
  void Stop();

 private:
  struct Fetched {
    Credential credential;
    std::optional<AuthProvider> provider;
  };

  std::optional<Credential> Current() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void RereadTokenFile() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  absl::Status StartFetching() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void ServeWaiting();
  absl::StatusOr<Credential> Fetch(bool rejected);

  RestConfig config_;  // Only the thread changes it: the provider stores its new tokens there.
  const Clock* const clock_;
  const bool may_authorize_;
  const bool fetches_;  // Whether the credential comes from a plugin or provider.
  http::Cancellation stop_;
  std::atomic<const Fetched*> fetched_ = nullptr;  // Owned. Only a forked child reads it.

  Mutex mutex_;
  std::optional<Credential> credential_ ABSL_GUARDED_BY(mutex_);
  bool rejected_ ABSL_GUARDED_BY(mutex_) = false;
  std::vector<Callback> waiting_ ABSL_GUARDED_BY(mutex_);
  bool fetching_ ABSL_GUARDED_BY(mutex_) = false;
  CondVar fetching_ended_;
  std::unique_ptr<TaskThread> thread_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace skiff::client

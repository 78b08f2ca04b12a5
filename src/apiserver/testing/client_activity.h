// Estimates whether a client in another process still has work to do. Its timers cannot be seen
// from the server, so silence counts only when the client owes no start-up and no retry.
//
// Threads: a plain value. Times are those of the machine's monotonic clock.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "absl/time/time.h"

namespace skiff::apiserver {

// The settings of PUT /clients/NAME in docs/test-api.md.
struct ClientSettings {
  std::string user;
  int pid = 0;
  absl::Duration quiet = absl::Milliseconds(200);
  absl::Duration start = absl::Seconds(30);
  absl::Duration retry = absl::Seconds(3);
  absl::Duration hold = absl::Seconds(3);
  bool cached_reads = false;
};

class ClientActivity {
 public:
  // The program is about to start, and has no request in flight.
  void Restart(absl::Duration now);
  // Begins the quiet period again.
  void Touch(absl::Duration now) { last_active_ = now; }
  // A background request, such as a Lease renewal, shows only that the program is alive.
  void BeginRequest(absl::Duration now, bool background);
  void EndRequest(absl::Duration now);
  void OpenWatch(absl::Duration now, const std::string& resource);
  // The client got an injected error, and is expected to make another request.
  void ExpectRequest(absl::Duration now) { failed_at_ = now; }
  // The client's watch was expired, and is expected to be opened again.
  void ExpectWatch(absl::Duration now, std::string resource);

  // Returns what the client is doing, as in "is starting", or nothing if it appears to be idle.
  std::string Busy(absl::Duration now, const ClientSettings& settings) const;
  // The client was found idle. The watches that it has opened by the end of its first start are
  // awaited after each later start.
  void MarkIdle();
  absl::Duration last_active() const { return last_active_; }

 private:
  bool Starting(absl::Duration now, const ClientSettings& settings) const;

  int in_flight_ = 0;
  absl::Duration last_active_ = -absl::InfiniteDuration();
  std::optional<absl::Duration> started_at_;    // Until the client has been idle once.
  std::optional<absl::Duration> last_request_;  // Since the start.
  std::optional<absl::Duration> failed_at_;
  std::optional<absl::Duration> expired_at_;
  std::string expired_resource_;
  std::set<std::string> watches_;  // Resources that were watched since the start.
  std::optional<std::set<std::string>> startup_watches_;
};

}  // namespace skiff::apiserver

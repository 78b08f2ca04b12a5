// Single-use login tokens and the browser sessions that they are exchanged for. Both live in memory
// only, as SHA-256 digests, so that the time of a lookup reveals nothing about a token.
//
// Threads: any.
#pragma once

#include <map>
#include <set>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "base/mutex.h"

namespace skiff::dashboard {

// Returns 192 random bits in base64url.
absl::StatusOr<std::string> RandomToken();

class Sessions {
 public:
  absl::StatusOr<std::string> NewLoginToken(absl::Time expires);
  // Consumes the login token and returns a session token. kUnauthenticated: the token is unknown,
  // was used before or has expired.
  absl::StatusOr<std::string> LogIn(absl::string_view login_token, absl::Time now);
  bool IsValid(absl::string_view session_token) const;
  void LogOut(absl::string_view session_token);

 private:
  mutable Mutex mutex_;
  std::map<std::string, absl::Time> login_expiry_ ABSL_GUARDED_BY(mutex_);
  std::set<std::string> sessions_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace skiff::dashboard

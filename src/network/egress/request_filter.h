// Holds the HTTP/1 requests of one connection to the site of its first request. Each request is
// parsed and written anew, so the server cannot find one that the filter has not seen.
//
// Threads: one at a time; pure.
#pragma once

#include <string>

#include "absl/strings/string_view.h"
#include "network/ingress/http1_syntax.h"

namespace skiff::network::egress {

// Returns the host of "HOST[:PORT]" in lower case and without a final dot. A text of another form
// is only made lower case, and is not a host name.
std::string SiteOfAuthority(absl::string_view authority);

class RequestFilter {
 public:
  enum class Result { kOk, kMalformed, kOtherSite };

  // Appends to `out` what the server may get of the input so far. Any result but kOk is final.
  Result Feed(absl::string_view input, std::string* out);

  // Empty until the head of the first request is complete.
  const std::string& site() const { return site_; }
  // After kOtherSite.
  const std::string& other_site() const { return other_site_; }

  // The first request may ask for a WebSocket. Then Feed keeps its input until OnUpgradeAnswer has
  // the first kStatusBytes of the response. Other upgrades are removed from their requests, because
  // HTTP/2 could name any site.
  static constexpr size_t kStatusBytes = sizeof "HTTP/1.1 101" - 1;
  bool awaits_upgrade() const { return state_ == State::kAwaitsUpgrade; }
  void OnUpgradeAnswer(absl::string_view status);
  // Whether all further input may pass unchanged, once Feed has returned what it has kept.
  bool upgraded() const { return state_ == State::kUpgraded; }

 private:
  enum class State { kHead, kBody, kAwaitsUpgrade, kUpgraded };
  // These consume from `input`, and set `*more` if they can go on.
  Result ReadHead(absl::string_view* input, std::string* out, bool* more);
  Result ReadBody(absl::string_view* input, std::string* out, bool* more);
  Result OnHead(absl::string_view text, std::string* out);

  State state_ = State::kHead;
  std::string input_;
  size_t searched_ = 0;
  std::string site_;
  std::string other_site_;
  ingress::BodyDecoder body_;
  bool chunked_ = false;
};

}  // namespace skiff::network::egress

#include "http/https_client.h"

#include <dlfcn.h>
#include <netdb.h>

#include <catch2/catch.hpp>

#include "base/notification.h"

namespace {

// Of the one name whose server does not answer: whoever looks it up waits for this.
skiff::Notification& GivenUp() {
  static auto* const given_up = new skiff::Notification;
  return *given_up;
}

}  // namespace

// In place of the C library's, also for libcurl.
extern "C" __attribute__((visibility("default"))) int getaddrinfo(const char* host,
                                                                  const char* port,
                                                                  const addrinfo* hints,
                                                                  addrinfo** found) {
  if (host != nullptr && std::string(host) == "silent.test") {
    GivenUp().WaitForNotification();
    return EAI_AGAIN;
  }
  static const auto real =
      reinterpret_cast<decltype(&getaddrinfo)>(dlsym(RTLD_NEXT, "getaddrinfo"));
  return real(host, port, hints, found);
}

namespace skiff {
namespace {

TEST_CASE("ANameThatNobodyFindsHoldsUpNoOtherCall") {
  absl::Status silent;
  absl::Status other;
  {
    HttpsClient client;
    const auto ask = [&client](const std::string& url, absl::Duration timeout) {
      absl::Status out;
      Notification answered;
      client.Post({.url = url, .timeout = timeout}, [&](const absl::StatusOr<HttpsReply>& reply) {
        out = reply.status();
        answered.Notify();
      });
      answered.WaitForNotification();
      return out;
    };
    silent = ask("https://silent.test/", absl::Milliseconds(1));
    other = ask("https://127.0.0.1:1/", absl::Seconds(10));
  }
  GivenUp().Notify();
  CHECK(absl::IsDeadlineExceeded(silent));
  CHECK(other == absl::UnavailableError("connection refused"));
}

}  // namespace
}  // namespace skiff

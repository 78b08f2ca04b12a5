// Time that stands still but when it is let pass.
#include "loops/virtual_time.h"

#include <catch2/catch.hpp>

#include "absl/strings/str_cat.h"
#include "base/notification.h"

namespace skiff {
namespace {

TEST_CASE("WhatGoesOnWithoutEndAtOneInstantIsFound") {
  VirtualTime time(7, /*permute=*/false);
  const std::unique_ptr<Loop> loop = time.New("test");
  CHECK(time.Advance(absl::Hours(1)));
  CHECK_FALSE(time.stuck());
  std::atomic<int64_t> rounds = 0;
  std::atomic<bool> enough = false;
  std::function<void()> again = [&] {
    ++rounds;
    if (!enough) loop->Post(again);
  };
  time.Run([&] { loop->PostAfter(absl::Minutes(1), again); });
  const absl::Duration begin = time.clock().Monotonic();
  CHECK_FALSE(time.Advance(absl::Hours(1)));
  CHECK(time.stuck());
  CHECK(time.clock().Monotonic() == begin + absl::Minutes(1));
  CHECK(rounds > 10'000);
  // Others get their turn all the same, and time passes once it has an end.
  time.Run([&] { enough = true; });
  CHECK(time.Advance(absl::Hours(1)));
  CHECK_FALSE(time.stuck());
  CHECK(time.clock().Monotonic() == begin + absl::Minutes(61));
  time.Run([&] { loop->Stop(); });
}

TEST_CASE("ManyTasksAtOneInstantAreNotWithoutEnd") {
  VirtualTime time(7, /*permute=*/false);
  const std::unique_ptr<Loop> loop = time.New("test");
  int done = 0;
  time.Run([&] {
    for (int i = 0; i < 100'000; ++i) loop->Post([&] { ++done; });
  });
  CHECK(done == 100'000);
  CHECK(time.Advance(absl::Seconds(1)));
}

TEST_CASE("NoVirtualTimePassesWhileSomebodyOutsideIsCalled") {
  VirtualTime time(7, /*permute=*/false);
  const std::unique_ptr<HttpsPort> https = time.NewHttpsClient();
  const absl::Duration begin = time.clock().Monotonic();
  std::string said;
  time.Run([&] {
    for (const char* name : {"a", "b", "c"}) {
      https->Post({.url = "https://127.0.0.1:1/", .timeout = absl::Seconds(10)},
                  [&said, name](const absl::StatusOr<HttpsReply>& reply) {
                    said += absl::StrCat(name, ": ", reply.status().message(), "; ");
                  });
    }
    CHECK(said.empty());
    https->Settle();
    CHECK(said == "a: connection refused; b: connection refused; c: connection refused; ");
  });
  CHECK(time.clock().Monotonic() == begin);
}

TEST_CASE("WhoCallsSomebodyOutsideFromAnotherThreadDoesNotWait") {
  for (const bool paced : {false, true}) {
    VirtualTime time(7, /*permute=*/false, paced);
    const std::unique_ptr<HttpsPort> https = time.NewHttpsClient();
    Notification went_on;
    Notification answered;
    https->Post({.url = "https://127.0.0.1:1/", .timeout = absl::Seconds(10)},
                [&](const absl::StatusOr<HttpsReply>&) {
                  went_on.WaitForNotification();
                  answered.Notify();
                });
    https->Settle();
    went_on.Notify();
    answered.WaitForNotification();
  }
}

}  // namespace
}  // namespace skiff

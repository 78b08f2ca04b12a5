#include "base/elastic_pool.h"

#include <atomic>
#include <catch2/catch.hpp>
#include <chrono>
#include <filesystem>

#include "base/notification.h"

namespace skiff {
namespace {

int64_t CountThreads() {
  return std::distance(std::filesystem::directory_iterator("/proc/self/task"), {});
}

TEST_CASE("an elastic pool runs tasks together up to its limit, and keeps no idle thread") {
  std::thread([] {}).join();  // A sanitizer starts a thread of its own with the first.
  const int64_t before = CountThreads();
  std::atomic<int> done = 0;
  Notification started[3];
  Notification release;
  {
    ElasticPool pool(3);
    for (Notification& one : started) {
      pool.Run([&one, &release] {
        one.Notify();
        release.WaitForNotification();
      });
    }
    for (int i = 0; i < 100; ++i) pool.Run([&done] { ++done; });
    for (const Notification& one : started) one.WaitForNotification();
    CHECK(done == 0);
    release.Notify();
    for (int i = 0; i < 6000 && CountThreads() > before; ++i) {
      std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }
    CHECK(CountThreads() <= before);
    CHECK(done == 100);
    for (int i = 0; i < 100; ++i) pool.Run([&done] { ++done; });
  }
  CHECK(done == 200);
}

}  // namespace
}  // namespace skiff

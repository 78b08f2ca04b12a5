#include "http/tcp_stream.h"

#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>

#include <catch2/catch.hpp>
#include <filesystem>
#include <iterator>

#include "absl/strings/str_cat.h"
#include "base/run_on_loop.h"
#include "base/unique_fd.h"

namespace skiff::http {
namespace {

int64_t CountThreadsOfProcess() {
  return std::distance(std::filesystem::directory_iterator("/proc/self/task"), {});
}

TEST_CASE("DialLeavesNoThreadBehindItsLoop") {
  const UniqueFd listener(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof address;
  REQUIRE(bind(listener.get(), reinterpret_cast<sockaddr*>(&address), size) == 0);
  REQUIRE(listen(listener.get(), 8) == 0);
  REQUIRE(getsockname(listener.get(), reinterpret_cast<sockaddr*>(&address), &size) == 0);
  UvExecutor("warm-up").Stop();  // A sanitizer may start a thread of its own with the first one.
  const int64_t before = CountThreadsOfProcess();
  for (const bool abandon : {false, true}) {
    for (const char* host : {"127.0.0.1", "localhost"}) {
      UvExecutor loop("dial-test");
      std::unique_ptr<ProcessStream> stream;
      RunOnLoop(&loop, [&] {
        ProcessSink sink;
        sink.on_end = [](const absl::StatusOr<int>&) {};
        stream = Dial(&loop, absl::StrCat(host, ":", ntohs(address.sin_port)), std::move(sink));
        if (abandon) stream.reset();
      });
      pollfd connection{listener.get(), POLLIN, 0};
      const bool connected = !abandon && poll(&connection, 1, 60'000) == 1;
      const UniqueFd accepted(connected ? accept(listener.get(), nullptr, nullptr) : -1);
      RunOnLoop(&loop, [&] { stream.reset(); });
      CHECK(accepted.valid() == !abandon);
    }
  }
  // A joined thread stays in /proc for a moment.
  for (int i = 0; i < 1000 && CountThreadsOfProcess() > before; ++i) poll(nullptr, 0, 10);
  CHECK(CountThreadsOfProcess() <= before);
}

}  // namespace
}  // namespace skiff::http

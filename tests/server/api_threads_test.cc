#include "server/serving/api_threads.h"

#include "apiserver/http/transport.h"
#include "http/bind.h"
#include "tests/apiserver/http_fixture.h"
#include "tests/support/skip.h"

namespace skiff::server {
namespace {

using apiserver::http::RawClient;

// Keeps the thread of whoever asks for the version.
class Keeper final : public apiserver::Authorizer {
 public:
  apiserver::Decision Authorize(const apiserver::Attributes& asked) const override {
    if (asked.path == "/version") {
      kept.Notify();
      enough.WaitForNotification();
    }
    return {apiserver::Decision::Kind::kAllow, ""};
  }
  std::vector<apiserver::Rule> RulesOf(const apiserver::User&, absl::string_view) const override {
    return {};
  }

  mutable Notification kept;
  Notification enough;
};

TEST_CASE("WhoKeepsOneThreadBusyKeepsNobodyWaitingOnAnother") {
  if (uv_available_parallelism() < 2) {
    support::ReportSkip("this process may use one processor, and serves the API with one thread");
    return;
  }
  const auto keeper = std::make_shared<Keeper>();
  const auto access = std::make_shared<apiserver::http::Access>();
  access->authorizer = keeper;
  apiserver::http::ServedApi api;
  Metrics metrics;
  ApiThreads threads(std::nullopt, access, std::make_shared<apiserver::FrontProxy>(), nullptr,
                     &metrics);
  auto bound = apiserver::http::Bind("127.0.0.1:0");
  REQUIRE(bound.ok());
  int port = 0;
  REQUIRE(absl::SimpleAtoi(bound->address.substr(bound->address.rfind(':') + 1), &port));
  REQUIRE(threads.ListenOn(std::move(bound->socket)).ok());
  threads.Serve(0, bound->address, &api.server(), [] { return true; });

  // Each is served by the thread that had the fewest then.
  RawClient first(port);
  CHECK(first.Ask("GET", "/livez").status == 200);
  RawClient second(port);
  second.Send("GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n");
  keeper->kept.WaitForNotification();
  CHECK(first.Ask("GET", "/api/v1/namespaces/default").status == 200);
  RawClient third(port);
  CHECK(third.Ask("GET", "/livez").status == 200);
  keeper->enough.Notify();
  CHECK(second.ReadAnswer().status == 200);
  threads.Close();
  api.Close();
}

}  // namespace
}  // namespace skiff::server

// The outgoing HTTP client, blocking and on a loop, against a scripted server on loopback.
#include "http/client.h"

#include <arpa/inet.h>
#include <sys/socket.h>

#include <atomic>
#include <catch2/catch.hpp>
#include <thread>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/notification.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "base/uv_executor.h"
#include "http/async_client.h"

namespace skiff::http {
namespace {

// Accepts one connection and sends one response per request on it. It then waits for the client to
// close the connection, unless `ending` says otherwise.
class ScriptedServer {
 public:
  enum class Ending : uint8_t { kWait, kClose, kReset };

  explicit ScriptedServer(std::vector<std::string> responses, Ending ending = Ending::kWait)
      : ending_(ending), listener_(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address;
    REQUIRE(bind(listener_.get(), reinterpret_cast<sockaddr*>(&address), size) == 0);
    REQUIRE(listen(listener_.get(), 8) == 0);
    getsockname(listener_.get(), reinterpret_cast<sockaddr*>(&address), &size);
    url_ = absl::StrCat("http://127.0.0.1:", ntohs(address.sin_port));
    thread_ = std::thread([this, responses = std::move(responses)] { Serve(responses); });
  }
  ~ScriptedServer() { Join(); }

  const std::string& url() const { return url_; }
  // Returns the request heads, after the client has closed the connection.
  const std::vector<std::string>& Join() {
    if (thread_.joinable()) thread_.join();
    return requests_;
  }

 private:
  void Serve(const std::vector<std::string>& responses) {
    const UniqueFd client(accept(listener_.get(), nullptr, nullptr));
    char byte = 0;
    for (const std::string& response : responses) {
      std::string& request = requests_.emplace_back();
      while (!absl::EndsWith(request, "\r\n\r\n") && recv(client.get(), &byte, 1, 0) == 1) {
        request += byte;
      }
      send(client.get(), response.data(), response.size(), MSG_NOSIGNAL);
    }
    const linger reset{.l_onoff = ending_ == Ending::kReset ? 1 : 0, .l_linger = 0};
    setsockopt(client.get(), SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
    while (ending_ == Ending::kWait && recv(client.get(), &byte, 1, 0) == 1) {
    }
  }

  const Ending ending_;
  UniqueFd listener_;
  std::string url_;
  std::vector<std::string> requests_;
  std::thread thread_;
};

std::string Reply(int status, const std::string& body) {
  return absl::StrCat("HTTP/1.1 ", status, " X\r\nX-Name: value\r\nContent-Length: ", body.size(),
                      "\r\n\r\n", body);
}

constexpr char kUnfinished[] = "HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\npart";

TEST_CASE("RequestsShareAConnectionAndErrorBodiesAreCollected") {
  ScriptedServer server({Reply(200, "one"), Reply(404, "missing"), Reply(200, "too long")});
  {
    Client client;
    std::string streamed;
    const BodyStream stream{.on_data = [&](absl::string_view data) {
      absl::StrAppend(&streamed, data);
      return true;
    }};
    const auto first = client.Do({.url = server.url() + "/a/../b?c=%2F"}, stream);
    REQUIRE(first.ok());
    CHECK(first->Header("x-name") == "value");
    const auto second = client.Do({.method = "DELETE", .url = server.url()}, stream);
    REQUIRE(second.ok());
    CHECK(second->status == 404);
    CHECK(second->body == "missing");
    CHECK(streamed == "one");
    CHECK(
        absl::IsResourceExhausted(client.Do({.url = server.url(), .max_body_bytes = 3}).status()));
    CHECK(absl::IsInvalidArgument(client.Do({.url = "file:///dev/null"}).status()));
    CHECK(absl::IsInvalidArgument(
        client.Do({.url = server.url(), .headers = {{"A", "b\r\nC: d"}}}).status()));
  }
  CHECK(absl::StartsWith(server.Join()[0], "GET /a/../b?c=%2F HTTP/1.1\r\n"));
  CHECK(absl::StartsWith(server.Join()[1], "DELETE / HTTP/1.1\r\n"));
}

TEST_CASE("PeerClosedTellsAClosedConnectionFromOtherErrors") {
  const auto error_of = [](const std::string& response, ScriptedServer::Ending ending) {
    ScriptedServer server({response}, ending);
    return Client().Do({.url = server.url()}).status();
  };
  for (const auto ending : {ScriptedServer::Ending::kClose, ScriptedServer::Ending::kReset}) {
    const absl::Status closed = error_of("", ending);
    CHECK(absl::IsUnavailable(closed));
    CHECK(PeerClosed(closed));
    CHECK(PeerClosed(Annotate(closed, "context")));
  }
  const absl::Status malformed = error_of("SSH-2.0-x\r\n", ScriptedServer::Ending::kWait);
  CHECK(absl::IsUnavailable(malformed));
  CHECK(!PeerClosed(malformed));
  CHECK(!PeerClosed(absl::UnavailableError("EOF")));
}

TEST_CASE("AStalledResponseTimesOut") {
  const ScriptedServer server({kUnfinished});
  CHECK(Client().Do({.url = server.url(), .stall_timeout = absl::Milliseconds(200)}).status() ==
        absl::DeadlineExceededError("the server sent nothing for 200ms"));
}

TEST_CASE("AnotherThreadCancelsABlockingRequest") {
  const ScriptedServer server({kUnfinished});
  Cancellation cancellation;
  Notification started;
  std::thread other([&] {
    started.WaitForNotification();
    cancellation.Cancel();
  });
  const BodyStream stream{.on_head = [&](const ClientResponse&) {
    started.Notify();
    return false;
  }};
  CHECK(absl::IsCancelled(Client().Do({.url = server.url()}, stream, &cancellation).status()));
  other.join();
}

TEST_CASE("ProxyVariablesApplyOnlyWhenAskedFor") {
  ScriptedServer proxy({Reply(200, "proxied")});
  ScriptedServer direct({Reply(200, "direct")});
  ScriptedServer loopback({Reply(200, "loopback")});
  setenv("HTTP_PROXY", proxy.url().c_str(), 1);
  setenv("http_proxy", proxy.url().c_str(), 1);
  const ClientOptions with{.proxy_from_environment = true};
  const std::string address = direct.url().substr(7);
  CHECK(Client().Do({.url = "http://a.test/", .connect_to = address}).value().body == "direct");
  CHECK(Client(with).Do({.url = loopback.url()}).value().body == "loopback");
  CHECK(Client(with).Do({.url = "http://a.test/"}).value().body == "proxied");
  unsetenv("HTTP_PROXY");
  unsetenv("http_proxy");
  CHECK(absl::StartsWith(proxy.Join()[0], "GET http://a.test/ HTTP/1.1\r\n"));
}

TEST_CASE("APausedStreamStopsReadingAndLosesNothing") {
  const size_t size = 32 << 20;
  const ScriptedServer server({Reply(200, std::string(size, 'x'))});
  UvExecutor loop("test");
  AsyncClient client;
  size_t received = 0;
  size_t received_while_paused = 0;
  Notification done;
  absl::Status status;
  AsyncClient::RequestId id = 0;
  AsyncHandlers handlers{.loop = &loop};
  handlers.on_head = [&](const ClientResponse&) {
    client.SetPaused(id, true);
    loop.PostAfter(absl::Milliseconds(200), [&] {
      received_while_paused = received;
      client.SetPaused(id, false);
    });
  };
  handlers.on_data = [&](absl::string_view data) { received += data.size(); };
  handlers.on_done = [&](const absl::StatusOr<ClientResponse>& response) {
    status = response.status();
    done.Notify();
  };
  loop.Post([&] { id = client.Start({.url = server.url()}, std::move(handlers)); });
  done.WaitForNotification();
  CHECK(status.ok());
  CHECK(received == size);
  CHECK(received_while_paused < size_t{2} << 20);
}

TEST_CASE("ACancelledRequestIsSilentAndStopEndsTheOthers") {
  ScriptedServer first({kUnfinished});
  const ScriptedServer second({kUnfinished});
  AsyncClient client;
  std::vector<absl::Status> ended;
  const auto start = [&](const ScriptedServer& server, Notification* started) {
    const auto id = client.Start(
        {.url = server.url()},
        {.on_head = [started](const ClientResponse&) { started->Notify(); },
         .on_data = [](absl::string_view) {},
         .on_done = [&](const absl::StatusOr<ClientResponse>& r) { ended.push_back(r.status()); }});
    started->WaitForNotification();
    return id;
  };
  Notification started[2];
  client.Cancel(start(first, &started[0]));
  first.Join();
  start(second, &started[1]);
  client.Stop();
  REQUIRE(ended.size() == 1);
  CHECK(absl::IsCancelled(ended[0]));
}

}  // namespace
}  // namespace skiff::http

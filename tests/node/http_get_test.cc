// How a container is asked by HTTP: where redirects lead, and which are followed.
#include "node/probes/http_get.h"

#include <arpa/inet.h>
#include <sys/socket.h>
#include <unistd.h>

#include <catch2/catch.hpp>
#include <thread>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/clock.h"

namespace skiff::node {
namespace {

std::string Text(const HttpPlace& place) {
  return absl::StrCat(place.tls ? "https" : "http", " ", place.host, " ", place.port, " ",
                      place.path);
}

TEST_CASE("ARedirectLeadsWhereItsLocationSays") {
  const HttpPlace from{false, "10.0.0.7", 8080, "/a/b?c=/d"};
  const auto at = [&](const char* location) { return Text(PlaceAt(from, location)); };
  CHECK(at("/healthz#top") == "http 10.0.0.7 8080 /healthz");
  CHECK(at("x?y") == "http 10.0.0.7 8080 /a/x?y");
  CHECK(at("?y") == "http 10.0.0.7 8080 /a/b?y");
  CHECK(at("http://10.0.0.7/") == "http 10.0.0.7 80 /");
  CHECK(at("HTTPS://10.0.0.7") == "https 10.0.0.7 443 /");
  CHECK(at("https://me@10.0.0.8:1?x=http://z") == "https 10.0.0.8 1 /?x=http://z");
  CHECK(at("//[fd00::1]:81/x") == "http fd00::1 81 /x");
  CHECK(at("//[fd00::1]/x") == "http fd00::1 80 /x");
  CHECK(PlaceAt(from, "ftp://10.0.0.7/").host.empty());
}

// Gives these answers, each on a connection of its own, and keeps what it was asked.
class Answering {
 public:
  explicit Answering(std::vector<std::string> answers) {
    socket_ = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address;
    REQUIRE(bind(socket_, reinterpret_cast<sockaddr*>(&address), size) == 0);
    REQUIRE(listen(socket_, 8) == 0);
    getsockname(socket_, reinterpret_cast<sockaddr*>(&address), &size);
    port_ = ntohs(address.sin_port);
    thread_ = std::thread([this, answers = std::move(answers)] {
      for (const std::string& answer : answers) {
        const int client = accept(socket_, nullptr, nullptr);
        std::string& request = requests.emplace_back();
        char part[1024];
        while (!absl::EndsWith(request, "\r\n\r\n")) {
          const ssize_t n = recv(client, part, sizeof part, 0);
          if (n <= 0) break;
          request.append(part, static_cast<size_t>(n));
        }
        send(client, answer.data(), answer.size(), MSG_NOSIGNAL);
        close(client);
      }
    });
  }
  ~Answering() {
    Wait();
    close(socket_);
  }

  void Wait() {
    if (thread_.joinable()) thread_.join();
  }
  absl::StatusOr<HttpAnswer> Get(HttpHeaders headers = {}) const {
    static const SystemClock clock;
    return HttpGet({false, "127.0.0.1", port_, "/first"}, std::move(headers), "kube-probe/1.35",
                   Deadline(&clock, absl::Seconds(30)));
  }

  std::vector<std::string> requests;  // After Wait.

 private:
  int socket_ = -1;
  int port_ = 0;
  std::thread thread_;
};

TEST_CASE("ARedirectIsFollowedOnItsHost") {
  Answering server({"HTTP/1.1 302 Found\r\nlocation: /second\r\nContent-Length: 0\r\n\r\n",
                    "HTTP/1.0 500 No\r\n\r\nsorry"});
  const auto answer = server.Get({{"Host", "web.example"}});
  REQUIRE(answer.ok());
  CHECK(answer->status == 500);
  server.Wait();
  CHECK(absl::StartsWith(server.requests[0], "GET /first HTTP/1.1\r\n"));
  CHECK(absl::StartsWith(server.requests[1], "GET /second HTTP/1.1\r\n"));
  CHECK(absl::StrContains(server.requests[1], "Host: web.example\r\n"));
}

TEST_CASE("ARedirectToAnotherHostIsTheAnswer") {
  const std::string head = "HTTP/1.1 302 Found\r\nLocation: http://0.0.0.0/\r\n";
  Answering server({head + "Content-Length: 5\r\n\r\nthere",
                    head + "Transfer-Encoding: chunked\r\n\r\n3;x\r\nthe\r\n2\r\nre\r\n0\r\n\r\n",
                    head + "\r\nthere"});
  for (int i = 0; i < 3; ++i) {
    const auto answer = server.Get();
    REQUIRE(answer.ok());
    CHECK(answer->status == 302);
    CHECK(answer->body == "there");
  }
}

TEST_CASE("RedirectsEnd") {
  Answering server(std::vector<std::string>(10, "HTTP/1.1 301 Moved\r\nLocation: /\r\n\r\n"));
  CHECK(server.Get().status().message() == "stopped after 10 redirects");
}

TEST_CASE("WhatIsNoAnswerIsCalledSo") {
  Answering server({"", "SSH-2.0-x\r\n"});
  CHECK(server.Get().status().message() == "EOF");
  CHECK(server.Get().status().message() == "malformed HTTP response");
}

}  // namespace
}  // namespace skiff::node

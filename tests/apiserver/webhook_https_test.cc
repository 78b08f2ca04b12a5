// The client that calls webhooks, at a real HTTPS server.
#include <atomic>
#include <set>

#include "base/certificate.h"
#include "http/https_client.h"
#include "tests/apiserver/http_fixture.h"

namespace skiff::apiserver::http {
namespace {

// Answers what it was sent; /slow never answers, /moved points elsewhere, /long is long.
class EchoServer {
 public:
  explicit EchoServer(const std::string& name = "127.0.0.1") {
    CertificateRequest request;
    request.common_name = "hooks";
    request.subject_alt_names = {name};
    TlsOptions options;
    options.identity = *IssueCertificate(authority_, request, absl::UnixEpoch());
    options.authorities_pem = authority_.certificate_pem;
    options.peer = TlsOptions::Peer::kOptional;
    options.allow_1_2 = true;
    auto tls = TlsContext::Make(options);
    REQUIRE(tls.ok());
    server_ = std::make_unique<HttpServer>(
        &loop_, ConnectionLimits(),
        [this](const std::shared_ptr<Exchange>& exchange) { Answer(exchange); }, *tls);
    address_ = *server_->Listen("127.0.0.1:0");
  }
  ~EchoServer() {
    server_->Close();
    loop_.Stop();
  }

  HttpsRequest To(const std::string& path, const std::string& host = "") const {
    HttpsRequest out;
    out.url = absl::StrCat("https://", host.empty() ? address_ : host, path);
    out.body = R"({"a":1})";
    out.authorities_pem = authority_.certificate_pem;
    out.timeout = absl::Seconds(20);
    return out;
  }
  const std::string& address() const { return address_; }
  size_t connections() const { return connections_.size(); }
  void AwaitSlow() const { slow_.WaitForNotification(); }

 private:
  void Answer(const std::shared_ptr<Exchange>& exchange) {
    connections_.insert(exchange->tls());
    const Request& request = exchange->request();
    if (request.path == "/slow") {
      kept_.push_back(exchange);
      return slow_.Notify();
    }
    if (request.path == "/moved") {
      Response moved = Response::Text(307, "elsewhere");
      moved.headers.emplace_back("location", "/echo");
      return exchange->Send(std::move(moved));
    }
    if (request.path == "/long") return exchange->Send(Response::Text(200, std::string(5000, 'x')));
    exchange->Send(Response::Text(
        200, absl::StrCat(request.method, " ", request.Header("content-type"), " ", request.body)));
  }

  const TlsIdentity authority_ = *MakeAuthority("test");
  UvExecutor loop_{"hooks"};
  std::unique_ptr<HttpServer> server_;
  std::string address_;
  std::set<const TlsSession*> connections_;
  std::vector<std::shared_ptr<Exchange>> kept_;
  Notification slow_;
};

absl::StatusOr<HttpsReply> Post(HttpsClient* client, HttpsRequest request) {
  absl::StatusOr<HttpsReply> out;
  Notification done;
  client->Post(std::move(request), [&](absl::StatusOr<HttpsReply> reply) {
    out = std::move(reply);
    done.Notify();
  });
  done.WaitForNotification();
  return out;
}

TEST_CASE("JsonIsPostedOverConnectionsThatAreKept") {
  EchoServer server;
  HttpsClient client;
  for (int i = 0; i < 3; ++i) {
    const auto reply = Post(&client, server.To("/echo?timeout=1s"));
    INFO(reply.status());
    REQUIRE(reply.ok());
    CHECK(reply->status == 200);
    CHECK(reply->body == R"(POST application/json {"a":1})");
  }
  client.Stop();
  CHECK(server.connections() == 1);
}

TEST_CASE("OnlyTheRightServerIsTrusted") {
  EchoServer server;
  HttpsClient client;
  HttpsRequest other = server.To("/echo");
  other.authorities_pem = MakeAuthority("other")->certificate_pem;
  CHECK(absl::IsUnauthenticated(Post(&client, std::move(other)).status()));
  HttpsRequest machine = server.To("/echo");
  machine.authorities_pem.clear();
  CHECK(absl::IsUnauthenticated(Post(&client, std::move(machine)).status()));

  EchoServer service("hooks.default.svc");
  CHECK(absl::IsUnauthenticated(Post(&client, service.To("/echo")).status()));
  HttpsRequest right = service.To("/echo", "hooks.default.svc:443");
  right.address = service.address();
  const auto reply = Post(&client, std::move(right));
  INFO(reply.status());
  CHECK(reply.ok());
}

TEST_CASE("WhatGoesWrongIsToldApart") {
  EchoServer server;
  HttpsClient client;
  HttpsRequest slow = server.To("/slow");
  slow.timeout = absl::Milliseconds(50);
  CHECK(absl::IsDeadlineExceeded(Post(&client, std::move(slow)).status()));
  HttpsRequest little = server.To("/long");
  little.longest_reply = 1000;
  CHECK(absl::IsResourceExhausted(Post(&client, std::move(little)).status()));
  const auto moved = Post(&client, server.To("/moved"));
  REQUIRE(moved.ok());
  CHECK(moved->status == 307);
  HttpsRequest nobody = server.To("/echo");
  nobody.address = "127.0.0.1:1";
  const absl::Status refused = Post(&client, std::move(nobody)).status();
  CHECK(absl::IsUnavailable(refused));
  CHECK(refused.message() == "connection refused");
  HttpsRequest plain = server.To("/echo");
  plain.url = "http://" + server.address();
  CHECK(absl::IsUnavailable(Post(&client, std::move(plain)).status()));
}

TEST_CASE("WhatIsUnderWayCanBeEnded") {
  EchoServer server;
  HttpsClient client;
  absl::Status ended;
  Notification over;
  client.Post(server.To("/slow"), [&](const absl::StatusOr<HttpsReply>& reply) {
    ended = reply.status();
    over.Notify();
  });
  server.AwaitSlow();
  client.Cancel();
  over.WaitForNotification();
  CHECK(absl::IsCancelled(ended));
  CHECK(Post(&client, server.To("/echo")).ok());
  client.Stop();
  CHECK(absl::IsCancelled(Post(&client, server.To("/echo")).status()));
  client.Stop();
}

}  // namespace
}  // namespace skiff::apiserver::http

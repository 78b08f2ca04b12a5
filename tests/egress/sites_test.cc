// How the relay finds the site of a TLS connection and of HTTP requests.
#include <catch2/catch.hpp>
#include <string>
#include <tuple>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "network/egress/client_hello.h"
#include "network/egress/request_filter.h"

namespace skiff::network::egress {
namespace {

using Verdict = RequestFilter::Result;

std::string Sized(int length_bytes, const std::string& data) {
  std::string out;
  for (int i = length_bytes - 1; i >= 0; --i) out += static_cast<char>(data.size() >> 8 * i);
  return out + data;
}
std::string NameEntry(const std::string& name) { return '\0' + Sized(2, name); }
std::string NameExtension(const std::string& entries) {
  return std::string(2, '\0') + Sized(2, Sized(2, entries));
}
std::string HelloMessage(const std::string& extensions) {
  return '\1' + Sized(3, std::string(34, 'r') + Sized(1, "id") + Sized(2, "cs") + Sized(1, "c") +
                             Sized(2, "\1\1" + Sized(2, "other") + extensions));
}
std::string Record(const std::string& fragment) { return "\x16\3\1" + Sized(2, fragment); }

TEST_CASE("the server name is found however the hello is cut") {
  const std::string message = HelloMessage(NameExtension(NameEntry("a.example")));
  for (size_t cut = 1; cut < message.size(); ++cut) {
    const std::string stream = Record(message.substr(0, cut)) + Record(message.substr(cut));
    CHECK(ReadClientHello(stream).server_name == "a.example");
    CHECK(ReadClientHello(stream.substr(0, cut + 9)).state == ClientHello::State::kIncomplete);
  }
  const ClientHello nameless = ReadClientHello(Record(HelloMessage("")));
  CHECK(nameless.state == ClientHello::State::kComplete);
  CHECK(nameless.server_name.empty());
}

TEST_CASE("an ambiguous or endless hello is malformed") {
  const std::string first = NameExtension(NameEntry("a.example"));
  std::string endless = Record("\1\xff\xff\xff");
  for (int i = 0; i < 5; ++i) endless += Record(std::string(16000, 'x'));
  for (const std::string& stream :
       {Record(HelloMessage(first + NameExtension(NameEntry("b.example")))),
        Record(HelloMessage(NameExtension(NameEntry("a.example") + NameEntry("b.example")))),
        Record(HelloMessage(first.substr(0, first.size() - 1))),
        Record(HelloMessage(first) + HelloMessage(first)), Record(""), Record("\2"),
        Record("\1") + "\x17", endless}) {
    CHECK(ReadClientHello(stream).state == ClientHello::State::kMalformed);
  }
}

// Feeds `input` in pieces of that size, and returns the first result other than kOk.
Verdict FeedInPieces(RequestFilter* filter, absl::string_view input, size_t size,
                     std::string* out) {
  for (size_t at = 0; at < input.size(); at += size) {
    const Verdict verdict = filter->Feed(input.substr(at, size), out);
    if (verdict != Verdict::kOk) return verdict;
  }
  return Verdict::kOk;
}

TEST_CASE("no request for another site passes") {
  const std::string first = "GET / HTTP/1.1\r\nHost: A.example.:80\r\n\r\n";
  for (const auto& [next, verdict] :
       {std::pair{"GET / HTTP/1.1\r\nHost: b.example\r\n\r\n", Verdict::kOtherSite},
        {"\r\nGET / HTTP/1.1\nhOsT:b.example\n\n", Verdict::kOtherSite},
        {"GET http://b.example/ HTTP/1.1\r\nHost: a.example\r\n\r\n", Verdict::kOtherSite},
        {"GET http://a.example@b.example/ HTTP/1.1\r\nHost: a.example\r\n\r\n",
         Verdict::kOtherSite},
        {"GET / HTTP/1.1\r\nHost: a.example:80@b.example\r\n\r\n", Verdict::kOtherSite},
        {"GET http://a.example/ HTTP/1.1\r\nHost: b.example\r\n\r\n", Verdict::kOk},
        {"GET ftp://b.example/ HTTP/1.1\r\nHost: a.example\r\n\r\n", Verdict::kMalformed},
        {"GET /\rHost:b.example HTTP/1.1\r\nHost: a.example\r\n\r\n", Verdict::kMalformed},
        {"GET / HTTP/1.1\r\nHost: a.example\r\nHost: b.example\r\n\r\n", Verdict::kMalformed},
        {"GET / HTTP/1.1\r\nHost: a.example\r\n b.example\r\n\r\n", Verdict::kMalformed},
        {"GET / HTTP/1.0\r\n\r\n", Verdict::kMalformed},
        {"CONNECT b.example:443 HTTP/1.1\r\nHost: a.example\r\n\r\n", Verdict::kMalformed},
        {"PRI * HTTP/2.0\r\n", Verdict::kMalformed},
        {"SSH-2.0-b.example\r\n", Verdict::kMalformed},
        {"POST / HTTP/1.1\r\nHost: a.example\r\nContent-Length: 3\r\n"
         "Transfer-Encoding: chunked\r\n\r\n",
         Verdict::kMalformed},
        {"POST / HTTP/1.1\r\nHost: a.example\r\nTransfer-Encoding: chunked\r\n\r\n"
         "1;b.example\r\nx\r\n0\r\nHost: b.example\r\n\r\n",
         Verdict::kOk}}) {
    for (const size_t size : {1, 7, 1000}) {
      CAPTURE(next, size);
      RequestFilter filter;
      std::string out;
      CHECK(FeedInPieces(&filter, first + next, size, &out) == verdict);
      CHECK(filter.site() == "a.example");
      CHECK(absl::StartsWith(out, first));
      CHECK_FALSE(absl::StrContains(out, "b.example"));
    }
  }
}

TEST_CASE("requests keep their meaning") {
  const std::string start = " / HTTP/1.1\r\nHost: a\r\n";
  const auto same = [](const std::string& text) { return std::pair(text, text); };
  for (const auto& [given, sent] :
       {same("PUT" + start + "X: y\r\nContent-Length: 2\r\nExpect: 100-continue\r\n\r\nab"),
        same("POST" + start +
             "Transfer-Encoding: chunked\r\n\r\na\r\n0123456789\r\n0\r\nT: u\r\n\r\n"),
        same("GET" + start + "Connection: close\r\n\r\n"),
        same("GET / HTTP/1.0\r\nHost: a\r\nConnection: keep-alive\r\n\r\n"),
        {"GET" + start + "Content-Length: 1\r\n\r\nx",
         "GET" + start + "Content-Length: 1\r\nConnection: close\r\n\r\nx"},
        {"GET" + start + "Connection: Upgrade\r\nUpgrade: h2c\r\n\r\n", "GET" + start + "\r\n"}}) {
    RequestFilter filter;
    std::string out;
    CHECK(filter.Feed(given, &out) == Verdict::kOk);
    CHECK(out == sent);
  }
}

TEST_CASE("bytes pass unread only once the server has accepted a WebSocket") {
  const std::string upgrade =
      "GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n";
  const std::string other = "GET / HTTP/1.1\r\nHost: b\r\n\r\n";
  for (const bool accepted : {true, false}) {
    RequestFilter filter;
    std::string out;
    CHECK(filter.Feed(upgrade + other, &out) == Verdict::kOk);
    CHECK(out == upgrade);
    REQUIRE(filter.awaits_upgrade());
    filter.OnUpgradeAnswer(accepted ? "HTTP/1.1 101" : "HTTP/1.1 200");
    CHECK(filter.Feed("", &out) == (accepted ? Verdict::kOk : Verdict::kOtherSite));
    CHECK(out == (accepted ? upgrade + other : upgrade));
  }
  RequestFilter filter;
  std::string out;
  CHECK(filter.Feed("GET / HTTP/1.1\r\nHost: a\r\n\r\n" + upgrade, &out) == Verdict::kOk);
  CHECK_FALSE(filter.awaits_upgrade());
  CHECK_FALSE(absl::StrContains(out, "websocket"));
}

}  // namespace
}  // namespace skiff::network::egress

// SPDY/3.1 itself, and exec and attach over it.
#include "absl/strings/escaping.h"
#include "apiserver/http/transport.h"
#include "http/spdy.h"
#include "tests/apiserver/spdy_fixture.h"

namespace skiff::apiserver::http {
namespace {

constexpr char kAll[] = "v5.channel.k8s.io, v4.channel.k8s.io, v3.channel.k8s.io";
constexpr char kEnded[] = R"({"metadata":{},"status":"Success"})";

SpdyClient Exec(const Pods& pods, absl::string_view query, absl::string_view protocols = kAll) {
  SpdyClient out(pods.port(), absl::StrCat(kPods, "/p/exec?", query), protocols);
  REQUIRE(out.upgraded());
  return out;
}

TEST_CASE("AProcessHasAStreamForEachOfItsOwn") {
  Pods pods;
  SpdyClient client = Exec(pods, "command=echo&command=a+b&stdout=1&stderr=1");
  CHECK(absl::StrContains(client.head(), "X-Stream-Protocol-Version: v4.channel.k8s.io\r\n"));
  CHECK(absl::StrContains(client.head(), "\r\nUpgrade: SPDY/3.1\r\n"));
  client.Open(1, {{"streamtype", "error"}}, SpdyClient::kFin);
  client.Open(3, {{"streamtype", "stdout"}});
  client.Open(5, {{"streamtype", "stderr"}});
  CHECK(client.ReadStreams() ==
        std::map<uint32_t, std::string>{{1, kEnded}, {3, "a b"}, {5, "err"}});
}

TEST_CASE("InputGoesInUntilItsStreamEnds") {
  Pods pods;
  SpdyClient client = Exec(pods, "command=cat&stdin=1&stdout=1");
  client.Open(1, {{"streamtype", "error"}});
  client.Open(3, {{"streamtype", "stdin"}});
  client.Open(5, {{"streamtype", "stdout"}});
  const std::string large(300'000, 'l');
  client.Send(3, "one,");
  client.Send(3, large, SpdyClient::kFin);
  auto streams = client.ReadStreams();
  CHECK((streams[5] == "one," + large));  // Too much to be shown.
  CHECK(streams[1] == kEnded);
}

TEST_CASE("ATerminalsSizeHasAStream") {
  Pods pods;
  SpdyClient client = Exec(pods, "command=size&stdin=1&stdout=1&stderr=1&tty=1");
  client.Open(1, {{"streamtype", "error"}});
  client.Open(3, {{"streamtype", "stdin"}});
  client.Open(5, {{"streamtype", "stdout"}});
  client.Open(7, {{"streamtype", "resize"}});
  client.Send(7, "{\"Width\":80,\"Hei");
  client.Send(7, "ght\":24}\n");
  auto frame = client.Read();
  while (frame.type != SpdyClient::kData) frame = client.Read();
  CHECK(frame.id == 5);
  CHECK(frame.payload == "80x24");
}

TEST_CASE("OldClientsReadWhatWentWrongAsText") {
  Pods pods;
  SpdyClient client = Exec(pods, "command=exit&command=3&stdout=1&tty=1", "v2.channel.k8s.io");
  client.Open(1, {{"streamtype", "error"}});
  client.Open(3, {{"streamtype", "stdout"}});
  CHECK(absl::EndsWith(client.ReadStreams()[1], "command terminated with exit code 3"));
}

TEST_CASE("AProcessEndsWithItsConnection") {
  Pods pods;
  SpdyClient client = Exec(pods, "command=cat&stdin=1&stdout=1");
  client.Open(1, {{"streamtype", "error"}});
  client.Open(3, {{"streamtype", "stdin"}});
  client.Open(5, {{"streamtype", "stdout"}});
  pods.Until([&] { return pods.counts().open == 1; });
  for (const uint32_t id : {1, 3, 5}) client.SendNumber(SpdyClient::kReset, id);
  client.SendNumber(SpdyClient::kGoAway, 0);
  auto frame = client.Read();
  while (frame.type == SpdyClient::kSynReply) frame = client.Read();
  CHECK(frame.type == SpdyClient::kGoAway);
  CHECK(frame.id == 5);
  CHECK(client.Read().type == -1);
}

TEST_CASE("StreamsThatNobodyWantsAreReset") {
  Pods pods;
  SpdyClient client = Exec(pods, "command=cat&stdout=1");
  client.Open(1, {{"streamtype", "stdin"}});
  client.Open(3, {});
  client.Open(3, {{"streamtype", "stdout"}});  // Again.
  client.Open(4, {{"streamtype", "stdout"}});  // A server's number.
  CHECK(client.ReadStreams() ==
        std::map<uint32_t, std::string>{{1, "reset"}, {3, "resetreset"}, {4, "reset"}});
}

TEST_CASE("PingsAreAnsweredAndFramesMayComeInPieces") {
  Pods pods;
  SpdyClient client = Exec(pods, "command=cat&stdout=1");
  client.SendNumber(SpdyClient::kPing, 2);  // An answer.
  for (const char byte : absl::string_view("\x80\x03\0\6\0\0\0\4\0\0\1\1", 12)) {
    client.SendBytes({&byte, 1});
  }
  const auto pong = client.Read();
  CHECK(pong.type == SpdyClient::kPing);
  CHECK(pong.id == 257);
}

TEST_CASE("HeadersAreCompressedTogether") {
  // As kubectl 1.32 sends them.
  SpdyHeaderReader reader;
  const auto read = [&](absl::string_view hex) { return reader.Read(absl::HexStringToBytes(hex)); };
  const auto first = read("78f9e3c6a7c26260606004a7b392a2d4c45c6851c29a0a0a6800000000ffff");
  REQUIRE(first.ok());
  CHECK(*first == SpdyHeaders{{"streamtype", "error"}});
  CHECK(*read("c22ac5565c92925f5a02000000ffff") == SpdyHeaders{{"streamtype", "stdout"}});
  CHECK(*read("c229975a5404000000ffff") == SpdyHeaders{{"streamtype", "stderr"}});
  CHECK_FALSE(read("ffffffff").ok());
}

TEST_CASE("WhatIsNoSpdyEndsTheConnection") {
  Pods pods;
  const std::string bytes =
      GENERATE(std::string("\x80\x02\0\6\0\0\0\4\0\0\0\1", 12),  // Version 2.
               std::string("\x80\x03\0\6\0\1\0\1", 8),           // Longer than any.
               std::string("\x80\x03\0\6\0\0\0\0", 8),           // Shorter.
               std::string("\x80\x03\0\1\0\0\0\4\0\0\0\1", 12),  // A stream without headers,
               std::string("\x80\x03\0\1\0\0\0\xe\0\0\0\1\0\0\0\0\0\0what",
                           22));  // and with none that can be read.
  SpdyClient client = Exec(pods, "command=cat&stdout=1");
  client.SendBytes(bytes);
  CHECK(client.Read().type == -1);
}

TEST_CASE("InputBeforeItsProcessIsRefused") {
  Pods pods;
  SpdyClient client = Exec(pods, "command=cat&stdin=1&stdout=1");
  client.Open(1, {{"streamtype", "stdin"}});
  client.Send(1, "early");
  CHECK(client.Read().type == SpdyClient::kSynReply);
  CHECK(client.Read().type == SpdyClient::kGoAway);
}

TEST_CASE("AProtocolThatIsNotServedIsRefused") {
  Pods pods;
  const SpdyClient client(pods.port(), absl::StrCat(kPods, "/p/exec?command=cat&stdout=1"), "v9");
  CHECK(absl::StartsWith(client.head(), "HTTP/1.1 403"));
  CHECK(absl::StrContains(client.head(),
                          "X-Accepted-Stream-Protocol-Versions: v4.channel.k8s.io, v3"));
}

}  // namespace
}  // namespace skiff::apiserver::http

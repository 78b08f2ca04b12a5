// A client's session against a server's session, through memory.
#include "grpc/session.h"

#include <catch2/catch.hpp>

#include "grpc/status.h"

namespace skiff::grpc {
namespace {

// Moves bytes both ways, `piece` at a time, until neither side has more.
void Exchange(Session* client, Session* server, size_t piece = 1 << 20) {
  for (bool moved = true; std::exchange(moved, false);) {
    for (const auto& [from, to] : {std::pair(client, server), std::pair(server, client)}) {
      const std::string bytes = from->TakeOutput();
      for (size_t at = 0; at < bytes.size(); at += piece) to->Feed(bytes.substr(at, piece));
      moved |= !bytes.empty();
    }
  }
}

TEST_CASE("a unary call arrives whole, however its bytes are split") {
  const auto [size, piece] = GENERATE(table<size_t, size_t>({{0, 1}, {3, 1}, {200'000, 1000}}));
  Session client({});
  Session server({.is_server = true});
  const std::string request(size, 'q');
  const int32_t id = client.SendRequest({.authority = "a", .method = "/s/M", .message = request});
  Exchange(&client, &server, piece);
  Stream& served = server.streams().at(id);
  CHECK(served.method == "/s/M");
  CHECK(served.input_ended);
  CHECK((served.TakeMessage().value() == request));
  CHECK(client.TakeClosed().empty());

  server.SendResponse(id, request + "!");
  Exchange(&client, &server, piece);
  Stream& called = client.streams().at(id);
  CHECK((called.TakeMessage().value() == request + "!"));
  CHECK(called.unread().empty());
  CHECK(called.status == "0");
  CHECK(client.TakeClosed() == std::vector{id});
  CHECK(server.streams().empty());
}

TEST_CASE("an error keeps its code and text, and closes a request that is still open") {
  const bool keep_open = GENERATE(false, true);
  Session client({});
  Session server({.is_server = true});
  const int32_t id =
      client.SendRequest({.authority = "a", .method = "/s/M", .keep_open = keep_open});
  Exchange(&client, &server);
  CHECK(server.streams().at(id).input_ended == !keep_open);
  const absl::Status error = absl::NotFoundError("100% gone\n\xC3\xA4");
  server.SendResponse(id, error);
  Exchange(&client, &server);
  const Stream& called = client.streams().at(id);
  CHECK(StatusOfTrailers(called.status, called.status_message) == error);
  CHECK(client.TakeClosed() == std::vector{id});
}

TEST_CASE("a socket's path is an authority only where headers are not checked") {
  const bool check = GENERATE(false, true);
  Session client({});
  Session server({.is_server = true, .check_headers = check});
  client.SendRequest({.authority = "/run/a.sock", .method = "/s/M"});
  Exchange(&client, &server);
  CHECK(server.streams().size() == (check ? 0U : 1U));
}

TEST_CASE("a message over the limit fails the session") {
  const auto [limit, failure] =
      GENERATE(table<size_t, std::string>({{100, "a gRPC message is larger than 100 bytes"},
                                           {1 << 20, "a gRPC message is larger than 1 MiB"},
                                           {2 << 20, ""}}));
  Session client({});
  Session server({.is_server = true, .max_input_bytes = limit});
  client.SendRequest({.authority = "a", .method = "/s/M", .message = std::string(1 << 20, 'x')});
  Exchange(&client, &server);
  CHECK(server.failure() == failure);
}

TEST_CASE("a peer that does not speak HTTP/2 ends the session") {
  Session server({.is_server = true});
  server.Feed("GET / HTTP/1.1\r\nHost: example.test\r\n\r\n");
  CHECK_FALSE(server.failure().empty());
  Session client({});
  client.Feed("HTTP/1.1 400 Bad Request\r\n\r\n");
  client.TakeOutput();
  CHECK_FALSE(client.accepts_requests());
}

TEST_CASE("messages are taken only when they are complete") {
  using namespace std::string_literals;
  const auto [input, taken] = GENERATE(table<std::string, std::string>({
      {"\0\0\0\0"s, ""},
      {"\0\0\0\0\2x"s, ""},
      {"\0\0\0\0\0"s, "[]"},
      {"\0\0\0\0\1x\0\0\0\0\2yz\0"s, "[x][yz]"},
      {"\0\0\0\0\1x\1\0\0\0\1y"s, "[x]compressed gRPC messages are not supported"},
  }));
  Stream stream;
  stream.input = input;
  std::string got;
  auto message = stream.TakeMessage();
  for (; message.ok() && message->has_value(); message = stream.TakeMessage()) {
    got += "[" + std::string(**message) + "]";
  }
  CHECK(got + std::string(message.status().message()) == taken);
}

TEST_CASE("trailers become a status") {
  const auto [code, message, text] = GENERATE(table<std::string, std::string, std::string>({
      {"0", "", "OK desc = "},
      {"1", "a+b%21", "Canceled desc = a+b!"},
      {"16", "100%", "Unauthenticated desc = 100%"},
      {"17", "new", "Unknown desc = new"},
      {"", "x", "Unavailable desc = the call ended without a gRPC status"},
      {"-1", "x", "Unavailable desc = the call ended without a gRPC status"},
  }));
  CHECK(DescribeError(StatusOfTrailers(code, message)) == "rpc error: code = " + text);
}

}  // namespace
}  // namespace skiff::grpc

// The fuzzer's thread is both the client and the endpoints, on loopback ports of its own.
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <filesystem>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/run_on_loop.h"
#include "base/status.h"
#include "network/ingress/proxy_loop.h"
#include "network/ingress/request_routing.h"
#include "network/ingress/snippet.h"
#include "tests/fuzz/network.h"

namespace skiff::fuzz {
namespace {

namespace ingress = network::ingress;
namespace beast = boost::beast;

constexpr size_t kMostPieces = 24;
constexpr int kMostRounds = 64;

// Literal fields without indexing or Huffman coding (RFC 7541, 6.2.2).
std::string HeaderBlock(absl::string_view text) {
  std::string block;
  const auto append = [&](absl::string_view part) {
    block.push_back(static_cast<char>(std::min<size_t>(part.size(), 127)));
    if (part.size() >= 127) {
      size_t rest = part.size() - 127;
      for (; rest >= 128; rest >>= 7) block.push_back(static_cast<char>(rest | 128));
      block.push_back(static_cast<char>(rest));
    }
    absl::StrAppend(&block, part);
  };
  for (const absl::string_view field : absl::StrSplit(text, '|', absl::SkipEmpty())) {
    const std::pair<std::string, std::string> parts =
        absl::StrSplit(field, absl::MaxSplits('=', 1));
    block.push_back('\0');
    append(parts.first);
    append(parts.second);
  }
  return block;
}

std::string FrameOfLine(absl::string_view line) {
  const std::vector<absl::string_view> words = absl::StrSplit(line, absl::MaxSplits(' ', 3));
  uint32_t numbers[3] = {};
  for (size_t i = 0; i < 3; ++i) {
    if (words.size() <= i || !absl::SimpleAtoi(words[i], &numbers[i])) return std::string(line);
  }
  const absl::string_view text = words.size() > 3 ? words[3] : "";
  std::string payload;
  if (!absl::CUnescape(text, &payload)) payload = std::string(text);
  if ((numbers[0] == 1 || numbers[0] == 9) && !absl::StartsWith(text, "\\")) {
    payload = HeaderBlock(payload);
  }
  std::string frame;
  const auto append = [&](size_t number, int bytes) {
    while (bytes-- > 0) frame.push_back(static_cast<char>(number >> (8 * bytes)));
  };
  append(payload.size(), 3);
  append(numbers[0], 1);
  append(numbers[1], 1);
  append(numbers[2], 4);
  return frame + payload;
}

// They follow `preface` and an empty SETTINGS frame.
std::vector<std::string> FramesOfScript(const std::string& preface, absl::string_view script) {
  std::vector<std::string> pieces = {preface + FrameOfLine("4 0 0")};
  for (const absl::string_view line : absl::StrSplit(script, '\n', absl::SkipEmpty())) {
    if (pieces.size() < kMostPieces) pieces.emplace_back();
    pieces.back() += FrameOfLine(line);
  }
  return pieces;
}

void CheckForwardedRequests(absl::string_view bytes) {
  while (!bytes.empty()) {
    beast::http::request_parser<beast::http::string_body> parser;
    parser.header_limit(1 << 20);
    parser.body_limit(UINT64_MAX);
    beast::error_code error;
    const auto feed = [&] {
      bytes.remove_prefix(parser.put(boost::asio::buffer(bytes.data(), bytes.size()), error));
      SKIFF_CHECK(!error || error == beast::http::error::need_more);
      return !error;
    };
    if (!feed()) return;
    const auto& request = parser.get();
    const std::string target(request.target());
    bool dots = false;
    const auto path = ingress::NormalizePath(target.substr(0, target.find('?')), &dots);
    SKIFF_CHECK(path && !dots && *path != "/closed" && !absl::StartsWith(*path, "/closed/"));
    SKIFF_CHECK(request.count("X-Real-IP") == 1 && request.count("Host") == 1);
    // Beast would reserve the whole length, and after an upgrade any bytes may follow.
    if (parser.content_length().value_or(0) > bytes.size() || request.count("Upgrade") != 0) return;
    while (!parser.is_done()) {
      if (bytes.empty() || !feed()) return;
    }
  }
}

// Closes with a reset, so that no port stays in TIME_WAIT.
struct Connection {
  explicit Connection(int fd) : socket(fd) {
    const linger reset = {1, 0};
    const int on = 1;
    setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  }
  void Send(absl::string_view bytes) const {
    send(socket.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
  }
  bool Receive() {
    const size_t before = received.size();
    char bytes[16384];
    for (ssize_t size = 0; (size = recv(socket.get(), bytes, sizeof bytes, MSG_DONTWAIT)) > 0;) {
      received.append(bytes, size);
    }
    return received.size() != before;
  }

  UniqueFd socket;
  bool http2 = false;
  size_t replies = 0;  // The received bytes before this offset have had their reply.
  std::string received;
};

struct Port {
  Port() : socket(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)) {
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address;
    SKIFF_CHECK(bind(socket.get(), name(), size) == 0 && listen(socket.get(), SOMAXCONN) == 0 &&
                getsockname(socket.get(), name(), &size) == 0);
  }
  sockaddr* name() { return reinterpret_cast<sockaddr*>(&address); }
  int Accept() const {
    return accept4(socket.get(), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
  }

  UniqueFd socket;
  sockaddr_in address{};
};

class ProxyHarness {
 public:
  ProxyHarness() : loop_(1, Identity(), &shared_) {
    shared_.spool_directory = std::filesystem::temp_directory_path();
  }

  // The size of the input selects whether the client is a trusted proxy, and who closes first.
  void Run(const std::vector<std::string>& pieces, absl::string_view reply, size_t variant) {
    loop_.SetRoutes(tables_[variant % 2]);
    Connection client(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    SKIFF_CHECK(connect(client.socket.get(), front_.name(), sizeof front_.address) == 0);
    int accepted = -1;
    while (accepted < 0) accepted = front_.Accept();
    loop_.Accept(UniqueFd(accepted), /*tls=*/false);
    for (const std::string& piece : pieces) {
      client.Send(piece);
      Settle(&client, reply);
    }
    if (variant % 4 < 2) shutdown(client.socket.get(), SHUT_WR);
    for (const Connection& endpoint : endpoints_) shutdown(endpoint.socket.get(), SHUT_WR);
    Settle(&client, reply);
    client.socket.Reset();
    Settle(&client, reply);
    for (const Connection& endpoint : std::exchange(endpoints_, {})) {
      if (!endpoint.http2) CheckForwardedRequests(endpoint.received);
    }
    Settle(&client, "");
    endpoints_.clear();
  }

 private:
  static TlsIdentity Identity() { return *MakeAuthority("fuzz"); }

  std::shared_ptr<const ingress::RouteTable> MakeTable(bool trusts) const {
    const auto table = std::make_shared<ingress::RouteTable>();
    if (trusts) table->trusted_proxies = {*ingress::ClientRange::Parse("127.0.0.0/8")};
    ingress::VirtualHost& host = table->hosts[""];
    host.name_spaces = {""};
    const auto add = [&](const char* path, const ingress::RoutePolicy& policy, bool http2 = false) {
      const auto group = std::make_shared<ingress::EndpointGroup>();
      group->endpoints = {
          {ingress::MappedIpv4(INADDR_LOOPBACK), ntohs(back_[http2 ? 1 : 0].address.sin_port)}};
      group->protocol.http2 = http2;
      host.routes.push_back({.path = path,
                             .policy = std::make_shared<const ingress::RoutePolicy>(policy),
                             .backend = group});
    };
    const ingress::SnippetEdits edits = *ingress::ParseSnippet(
        "proxy_set_header X-Copy $http_x_in$cookie_c$arg_a; more_set_headers 'Server: $host$uri';");
    const ingress::Replacement replacement{"/", *ingress::TextTemplate::Parse("/$arg_a/")};
    add("/closed", {.closed = true});
    add("/h2", {}, /*http2=*/true);
    add("/buffer", {.limits = {.body_bytes = 4096}, .buffers_requests = true});
    add("/auth", {.basic_auth = {{"Basic", {{"u", "{PLAIN}p"}}}}});
    add("/edit", {.rewrite_target = "/to?x",
                  .request_edits = edits.request,
                  .affinity = {{"c"}},
                  .cors = {{{"https://*.test"}}},
                  .response_edits = edits.response,
                  .location = replacement,
                  .cookie_path = replacement});
    add("", {});
    return table;
  }

  // Lets the proxy and the endpoints work until neither sends any more.
  void Settle(Connection* client, absl::string_view reply) {
    for (int round = 0, quiet = 0; round < kMostRounds && quiet < 3; ++round) {
      RunOnLoop(loop_.executor(), [] {});
      bool active = client->Receive();
      for (const bool http2 : {false, true}) {
        for (int fd = 0; (fd = back_[http2 ? 1 : 0].Accept()) >= 0; active = true) {
          endpoints_.emplace_back(fd).http2 = http2;
        }
      }
      for (Connection& endpoint : endpoints_) {
        if (!endpoint.Receive()) continue;
        active = true;
        Reply(&endpoint, reply);
      }
      quiet = active ? 0 : quiet + 1;
    }
  }

  static void Reply(Connection* endpoint, absl::string_view reply) {
    if (endpoint->http2) {
      if (std::exchange(endpoint->replies, 1) != 0) return;
      for (const std::string& frame : FramesOfScript("", reply)) endpoint->Send(frame);
      return;
    }
    const size_t next = endpoint->received.find(" HTTP/1.1\r\nHost: ", endpoint->replies);
    if (next == std::string::npos) return;
    endpoint->replies = next + 1;
    endpoint->Send(reply);
  }

  Port front_;
  Port back_[2];  // For HTTP/1.1 and HTTP/2.
  const std::shared_ptr<const ingress::RouteTable> tables_[2] = {MakeTable(false), MakeTable(true)};
  ingress::ProxyShared shared_;
  ingress::ProxyLoop loop_;
  std::vector<Connection> endpoints_;
};

void RunProxy(absl::string_view input, bool http2) {
  static ProxyHarness harness;
  const std::pair<absl::string_view, absl::string_view> parts =
      absl::StrSplit(input, absl::MaxSplits("\n====\n", 1));
  const std::string request(parts.first);
  const size_t cut = input.size() * 7919 % (request.size() + 1);
  harness.Run(http2 ? FramesOfScript("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", request)
                    : std::vector{request.substr(0, cut), request.substr(cut)},
              parts.second, input.size());
}

}  // namespace

void IngressHttp1(absl::string_view input) { RunProxy(input, /*http2=*/false); }
void IngressHttp2(absl::string_view input) { RunProxy(input, /*http2=*/true); }

}  // namespace skiff::fuzz

#include "http/client_transfer.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>

#include "absl/strings/ascii.h"
#include "absl/strings/cord.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/close_on_fork.h"
#include "base/status.h"
#include "http/curl_multi.h"

namespace skiff::http {
namespace {

constexpr size_t kMaxResponseHeaders = 1000;
constexpr long kReceiveBufferBytes = 256 << 10;
constexpr long kKeepAliveSeconds = 10;
constexpr char kPeerClosedPayload[] = "skiff.dev/http-peer-closed";

absl::Status PeerClosedError(absl::string_view message) {
  absl::Status status = absl::UnavailableError(message);
  status.SetPayload(kPeerClosedPayload, absl::Cord());
  return status;
}

void InitializeCurl() {
  static const CURLcode kInitialized = curl_global_init(CURL_GLOBAL_DEFAULT);
  SKIFF_CHECK(kInitialized == CURLE_OK);
}

void AppendLine(curl_slist** list, const std::string& text) {
  *list = curl_slist_append(*list, text.c_str());
  SKIFF_CHECK(*list != nullptr);
}

// libcurl takes 0 for "no timeout".
long CurlMilliseconds(absl::Duration timeout) {
  if (timeout > absl::Hours(24 * 20)) return 0;
  return static_cast<long>(absl::ToInt64Milliseconds(std::max(timeout, absl::ZeroDuration()))) + 1;
}

const char* FirstVariable(const char* first, const char* second) {
  for (const char* name : {first, second}) {
    const char* const value = std::getenv(name);
    if (value != nullptr && *value != '\0') return value;
  }
  return "";
}

// The trust store is found at run time: the path that libcurl was built with may belong to another
// distribution. Returns null if there is none.
const char* HostCaBundle() {
  if (const char* named = std::getenv("SSL_CERT_FILE"); named != nullptr && *named != '\0') {
    return named;
  }
  for (const char* path : {"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt",
                           "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem"}) {
    if (access(path, R_OK) == 0) return path;
  }
  return nullptr;
}

bool IsLocalAddress(const sockaddr& address) {
  uint32_t ipv4 = 0;
  if (address.sa_family == AF_INET6) {
    const in6_addr& ipv6 = reinterpret_cast<const sockaddr_in6&>(address).sin6_addr;
    if (!IN6_IS_ADDR_V4MAPPED(&ipv6)) {
      return IN6_IS_ADDR_LOOPBACK(&ipv6) || IN6_IS_ADDR_LINKLOCAL(&ipv6) ||
             IN6_IS_ADDR_UNSPECIFIED(&ipv6);
    }
    ipv4 = ntohl(ipv6.s6_addr32[3]);
  } else {
    ipv4 = ntohl(reinterpret_cast<const sockaddr_in&>(address).sin_addr.s_addr);
  }
  return ipv4 >> 24 == 0 || ipv4 >> 24 == 127 || ipv4 >> 16 == 0xa9fe;
}

curl_socket_t OpenUnlessLocal(void*, curlsocktype, curl_sockaddr* to) {
  if (IsLocalAddress(to->addr)) return CURL_SOCKET_BAD;
  return socket(to->family, to->socktype | SOCK_CLOEXEC, to->protocol);
}

}  // namespace

bool PeerClosed(const absl::Status& status) {
  return status.GetPayload(kPeerClosedPayload).has_value();
}

CURLM* NewMulti() {
  InitializeCurl();
  CURLM* const multi = NewPrivateMulti();
  SKIFF_CHECK(multi != nullptr);
  curl_multi_setopt(multi, CURLMOPT_MAXCONNECTS, 32L);
  return multi;
}

ClientTransfer::ClientTransfer(const ClientOptions& options, ClientRequest request,
                               BodyStream stream)
    : options_(options), request_(std::move(request)), stream_(std::move(stream)) {}

ClientTransfer::~ClientTransfer() {
  curl_easy_cleanup(curl_);
  curl_slist_free_all(headers_);
  curl_slist_free_all(connect_to_);
}

absl::Status ClientTransfer::Prepare() {
  InitializeCurl();
  SKIFF_ASSIGN_OR_RETURN(const UrlOrigin origin, OriginOf(request_.url));
  if (origin.scheme != "http" && origin.scheme != "https") {
    return absl::InvalidArgumentError(
        absl::StrCat("unsupported URL scheme \"", origin.scheme, "\": use http or https"));
  }
  curl_ = curl_easy_init();
  SKIFF_CHECK(curl_ != nullptr);
  curl_easy_setopt(curl_, CURLOPT_URL, request_.url.c_str());
  curl_easy_setopt(curl_, CURLOPT_PATH_AS_IS, 1L);
  curl_easy_setopt(curl_, CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
  curl_easy_setopt(curl_, CURLOPT_NOSIGNAL, 1L);
  // Leaves an unfinished name lookup to its thread; every other request would wait for it.
  curl_easy_setopt(curl_, CURLOPT_QUICK_EXIT, 1L);
  curl_easy_setopt(curl_, CURLOPT_USERAGENT, options_.user_agent.c_str());
  curl_easy_setopt(curl_, CURLOPT_TIMEOUT_MS, CurlMilliseconds(request_.timeout));
  curl_easy_setopt(curl_, CURLOPT_CONNECTTIMEOUT_MS, CurlMilliseconds(request_.connect_timeout));
  if (stream_.on_data) curl_easy_setopt(curl_, CURLOPT_BUFFERSIZE, kReceiveBufferBytes);
  curl_easy_setopt(curl_, CURLOPT_HEADERFUNCTION, &OnHeader);
  curl_easy_setopt(curl_, CURLOPT_HEADERDATA, this);
  curl_easy_setopt(curl_, CURLOPT_WRITEFUNCTION, &OnBody);
  curl_easy_setopt(curl_, CURLOPT_WRITEDATA, this);
  curl_easy_setopt(curl_, CURLOPT_ERRORBUFFER, error_);
  SetMethod();
  SetConnection(origin);
  SetTls();
  last_progress_ = clock_.Monotonic();
  return SetHeaders();
}

absl::Status ClientTransfer::SetHeaders() {
  bool has_type = false;
  for (const auto& [name, value] : request_.headers) {
    if (name.find_first_of(":\r\n") != std::string::npos ||
        value.find_first_of("\r\n") != std::string::npos) {
      return absl::InvalidArgumentError(absl::StrCat("invalid HTTP header \"", name, "\""));
    }
    has_type = has_type || absl::EqualsIgnoreCase(name, "Content-Type");
    // "Name;" is how libcurl is told to send an empty value.
    AppendLine(&headers_, value.empty() ? name + ";" : absl::StrCat(name, ": ", value));
  }
  AppendLine(&headers_, "Expect:");
  if (!has_type) AppendLine(&headers_, "Content-Type:");
  curl_easy_setopt(curl_, CURLOPT_HTTPHEADER, headers_);
  return absl::OkStatus();
}

void ClientTransfer::SetMethod() {
  const std::string& method = request_.method;
  if (method == "HEAD") {
    curl_easy_setopt(curl_, CURLOPT_NOBODY, 1L);
    return;
  }
  if (!request_.body.empty() || method == "POST" || method == "PUT" || method == "PATCH") {
    const absl::string_view body =
        request_.borrowed_body.empty() ? absl::string_view(request_.body) : request_.borrowed_body;
    curl_easy_setopt(curl_, CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(body.size()));
    curl_easy_setopt(curl_, CURLOPT_POSTFIELDS, body.data());
  }
  curl_easy_setopt(curl_, CURLOPT_CUSTOMREQUEST, method.c_str());
}

void ClientTransfer::SetConnection(const UrlOrigin& origin) {
  const char* proxy = options_.proxy_url.c_str();
  const char* no_proxy = "";
  if (*proxy == '\0' && options_.proxy_from_environment && options_.unix_socket.empty() &&
      !IsLoopbackHost(origin.host)) {
    proxy = origin.scheme == "https" ? FirstVariable("HTTPS_PROXY", "https_proxy")
                                     : FirstVariable("HTTP_PROXY", "http_proxy");
    no_proxy = FirstVariable("NO_PROXY", "no_proxy");
  }
  curl_easy_setopt(curl_, CURLOPT_PROXY, proxy);
  curl_easy_setopt(curl_, CURLOPT_NOPROXY, no_proxy);
  curl_easy_setopt(curl_, CURLOPT_SUPPRESS_CONNECT_HEADERS, 1L);
  curl_easy_setopt(curl_, CURLOPT_TCP_KEEPALIVE, 1L);
  curl_easy_setopt(curl_, CURLOPT_TCP_KEEPIDLE, kKeepAliveSeconds);
  curl_easy_setopt(curl_, CURLOPT_TCP_KEEPINTVL, kKeepAliveSeconds);
  if (!options_.unix_socket.empty()) {
    curl_easy_setopt(curl_, CURLOPT_UNIX_SOCKET_PATH, options_.unix_socket.c_str());
  }
  if (!request_.connect_to.empty()) {
    AppendLine(&connect_to_, absl::StrCat("::", request_.connect_to));
    curl_easy_setopt(curl_, CURLOPT_CONNECT_TO, connect_to_);
  }
  const curl_sockopt_callback opened = [](void*, curl_socket_t fd, curlsocktype) {
    fcntl(fd, F_SETFD, FD_CLOEXEC);
    MarkForFork(fd);
    return CURL_SOCKOPT_OK;
  };
  curl_easy_setopt(curl_, CURLOPT_SOCKOPTFUNCTION, opened);
  if (request_.refuse_local_addresses) {
    curl_easy_setopt(curl_, CURLOPT_OPENSOCKETFUNCTION, &OpenUnlessLocal);
  }
  if (request_.connected_fd < 0) return;
  const curl_opensocket_callback open = [](void* fd, curlsocktype, curl_sockaddr*) {
    return fcntl(*static_cast<int*>(fd), F_DUPFD_CLOEXEC, 0);
  };
  const curl_sockopt_callback connected = [](void*, curl_socket_t, curlsocktype) {
    return CURL_SOCKOPT_ALREADY_CONNECTED;
  };
  curl_easy_setopt(curl_, CURLOPT_OPENSOCKETFUNCTION, open);
  curl_easy_setopt(curl_, CURLOPT_OPENSOCKETDATA, &request_.connected_fd);
  curl_easy_setopt(curl_, CURLOPT_SOCKOPTFUNCTION, connected);
  curl_easy_setopt(curl_, CURLOPT_FRESH_CONNECT, 1L);
  curl_easy_setopt(curl_, CURLOPT_FORBID_REUSE, 1L);
}

void ClientTransfer::SetTls() {
  const ClientTls& tls = request_.tls ? *request_.tls : options_.tls;
  const auto set_blob = [this](CURLoption option, const std::string& pem) {
    curl_blob blob{const_cast<char*>(pem.data()), pem.size(), CURL_BLOB_COPY};
    if (!pem.empty()) curl_easy_setopt(curl_, option, &blob);
  };
  curl_easy_setopt(curl_, CURLOPT_SSLVERSION, long{CURL_SSLVERSION_TLSv1_2});
  set_blob(CURLOPT_SSLCERT_BLOB, tls.identity.certificate_pem);
  set_blob(CURLOPT_SSLKEY_BLOB, tls.identity.key_pem);
  if (tls.insecure) {
    curl_easy_setopt(curl_, CURLOPT_SSL_VERIFYPEER, 0L);
    curl_easy_setopt(curl_, CURLOPT_SSL_VERIFYHOST, 0L);
  } else if (tls.ca_pem.empty()) {
    if (const char* bundle = HostCaBundle()) curl_easy_setopt(curl_, CURLOPT_CAINFO, bundle);
  } else {
    // The blob replaces the host's bundle file, but not its directory of hashed certificates.
    set_blob(CURLOPT_CAINFO_BLOB, tls.ca_pem);
    if (!tls.trust_host_cas) curl_easy_setopt(curl_, CURLOPT_CAPATH, nullptr);
  }
}

size_t ClientTransfer::OnHeader(char* data, size_t size, size_t count, void* self) {
  auto& transfer = *static_cast<ClientTransfer*>(self);
  const size_t length = size * count;
  transfer.last_progress_ = transfer.clock_.Monotonic();
  if (transfer.head_complete_) return length;  // A trailer.
  ClientResponse& response = transfer.response_;
  const absl::string_view line = absl::StripAsciiWhitespace(absl::string_view(data, length));
  if (!line.empty()) {
    const size_t colon = line.find(':');
    if (colon == absl::string_view::npos || absl::StartsWith(line, "HTTP/")) return length;
    response.headers.emplace_back(line.substr(0, colon),
                                  absl::StripAsciiWhitespace(line.substr(colon + 1)));
    return response.headers.size() > kMaxResponseHeaders ? 0 : length;
  }
  long status = 0;
  curl_easy_getinfo(transfer.curl_, CURLINFO_RESPONSE_CODE, &status);
  if (status / 100 == 1 && status != 101) {
    response.headers.clear();
    return length;
  }
  response.status = static_cast<int>(status);
  transfer.head_complete_ = true;
  const BodyStream& stream = transfer.stream_;
  transfer.streaming_ =
      (stream.on_head ? stream.on_head(response) : status / 100 == 2) && stream.on_data;
  return length;
}

size_t ClientTransfer::OnBody(char* data, size_t size, size_t count, void* self) {
  auto& transfer = *static_cast<ClientTransfer*>(self);
  const size_t length = size * count;
  if (!transfer.streaming_) {
    std::string& body = transfer.response_.body;
    transfer.too_long_ = body.size() + length > transfer.request_.max_body_bytes;
    if (transfer.too_long_) return 0;
    body.append(data, length);
  } else if (transfer.full_ && transfer.full_()) {
    transfer.paused_ = true;
    return CURL_WRITEFUNC_PAUSE;
  } else if (!transfer.stream_.on_data({data, length})) {
    transfer.ended_early_ = true;
    return 0;
  }
  transfer.last_progress_ = transfer.clock_.Monotonic();
  return length;
}

void ClientTransfer::Resume() {
  if (!paused_ || full_()) return;
  paused_ = false;
  last_progress_ = clock_.Monotonic();
  curl_easy_pause(curl_, CURLPAUSE_CONT);
}

absl::Duration ClientTransfer::UntilStall() const {
  if (paused_) return absl::InfiniteDuration();
  return request_.stall_timeout - (clock_.Monotonic() - last_progress_);
}

absl::Status ClientTransfer::CheckStall() const {
  if (UntilStall() > absl::ZeroDuration()) return absl::OkStatus();
  return absl::DeadlineExceededError(
      absl::StrCat("the server sent nothing for ", absl::FormatDuration(request_.stall_timeout)));
}

int ClientTransfer::PollTimeoutMs() const {
  return static_cast<int>(CurlMilliseconds(std::min(UntilStall(), absl::Hours(1))));
}

absl::StatusOr<ClientResponse> ClientTransfer::Finish(CURLcode code) {
  if (code != CURLE_OK && !ended_early_) return ErrorOf(code);
  if (!head_complete_) return absl::UnavailableError("malformed HTTP response");
  return std::move(response_);
}

absl::Status ClientTransfer::ErrorOf(CURLcode code) const {
  if (too_long_) {
    return absl::ResourceExhaustedError(
        absl::StrCat("the answer is longer than ", request_.max_body_bytes, " bytes"));
  }
  const std::string text = error_[0] != '\0' ? error_ : curl_easy_strerror(code);
  long number = 0;
  curl_easy_getinfo(curl_, CURLINFO_OS_ERRNO, &number);
  switch (code) {
    case CURLE_OPERATION_TIMEDOUT:
      return absl::DeadlineExceededError(text);
    case CURLE_PEER_FAILED_VERIFICATION:
    case CURLE_SSL_CACERT_BADFILE:
      return absl::UnauthenticatedError(text);
    case CURLE_GOT_NOTHING:
      return PeerClosedError("EOF");
    case CURLE_UNSUPPORTED_PROTOCOL:  // The scheme was checked, so the response is not HTTP/1.x.
    case CURLE_WEIRD_SERVER_REPLY:
      return absl::UnavailableError("malformed HTTP response");
    case CURLE_COULDNT_CONNECT:
      return absl::UnavailableError(number == ECONNREFUSED ? "connection refused" : text);
    default:
      return number == ECONNRESET ? PeerClosedError(text) : absl::UnavailableError(text);
  }
}

}  // namespace skiff::http

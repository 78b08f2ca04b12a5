#include "runtime/image/registry_session.h"

#include <re2/re2.h>
#include <simdjson.h>

#include <algorithm>
#include <map>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/backoff.h"
#include "base/percent_encode.h"
#include "base/status.h"
#include "runtime/image/digest.h"

namespace skiff::runtime {
namespace {

constexpr size_t kMaxManifestBytes = 4 << 20;
constexpr size_t kSlowestUploadRate = 16 << 10;  // Bytes a second.
constexpr int kMaxRedirects = 10;
constexpr int kMaxAttempts = 3;  // In a row without progress.
constexpr absl::Duration kStallTimeout = absl::Seconds(60);
constexpr absl::Duration kSmallRequestTimeout = absl::Minutes(2);
constexpr Backoff kRegistryBackoff{absl::Milliseconds(250)};
constexpr absl::Duration kLongestRetryAfter = absl::Seconds(10);
constexpr char kUnreserved[] = "-._~";  // RFC 3986, section 2.3.
constexpr char kManifestTypes[] =
    "application/vnd.oci.image.index.v1+json, application/vnd.oci.image.manifest.v1+json, "
    "application/vnd.docker.distribution.manifest.list.v2+json, "
    "application/vnd.docker.distribution.manifest.v2+json";

absl::Status PullCancelled() { return absl::CancelledError("the pull was cancelled"); }

std::string RegistryMessage(const std::string& body) {
  simdjson::dom::parser parser;
  const auto root = parser.parse(body);
  std::string_view text = body;
  for (const char* pointer : {"/errors/0/message", "/details", "/message"}) {
    if (root.at_pointer(pointer).get(text) == simdjson::SUCCESS) break;
  }
  std::string out(text.substr(0, 300));
  std::replace_if(
      out.begin(), out.end(), [](char c) { return !absl::ascii_isprint(c); }, ' ');
  absl::RemoveExtraAsciiWhitespace(&out);
  return out;
}

// "503 Service Unavailable"
std::string StatusLine(int status) {
  static constexpr std::pair<int, const char*> kPhrases[] = {
      {400, "Bad Request"},
      {401, "Unauthorized"},
      {402, "Payment Required"},
      {403, "Forbidden"},
      {404, "Not Found"},
      {405, "Method Not Allowed"},
      {406, "Not Acceptable"},
      {407, "Proxy Authentication Required"},
      {408, "Request Timeout"},
      {409, "Conflict"},
      {410, "Gone"},
      {412, "Precondition Failed"},
      {413, "Request Entity Too Large"},
      {416, "Requested Range Not Satisfiable"},
      {429, "Too Many Requests"},
      {500, "Internal Server Error"},
      {501, "Not Implemented"},
      {502, "Bad Gateway"},
      {503, "Service Unavailable"},
      {504, "Gateway Timeout"},
      {507, "Insufficient Storage"}};
  for (const auto& [code, phrase] : kPhrases) {
    if (code == status) return absl::StrCat(status, " ", phrase);
  }
  return absl::StrCat(status);
}

// Clients tell an outage from a wrong name by containerd's phrases, so each error has them.
absl::Status RegistryError(const http::ClientResponse& response) {
  const std::string message = RegistryMessage(response.body);
  const std::string detail = message.empty() ? "" : ": " + message;
  const std::string line = StatusLine(response.status);
  const std::string text = absl::StrCat("status ", response.status, detail, " (", line);
  switch (response.status) {
    case 400:
      return absl::UnimplementedError(absl::StrCat("unexpected status ", line, detail));
    case 401:
    case 403:
      return absl::PermissionDeniedError(absl::StrCat(
          "access denied: ", text,
          ": pull access denied, repository does not exist or may require authorization; check "
          "the image's name, and the credentials in imagePullSecrets or --registries)"));
    case 404:
      return absl::NotFoundError(absl::StrCat("not found: ", text, ")"));
    case 429:
      return absl::UnavailableError(
          absl::StrCat("too many requests: ", text, ": toomanyrequests)"));
    default:
      return absl::UnavailableError(absl::StrCat("unexpected status ", line, detail));
  }
}

absl::Status UploadError(const http::ClientResponse& response) {
  if (response.status != 401 && response.status != 403) return RegistryError(response);
  return absl::PermissionDeniedError(absl::StrCat(
      "push access denied: ", StatusLine(response.status), ": ", RegistryMessage(response.body),
      " (log in, or give credentials in --registries)"));
}

// Adds Go's words for a network error to libcurl's.
absl::Status WithGoPhrase(const absl::Status& error) {
  if (absl::IsDeadlineExceeded(error)) return Annotate(error, "i/o timeout");
  if (absl::StartsWith(error.message(), "Could not resolve"))
    return Annotate(error, "no such host");
  return error;
}

// Calls `send` for the request and for each redirect, with the origin of its URL.
absl::StatusOr<http::ClientResponse> FollowRedirects(
    http::ClientRequest request,
    absl::FunctionRef<absl::StatusOr<http::ClientResponse>(const http::ClientRequest&,
                                                           const http::UrlOrigin&)>
        send) {
  for (int redirects = 0; redirects <= kMaxRedirects; ++redirects) {
    SKIFF_ASSIGN_OR_RETURN(const http::UrlOrigin origin, http::OriginOf(request.url));
    auto response = send(request, origin);
    if (!response.ok()) return redirects > 0 ? Annotate(response.status(), origin.host) : response;
    const std::string location = response->Header("Location");
    // The body of a POST holds a credential.
    if (response->status / 100 != 3 || location.empty() || !request.body.empty()) {
      // The location of an upload is relative to the URL that answered.
      for (auto& [name, value] : response->headers) {
        if (!absl::EqualsIgnoreCase(name, "Location")) continue;
        value = http::ResolveUrl(request.url, value).value_or(value);
      }
      return response;
    }
    SKIFF_ASSIGN_OR_RETURN(request.url, http::ResolveUrl(request.url, location));
  }
  return absl::InvalidArgumentError(absl::StrCat("stopped after ", kMaxRedirects, " redirects"));
}

// Prefers a Bearer challenge where there are several.
std::string ChallengeOf(const http::ClientResponse& response) {
  std::string out;
  for (const auto& [name, value] : response.headers) {
    if (!absl::EqualsIgnoreCase(name, "WWW-Authenticate")) continue;
    if (absl::StartsWithIgnoreCase(value, "Bearer")) return value;
    if (absl::StartsWithIgnoreCase(value, "Basic")) out = value;
  }
  return out;
}

// RFC 9110, section 11.2.
std::map<std::string, std::string> ChallengeParameters(const std::string& challenge) {
  static const RE2* const kParameter = new RE2(R"re((\w+)\s*=\s*(?:"([^"]*)"|([^\s,]*)))re");
  std::map<std::string, std::string> out;
  re2::StringPiece rest(challenge);
  std::string name;
  std::string quoted;
  std::string bare;
  while (RE2::FindAndConsume(&rest, *kParameter, &name, &quoted, &bare)) {
    out.emplace(absl::AsciiStrToLower(name), quoted + bare);
  }
  return out;
}

std::string BasicAuthorization(const RegistryCredential& credential) {
  if (credential.username.empty() && credential.password.empty()) return "";
  return "Basic " + absl::Base64Escape(absl::StrCat(credential.username, ":", credential.password));
}

// Passwords go by GET, because some token services refuse the OAuth 2 POST that an identity token
// needs.
http::ClientRequest TokenRequest(std::map<std::string, std::string> challenge,
                                 const std::string& default_scope,
                                 const RegistryCredential& credential) {
  if (challenge["scope"].empty()) challenge["scope"] = default_scope;
  std::string form = "scope=" + PercentEncode(challenge["scope"], kUnreserved);
  if (!challenge["service"].empty()) {
    form += "&service=" + PercentEncode(challenge["service"], kUnreserved);
  }
  http::ClientRequest request;
  request.url = challenge["realm"];
  request.timeout = kSmallRequestTimeout;
  request.max_body_bytes = kMaxManifestBytes;
  if (credential.identity_token.empty()) {
    absl::StrAppend(&request.url, absl::StrContains(request.url, '?') ? "&" : "?", form);
    return request;
  }
  request.method = "POST";
  request.headers = {{"Content-Type", "application/x-www-form-urlencoded"}};
  request.body = absl::StrCat(form, "&grant_type=refresh_token&client_id=skiff&refresh_token=",
                              PercentEncode(credential.identity_token, kUnreserved));
  return request;
}

http::ClientOptions RegistryClientOptions(const RegistryEndpoint& endpoint) {
  http::ClientOptions options;
  options.tls = endpoint.settings.tls;
  options.tls.trust_host_cas = true;  // Token services and object storage have public certificates.
  options.proxy_from_environment = true;
  return options;
}

// A blob's bytes across the responses that carry them.
struct BlobDownload {
  const Descriptor& blob;
  absl::FunctionRef<void(absl::string_view)> sink;
  Sha256 sha{};
  int64_t received = 0;
  int64_t skip = 0;  // What the current response repeats.
  absl::Status refusal{};

  bool OnHead(const http::ClientResponse& head) {
    int64_t start = 0;
    if (head.status == 206 &&
        (!RE2::PartialMatch(head.Header("Content-Range"), R"(^bytes (\d+)-)", &start) ||
         start > received)) {
      refusal = absl::InvalidArgumentError("the registry sent a range that was not asked for");
    }
    skip = received - start;
    return head.status == 200 || head.status == 206;
  }

  bool OnData(absl::string_view data) {
    if (!refusal.ok()) return false;
    const int64_t skipped = std::min(skip, static_cast<int64_t>(data.size()));
    data.remove_prefix(static_cast<size_t>(skipped));
    skip -= skipped;
    received += static_cast<int64_t>(data.size());
    if (received > blob.size) {
      refusal = absl::InvalidArgumentError(
          absl::StrCat("the registry sent more than the ", blob.size, " bytes in its manifest"));
      return false;
    }
    sha.Update(data);
    sink(data);
    return true;
  }
};

absl::Status CheckReceivedDigest(const std::string& got, const std::string& expected) {
  if (got == expected) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("digest mismatch: the registry sent ", got, " for ", expected));
}

}  // namespace

RegistrySession::RegistrySession(RegistryEndpoint endpoint, RegistryCredential credential,
                                 bool for_push)
    : endpoint_(std::move(endpoint)),
      credential_(std::move(credential)),
      for_push_(for_push),
      client_(RegistryClientOptions(endpoint_)) {}

http::ClientRequest RegistrySession::RequestFor(absl::string_view kind,
                                                const std::string& reference) const {
  http::ClientRequest request;
  request.url = absl::StrCat(endpoint_.url, "/", endpoint_.repository, "/", kind, "/", reference,
                             endpoint_.query);
  request.stall_timeout = kStallTimeout;
  request.max_body_bytes = kMaxManifestBytes;
  if (kind == "manifests") {
    request.headers = {{"Accept", kManifestTypes}};
    request.timeout = kSmallRequestTimeout;
  }
  return request;
}

RegistrySession::Response RegistrySession::Send(http::ClientRequest request,
                                                const std::string& authorization,
                                                const http::BodyStream& stream,
                                                http::Cancellation* cancellation) {
  if (!authorization.empty()) request.headers.emplace_back("Authorization", authorization);
  Response response = client_.Do(std::move(request), stream, cancellation);
  if (absl::IsResourceExhausted(response.status())) {
    return absl::InvalidArgumentError(response.status().message());
  }
  if (!response.ok()) return WithGoPhrase(response.status());
  return response;
}

RegistrySession::Login& RegistrySession::LoginAt(const http::UrlOrigin& origin) {
  const std::string address = absl::StrCat(origin.host, ":", origin.port);
  const auto [entry, is_new] = logins_.try_emplace(absl::StrCat(origin.scheme, "://", address));
  Login& login = entry->second;
  if (!is_new) return login;
  login.has_tls = origin.scheme == "https";
  if (http::OriginOf(endpoint_.url).value_or(http::UrlOrigin()) == origin) {
    login.credential = credential_;
  } else if (login.has_tls || !absl::StartsWith(endpoint_.url, "https:")) {
    const bool default_port = origin.port == (login.has_tls ? "443" : "80");
    const auto& others = endpoint_.other_credentials;
    auto found = others.find(address);
    if (found == others.end() && default_port) found = others.find(CanonicalRegistry(origin.host));
    if (found != others.end()) login.credential = found->second;
  }
  return login;
}

absl::Status RegistrySession::AnswerChallenge(Login* login, http::Cancellation* cancellation) {
  const RegistryCredential& credential = login->credential;
  const bool is_basic = absl::StartsWithIgnoreCase(login->challenge, "Basic");
  if (is_basic || !credential.registry_token.empty()) {
    login->authorization =
        is_basic ? BasicAuthorization(credential) : "Bearer " + credential.registry_token;
    return absl::OkStatus();
  }
  const std::string scope =
      absl::StrCat("repository:", endpoint_.repository, for_push_ ? ":pull,push" : ":pull");
  const http::ClientRequest request = TokenRequest(
      ChallengeParameters(login->challenge), endpoint_.repository.empty() ? "" : scope, credential);
  const std::string basic = request.body.empty() ? BasicAuthorization(credential) : "";
  const bool anonymous = basic.empty() && request.body.empty();
  const std::string context =
      absl::StrCat("failed to authorize: failed to fetch ", anonymous ? "anonymous" : "oauth",
                   " token: token service ", request.url.substr(0, request.url.find('?')));
  if (login->has_tls && !anonymous && !absl::StartsWithIgnoreCase(request.url, "https:")) {
    return absl::InvalidArgumentError(context + ": credentials are not sent without TLS");
  }
  const http::UrlOrigin service = http::OriginOf(request.url).value_or(http::UrlOrigin());
  const Response response =
      FollowRedirects(request, [&](const http::ClientRequest& hop, const http::UrlOrigin& origin) {
        return Send(hop, origin == service ? basic : "", {}, cancellation);
      });
  if (!response.ok()) return Annotate(response.status(), context);
  if (response->status != 200) {
    return Annotate(for_push_ ? UploadError(*response) : RegistryError(*response), context);
  }
  simdjson::dom::parser parser;
  const auto root = parser.parse(response->body);
  std::string_view token;
  if ((root["token"].get(token) != simdjson::SUCCESS || token.empty()) &&
      root["access_token"].get(token) != simdjson::SUCCESS) {
    return absl::InvalidArgumentError(context + ": the response holds no token");
  }
  int64_t seconds = 0;
  if (root["expires_in"].get(seconds) != simdjson::SUCCESS || seconds <= 0) seconds = 60;
  login->expires = clock_.Monotonic() + absl::Seconds(seconds) * 0.8;
  login->authorization = "Bearer " + std::string(token);
  return absl::OkStatus();
}

RegistrySession::Response RegistrySession::SendToOrigin(const http::ClientRequest& request,
                                                        const http::UrlOrigin& origin,
                                                        const http::BodyStream& stream,
                                                        http::Cancellation* cancellation) {
  std::string used;
  {
    const MutexLock lock(&mutex_);
    Login& login = LoginAt(origin);
    if (clock_.Monotonic() >= login.expires) {
      SKIFF_RETURN_IF_ERROR(AnswerChallenge(&login, cancellation));
    }
    used = login.authorization;
  }
  Response response = Send(request, used, stream, cancellation);
  if (!response.ok()) return response;
  // ECR Public answers 400 to an expired token.
  const bool stale = response->status == 400 && absl::StartsWith(used, "Bearer ");
  if (response->status != 401 && !stale) return response;
  {
    const MutexLock lock(&mutex_);
    Login& login = LoginAt(origin);
    if (std::string challenge = ChallengeOf(*response); !challenge.empty()) {
      login.challenge = challenge;
    }
    if (login.challenge.empty()) return response;
    if (login.authorization == used) {  // Otherwise another download has renewed it already.
      SKIFF_RETURN_IF_ERROR(AnswerChallenge(&login, cancellation));
    }
    if (login.authorization == used) return response;
    used = login.authorization;
  }
  return Send(request, used, stream, cancellation);
}

RegistrySession::Response RegistrySession::SendAuthorized(const http::ClientRequest& request,
                                                          const http::BodyStream& stream,
                                                          http::Cancellation* cancellation) {
  return FollowRedirects(request,
                         [&](const http::ClientRequest& hop, const http::UrlOrigin& origin) {
                           return SendToOrigin(hop, origin, stream, cancellation);
                         });
}

RegistrySession::Response RegistrySession::SendWithRetries(const http::ClientRequest& request,
                                                           const http::BodyStream& stream,
                                                           http::Cancellation* cancellation) {
  absl::Duration delay = kRegistryBackoff.first;
  for (int attempt = 1;; ++attempt, delay = kRegistryBackoff.Next(delay)) {
    Response response = SendAuthorized(request, stream, cancellation);
    if (!response.ok() || attempt == kMaxAttempts ||
        (response->status != 429 && response->status < 500)) {
      return response;
    }
    if (int64_t seconds = 0; absl::SimpleAtoi(response->Header("Retry-After"), &seconds)) {
      delay = std::max(delay, absl::Seconds(seconds));
    }
    if (delay > kLongestRetryAfter) return response;  // The kubelet's back-off takes over.
    if (!cancellation->Sleep(delay)) return PullCancelled();
  }
}

absl::StatusOr<std::string> RegistrySession::ResolveDigest(const std::string& reference,
                                                           http::Cancellation* cancellation) {
  http::ClientRequest request = RequestFor("manifests", reference);
  request.method = "HEAD";
  SKIFF_ASSIGN_OR_RETURN(const http::ClientResponse response,
                         SendAuthorized(request, {}, cancellation));
  if (response.status != 200) return "";
  if (IsSha256Digest(reference)) return reference;
  const std::string digest = response.Header("Docker-Content-Digest");
  return IsSha256Digest(digest) ? digest : "";
}

absl::StatusOr<std::string> RegistrySession::GetManifest(const std::string& reference,
                                                         http::Cancellation* cancellation) {
  SKIFF_ASSIGN_OR_RETURN(http::ClientResponse response,
                         SendWithRetries(RequestFor("manifests", reference), {}, cancellation));
  if (response.status != 200) return RegistryError(response);
  // The digest of a signed schema 1 manifest is not that of its bytes; it gets its own error.
  SKIFF_RETURN_IF_ERROR(ParseManifest(response.body).status());
  if (IsSha256Digest(reference)) {
    SKIFF_RETURN_IF_ERROR(CheckReceivedDigest(DigestOf(response.body), reference));
  }
  return std::move(response.body);
}

absl::Status RegistrySession::GetBlob(const Descriptor& blob,
                                      absl::FunctionRef<void(absl::string_view)> sink,
                                      http::Cancellation* cancellation) {
  if (blob.size < 0) return absl::InvalidArgumentError("the manifest does not give its size");
  BlobDownload download{blob, sink};
  const http::BodyStream stream{
      [&](const http::ClientResponse& head) { return download.OnHead(head); },
      [&](absl::string_view data) { return download.OnData(data); }};
  for (int failures = 0; download.received < blob.size;) {
    const int64_t before = download.received;
    http::ClientRequest request = RequestFor("blobs", blob.digest);
    if (before > 0) request.headers = {{"Range", absl::StrCat("bytes=", before, "-")}};
    const Response response = SendWithRetries(request, stream, cancellation);
    SKIFF_RETURN_IF_ERROR(download.refusal);
    if (response.ok() && response->status != 200 && response->status != 206) {
      return RegistryError(*response);
    }
    const absl::Status& broken = response.status();
    if (!broken.ok() && !absl::IsUnavailable(broken) && !absl::IsDeadlineExceeded(broken)) {
      return broken;
    }
    failures = download.received > before ? 0 : failures + 1;
    if (failures == kMaxAttempts) {
      return absl::UnavailableError(absl::StrCat("the download ended after ", download.received,
                                                 " of ", blob.size, " bytes",
                                                 broken.ok() ? "" : ": ", broken.message()));
    }
    if (!cancellation->Sleep(kRegistryBackoff.first * failures)) return PullCancelled();
  }
  return CheckReceivedDigest(download.sha.Finish(), blob.digest);
}

absl::Status RegistrySession::CheckLogin(http::Cancellation* cancellation) {
  const http::ClientRequest request{.url = endpoint_.url + "/",
                                    .timeout = kSmallRequestTimeout,
                                    .max_body_bytes = kMaxManifestBytes};
  SKIFF_ASSIGN_OR_RETURN(const http::ClientResponse response,
                         SendWithRetries(request, {}, cancellation));
  if (response.status == 200) return absl::OkStatus();
  if (response.status != 401 && response.status != 403) return RegistryError(response);
  return absl::PermissionDeniedError(
      absl::StrCat(StatusLine(response.status), ": ", RegistryMessage(response.body)));
}

absl::StatusOr<std::vector<std::string>> RegistrySession::ListTags(
    http::Cancellation* cancellation) {
  constexpr int kMaxPages = 1000;
  http::ClientRequest request = RequestFor("tags", "list");
  std::vector<std::string> tags;
  for (int page = 0; page < kMaxPages; ++page) {
    SKIFF_ASSIGN_OR_RETURN(const http::ClientResponse response,
                           SendWithRetries(request, {}, cancellation));
    if (response.status != 200) return RegistryError(response);
    simdjson::dom::parser parser;
    if (simdjson::dom::array list;
        parser.parse(response.body)["tags"].get(list) == simdjson::SUCCESS) {
      for (const simdjson::dom::element item : list) {
        if (std::string_view tag; item.get(tag) == simdjson::SUCCESS) tags.emplace_back(tag);
      }
    }
    std::string next;
    if (!RE2::PartialMatch(response.Header("Link"), R"(<([^>]+)>;\s*rel="?next)", &next))
      return tags;
    SKIFF_ASSIGN_OR_RETURN(request.url, http::ResolveUrl(request.url, next));
  }
  return absl::InvalidArgumentError("the registry's list of tags does not end");
}

absl::StatusOr<bool> RegistrySession::PutBlob(const std::string& digest, absl::string_view content,
                                              http::Cancellation* cancellation) {
  http::ClientRequest request = RequestFor("blobs", digest);
  request.method = "HEAD";
  SKIFF_ASSIGN_OR_RETURN(const http::ClientResponse present,
                         SendWithRetries(request, {}, cancellation));
  if (present.status == 200) return false;
  request = RequestFor("blobs", "uploads/");
  request.method = "POST";
  SKIFF_ASSIGN_OR_RETURN(const http::ClientResponse begun,
                         SendWithRetries(request, {}, cancellation));
  if (begun.status != 202) return UploadError(begun);
  // One PUT, because several large registries do not accept chunks.
  const std::string location = begun.Header("Location");
  if (location.empty()) return absl::InvalidArgumentError("the registry names no upload location");
  request.method = "PUT";
  request.url = absl::StrCat(location, absl::StrContains(location, '?') ? "&" : "?",
                             "digest=", PercentEncode(digest, kUnreserved));
  request.headers = {{"Content-Type", "application/octet-stream"}};
  request.borrowed_body = content;
  request.stall_timeout = absl::InfiniteDuration();  // The registry is silent during an upload.
  request.timeout = kSmallRequestTimeout + absl::Seconds(content.size() / kSlowestUploadRate);
  SKIFF_ASSIGN_OR_RETURN(const http::ClientResponse ended,
                         SendWithRetries(request, {}, cancellation));
  if (ended.status / 100 != 2) return UploadError(ended);
  return true;
}

absl::Status RegistrySession::PutManifest(const std::string& reference,
                                          const std::string& media_type,
                                          const std::string& manifest,
                                          http::Cancellation* cancellation) {
  http::ClientRequest request = RequestFor("manifests", reference);
  request.method = "PUT";
  request.headers = {{"Content-Type", media_type}};
  request.borrowed_body = manifest;
  SKIFF_ASSIGN_OR_RETURN(const http::ClientResponse response,
                         SendWithRetries(request, {}, cancellation));
  return response.status / 100 == 2 ? absl::OkStatus() : UploadError(response);
}

}  // namespace skiff::runtime

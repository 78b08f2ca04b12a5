#include "store/etcd/location.h"

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "api/errors.h"
#include "base/read_file.h"
#include "base/status.h"

namespace skiff::store::etcd {
namespace {

absl::StatusOr<std::string> ReadTlsFile(absl::string_view what, const std::string& path) {
  if (path.empty()) return std::string();
  absl::StatusOr<std::string> text = ReadFileContents(path);
  if (text.ok()) return text;
  return absl::InvalidArgumentError(
      absl::StrCat("cannot read the datastore's ", what, " file ", text.status().message()));
}

absl::StatusOr<TlsContext> MakeEtcdTls(const Location::Settings& settings) {
  if (settings.ca_file.empty()) {
    return absl::InvalidArgumentError(
        "the datastore uses https: name the file of etcd's CA certificate (--datastore-cafile)");
  }
  if (settings.certificate_file.empty() != settings.key_file.empty()) {
    return absl::InvalidArgumentError(
        "the datastore's client certificate (--datastore-certfile) and its key "
        "(--datastore-keyfile) must be given together");
  }
  TlsOptions options;
  options.role = TlsOptions::Role::kClient;
  options.allow_1_2 = true;
  options.protocols = {"h2"};
  SKIFF_ASSIGN_OR_RETURN(options.authorities_pem, ReadTlsFile("CA", settings.ca_file));
  SKIFF_ASSIGN_OR_RETURN(options.identity.certificate_pem,
                         ReadTlsFile("certificate", settings.certificate_file));
  SKIFF_ASSIGN_OR_RETURN(options.identity.key_pem, ReadTlsFile("key", settings.key_file));
  absl::StatusOr<TlsContext> context = TlsContext::Make(options);
  SKIFF_RETURN_IF_ERROR(Annotate(context.status(), "the datastore's TLS files"));
  return context;
}

absl::StatusOr<grpc::Endpoint> ParseEtcdUrl(absl::string_view url) {
  grpc::Endpoint out;
  absl::string_view rest = absl::StripSuffix(absl::StripAsciiWhitespace(url), "/");
  out.url = std::string(rest);
  const bool scheme =
      absl::ConsumePrefix(&rest, "https://") || absl::ConsumePrefix(&rest, "http://");
  const size_t colon = rest.rfind(':');
  int port = 0;
  if (!scheme || colon == 0 || colon == absl::string_view::npos ||
      !absl::SimpleAtoi(rest.substr(colon + 1), &port) || port < 1 || port > 65535) {
    return absl::InvalidArgumentError(
        absl::StrCat("datastore \"", url, "\": expected https://HOST:PORT or http://HOST:PORT"));
  }
  // With this, a member that is cut off from its cluster ends calls and watches.
  out.metadata = {{"hasleader", "true"}};
  out.address = std::string(rest);
  out.host = std::string(absl::StripSuffix(absl::StripPrefix(rest.substr(0, colon), "["), "]"));
  return out;
}

}  // namespace

absl::StatusOr<Location> Location::From(const Settings& settings) {
  Location out;
  if (settings.urls.empty()) return absl::InvalidArgumentError("the datastore has no endpoint");
  out.prefix = absl::StrCat(absl::StripSuffix(settings.prefix, "/"), "/");
  std::optional<TlsContext> tls;
  for (const std::string& url : settings.urls) {
    SKIFF_ASSIGN_OR_RETURN(grpc::Endpoint endpoint, ParseEtcdUrl(url));
    if (absl::StartsWith(endpoint.url, "https://")) {
      if (!tls) {
        SKIFF_ASSIGN_OR_RETURN(tls, MakeEtcdTls(settings));
      }
      endpoint.tls = tls;
    } else if (!settings.ca_file.empty() || !settings.certificate_file.empty()) {
      return absl::InvalidArgumentError(absl::StrCat(
          "datastore ", endpoint.url, " does not use TLS, but TLS files are given: use https://"));
    }
    out.endpoints.push_back(std::move(endpoint));
  }
  return out;
}

absl::Status RefusalOf(const absl::Status& status) {
  const absl::string_view text = status.message();
  if (absl::StrContains(text, "database space exceeded")) {
    return absl::ResourceExhaustedError(
        "etcd is full (database space exceeded): compact and defragment it or raise its "
        "--quota-backend-bytes, then run `etcdctl alarm disarm`; the write that filled it may have "
        "been applied");
  }
  if (absl::StrContains(text, "request is too large") || absl::StrContains(text, "larger than")) {
    return api::RequestEntityTooLarge(
        "the write is larger than etcd accepts; see its --max-request-bytes");
  }
  if (absl::StrContains(text, "too many requests")) {
    return api::TooManyRequests("etcd is overloaded: try again in a moment", 1);
  }
  if (absl::IsInvalidArgument(status) || absl::IsPermissionDenied(status) ||
      absl::IsUnauthenticated(status)) {
    return absl::InternalError(absl::StrCat("etcd refused the request: ", text));
  }
  return absl::OkStatus();
}

}  // namespace skiff::store::etcd

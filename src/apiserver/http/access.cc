#include "apiserver/http/access.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "api/errors.h"
#include "api/validation/addresses.h"
#include "apiserver/auth/node_authorizer.h"
#include "apiserver/auth/oidc_authenticator.h"
#include "apiserver/rest/server.h"
#include "base/status.h"
#include "http/parser.h"
#include "http/websocket.h"

namespace skiff::apiserver::http {
namespace {

constexpr absl::string_view kImpersonateUser = "impersonate-user";
constexpr absl::string_view kImpersonateGroup = "impersonate-group";
constexpr absl::string_view kImpersonateUid = "impersonate-uid";
constexpr absl::string_view kImpersonateExtra = "impersonate-extra-";
constexpr absl::string_view kIdentityGroup = "authentication.k8s.io";

// Of a header that was sent several times.
absl::string_view FirstOf(absl::string_view values) { return values.substr(0, values.find('\n')); }

absl::Status ForbidPage(absl::string_view why) {
  metav1::Status status;
  status.set_status("Failure");
  status.set_reason("Forbidden");
  status.set_code(403);
  status.set_message(absl::StrCat("forbidden: ", why));
  return api::FromMetaStatus(status);
}

// Of "name:port" or "[address]:port".
absl::string_view NameIn(absl::string_view host) {
  return absl::StartsWith(host, "[") ? host.substr(1, host.find(']') - 1)
                                     : host.substr(0, host.rfind(':'));
}

// Without TLS whoever reaches the server is the admin, and a browser of this machine reaches it for
// every page of the web. It says whose page it is (RFC 6454), and by which name it found the
// server: one that others can give any address is none of ours (DNS rebinding).
absl::Status CheckPage(const Exchange& exchange) {
  if (exchange.tls() != nullptr || exchange.client_address().empty()) return absl::OkStatus();
  const absl::string_view host = exchange.request().Header("host");
  const absl::string_view origin = exchange.request().Header("origin");
  if (!origin.empty() && !absl::EndsWith(origin, absl::StrCat("://", host))) {
    return ForbidPage("pages of other sites may not use this server");
  }
  const absl::string_view name = NameIn(host);
  if (host.empty() || name == "localhost" || api::IpAddress::ParseLoosely(name)) {
    return absl::OkStatus();
  }
  return ForbidPage(absl::StrCat("call this server by its address or localhost, not ", name));
}

// From a browser, which sends no other header with a WebSocket: a subprotocol that holds the token.
std::string Authorization(const Request& request) {
  const absl::string_view header = request.Header("authorization");
  if (!header.empty()) return std::string(header);
  for (absl::string_view one :
       absl::StrSplit(request.Header("sec-websocket-protocol"), ',', absl::SkipWhitespace())) {
    one = absl::StripAsciiWhitespace(one);
    std::string token;
    if (absl::ConsumePrefix(&one, kSocketToken) && absl::WebSafeBase64Unescape(one, &token)) {
      return absl::StrCat("Bearer ", token);
    }
  }
  return "";
}

// `asked` says whom, or what of them.
absl::Status MayImpersonate(const Authorizer& authorizer, const User& user, Attributes asked) {
  asked.user = &user;
  asked.verb = "impersonate";
  asked.version = "v1";
  return Permit(authorizer, asked);
}

// What else the headers say of them: a key in the name of each, a value in the value.
absl::Status TakeExtra(const Authorizer& authorizer, const User& user, const Request& request,
                       User* acting) {
  for (const auto& [header, value] : request.headers) {
    if (!absl::StartsWith(header, kImpersonateExtra)) continue;
    std::string key;
    if (!PercentDecode(header.substr(kImpersonateExtra.size()), false, &key)) {
      return api::BadRequest(absl::StrCat("the header ", header, " is malformed"));
    }
    for (const absl::string_view one : absl::StrSplit(value, '\n')) {
      SKIFF_RETURN_IF_ERROR(MayImpersonate(
          authorizer, user,
          {.group = kIdentityGroup, .resource = "userextras", .subresource = key, .name = one}));
      acting->extra[key].emplace_back(one);
    }
  }
  return absl::OkStatus();
}

absl::Status MayActAs(const Authorizer& authorizer, const User& user, absl::string_view name) {
  const std::optional<AccountName> account = AccountOf(name);
  if (!account) return MayImpersonate(authorizer, user, {.resource = "users", .name = name});
  return MayImpersonate(
      authorizer, user,
      {.resource = "serviceaccounts", .name_space = account->name_space, .name = account->name});
}

// Whom the headers of an admin name instead of themselves, as `kubectl --as` sends them.
absl::StatusOr<UserPtr> Impersonated(const Authorizer& authorizer, const UserPtr& user,
                                     const Request& request) {
  const absl::string_view name = FirstOf(request.Header(kImpersonateUser));
  const absl::string_view uid = FirstOf(request.Header(kImpersonateUid));
  const absl::string_view groups = request.Header(kImpersonateGroup);
  if (name.empty()) {
    const bool has_extra = std::any_of(
        request.headers.begin(), request.headers.end(),
        [](const auto& header) { return absl::StartsWith(header.first, kImpersonateExtra); });
    if (groups.empty() && uid.empty() && !has_extra) return user;
    return api::BadRequest(
        "requested groups, uid or extra to impersonate without impersonating a user");
  }
  auto out = std::make_shared<User>();
  out->name = std::string(name);
  out->uid = std::string(uid);
  SKIFF_RETURN_IF_ERROR(MayActAs(authorizer, *user, name));
  for (const absl::string_view group : absl::StrSplit(groups, '\n', absl::SkipEmpty())) {
    SKIFF_RETURN_IF_ERROR(MayImpersonate(authorizer, *user, {.resource = "groups", .name = group}));
    out->groups.emplace_back(group);
  }
  if (!uid.empty()) {
    SKIFF_RETURN_IF_ERROR(MayImpersonate(
        authorizer, *user, {.group = kIdentityGroup, .resource = "uids", .name = uid}));
  }
  SKIFF_RETURN_IF_ERROR(TakeExtra(authorizer, *user, request, out.get()));
  AddUsualGroups(out.get());
  return UserPtr(std::move(out));
}

bool AsksForView(const Request& request, absl::string_view resource, absl::string_view view) {
  if (request.Query("view") != view) return false;
  const RequestInfo info = InfoOf(request);
  return info.group.empty() && info.resource == resource && info.subresource.empty() &&
         (info.verb == "list" || info.verb == "watch");
}

}  // namespace

std::shared_ptr<const Access> WithAccounts(const Access& access, Server* server) {
  auto out = std::make_shared<Access>(access);
  out->authorizer = server->WithRoles(access.authorizer);
  out->authenticator.SetAudience(server->tokens()->issuer());
  out->authenticator.SetAccounts(
      [server](absl::string_view token, const std::vector<std::string>& audiences) {
        return server->OwnerOf(token, audiences);
      });
  return out;
}

bool AsksForPodAddresses(const Request& request) {
  return AsksForView(request, "pods", kPodAddressesView);
}

bool AsksForPasswordHashes(const Request& request) {
  return AsksForView(request, "secrets", "passwords");
}

Attributes AttributesOf(const User& user, const RequestInfo& info, absl::string_view path) {
  Attributes out;
  out.user = &user;
  out.verb = info.verb;
  out.group = info.group;
  out.version = info.version;
  out.resource = info.resource;
  out.subresource = info.subresource;
  out.name_space = info.name_space;
  out.name = info.name;
  out.path = path;
  return out;
}

absl::StatusOr<UserPtr> Access::Admit(const Exchange& exchange, const RequestInfo& info,
                                      Requester* requester) const {
  Requester unused;
  if (requester == nullptr) requester = &unused;
  const Request& request = exchange.request();
  SKIFF_RETURN_IF_ERROR(CheckPage(exchange));
  auto user = authenticator.Authenticate(exchange.tls(), Authorization(request));
  if (absl::IsUnavailable(user.status())) return user.status();
  if (!user.ok() ||
      ((*user)->name == "system:anonymous" && !authenticator.AllowsAnonymous(request.path))) {
    return api::Unauthorized("Unauthorized");
  }
  requester->user = *user;
  SKIFF_ASSIGN_OR_RETURN(const UserPtr acting, Impersonated(*authorizer, *user, request));
  if (acting != *user) requester->impersonated = acting;
  Attributes asked = AttributesOf(*acting, info, request.path);
  std::string selected;
  if (asked.name.empty() && (asked.verb == "list" || asked.verb == "watch")) {
    selected = SelectedName(request.Query("fieldSelector"));
    asked.name = selected;
  }
  asked.field_selector = request.Query("fieldSelector");
  if (AsksForPodAddresses(request)) asked.subresource = kPodAddressesView;
  if (AsksForPasswordHashes(request)) asked.subresource = "passwords";
  SKIFF_RETURN_IF_ERROR(Permit(asked));
  requester->allowed = true;
  return acting;
}

void Access::AwaitKeys(const Request& request, Executor* loop, Executor::Task then) const {
  if (authenticator.oidc() == nullptr) return loop->Post(std::move(then));
  const std::string header = Authorization(request);
  authenticator.oidc()->AwaitKeys(header.substr(header.find_last_of(" \t") + 1), loop,
                                  std::move(then));
}

absl::Status Access::Permit(const Attributes& asked) const {
  return apiserver::Permit(*authorizer, asked);
}

}  // namespace skiff::apiserver::http

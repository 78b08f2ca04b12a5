#include "apiserver/webhook/client_config_check.h"

#include <algorithm>
#include <set>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "api/validation/names.h"

namespace skiff::apiserver {
namespace {

constexpr char kForm[] = "; desired format: https://host[/path]";

// Takes what follows `mark` off `text`, and the mark. Empty if there is none.
absl::string_view CutAt(char mark, absl::string_view* text) {
  const size_t at = text->find(mark);
  if (at == absl::string_view::npos) return "";
  const absl::string_view rest = text->substr(at + 1);
  *text = text->substr(0, at);
  return rest;
}

// The first percent escape in `text` that lacks its two hexadecimal digits. Empty if there is none.
absl::string_view MalformedEscape(absl::string_view text) {
  for (size_t at = text.find('%'); at != absl::string_view::npos; at = text.find('%', at + 1)) {
    const absl::string_view escape = text.substr(at, 3);
    if (escape.size() < 3 || !absl::ascii_isxdigit(escape[1]) || !absl::ascii_isxdigit(escape[2])) {
      return escape;
    }
  }
  return "";
}

}  // namespace

void CheckWebhookUrl(const std::string& url, const api::Path& path, api::ErrorList* errors) {
  const bool odd = std::any_of(url.begin(), url.end(),
                               [](unsigned char c) { return absl::ascii_iscntrl(c) || c == ' '; });
  if (odd) {
    return errors->Required(path,
                            absl::StrCat("url must be a valid URL: parse ", api::JsonString(url),
                                         ": net/url: invalid character in URL", kForm));
  }
  absl::string_view rest = url;
  const absl::string_view fragment = CutAt('#', &rest);
  const absl::string_view query = CutAt('?', &rest);
  for (const absl::string_view escape : {MalformedEscape(rest), MalformedEscape(fragment)}) {
    if (escape.empty()) continue;
    return errors->Required(path,
                            absl::StrCat("url must be a valid URL: parse ", api::JsonString(url),
                                         ": invalid URL escape ", api::JsonString(escape), kForm));
  }
  const size_t colon = rest.find(':');
  const size_t slash = rest.find('/');
  std::string scheme;
  if (colon != absl::string_view::npos && colon < slash) {
    scheme = absl::AsciiStrToLower(rest.substr(0, colon));
    rest.remove_prefix(colon + 1);
  }
  absl::string_view host;
  if (absl::ConsumePrefix(&rest, "//")) host = rest.substr(0, rest.find('/'));
  std::string user;
  if (const size_t at = host.rfind('@'); at != absl::string_view::npos) {
    user = std::string(host.substr(0, at));
    host.remove_prefix(at + 1);
  }
  if (scheme != "https") {
    errors->Invalid(path, scheme, absl::StrCat("'https' is the only allowed URL scheme", kForm));
  }
  if (host.empty()) errors->Invalid(path, "", absl::StrCat("host must be specified", kForm));
  if (!user.empty()) {
    errors->Invalid(path, user, "user information is not permitted in the URL");
  }
  if (!fragment.empty()) {
    errors->Invalid(path, fragment, "fragments are not permitted in the URL");
  }
  if (!query.empty()) {
    errors->Invalid(path, query, "query parameters are not permitted in the URL");
  }
}

void CheckWebhookService(const std::string& name_space, const std::string& name,
                         const std::string* at, int32_t port, const api::Path& path,
                         api::ErrorList* errors) {
  if (name.empty()) errors->Required(path / "name");
  if (name_space.empty()) errors->Required(path / "namespace");
  if (const auto faults = api::CheckPortNumber(port); !faults.empty()) {
    errors->Invalid(path / "port", port,
                    absl::StrCat("port is not valid: ", absl::StrJoin(faults, ", ")));
  }
  if (at == nullptr || at->empty() || *at == "/") return;
  const auto blame = [&](absl::string_view why) { errors->Invalid(path / "path", *at, why); };
  if (*at == "//") return blame("segment[0] may not be empty");
  if (!absl::StartsWith(*at, "/")) blame("must start with a '/'");
  const absl::string_view inner = absl::StripSuffix(absl::string_view(*at).substr(1), "/");
  const std::vector<std::string> segments = absl::StrSplit(inner, '/');
  for (size_t i = 0; i < segments.size(); ++i) {
    if (segments[i].empty()) {
      blame(absl::StrCat("segment[", i, "] may not be empty"));
      continue;
    }
    for (const std::string& fault : api::CheckDns1123Subdomain(segments[i])) {
      blame(absl::StrCat("segment[", i, "]: ", fault));
    }
  }
}

bool IsReviewVersion(absl::string_view version) { return version == "v1" || version == "v1beta1"; }

void CheckReviewVersions(const google::protobuf::RepeatedPtrField<std::string>& versions,
                         const api::Path& path, absl::string_view missing, api::ErrorList* errors) {
  if (versions.empty()) return errors->Required(path, missing);
  std::set<std::string> seen;
  bool known = false;
  for (int i = 0; i < versions.size(); ++i) {
    if (!seen.insert(versions[i]).second) {
      errors->Invalid(path[i], versions[i], "duplicate version");
      continue;
    }
    errors->InvalidEach(path[i], versions[i], api::CheckDns1035Label(versions[i]));
    known = known || IsReviewVersion(versions[i]);
  }
  if (!known) errors->Invalid(path, versions, "must include at least one of v1, v1beta1");
}

}  // namespace skiff::apiserver

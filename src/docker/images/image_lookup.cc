#include "docker/images/image_lookup.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/image_reference.h"
#include "base/status.h"
#include "docker/http/errors.h"
#include "runtime/image/manifest.h"
#include "runtime/image/staging.h"

namespace skiff::docker {
namespace {

absl::StatusOr<Json> DecodeAuthHeader(absl::string_view header) {
  std::string text;
  if (absl::WebSafeBase64Unescape(header, &text) || absl::Base64Unescape(header, &text)) {
    if (text.empty()) return Json();
    if (absl::StatusOr<Json> json = Json::Parse(text); json.ok()) return json;
  }
  return absl::InvalidArgumentError("invalid registry credentials: expected JSON in base64");
}

}  // namespace

absl::StatusOr<runtime::Image> FindImage(const runtime::ImageStore& store, absl::string_view name) {
  absl::StatusOr<runtime::Image> image = store.Find(name);
  if (!absl::IsNotFound(image.status()) && !absl::IsInvalidArgument(image.status())) return image;
  const absl::string_view digits = absl::StripPrefix(name, "sha256:");
  if (!digits.empty() && digits.find_first_not_of("0123456789abcdef") == absl::string_view::npos) {
    std::vector<runtime::Image> matches = store.List();
    std::erase_if(matches, [&](const runtime::Image& each) {
      return !absl::StartsWith(runtime::DigestHex(each.id), digits);
    });
    if (matches.size() == 1) return std::move(matches[0]);
    if (digits.size() >= 12) return absl::NotFoundError(absl::StrCat("No such image: ", name));
  }
  SKIFF_ASSIGN_OR_RETURN(const ImageReference reference, ParseImageName(name));
  return absl::NotFoundError(absl::StrCat("No such image: ", FamiliarName(reference.Key())));
}

absl::StatusOr<ImageReference> ParseImageName(absl::string_view name) {
  absl::StatusOr<ImageReference> reference = ParseReference(name);
  if (reference.ok() ||
      absl::StrContains(reference.status().message(), "invalid reference format")) {
    return reference;
  }
  return Annotate(reference.status(), "invalid reference format");
}

absl::StatusOr<Json> ReadImageConfig(const runtime::ImageStore& store, const std::string& id) {
  SKIFF_ASSIGN_OR_RETURN(const std::string text, store.ReadConfig(id));
  return Json::Parse(text);
}

std::string FamiliarName(absl::string_view reference) {
  if (!absl::ConsumePrefix(&reference, "docker.io/")) return std::string(reference);
  const absl::string_view official = absl::StripPrefix(reference, "library/");
  return std::string(absl::StrContains(official, '/') ? reference : official);
}

absl::StatusOr<std::string> ParseNewTag(absl::string_view name) {
  SKIFF_ASSIGN_OR_RETURN(const ImageReference reference, ParseImageName(name));
  if (!reference.digest.empty()) {
    return absl::InvalidArgumentError("refusing to create a tag with a digest reference");
  }
  if (reference.Name() == "docker.io/library/sha256") {
    return absl::InvalidArgumentError("refusing to create a tag that looks like an image ID");
  }
  return reference.Key();
}

absl::Status TagImage(runtime::ImageStore* store, const std::string& id, absl::string_view name) {
  SKIFF_ASSIGN_OR_RETURN(const std::string tag, ParseNewTag(name));
  return store->Tag(id, tag);
}

std::string JoinNameAndTag(absl::string_view name, absl::string_view tag) {
  if (tag.empty()) return std::string(name);
  name = name.substr(0, name.find('@'));
  name = name.substr(0, name.find(':', name.rfind('/') + 1));
  return absl::StrCat(name, absl::StrContains(tag, ':') ? "@" : ":", tag);
}

absl::Status CheckNativePlatform(absl::string_view platform) {
  const runtime::Platform native = runtime::NativePlatform();
  const std::vector<std::string> words =
      absl::StrSplit(absl::StrReplaceAll(absl::AsciiStrToLower(platform),
                                         {{"x86_64", "amd64"}, {"aarch64", "arm64"}}),
                     '/', absl::SkipEmpty());
  const auto is_native = [&](const std::string& word) {
    return word == native.os || word == native.architecture || word == native.variant ||
           word == (native.architecture == "arm64" ? "v8" : "v1");
  };
  if (std::all_of(words.begin(), words.end(), is_native)) return absl::OkStatus();
  return Unsupported("platform", absl::StrCat("invalid platform \"", platform,
                                              "\"; this machine's is ", native.ToString()));
}

runtime::RegistryCredential ReadRegistryCredential(const Json& auth) {
  Settings fields(auth);
  runtime::RegistryCredential credential{fields.String("username"), fields.String("password"),
                                         fields.String("identitytoken"),
                                         fields.String("registrytoken")};
  if (std::string pair;
      credential.username.empty() && absl::Base64Unescape(fields.String("auth"), &pair)) {
    const std::pair<std::string, std::string> parts = absl::StrSplit(pair, absl::MaxSplits(':', 1));
    credential.username = parts.first;
    credential.password = parts.second;
  }
  return credential;
}

std::string RegistryOfAddress(absl::string_view address) {
  if (!absl::ConsumePrefix(&address, "https://")) absl::ConsumePrefix(&address, "http://");
  return address.empty() ? "docker.io" : CanonicalRegistry(address.substr(0, address.find('/')));
}

absl::StatusOr<std::vector<runtime::RegistryCredential>> ParseRegistryAuth(
    absl::string_view header) {
  SKIFF_ASSIGN_OR_RETURN(const Json auth, DecodeAuthHeader(header));
  runtime::RegistryCredential credential = ReadRegistryCredential(auth);
  std::vector<runtime::RegistryCredential> credentials;
  if (!credential.username.empty() || !credential.identity_token.empty() ||
      !credential.registry_token.empty()) {
    credentials.push_back(std::move(credential));
  }
  return credentials;
}

absl::StatusOr<std::map<std::string, runtime::RegistryCredential>> ParseRegistryConfig(
    absl::string_view header) {
  SKIFF_ASSIGN_OR_RETURN(const Json config, DecodeAuthHeader(header));
  std::map<std::string, runtime::RegistryCredential> credentials;
  for (const auto& [address, auth] : config.entries()) {
    credentials[RegistryOfAddress(address)] = ReadRegistryCredential(auth);
  }
  return credentials;
}

}  // namespace skiff::docker

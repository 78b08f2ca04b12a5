// The password files of Ingresses' basic authentication, in the formats of htpasswd(1) and nginx.
// The proxy reads them, and the API server shows workers nothing else of their Secrets.
//
// Threads: any.
#pragma once

#include <re2/re2.h>

#include <map>
#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "api/object.h"

namespace skiff::api {

inline constexpr char kPasswordFileKey[] = "auth";

// By user. The hash is empty if it is of an unknown kind, or too slow to check.
using PasswordHashes = std::map<std::string, std::string>;

// The limits on the cost of bcrypt and on the rounds of SHA-crypt keep a check near one second.
// A DES hash has no prefix, so as a Secret's whole value it cannot be told from other data.
inline std::string UsablePasswordHash(absl::string_view text, bool allow_des) {
  static const re2::LazyRE2 kDes = {"[./0-9A-Za-z]{13}"};
  static const re2::LazyRE2 kPrefixed = {
      R"(\{(PLAIN|SHA|SSHA)\}.+|\$2[aby]\$(0[4-9]|1[0-4])\$[./0-9A-Za-z]{53}|)"
      R"(\$(apr1|1|[56](\$rounds=[0-9]{4,6})?)\$[^$=]{0,16}\$[./0-9A-Za-z]{22,86})"};
  const std::string hash(absl::StripAsciiWhitespace(text));
  return re2::RE2::FullMatch(hash, *kPrefixed) || (allow_des && re2::RE2::FullMatch(hash, *kDes))
             ? hash
             : "";
}

// Reads the lines "USER:HASH" or "USER:HASH:COMMENT" of the key `auth`.
inline PasswordHashes ReadPasswordFile(const corev1::Secret& secret) {
  PasswordHashes out;
  const auto file = secret.data().find(kPasswordFileKey);
  if (file == secret.data().end()) return out;
  for (const absl::string_view line : absl::StrSplit(file->second, '\n', absl::SkipWhitespace())) {
    const std::pair<std::string, std::string> columns = absl::StrSplit(line, ':');
    if (line[0] != '#') out.emplace(columns.first, UsablePasswordHash(columns.second, true));
  }
  return out;
}

// Reads a Secret in which each key is a user.
inline PasswordHashes ReadPasswordMap(const corev1::Secret& secret) {
  PasswordHashes out;
  for (const auto& [user, text] : secret.data()) out[user] = UsablePasswordHash(text, false);
  return out;
}

// Returns a Secret with the usable hashes of both forms, and no other data.
inline ObjectPtr PasswordHashesOf(const Object& secret) {
  auto out = std::make_unique<corev1::Secret>();
  out->mutable_metadata()->set_name(secret.meta().name());
  out->mutable_metadata()->set_namespace_(secret.meta().namespace_());
  out->mutable_metadata()->set_uid(secret.meta().uid());
  out->mutable_metadata()->set_resource_version(secret.meta().resource_version());
  const auto& whole = secret.As<corev1::Secret>();
  out->set_type(whole.type());
  auto& data = *out->mutable_data();
  // A line without a hash may be anything, so it keeps not even its user.
  int unusable = 0;
  for (const auto& [user, hash] : ReadPasswordFile(whole)) {
    data[kPasswordFileKey] +=
        (hash.empty() ? std::to_string(++unusable) + "?" : user) + ":" + hash + "\n";
  }
  for (const auto& [user, hash] : ReadPasswordMap(whole)) {
    if (!hash.empty() || !data.contains(user)) data[user] = hash;
  }
  return Object::Make(std::move(out));
}

}  // namespace skiff::api

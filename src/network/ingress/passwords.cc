#include "network/ingress/passwords.h"

#include <crypt.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>

#include <memory>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"

namespace skiff::network::ingress {
namespace {

constexpr absl::string_view kApr1Prefix = "$apr1$";
constexpr size_t kSha1Bytes = 20;

// Returns the empty string if OpenSSL does not offer the algorithm.
std::string DigestWith(const EVP_MD* algorithm, absl::string_view text) {
  unsigned char bytes[EVP_MAX_MD_SIZE];
  unsigned size = 0;
  if (EVP_Digest(text.data(), text.size(), bytes, &size, algorithm, nullptr) != 1) return "";
  return {reinterpret_cast<char*>(bytes), size};
}

// Apache's MD5-crypt, which libcrypt lacks. It differs from "$1$" in the prefix that is hashed.
std::string Apr1Hash(const std::string& password, absl::string_view salt) {
  const auto md5 = [](const std::string& text) { return DigestWith(EVP_md5(), text); };
  std::string digest = md5(absl::StrCat(password, salt, password));
  if (digest.empty()) return "";
  std::string text = absl::StrCat(password, kApr1Prefix, salt);
  for (size_t i = 0; i < password.size(); ++i) text.push_back(digest[i % digest.size()]);
  for (size_t bits = password.size(); bits != 0; bits >>= 1) {
    text.push_back((bits & 1) != 0 ? '\0' : password[0]);
  }
  digest = md5(text);
  for (int round = 0; round < 1000; ++round) {
    const bool odd = round % 2 != 0;
    digest = md5(absl::StrCat(odd ? password : digest, round % 3 != 0 ? salt : "",
                              round % 7 != 0 ? password : "", odd ? digest : password));
  }
  std::string out = absl::StrCat(kApr1Prefix, salt, "$");
  const auto byte = [&](int index) -> uint32_t { return static_cast<uint8_t>(digest.at(index)); };
  const auto append = [&](uint32_t bits, int characters) {
    for (; characters > 0; --characters, bits >>= 6) {
      out.push_back("./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"[bits & 63]);
    }
  };
  for (int i = 0; i < 5; ++i)
    append(byte(i) << 16 | byte(i + 6) << 8 | byte(i < 4 ? i + 12 : 5), 4);
  append(byte(11), 2);
  return out;
}

bool EqualInConstantTime(absl::string_view a, absl::string_view b) {
  return !a.empty() && a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

}  // namespace

std::string PasswordDigest(absl::string_view text) { return DigestWith(EVP_sha256(), text); }

bool PasswordMatches(const std::string& password, const std::string& hash) {
  if (absl::StrContains(password, '\0')) return false;
  absl::string_view rest = hash;
  if (absl::ConsumePrefix(&rest, "{PLAIN}")) {
    return EqualInConstantTime(PasswordDigest(password), PasswordDigest(rest));
  }
  if (absl::ConsumePrefix(&rest, "{SHA}") || absl::ConsumePrefix(&rest, "{SSHA}")) {
    std::string bytes;  // The digest, and then any salt.
    return absl::Base64Unescape(rest, &bytes) && bytes.size() >= kSha1Bytes &&
           EqualInConstantTime(DigestWith(EVP_sha1(), password + bytes.substr(kSha1Bytes)),
                               bytes.substr(0, kSha1Bytes));
  }
  if (absl::ConsumePrefix(&rest, kApr1Prefix)) {
    return EqualInConstantTime(Apr1Hash(password, rest.substr(0, rest.find('$'))), hash);
  }
  const auto state = std::make_unique<crypt_data>();
  const char* const result = crypt_rn(password.c_str(), hash.c_str(), state.get(), sizeof *state);
  return result != nullptr && EqualInConstantTime(result, hash);
}

}  // namespace skiff::network::ingress

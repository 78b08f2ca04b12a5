#include "store/secret_keys.h"

#include <openssl/rand.h>
#include <openssl/sha.h>

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/openssl.h"
#include "base/read_file.h"
#include "base/status.h"

namespace skiff::store {
namespace {

constexpr size_t kAesKeyBytes = 32;
constexpr size_t kKeyIdBytes = 8;
constexpr size_t kGcmNonceBytes = 12;
constexpr size_t kGcmTagBytes = 16;
constexpr size_t kEncryptedHeaderBytes = 1 + kKeyIdBytes + kGcmNonceBytes;
constexpr char kMakeKeyHint[] = "`openssl rand -base64 32` prints a new key";

using CipherPtr = std::unique_ptr<EVP_CIPHER_CTX, OpensslFree<EVP_CIPHER_CTX_free>>;

const unsigned char* UnsignedBytes(absl::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

struct GcmInput {
  absl::string_view key;
  absl::string_view nonce;
  absl::string_view name;
  absl::string_view text;
};

// Writes as many bytes to `out` as `in.text` has. The tag is written when encrypting and verified
// when decrypting.
bool RunGcm(bool encrypt, const GcmInput& in, char* out, char* tag) {
  const CipherPtr cipher(EVP_CIPHER_CTX_new());
  auto* const bytes = reinterpret_cast<unsigned char*>(out);
  int size = 0;
  const auto update = [&](unsigned char* to, absl::string_view from) {
    return from.empty() || EVP_CipherUpdate(cipher.get(), to, &size, UnsignedBytes(from),
                                            static_cast<int>(from.size())) == 1;
  };
  const auto control = [&](int what) {
    return EVP_CIPHER_CTX_ctrl(cipher.get(), what, kGcmTagBytes, tag) == 1;
  };
  return cipher != nullptr &&
         EVP_CipherInit_ex(cipher.get(), EVP_aes_256_gcm(), nullptr, UnsignedBytes(in.key),
                           UnsignedBytes(in.nonce), encrypt ? 1 : 0) == 1 &&
         update(nullptr, in.name) && update(bytes, in.text) &&
         (encrypt || control(EVP_CTRL_GCM_SET_TAG)) &&
         EVP_CipherFinal_ex(cipher.get(), bytes + in.text.size(), &size) == 1 &&
         (!encrypt || control(EVP_CTRL_GCM_GET_TAG));
}

}  // namespace

absl::StatusOr<SecretKeys> SecretKeys::Load(const std::string& path) {
  SecretKeys out;
  if (path.empty()) return out;
  out.path_ = path;
  const absl::StatusOr<std::string> text = ReadFileContents(path);
  if (!text.ok()) {
    return absl::InvalidArgumentError(
        absl::StrCat("cannot read the encryption key file ", text.status().message(),
                     "; put it back, or for a first start create it: ", kMakeKeyHint));
  }
  int number = 0;
  for (absl::string_view line :
       absl::StrSplit(absl::StripPrefix(*text, "\xEF\xBB\xBF"), absl::ByChar('\n'))) {
    ++number;
    line = absl::StripAsciiWhitespace(line.substr(0, line.find('#')));
    if (line.empty()) continue;
    Entry& entry = out.entries_.emplace_back();
    if (line == kPlaintext) continue;
    if (!absl::Base64Unescape(line, &entry.key) || entry.key.size() != kAesKeyBytes) {
      return absl::InvalidArgumentError(
          absl::StrCat("encryption key file ", path, ", line ", number,
                       ": expected 32 bytes in base64, or `plaintext`; ", kMakeKeyHint));
    }
    unsigned char digest[SHA256_DIGEST_LENGTH];
    SHA256(UnsignedBytes(entry.key), entry.key.size(), digest);
    entry.id.assign(reinterpret_cast<const char*>(digest), kKeyIdBytes);
  }
  if (!out.entries_.empty()) return out;
  return absl::InvalidArgumentError(
      absl::StrCat("encryption key file ", path, " has no key; ", kMakeKeyHint));
}

std::vector<std::string> SecretKeys::Ids() const {
  std::vector<std::string> out;
  out.reserve(entries_.size());
  for (const Entry& entry : entries_) {
    out.push_back(entry.id.empty() ? kPlaintext : absl::BytesToHexString(entry.id));
  }
  return out;
}

std::string SecretKeys::Encrypt(absl::string_view name, std::string value) const {
  if (!encrypts()) return value;
  std::string nonce(kGcmNonceBytes, '\0');
  SKIFF_CHECK(RAND_bytes(reinterpret_cast<unsigned char*>(nonce.data()), kGcmNonceBytes) == 1);
  std::string out = absl::StrCat("\x01", entries_.front().id, nonce);
  out.resize(kEncryptedHeaderBytes + value.size() + kGcmTagBytes);
  char* const body = out.data() + kEncryptedHeaderBytes;
  SKIFF_CHECK(RunGcm(true, {entries_.front().key, nonce, name, value}, body, body + value.size()));
  return out;
}

absl::StatusOr<std::string> SecretKeys::Decrypt(absl::string_view name,
                                                absl::string_view value) const {
  if (!IsEncrypted(value)) return std::string(value);
  const auto damaged = [name] {
    return absl::DataLossError(absl::StrCat("the encrypted value of ", name, " is damaged"));
  };
  if (value.size() < kEncryptedHeaderBytes + kGcmTagBytes) return damaged();
  const absl::string_view id = value.substr(1, kKeyIdBytes);
  const auto entry = std::find_if(entries_.begin(), entries_.end(),
                                  [id](const Entry& each) { return each.id == id; });
  if (entry == entries_.end()) return Missing(name, absl::BytesToHexString(id));
  std::string tag(value.substr(value.size() - kGcmTagBytes));
  std::string out(value.size() - kEncryptedHeaderBytes - kGcmTagBytes, '\0');
  const GcmInput in = {entry->key, value.substr(1 + kKeyIdBytes, kGcmNonceBytes), name,
                       value.substr(kEncryptedHeaderBytes, out.size())};
  if (!RunGcm(false, in, out.data(), tag.data())) return damaged();
  return out;
}

bool SecretKeys::IsCurrent(absl::string_view value) const {
  if (!encrypts()) return !IsEncrypted(value);
  return IsEncrypted(value) && value.substr(1, kKeyIdBytes) == entries_.front().id;
}

absl::Status SecretKeys::Missing(absl::string_view what, absl::string_view id) const {
  return absl::FailedPreconditionError(absl::StrCat(
      what, " is encrypted with key ", id,
      path_.empty() ? ": name the file that holds this key with --encryption-key-file"
                    : absl::StrCat(", which is not in ", path_, ": add this key to the file")));
}

}  // namespace skiff::store

// The keys that encrypt Secrets at rest, with AES-256-GCM.
//
// A key file has one entry per line: 32 bytes in base64, or the word `plaintext`. The first entry
// is used for writing, and every key for reading. Unencrypted values are always readable.
//
// An encrypted value is the byte 1, with which no protobuf message or JSON text begins, then the
// key's ID (the first 8 bytes of its SHA-256), a random nonce of 12 bytes, the ciphertext and a tag
// of 16 bytes. The name of the value is authenticated with it.
//
// Threads: any.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace skiff::store {

// Without keys, nothing is encrypted.
class SecretKeys {
 public:
  static constexpr char kPlaintext[] = "plaintext";

  // An empty path gives no keys. kInvalidArgument names the line that is malformed.
  static absl::StatusOr<SecretKeys> Load(const std::string& path);

  // The IDs of the entries in hexadecimal, or kPlaintext, in the order of the file.
  std::vector<std::string> Ids() const;

  // Returns `value` encrypted with the first key, or unchanged if the first entry is no key.
  std::string Encrypt(absl::string_view name, std::string value) const;
  // Returns an unencrypted value unchanged. kFailedPrecondition: the key is missing. kDataLoss: the
  // value is damaged, or belongs to another name.
  absl::StatusOr<std::string> Decrypt(absl::string_view name, absl::string_view value) const;
  // Whether `value` has the form that Encrypt gives.
  bool IsCurrent(absl::string_view value) const;
  static bool IsEncrypted(absl::string_view value) { return !value.empty() && value[0] == 1; }

  // The error for data, described by `what`, that needs the key with this ID.
  absl::Status Missing(absl::string_view what, absl::string_view id) const;

 private:
  struct Entry {
    std::string id;  // Both are empty for `plaintext`.
    std::string key;
  };
  bool encrypts() const { return !entries_.empty() && !entries_.front().key.empty(); }

  std::string path_;
  std::vector<Entry> entries_;
};

}  // namespace skiff::store

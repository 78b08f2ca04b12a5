// What the cluster knows of its join tokens: a ConfigMap in kube-system for each, with its expiry
// and whether it is revoked. It holds no part of the token. A token is valid by its signature, also
// without a record.
//
// Threads: any. The methods of JoinTokenRecords block.
#pragma once

#include <string>
#include <vector>

#include "base/certificate.h"
#include "http/client.h"
#include "skiff/worker.h"
#include "store/store.h"

namespace skiff::server {

// The start of the token's SHA-256 hash, in hexadecimal.
std::string JoinTokenId(absl::string_view token);
bool IsJoinTokenId(absl::string_view text);

// kUnauthenticated if the token has been revoked.
absl::Status CheckNotRevoked(const store::Snapshot& state, absl::string_view token);

// Leaves "HOST:PORT" of the API in the data directory, where JoinTokenRecords looks for it.
absl::Status SaveApiAddress(const std::string& data_dir, const std::string& address);

// The API's CA of the cluster in `data_dir`. kNotFound: there is none.
absl::StatusOr<TlsIdentity> StoredApiAuthority(const std::string& data_dir);
// Returns the body of a 2xx response of the server that runs in `data_dir`. kUnavailable: it does
// not answer.
absl::StatusOr<std::string> CallServerOf(const std::string& data_dir, http::ClientTls tls,
                                         const char* method, const std::string& target,
                                         std::string body);

// Reads and writes the records through the API of the server that runs in a data directory.
// kUnavailable: that server does not answer.
class JoinTokenRecords {
 public:
  JoinTokenRecords(std::string data_dir, TlsIdentity authority)
      : data_dir_(std::move(data_dir)), authority_(std::move(authority)) {}

  // If the server cannot store the record, it is kept in the data directory until a later call.
  // kAlreadyExists: there is a record with that ID.
  absl::Status Add(const JoinTokenInfo& token);
  // Also deletes the records of expired tokens.
  absl::StatusOr<std::vector<JoinTokenInfo>> List();
  absl::Status Revoke(JoinTokenInfo token);

 private:
  absl::StatusOr<std::string> Call(const char* method, const std::string& target,
                                   std::string body = "");
  absl::Status UploadPending();

  const std::string data_dir_;
  const TlsIdentity authority_;
  TlsIdentity admin_;  // Issued by the first call.
};

}  // namespace skiff::server

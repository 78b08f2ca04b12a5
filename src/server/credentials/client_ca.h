// The CA that signs users' client certificates. Until the first rotation it is the cluster's CA
// (the root). Each rotation has a larger generation number, from which and the root's key every
// member derives the same new CA, so that no key is stored or sent.
//
// A generation travels as a record, "NUMBER.MAC", which only the root's key can make. A server
// adopts a record only if its number is larger, and keeps it in the data directory. Therefore
// neither an API user nor a restored snapshot can undo a rotation.
//
// Threads: any. Open and Save block on disk.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "base/certificate.h"
#include "base/mutex.h"
#include "base/tls.h"
#include "client/user.h"

namespace skiff::server {

class ClientCa {
 public:
  struct Generation {
    uint64_t number = 0;  // 0: the root.
    TlsIdentity authority;
    TlsIdentity admin;   // Empty for the root.
    std::string record;  // Empty for the root.
  };

  // Starts at the generation that `data_dir` holds. A record of another root is ignored.
  // kDataLoss: the file is damaged.
  static absl::StatusOr<std::shared_ptr<ClientCa>> Open(TlsIdentity root,
                                                        const std::string& data_dir);
  ClientCa(TlsIdentity root, std::string path);

  const TlsIdentity& root() const { return root_; }
  std::shared_ptr<const Generation> current() const;

  absl::StatusOr<std::string> MakeRecord(uint64_t number) const;
  // Returns 0 unless the root has made the record.
  uint64_t NumberOf(absl::string_view record) const;
  // Writes the record to the data directory, unless a later one is there.
  absl::Status Save(const std::string& record);
  // Returns whether the record was later than the current one, and has replaced it.
  absl::StatusOr<bool> Adopt(const std::string& record);

  // The user of a certificate in DER, or null unless the current CA has signed it and it is valid
  // now. Call it only after a rotation.
  client::UserPtr UserOf(const std::string& certificate) const;
  // Whether the handshake has verified the certificate against the root, which may no longer
  // vouch for it. After a rotation the root vouches only for workers and members.
  bool IsRetired(const TlsSession& tls) const;
  // As Authenticator::Certificates.
  std::optional<client::UserPtr> Identify(const TlsSession& tls) const;

 private:
  struct Verified {
    client::UserPtr user;
    absl::Time not_before;
    absl::Time not_after;
  };
  Verified VerifyOnce(const std::string& certificate, const TlsIdentity& authority) const;

  const TlsIdentity root_;
  const std::string path_;
  Mutex save_mutex_;
  uint64_t saved_ ABSL_GUARDED_BY(save_mutex_) = 0;
  mutable Mutex mutex_;
  std::shared_ptr<const Generation> current_ ABSL_GUARDED_BY(mutex_);
  // By the CA's certificate and then the client's, so that a request costs no signature check.
  mutable std::map<std::string, Verified> verified_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace skiff::server

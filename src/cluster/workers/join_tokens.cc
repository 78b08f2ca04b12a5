// CreateJoinToken of include/skiff/worker.h. It needs only the CA in the data directory.
#include <filesystem>

#include "absl/strings/str_cat.h"
#include "base/clock.h"
#include "base/status.h"
#include "client/remote/join_token.h"
#include "cluster/membership/member_identity.h"
#include "cluster/serving/api_certificates.h"
#include "skiff/worker.h"

namespace skiff {
namespace {

absl::StatusOr<TlsIdentity> StoredApiAuthority(const std::string& data_dir) {
  const auto member = cluster::LoadIdentity(data_dir + "/member");
  if (member.ok()) return cluster::ApiAuthorityOfMembers(member->authority);
  if (!absl::IsNotFound(member.status())) return member.status();
  std::error_code error;
  if (std::filesystem::exists(data_dir + "/pki/ca.crt", error)) {
    return cluster::ApiAuthority(data_dir);
  }
  return absl::NotFoundError(absl::StrCat("data directory ", data_dir,
                                          " holds no cluster: give the --data-dir of a ",
                                          "`skiff server` or `skiff dev` that has been started"));
}

}  // namespace

absl::StatusOr<std::string> CreateJoinToken(const std::string& data_dir, absl::Duration ttl) {
  if (ttl <= absl::ZeroDuration() || ttl == absl::InfiniteDuration()) {
    return absl::InvalidArgumentError("the lifetime of a join token must be positive, such as 24h");
  }
  SKIFF_ASSIGN_OR_RETURN(const TlsIdentity authority, StoredApiAuthority(data_dir));
  // The token holds whole seconds; it is never valid for less than `ttl`.
  return client::MakeJoinToken(authority, SystemClock().Now() + ttl + absl::Seconds(1));
}

}  // namespace skiff

// The join token calls of include/skiff/worker.h. They act with the CA in the data directory.
#include "absl/strings/str_cat.h"
#include "base/clock.h"
#include "base/host_call.h"
#include "base/status.h"
#include "client/remote/join_token.h"
#include "server/credentials/join_token_records.h"
#include "skiff/worker.h"

namespace skiff {
absl::StatusOr<std::string> CreateJoinToken(const std::string& data_dir, absl::Duration ttl) {
  if (ttl <= absl::ZeroDuration() || ttl == absl::InfiniteDuration()) {
    return absl::InvalidArgumentError("the lifetime of a join token must be positive, such as 24h");
  }
  SKIFF_ASSIGN_OR_RETURN(const TlsIdentity authority, server::StoredApiAuthority(data_dir));
  // The token holds whole seconds; it is never valid for less than `ttl`.
  absl::Time expires = absl::FromUnixSeconds(absl::ToUnixSeconds(SystemClock().Now() + ttl));
  const WithoutWriteSignals guard;
  server::JoinTokenRecords records(data_dir, authority);
  while (true) {  // Tokens differ only in their expiry, and each must be revocable alone.
    expires += absl::Seconds(1);
    SKIFF_ASSIGN_OR_RETURN(std::string token, client::MakeJoinToken(authority, expires));
    const absl::Status added = records.Add({server::JoinTokenId(token), expires});
    if (added.ok()) return token;
    if (!absl::IsAlreadyExists(added)) return Annotate(added, "cannot record the join token");
  }
}

absl::StatusOr<std::vector<JoinTokenInfo>> ListJoinTokens(const std::string& data_dir) {
  SKIFF_ASSIGN_OR_RETURN(const TlsIdentity authority, server::StoredApiAuthority(data_dir));
  return server::JoinTokenRecords(data_dir, authority).List();
}

absl::Status RevokeJoinToken(const std::string& data_dir, const std::string& token_or_id) {
  SKIFF_ASSIGN_OR_RETURN(const TlsIdentity authority, server::StoredApiAuthority(data_dir));
  const WithoutWriteSignals guard;
  server::JoinTokenRecords records(data_dir, authority);
  if (const auto token = client::ParseJoinToken(token_or_id); token.ok()) {
    if (!client::VerifyJoinToken(authority, token_or_id, absl::InfinitePast()).ok()) {
      return absl::NotFoundError("cannot revoke the join token: this cluster did not issue it");
    }
    return records.Revoke({server::JoinTokenId(token_or_id), token->expires});
  }
  if (!server::IsJoinTokenId(token_or_id)) {
    return absl::InvalidArgumentError(
        "cannot revoke the join token: give the whole token, or its ID from `skiff token list`");
  }
  SKIFF_ASSIGN_OR_RETURN(const std::vector<JoinTokenInfo> known, records.List());
  for (const JoinTokenInfo& token : known) {
    if (token.id == token_or_id) return records.Revoke(token);
  }
  return absl::NotFoundError(absl::StrCat("there is no join token ", token_or_id,
                                          ", or it has expired: see `skiff token list`"));
}

}  // namespace skiff

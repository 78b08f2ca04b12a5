#include "server/credentials/join_token_records.h"

#include <openssl/sha.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <tuple>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "api/json_value.h"
#include "api/time.h"
#include "apiserver/auth/authenticator.h"
#include "apiserver/auth/user.h"
#include "base/clock.h"
#include "base/read_file.h"
#include "base/secret_file.h"
#include "base/status.h"
#include "client/remote/server_pool.h"
#include "server/credentials/api_certificates.h"
#include "server/credentials/client_ca.h"
#include "server/membership/member_identity.h"

namespace skiff::server {
namespace {

constexpr size_t kJoinTokenIdBytes = 6;
constexpr char kTokenRecordPrefix[] = "skiff-join-token-";
constexpr char kTokenRecordLabel[] = "skiff.dev/join-token";
constexpr char kTokenRecordsPath[] = "/api/v1/namespaces/kube-system/configmaps";
constexpr char kApiAddressFile[] = "/api-address";
constexpr char kPendingTokensDir[] = "/join-tokens/";
// Longer than a server waits for a quorum, so that its error arrives.
constexpr absl::Duration kTokenCallTimeout = absl::Seconds(15);
// A record outlasts its token, in case another server's clock is behind.
constexpr absl::Duration kTokenRecordAfterExpiry = absl::Hours(1);

std::string PathOfTokenRecord(const std::string& id) {
  return absl::StrCat(kTokenRecordsPath, "/", kTokenRecordPrefix, id);
}

std::string TokenRecordJson(const JoinTokenInfo& token) {
  return absl::StrCat(R"({"metadata":{"name":")", kTokenRecordPrefix, token.id, R"(","labels":{")",
                      kTokenRecordLabel, R"(":")", token.id, R"("}},"data":{"expires":")",
                      api::FormatTime(token.expires), R"(","revoked":")",
                      token.revoked ? "true" : "false", R"("}})");
}

std::optional<JoinTokenInfo> ParseTokenRecord(const api::JsonValue& record) {
  const api::JsonValue* meta = record.Find("metadata");
  const api::JsonValue* labels = meta == nullptr ? nullptr : meta->Find("labels");
  const api::JsonValue* data = record.Find("data");
  if (labels == nullptr || data == nullptr) return std::nullopt;
  JoinTokenInfo out{labels->TextOf(kTokenRecordLabel), {}, data->TextOf("revoked") == "true"};
  if (!absl::ParseTime(absl::RFC3339_full, data->TextOf("expires"), &out.expires, nullptr)) {
    return std::nullopt;
  }
  return out;
}

}  // namespace

std::string JoinTokenId(absl::string_view token) {
  std::string hash(SHA256_DIGEST_LENGTH, '\0');
  SHA256(reinterpret_cast<const unsigned char*>(token.data()), token.size(),
         reinterpret_cast<unsigned char*>(hash.data()));
  return absl::BytesToHexString(hash.substr(0, kJoinTokenIdBytes));
}

bool IsJoinTokenId(absl::string_view text) {
  return text.size() == 2 * kJoinTokenIdBytes &&
         text.find_first_not_of("0123456789abcdef") == absl::string_view::npos;
}

absl::Status CheckNotRevoked(const store::Snapshot& state, absl::string_view token) {
  const std::string id = JoinTokenId(token);
  const api::ObjectPtr record = state.Get(
      store::Key(api::ResourceOf<corev1::ConfigMap>(), "kube-system", kTokenRecordPrefix + id));
  if (record == nullptr) return absl::OkStatus();
  const auto& data = record->As<corev1::ConfigMap>().data();
  if (!data.contains("revoked") || data.at("revoked") != "true") return absl::OkStatus();
  return absl::UnauthenticatedError(absl::StrCat(
      "the join token ", id, " was revoked: run `skiff token create` on a server for a new one"));
}

absl::Status SaveApiAddress(const std::string& data_dir, const std::string& address) {
  const std::string path = data_dir + kApiAddressFile;
  if (ReadFileContents(path).value_or("") == address) return absl::OkStatus();
  return WriteSecretFile(path, address);
}

absl::StatusOr<TlsIdentity> StoredApiAuthority(const std::string& data_dir) {
  const auto member = LoadIdentity(data_dir + "/member");
  if (member.ok()) return ApiAuthorityOfMembers(member->authority);
  if (!absl::IsNotFound(member.status())) return member.status();
  std::error_code error;
  if (std::filesystem::exists(data_dir + "/pki/ca.crt", error)) {
    return ApiAuthority(data_dir);
  }
  return absl::NotFoundError(absl::StrCat("data directory ", data_dir,
                                          " holds no cluster: give the --data-dir of a ",
                                          "`skiff server` or `skiff dev` that has been started"));
}

absl::StatusOr<std::string> CallServerOf(const std::string& data_dir, http::ClientTls tls,
                                         const char* method, const std::string& target,
                                         std::string body) {
  const auto no_server = [&](absl::string_view why) {
    return absl::UnavailableError(absl::StrCat("cannot reach the server of data directory ",
                                               data_dir, " (", why, "): start it"));
  };
  const auto address = ReadFileContents(data_dir + kApiAddressFile);
  if (!address.ok()) return no_server(address.status().message());
  http::ClientRequest request = client::RequestToServer(*address, target, std::move(tls));
  request.method = method;
  request.headers = {{"Content-Type", "application/json"}};
  request.body = std::move(body);
  request.timeout = kTokenCallTimeout;
  auto response = http::Client().Do(std::move(request));
  if (!response.ok()) return no_server(response.status().message());
  SKIFF_RETURN_IF_ERROR(client::StatusOfResponse(*response));
  return std::move(response->body);
}

absl::StatusOr<std::string> JoinTokenRecords::Call(const char* method, const std::string& target,
                                                   std::string body) {
  if (admin_.key_pem.empty()) {
    SKIFF_ASSIGN_OR_RETURN(const auto client_ca, ClientCa::Open(authority_, data_dir_));
    CertificateRequest admin;
    admin.common_name = apiserver::kAdminName;
    admin.organizations = {apiserver::kAdmins};
    SKIFF_ASSIGN_OR_RETURN(
        admin_, IssueCertificate(client_ca->current()->authority, admin, SystemClock().Now()));
  }
  return CallServerOf(data_dir_, {.ca_pem = authority_.certificate_pem, .identity = admin_}, method,
                      target, std::move(body));
}

absl::Status JoinTokenRecords::UploadPending() {
  std::error_code error;
  for (const auto& file :
       std::filesystem::directory_iterator(data_dir_ + kPendingTokensDir, error)) {
    if (!IsJoinTokenId(file.path().filename().string())) continue;
    const auto json = ReadFileContents(file.path());
    const absl::Status status =
        json.ok() ? Call("POST", kTokenRecordsPath, *json).status() : json.status();
    if (!status.ok() && !absl::IsAlreadyExists(status) && !absl::IsNotFound(status)) return status;
    unlink(file.path().c_str());
  }
  return absl::OkStatus();
}

absl::Status JoinTokenRecords::Add(const JoinTokenInfo& token) {
  const std::string pending = absl::StrCat(data_dir_, kPendingTokensDir, token.id);
  if (access(pending.c_str(), F_OK) == 0) return absl::AlreadyExistsError(pending);
  absl::Status stored = Call("POST", kTokenRecordsPath, TokenRecordJson(token)).status();
  if (stored.ok()) List().status().IgnoreError();  // So that expired records do not accumulate.
  if (stored.ok() || absl::IsAlreadyExists(stored)) return stored;
  return WriteSecretFile(pending, TokenRecordJson(token));
}

absl::StatusOr<std::vector<JoinTokenInfo>> JoinTokenRecords::List() {
  SKIFF_RETURN_IF_ERROR(UploadPending());
  SKIFF_ASSIGN_OR_RETURN(
      const std::string body,
      Call("GET", absl::StrCat(kTokenRecordsPath, "?labelSelector=", kTokenRecordLabel)));
  SKIFF_ASSIGN_OR_RETURN(api::JsonValue list, api::JsonValue::Parse(body));
  const absl::Time now = SystemClock().Now();
  std::vector<JoinTokenInfo> out;
  for (const api::JsonValue& item : list.Member("items").items()) {
    const std::optional<JoinTokenInfo> token = ParseTokenRecord(item);
    if (!token || !IsJoinTokenId(token->id)) continue;
    if (now < token->expires) out.push_back(*token);
    if (now < token->expires + kTokenRecordAfterExpiry) continue;
    Call("DELETE", PathOfTokenRecord(token->id)).status().IgnoreError();
  }
  std::sort(out.begin(), out.end(), [](const auto& a, const auto& b) {
    return std::tie(a.expires, a.id) < std::tie(b.expires, b.id);
  });
  return out;
}

absl::Status JoinTokenRecords::Revoke(JoinTokenInfo token) {
  token.revoked = true;
  absl::Status created = Call("POST", kTokenRecordsPath, TokenRecordJson(token)).status();
  if (!absl::IsAlreadyExists(created)) return created;
  return Call("PUT", PathOfTokenRecord(token.id), TokenRecordJson(token)).status();
}

}  // namespace skiff::server

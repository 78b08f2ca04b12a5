#include "server/credentials/client_ca.h"

#include <openssl/crypto.h>
#include <openssl/hmac.h>

#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "apiserver/auth/node_identity.h"
#include "apiserver/auth/user.h"
#include "base/clock.h"
#include "base/openssl.h"
#include "base/read_file.h"
#include "base/secret_file.h"
#include "base/status.h"
#include "base/x509.h"
#include "client/remote/worker_protocol.h"

namespace skiff::server {
namespace {

constexpr size_t kClientCaMacBytes = 32;
constexpr size_t kMaxVerifiedCertificates = 1024;

// Returns 0 if the text does not have the form of a record.
uint64_t ClaimedGeneration(absl::string_view record) {
  const size_t dot = record.find('.');
  uint64_t number = 0;
  return dot != absl::string_view::npos && record.size() == dot + 1 + 2 * kClientCaMacBytes &&
                 absl::SimpleAtoi(record.substr(0, dot), &number)
             ? number
             : 0;
}

client::UserPtr UserSignedBy(const std::string& der, const TlsIdentity& authority) {
  const auto* bytes = reinterpret_cast<const unsigned char*>(der.data());
  const X509Ptr certificate(d2i_X509(nullptr, &bytes, static_cast<long>(der.size())));
  const auto issuers = ParseCertificates(authority.certificate_pem, "the client CA");
  const bool valid = certificate && issuers.ok() &&
                     X509_verify(certificate.get(), X509_get0_pubkey(issuers->front().get())) == 1;
  ERR_clear_error();
  if (!valid) return nullptr;
  const X509_NAME* subject = X509_get_subject_name(certificate.get());
  const std::vector<std::string> names = NamesIn(subject, NID_commonName);
  if (names.empty() || names.back().empty()) return nullptr;
  auto user = std::make_shared<client::User>();
  user->name = names.back();
  user->groups = NamesIn(subject, NID_organizationName);
  user->groups.emplace_back(apiserver::kAuthenticated);
  user->extra["authentication.kubernetes.io/credential-id"] = {
      "X509SHA256=" + absl::BytesToHexString(Sha256Of(der))};
  return user;
}

}  // namespace

ClientCa::ClientCa(TlsIdentity root, std::string path)
    : root_(std::move(root)),
      path_(std::move(path)),
      current_(std::make_shared<const Generation>(Generation{0, root_, {}, ""})) {}

absl::StatusOr<std::shared_ptr<ClientCa>> ClientCa::Open(TlsIdentity root,
                                                         const std::string& data_dir) {
  auto out = std::make_shared<ClientCa>(std::move(root), data_dir + "/pki/client-ca");
  const absl::StatusOr<std::string> record = ReadFileContents(out->path_);
  if (absl::IsNotFound(record.status())) return out;
  SKIFF_RETURN_IF_ERROR(record.status());
  if (ClaimedGeneration(*record) == 0) {
    return absl::DataLossError(absl::StrCat(out->path_,
                                            " is damaged: remove it, start the server, and run ",
                                            "`skiff certificate rotate-client-ca`"));
  }
  SKIFF_RETURN_IF_ERROR(out->Adopt(*record).status());
  MutexLock lock(&out->save_mutex_);
  out->saved_ = out->current()->number;
  return out;
}

std::shared_ptr<const ClientCa::Generation> ClientCa::current() const {
  MutexLock lock(&mutex_);
  return current_;
}

absl::StatusOr<std::string> ClientCa::MakeRecord(uint64_t number) const {
  SKIFF_ASSIGN_OR_RETURN(const TlsIdentity signer, DeriveAuthority(root_, "client CA records"));
  const std::string text = absl::StrCat(number);
  std::string mac(EVP_MAX_MD_SIZE, '\0');
  if (HMAC(EVP_sha256(), signer.key_pem.data(), static_cast<int>(signer.key_pem.size()),
           reinterpret_cast<const unsigned char*>(text.data()), text.size(),
           reinterpret_cast<unsigned char*>(mac.data()), nullptr) == nullptr) {
    return OpensslStatus(absl::StatusCode::kInternal, "sign the record of the client CA");
  }
  return absl::StrCat(text, ".", absl::BytesToHexString(mac.substr(0, kClientCaMacBytes)));
}

uint64_t ClientCa::NumberOf(absl::string_view record) const {
  const uint64_t number = ClaimedGeneration(record);
  if (number == 0) return 0;
  const std::string genuine = MakeRecord(number).value_or("");
  const bool same = genuine.size() == record.size() &&
                    CRYPTO_memcmp(genuine.data(), record.data(), record.size()) == 0;
  return same ? number : 0;
}

absl::Status ClientCa::Save(const std::string& record) {
  const uint64_t number = NumberOf(record);
  MutexLock lock(&save_mutex_);
  if (number <= saved_) return absl::OkStatus();
  SKIFF_RETURN_IF_ERROR(WriteSecretFile(path_, record));
  saved_ = number;
  return absl::OkStatus();
}

absl::StatusOr<bool> ClientCa::Adopt(const std::string& record) {
  Generation next{NumberOf(record), {}, {}, record};
  if (next.number <= current()->number) return false;
  SKIFF_ASSIGN_OR_RETURN(const TlsIdentity seed,
                         DeriveAuthority(root_, absl::StrCat("client CA ", next.number)));
  // It has the root's name, because Go sends only a certificate whose issuer the handshake names.
  SKIFF_ASSIGN_OR_RETURN(next.authority, DeriveAuthority(seed, "kubernetes"));
  CertificateRequest admin;
  admin.common_name = apiserver::kAdminName;
  admin.organizations = {apiserver::kAdmins};
  SKIFF_ASSIGN_OR_RETURN(next.admin, IssueCertificate(next.authority, admin, SystemClock().Now()));
  MutexLock lock(&mutex_);
  if (next.number <= current_->number) return false;
  current_ = std::make_shared<const Generation>(std::move(next));
  return true;
}

ClientCa::Verified ClientCa::VerifyOnce(const std::string& certificate,
                                        const TlsIdentity& authority) const {
  const std::string key = Sha256Of(authority.certificate_pem + certificate);
  {
    MutexLock lock(&mutex_);
    if (const auto known = verified_.find(key); known != verified_.end()) return known->second;
  }
  const absl::StatusOr<X509Summary> summary = SummarizeCertificate(certificate);
  if (!summary.ok()) return {};
  Verified out{UserSignedBy(certificate, authority), summary->not_before, summary->not_after};
  MutexLock lock(&mutex_);
  if (verified_.size() >= kMaxVerifiedCertificates) verified_.clear();
  verified_[key] = out;
  return out;
}

client::UserPtr ClientCa::UserOf(const std::string& certificate) const {
  const Verified verified = VerifyOnce(certificate, current()->authority);
  const absl::Time now = SystemClock().Now();
  return verified.not_before <= now && now <= verified.not_after ? verified.user : nullptr;
}

bool ClientCa::IsRetired(const TlsSession& tls) const {
  if (tls.peer_common_name().empty() || current()->number == 0) return false;
  const Verified verified = VerifyOnce(tls.peer_certificate(), root_);
  // A CertificateSigningRequest can copy a worker's subject, but is never valid from 1970.
  if (verified.user == nullptr || verified.not_before != absl::UnixEpoch()) return true;
  const auto node = apiserver::NodeIdentityOf(*verified.user);
  return verified.user->name != client::kMemberKubeletName && (!node || node->key_id.empty());
}

std::optional<client::UserPtr> ClientCa::Identify(const TlsSession& tls) const {
  if (current()->number == 0) return std::nullopt;
  if (!tls.peer_common_name().empty() && !IsRetired(tls)) return std::nullopt;
  const std::string certificate = tls.peer_certificate();
  if (certificate.empty()) return std::nullopt;
  return UserOf(certificate);
}

}  // namespace skiff::server

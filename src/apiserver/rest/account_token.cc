// Tokens of service accounts: those that somebody asks for on their path, and those that Secrets
// hold for as long as they are there.
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/errors.h"
#include "api/time.h"
#include "apiserver/rest/planner.h"
#include "base/certificate.h"
#include "base/status.h"
#include "k8s.io/api/authentication/v1/generated.pb.h"

namespace skiff::apiserver {
namespace {

using authenticationv1::TokenRequest;
using FindObject =
    std::function<api::ObjectPtr(const api::ResourceInfo&, absl::string_view, absl::string_view)>;

constexpr int64_t kUsualSeconds = 60 * 60;
constexpr int64_t kLeastSeconds = 10 * 60;
constexpr int64_t kMostSeconds = int64_t{1} << 32;
// What pods get by themselves is renewed after an hour, but lasts for a year: their programs may
// have read it only once.
constexpr int64_t kExtendedSeconds = 365 * 24 * 60 * 60;

constexpr char kTokenSecret[] = "kubernetes.io/service-account-token";
constexpr char kAccountName[] = "kubernetes.io/service-account.name";
constexpr char kAccountUid[] = "kubernetes.io/service-account.uid";

absl::Status WrongRequest(const std::string& name, const char* field, const std::string& value,
                          const char* detail) {
  return api::Invalid(api::ResourceOf<TokenRequest>(), name,
                      {{api::FieldError::Kind::kInvalid, field, value, detail}});
}

// What the request says of itself, if anything, is what its path says.
absl::Status CheckNames(const client::Write& write, const metav1::ObjectMeta& meta) {
  if (!meta.name().empty() && meta.name() != write.name) {
    return WrongRequest(write.name, "metadata.name", absl::StrCat("\"", meta.name(), "\""),
                        "must match the service account name if specified");
  }
  if (!meta.namespace_().empty() && meta.namespace_() != write.name_space) {
    return WrongRequest(write.name, "metadata.namespace",
                        absl::StrCat("\"", meta.namespace_(), "\""),
                        "must match the service account namespace if specified");
  }
  return absl::OkStatus();
}

absl::Status CheckSeconds(int64_t seconds) {
  if (seconds >= kLeastSeconds && seconds <= kMostSeconds) return absl::OkStatus();
  return WrongRequest("", "spec.expirationSeconds", absl::StrCat(seconds),
                      seconds < kLeastSeconds
                          ? "may not specify a duration less than 10 minutes"
                          : "may not specify a duration larger than 2^32 seconds");
}

TokenClaims::Bound BoundTo(const api::ObjectPtr& object) {
  return {object->meta().name(), object->meta().uid()};
}

// Where the pod runs; by name alone if that node is gone.
std::optional<TokenClaims::Bound> NodeOf(const corev1::Pod& pod, const FindObject& find) {
  const std::string& name = pod.spec().node_name();
  if (name.empty()) return std::nullopt;
  const api::ObjectPtr node = find(api::ResourceOf<corev1::Node>(), "", name);
  return node != nullptr ? BoundTo(node) : TokenClaims::Bound{name, ""};
}

// Sets what the token is to be bound to.
absl::Status AddReference(const authenticationv1::BoundObjectReference& wanted,
                          const FindObject& find, TokenClaims* claims) {
  struct Kind {
    absl::string_view name;
    const api::ResourceInfo& resource;
    std::optional<TokenClaims::Bound>* claim;
  };
  const Kind kinds[] = {{"Pod", api::ResourceOf<corev1::Pod>(), &claims->pod},
                        {"Secret", api::ResourceOf<corev1::Secret>(), &claims->secret},
                        {"Node", api::ResourceOf<corev1::Node>(), &claims->node}};
  for (const Kind& kind : kinds) {
    if (kind.name != wanted.kind() || absl::StrContains(wanted.api_version(), '/')) continue;
    const std::string home = kind.resource.namespaced ? claims->name_space : "";
    const api::ObjectPtr object = find(kind.resource, home, wanted.name());
    if (object == nullptr) return api::NotFound(kind.resource, wanted.name());
    if (&kind.resource == &api::ResourceOf<corev1::Pod>()) {
      const auto& pod = object->As<corev1::Pod>();
      if (pod.spec().service_account_name() != claims->account.name) {
        return api::BadRequest(
            absl::StrCat("cannot bind token for serviceaccount \"", claims->account.name,
                         "\" to pod running with different serviceaccount name."));
      }
      claims->node = NodeOf(pod, find);
    }
    *kind.claim = BoundTo(object);
    if (wanted.u_id().empty() || wanted.u_id() == object->meta().uid()) return absl::OkStatus();
    api::ResourceInfo named_by_kind{};
    named_by_kind.resource = kind.name;
    return api::Conflict(
        named_by_kind, wanted.name(),
        absl::StrCat("the UID in the bound object reference (", wanted.u_id(),
                     ") does not match the UID in record. The object might have been deleted and "
                     "then recreated"));
  }
  const bool grouped = absl::StrContains(wanted.api_version(), '/');
  return api::BadRequest(absl::StrCat("cannot bind token to object of type ", grouped ? "" : "/",
                                      wanted.api_version(), ", Kind=", wanted.kind()));
}

// What the Secret had for the account of that uid: whoever replaces it without naming its data does
// not take its token away from others.
void KeepData(const corev1::Secret& old, const std::string& uid, corev1::Secret* now) {
  const auto account = old.metadata().annotations().find(kAccountUid);
  if (account == old.metadata().annotations().end() || account->second != uid) return;
  for (const char* key : {"ca.crt", "namespace", "token"}) {
    const auto held = old.data().find(key);
    if (held != old.data().end()) now->mutable_data()->insert({held->first, held->second});
  }
}

// Who may not read the secret must not be told its token in the answer to a write of theirs.
bool MayRead(const Env& env, const metav1::ObjectMeta& secret) {
  return env.authorizer
      ->Authorize({.user = env.user,
                   .verb = "get",
                   .version = "v1",
                   .resource = "secrets",
                   .name_space = secret.namespace_(),
                   .name = secret.name()})
      .allowed();
}

bool IsForApiAlone(const authenticationv1::TokenRequestSpec& spec, const std::string& issuer) {
  return spec.audiences_size() == 1 && spec.audiences(0) == issuer;
}

}  // namespace

absl::Status Planner::RequestToken(client::Write&& write) {
  auto* request = static_cast<TokenRequest*>(write.object.get());
  metav1::ObjectMeta* meta = request->mutable_metadata();
  if (write.name.empty()) write.name = meta->name();
  if (write.name_space.empty()) write.name_space = meta->namespace_();
  SKIFF_RETURN_IF_ERROR(CheckNames(write, *meta));
  if (write.uid.empty()) write.uid = meta->uid();
  const std::string key = store::Key(*write.resource, write.name_space, write.name);
  SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr account, Current(write, key));
  authenticationv1::TokenRequestSpec* spec = request->mutable_spec();
  if (spec->audiences().empty()) spec->add_audiences(env_.tokens->issuer());
  if (!spec->has_expiration_seconds()) spec->set_expiration_seconds(kUsualSeconds);
  meta->set_name(write.name);
  meta->set_namespace_(write.name_space);
  meta->set_uid(account->meta().uid());
  *meta->mutable_creation_timestamp() = api::MakeTime(env_.now);
  request->clear_status();
  SKIFF_RETURN_IF_ERROR(CheckSeconds(spec->expiration_seconds()));
  if (!spec->attestations().empty()) {
    return api::BadRequest(
        "spec.attestations: tokens that are bound to webhooks are not supported");
  }
  SKIFF_RETURN_IF_ERROR(CheckPart(write, *account, *request));

  TokenClaims claims;
  claims.id = env_.new_uid();
  claims.audiences = {spec->audiences().begin(), spec->audiences().end()};
  claims.name_space = write.name_space;
  claims.account = BoundTo(account);
  if (spec->has_bound_object_ref()) {
    SKIFF_RETURN_IF_ERROR(AddReference(spec->bound_object_ref(), find_, &claims));
  }
  claims.issued = env_.tokens->TokenTime(env_.now);
  const absl::Time ends = claims.issued + absl::Seconds(spec->expiration_seconds());
  claims.expires = ends;
  if (claims.pod && spec->expiration_seconds() == kPodTokenSeconds &&
      IsForApiAlone(*spec, env_.tokens->issuer())) {
    claims.warn_after = ends;
    claims.expires = claims.issued + absl::Seconds(kExtendedSeconds);
  }
  SKIFF_ASSIGN_OR_RETURN(*request->mutable_status()->mutable_token(), env_.tokens->Issue(claims));
  *request->mutable_status()->mutable_expiration_timestamp() = api::MakeTime(ends);
  KeepAsIs(api::Object::Make(std::move(write.object)));
  return absl::OkStatus();
}

// For others, and where the account is not there (yet), a controller sees to it
// (controllers/token_secret.h).
void PrepareSecret(const Env& env, const corev1::Secret* old, corev1::Secret* now) {
  if (now->type() != kTokenSecret || env.dry_run || (old != nullptr && old->immutable())) return;
  const std::string& home = now->metadata().namespace_();
  auto& annotations = *now->mutable_metadata()->mutable_annotations();
  const auto name = annotations.find(kAccountName);
  if (name == annotations.end()) return;
  const api::ObjectPtr account =
      env.snapshot->Get(store::Key(api::ResourceOf<corev1::ServiceAccount>(), home, name->second));
  if (account == nullptr || !MayRead(env, now->metadata())) return;
  TokenClaims claims;
  claims.name_space = home;
  claims.account = BoundTo(account);
  claims.secret = TokenClaims::Bound{now->metadata().name(), ""};
  std::string& uid = annotations[kAccountUid];
  if (uid.empty()) uid = claims.account.uid;
  if (uid != claims.account.uid) return;
  if (old != nullptr) KeepData(*old, uid, now);
  auto& data = *now->mutable_data();
  const std::string& authority = env.tokens->authority_pem();
  if (!authority.empty() && !HaveOneKey(data["ca.crt"], authority)) {
    data["ca.crt"] = authority;
    data.erase("token");  // Its key followed from the authority that there was before.
  }
  if (data["token"].empty()) {
    // No two signatures of the same are equal.
    data["token"] =
        env.once(absl::StrCat("token of ", home, "/", now->metadata().name(), " for ", uid),
                 [&] { return env.tokens->Issue(claims).value_or(""); });
  }
  if (data["namespace"].empty()) data["namespace"] = home;
}

}  // namespace skiff::apiserver

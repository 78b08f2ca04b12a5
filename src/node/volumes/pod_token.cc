#include "node/volumes/pod_token.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "api/time.h"
#include "k8s.io/api/authentication/v1/generated.pb.h"

namespace skiff::node {
namespace {

constexpr char kTokens[] = "tokens/";
constexpr absl::Duration kLongestUse = absl::Hours(24);

}  // namespace

std::string TokenReference(const corev1::ServiceAccountTokenProjection& wanted) {
  return absl::StrCat(kTokens, wanted.expiration_seconds(), "/", wanted.audience());
}

bool IsTokenReference(absl::string_view reference) { return absl::StartsWith(reference, kTokens); }

client::Write RequestForToken(const api::Object& pod, const std::string& reference) {
  const std::pair<std::string, std::string> wanted =
      absl::StrSplit(reference.substr(sizeof kTokens - 1), absl::MaxSplits('/', 1));
  auto request = std::make_unique<authenticationv1::TokenRequest>();
  int64_t seconds = 0;
  if (absl::SimpleAtoi(wanted.first, &seconds) && seconds > 0) {
    request->mutable_spec()->set_expiration_seconds(seconds);
  }
  if (!wanted.second.empty()) request->mutable_spec()->add_audiences(wanted.second);
  auto* bound = request->mutable_spec()->mutable_bound_object_ref();
  bound->set_api_version("v1");
  bound->set_kind("Pod");
  bound->set_name(pod.meta().name());
  bound->set_u_id(pod.meta().uid());
  client::Write write;
  write.resource = &api::ResourceOf<corev1::ServiceAccount>();
  write.name_space = pod.meta().namespace_();
  write.name = pod.As<corev1::Pod>().spec().service_account_name();
  write.subresource = "token";
  write.object = std::move(request);
  write.manager = "kubelet";
  return write;
}

absl::Time TokenRenewal(const api::Object& answer) {
  const auto& request = answer.As<authenticationv1::TokenRequest>();
  const absl::Duration life = absl::Seconds(request.spec().expiration_seconds());
  const absl::Time made = api::ToAbsl(request.status().expiration_timestamp()) - life;
  return made + std::min(life * 4 / 5, kLongestUse);
}

}  // namespace skiff::node

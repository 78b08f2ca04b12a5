#include "apiserver/aggregation/front_proxy.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/types.h"
#include "base/percent_encode.h"

namespace skiff::apiserver {
namespace {

constexpr char kMapNamespace[] = "kube-system";
constexpr char kMapName[] = "extension-apiserver-authentication";
constexpr absl::Duration kMendAgain = absl::Seconds(1);

constexpr absl::string_view kInHeaderName = "!#$&'*+-.^_`|~";  // RFC 9110, 5.6.2; but "%".

using MapData = google::protobuf::Map<std::string, std::string>;

MapData DataOf(const FrontProxy& proxy) {
  const auto list = [](absl::string_view only) { return absl::StrCat("[\"", only, "\"]"); };
  MapData out;
  out["client-ca-file"] = proxy.client_authority_pem;
  out["requestheader-client-ca-file"] = proxy.authority_pem;
  out["requestheader-allowed-names"] = list(kFrontProxyName);
  out["requestheader-username-headers"] = list(kUserHeader);
  out["requestheader-uid-headers"] = list(kUidHeader);
  out["requestheader-group-headers"] = list(kGroupHeader);
  out["requestheader-extra-headers-prefix"] = list(kExtraPrefix);
  return out;
}

// Members have certificates of their own for the authorities that they share.
bool MeansTheSame(const MapData& held, const MapData& wanted) {
  return held.size() == wanted.size() &&
         std::all_of(wanted.begin(), wanted.end(), [&held](const auto& one) {
           const auto found = held.find(one.first);
           if (found == held.end()) return false;
           return absl::EndsWith(one.first, "-ca-file") ? HaveOneKey(found->second, one.second)
                                                        : found->second == one.second;
         });
}

}  // namespace

User AggregatorUser() {
  User out;
  out.name = "system:kube-aggregator";
  out.groups = {kAdmins};
  return out;
}

std::vector<std::pair<std::string, std::string>> IdentityHeaders(const User& user) {
  std::vector<std::pair<std::string, std::string>> out = {{kUserHeader, user.name}};
  if (!user.uid.empty()) out.emplace_back(kUidHeader, user.uid);
  for (const std::string& group : user.groups) out.emplace_back(kGroupHeader, group);
  for (const auto& [key, values] : user.extra) {
    for (const std::string& value : values) {
      out.emplace_back(absl::StrCat(kExtraPrefix, PercentEncode(key, kInHeaderName)), value);
    }
  }
  return out;
}

AuthenticationMap::AuthenticationMap(client::Client* client, Executor* loop,
                                     std::shared_ptr<const FrontProxy> proxy)
    : client_(client),
      loop_(loop),
      proxy_(std::move(proxy)),
      maps_(client, loop, api::ResourceOf<corev1::ConfigMap>(),
            {.name_space = kMapNamespace,
             .field_selector = absl::StrCat("metadata.name=", kMapName)}) {
  maps_.AddHandler([this](const api::ObjectPtr&, const api::ObjectPtr&) { Mend(); });
  maps_.Start();
}

void AuthenticationMap::SetClientAuthority(std::string pem) {
  auto changed = std::make_shared<FrontProxy>(*proxy_);
  changed->client_authority_pem = std::move(pem);
  proxy_ = std::move(changed);
  Mend();
}

void AuthenticationMap::Mend() {
  if (!maps_.current()) return;  // It is told when it is.
  const api::ObjectPtr there = maps_.Get(absl::StrCat(kMapNamespace, "/", kMapName));
  const MapData wanted = DataOf(*proxy_);
  if (there != nullptr && MeansTheSame(there->As<corev1::ConfigMap>().data(), wanted)) return;
  auto map =
      there != nullptr ? there->CopyAs<corev1::ConfigMap>() : std::make_unique<corev1::ConfigMap>();
  map->mutable_metadata()->set_namespace_(kMapNamespace);
  map->mutable_metadata()->set_name(kMapName);
  *map->mutable_data() = wanted;
  std::vector<client::Write> writes;
  writes.push_back(there != nullptr ? client::Write::Update(std::move(map))
                                    : client::Write::Create(std::move(map)));
  client_->Commit(client::By("kube-apiserver", std::move(writes)), loop_,
                  [this, alive = alive_](const absl::StatusOr<client::WriteResult>& written) {
                    if (!*alive || written.ok()) return;
                    loop_->PostAfter(kMendAgain, [this, alive] {
                      if (*alive) Mend();
                    });
                  });
}

}  // namespace skiff::apiserver

#include "apiserver/admission/ingress_hosts.h"

#include <algorithm>
#include <vector>

#include "api/add_ons.h"
#include "api/errors.h"
#include "api/ingress_hosts.h"

namespace skiff::apiserver {
namespace {

bool IngressHostsAreExclusive(const AdmissionRequest& request) {
  const api::ObjectPtr range =
      request.find(api::ResourceOf<networkingv1::ServiceCIDR>(), "", "kubernetes");
  if (range == nullptr) return false;
  const api::AddOns add_ons =
      api::AddOns::Decode(api::AnnotationValue(range->meta(), api::kAddOnsAnnotation));
  return add_ons.ingress_exclusive_hosts && !add_ons.IsDisabled(api::AddOn::kIngress);
}

// Whether a namespace other than `name_space` was the first to use `host` or an overlapping one.
// `ingresses` has the oldest first.
bool IsForeignIngressHost(const std::string& host, const std::string& name_space,
                          const std::vector<api::ObjectPtr>& ingresses) {
  const std::string wildcard = api::WildcardHostFor(host);
  for (const api::ObjectPtr& ingress : ingresses) {
    const bool own = ingress->meta().namespace_() == name_space;
    const auto& spec = ingress->As<networkingv1::Ingress>().spec();
    for (const std::string& used : api::HostsOfIngress(spec)) {
      if (used == host) return !own;
      if (!own && (used == wildcard || api::WildcardHostFor(used) == host)) return true;
    }
  }
  return false;
}

}  // namespace

absl::Status CheckIngressHosts(const AdmissionRequest& request,
                               const google::protobuf::Message* object) {
  if (object == nullptr || object->GetDescriptor() != networkingv1::Ingress::descriptor() ||
      !IngressHostsAreExclusive(request)) {
    return absl::OkStatus();
  }
  api::ServedIngressClasses classes;
  request.list(api::ResourceOf<networkingv1::IngressClass>(), "",
               [&](const api::ObjectPtr& one) { classes.Add(*one); });
  const auto served_hosts = [&](const google::protobuf::Message* message) {
    const auto* ingress = static_cast<const networkingv1::Ingress*>(message);
    return ingress != nullptr && classes.Serves(*ingress) ? api::HostsOfIngress(ingress->spec())
                                                          : std::set<std::string>();
  };
  std::set<std::string> added = served_hosts(object);
  for (const std::string& host : served_hosts(request.old)) added.erase(host);
  if (added.empty()) return absl::OkStatus();
  std::vector<api::ObjectPtr> ingresses;
  request.list(*request.resource, "", [&](const api::ObjectPtr& one) {
    if (classes.Serves(*one)) ingresses.push_back(one);
  });
  std::sort(ingresses.begin(), ingresses.end(), api::IsOlderIngress);
  for (const std::string& host : added) {
    if (!IsForeignIngressHost(host, request.name_space, ingresses)) continue;
    return api::Forbidden(*request.resource, request.name,
                          absl::StrCat(api::DescribeIngressHost(host),
                                       " is in use by another namespace, and the cluster runs with "
                                       "--ingress-exclusive-hosts; choose another host"));
  }
  return absl::OkStatus();
}

}  // namespace skiff::apiserver

// The hosts that an Ingress claims for its namespace, and the order in which claims count. The
// proxy and admission both decide that here.
//
// Threads: any.
#pragma once

#include <set>
#include <string>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "api/ingress_class.h"

namespace skiff::api {

// The empty string stands for all hosts that no Ingress names. A rule without a host claims it, and
// so does an Ingress without rules.
inline std::set<std::string> HostsOfIngress(const networkingv1::IngressSpec& spec) {
  std::set<std::string> hosts;
  for (const networkingv1::IngressRule& rule : spec.rules()) hosts.insert(rule.host());
  if (hosts.empty()) hosts.emplace();
  return hosts;
}

// Returns "*.example.com" for "www.example.com", and "*", which is no host, for a single label.
inline std::string WildcardHostFor(absl::string_view host) {
  const size_t dot = host.find('.');
  return dot == 0 || dot == absl::string_view::npos ? "*" : absl::StrCat("*", host.substr(dot));
}

inline std::string DescribeIngressHost(const std::string& host) {
  return host.empty() ? "the default host" : absl::StrCat("host ", host);
}

inline bool IsOlderIngress(const ObjectPtr& a, const ObjectPtr& b) {
  const auto order = [](const metav1::ObjectMeta& meta) {
    return std::make_tuple(meta.creation_timestamp().seconds(), std::cref(meta.namespace_()),
                           std::cref(meta.name()));
  };
  return order(a->meta()) < order(b->meta());
}

}  // namespace skiff::api

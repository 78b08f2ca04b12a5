// metrics.k8s.io/v1 and v1beta1 (metrics_api.h).
#include "absl/container/flat_hash_map.h"
#include "absl/strings/str_cat.h"
#include "api/conditions.h"
#include "api/errors.h"
#include "api/json_value.h"
#include "apiserver/metrics/metrics_api.h"
#include "base/status.h"

namespace skiff::apiserver {
namespace {

absl::Status NoResourceMetrics(const client::MetricsQuery& query) {
  api::ResourceInfo resource{};
  resource.group = query.api->group;
  resource.resource = query.resource;
  return api::NotFound(resource, query.name);
}

// The members that NodeMetrics and PodMetrics share.
std::string SampleMembers(const api::Object& object, const client::NodeStats& stats) {
  const metav1::ObjectMeta& meta = object.meta();
  const std::string time = api::FormatTime(stats.time);
  std::string out = absl::StrCat(R"("metadata":{"name":)", api::JsonString(meta.name()));
  if (object.resource().namespaced) {
    absl::StrAppend(&out, R"(,"namespace":)", api::JsonString(meta.namespace_()));
  }
  absl::StrAppend(&out, R"(,"creationTimestamp":")", time, R"(","labels":{)");
  const std::map<std::string, std::string> labels(meta.labels().begin(), meta.labels().end());
  for (const auto& [key, value] : labels) {
    absl::StrAppend(&out, out.back() == '{' ? "" : ",", api::JsonString(key), ":",
                    api::JsonString(value));
  }
  const absl::Duration window = absl::Trunc(stats.window, absl::Milliseconds(1));
  absl::StrAppend(&out, R"(}},"timestamp":")", time, R"(","window":")",
                  window == absl::ZeroDuration() ? "0s" : absl::FormatDuration(window), "\",");
  return out;
}

// The units are those of metrics-server, which scripts rely on.
std::string UsageMember(const client::ResourceUsage& usage) {
  return absl::StrCat(R"("usage":{"cpu":")", usage.cpu_nanocores, usage.cpu_nanocores ? "n" : "",
                      R"(","memory":")", usage.memory_bytes / 1024,
                      usage.memory_bytes >= 1024 ? "Ki" : "", "\"}");
}

const std::string& HostingNode(const api::Object& object) {
  return object.resource().namespaced ? object.As<corev1::Pod>().spec().node_name()
                                      : object.meta().name();
}

// Returns the members of each object's NodeMetrics or PodMetrics.
std::vector<std::string> ResourceMetricsItems(const std::vector<api::ObjectPtr>& objects,
                                              const MetricsCollector::StatsByNode& nodes) {
  // By node and uid: a node can report only on the pods that are bound to it.
  absl::flat_hash_map<std::pair<absl::string_view, absl::string_view>, const client::PodStats*>
      pods;
  for (const auto& [name, stats] : nodes) {
    if (!stats.ok()) continue;
    for (const client::PodStats& pod : stats->pods) pods[{name, pod.uid}] = &pod;
  }
  std::vector<std::string> out;
  for (const api::ObjectPtr& object : objects) {
    const auto node = nodes.find(HostingNode(*object));
    if (node == nodes.end() || !node->second.ok()) continue;
    const client::NodeStats& stats = *node->second;
    if (!object->resource().namespaced) {
      out.push_back(SampleMembers(*object, stats) + UsageMember(stats.usage));
      continue;
    }
    const auto pod = pods.find({node->first, object->meta().uid()});
    if (pod == pods.end()) continue;
    std::string item = SampleMembers(*object, stats) + R"("containers":[)";
    for (const client::ContainerStats& container : pod->second->containers) {
      absl::StrAppend(&item, item.back() == '[' ? "" : ",", R"({"name":)",
                      api::JsonString(container.name), ",", UsageMember(container.usage), "}");
    }
    out.push_back(item + "]");
  }
  return out;
}

absl::StatusOr<std::string> ResourceMetricsBody(const client::MetricsQuery& query,
                                                const std::vector<std::string>& items) {
  const char* const kind = query.resource == "pods" ? "PodMetrics" : "NodeMetrics";
  const std::string version =
      absl::StrCat(R"("apiVersion":"metrics.k8s.io/)", query.api->version, "\",");
  if (!query.name.empty()) {
    if (items.empty()) return NoResourceMetrics(query);
    return absl::StrCat(R"({"kind":")", kind, "\",", version, items[0], "}");
  }
  std::string out =
      absl::StrCat(R"({"kind":")", kind, "List\",", version, R"("metadata":{},"items":[)");
  for (const std::string& item : items) {
    absl::StrAppend(&out, out.back() == '[' ? "{" : ",{", item, "}");
  }
  return out + "]}";
}

absl::StatusOr<std::vector<api::ObjectPtr>> MeasuredObjects(Server* server,
                                                            const client::MetricsQuery& query) {
  const api::ResourceInfo& resource =
      query.resource == "pods" ? api::ResourceOf<corev1::Pod>() : api::ResourceOf<corev1::Node>();
  if (!query.name.empty()) {
    SKIFF_ASSIGN_OR_RETURN(api::ObjectPtr object,
                           server->GetNow(resource, query.name_space, query.name));
    return std::vector<api::ObjectPtr>{std::move(object)};
  }
  client::ListOptions options;
  options.name_space = query.name_space;
  options.label_selector = query.label_selector;
  options.field_selector = query.field_selector;
  SKIFF_ASSIGN_OR_RETURN(client::ListResult list, server->ListNow(resource, options, false));
  return std::move(list.items);
}

}  // namespace

void QueryResourceMetrics(Server* server, const client::MetricsQuery& query,
                          client::MetricsCallback done) {
  auto objects = MeasuredObjects(server, query);
  if (!objects.ok()) return done(objects.status());
  std::set<std::string> nodes;
  for (const api::ObjectPtr& object : *objects) nodes.insert(HostingNode(*object));
  // A node that is known to be down would only delay the answer.
  std::erase_if(nodes, [server](const std::string& name) {
    const auto node = server->GetNow(api::ResourceOf<corev1::Node>(), "", name);
    if (name.empty() || !node.ok()) return true;
    const auto* ready =
        api::FindCondition((*node)->As<corev1::Node>().status().conditions(), "Ready");
    return ready == nullptr || ready->status() == "Unknown";
  });
  server->metrics_collector()->ReadNodes(
      std::move(nodes), [query, objects = *std::move(objects),
                         done = std::move(done)](const MetricsCollector::StatsByNode& stats) {
        done(ResourceMetricsBody(query, ResourceMetricsItems(objects, stats)));
      });
}

}  // namespace skiff::apiserver

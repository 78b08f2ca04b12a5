#include "sdk/objects/publish_metric.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "client/metrics_query.h"
#include "loops/await.h"

namespace skiff::sdk {
namespace {

bool IsMetricName(const std::string& name) {
  constexpr size_t kLongestMetricName = 253;
  return !name.empty() && name.size() <= kLongestMetricName && name[0] != '.' &&
         std::all_of(name.begin(), name.end(),
                     [](char c) { return absl::ascii_isalnum(c) || absl::StrContains("_.:-", c); });
}

absl::StatusOr<api::ObjectPtr> DescribedObject(const std::string& object,
                                               const std::string& name_space, Objects* objects) {
  const size_t slash = object.find('/');
  if (slash == std::string::npos || slash == 0 || slash + 1 == object.size()) {
    return absl::InvalidArgumentError(absl::StrCat("the object \"", object, "\" is not KIND/NAME"));
  }
  SKIFF_ASSIGN_OR_RETURN(api::ObjectPtr found, objects->Get({object.substr(0, slash), name_space,
                                                             object.substr(slash + 1)}));
  const bool own_namespace = &found->resource() == &api::ResourceOf<corev1::Namespace>() &&
                             found->meta().name() == name_space;
  if (found->resource().namespaced || own_namespace) return found;
  return absl::InvalidArgumentError(absl::StrCat(
      "the object \"", object, "\" is not in a namespace; publish an External metric"));
}

absl::StatusOr<std::unique_ptr<corev1::ConfigMap>> MetricConfigMap(const PublishedMetric& metric,
                                                                   Objects* objects) {
  if (!IsMetricName(metric.name)) {
    return absl::InvalidArgumentError("the name must be 1 to 253 letters, digits and \"_.:-\"");
  }
  const auto value = client::MetricQuantity(metric.value);
  if (!value) return absl::InvalidArgumentError("the value must be between -9e15 and 9e15");
  const std::string name_space = metric.name_space.empty() ? "default" : metric.name_space;
  client::PublishedSeries series;
  series.metric = metric.name;
  series.value = *value;
  series.labels.insert(metric.labels.begin(), metric.labels.end());
  if (metric.object.empty()) return client::ToConfigMap(series, name_space);
  SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr object,
                         DescribedObject(metric.object, name_space, objects));
  series.resource = object->resource().qualified();
  series.object_name = object->meta().name();
  auto out = client::ToConfigMap(series, name_space);
  // The garbage collector removes the series with its object.
  metav1::OwnerReference* owner = out->mutable_metadata()->add_owner_references();
  owner->set_api_version(object->resource().api_version());
  owner->set_kind(std::string(object->resource().kind));
  owner->set_name(object->meta().name());
  owner->set_uid(object->meta().uid());
  return out;
}

absl::Status PutMetricConfigMap(const corev1::ConfigMap& config_map, client::Client* client,
                                Executor* loop) {
  const auto commit = [&](client::Write::Verb verb) {
    std::vector<client::Write> writes;
    writes.push_back(client::Write::Create(std::make_unique<corev1::ConfigMap>(config_map)));
    writes[0].verb = verb;
    return Await<client::WriteResult>(loop,
                                      [&](client::Callback<client::WriteResult> done) {
                                        client->Commit(client::By("skiff", std::move(writes)), loop,
                                                       std::move(done));
                                      })
        .status();
  };
  absl::Status status = commit(client::Write::Verb::kUpdate);
  if (absl::IsNotFound(status)) status = commit(client::Write::Verb::kCreate);
  if (absl::IsAlreadyExists(status)) status = commit(client::Write::Verb::kUpdate);
  return status;
}

}  // namespace

absl::Status StoreMetric(const PublishedMetric& metric, Objects* objects, client::Client* client,
                         Executor* loop) {
  const auto config_map = MetricConfigMap(metric, objects);
  return Annotate(
      config_map.ok() ? PutMetricConfigMap(**config_map, client, loop) : config_map.status(),
      absl::StrCat("publish metric \"", metric.name, "\""));
}

}  // namespace skiff::sdk

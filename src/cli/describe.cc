#include "cli/describe.h"

#include <algorithm>
#include <iostream>
#include <optional>
#include <set>
#include <tuple>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "api/codec.h"
#include "api/pod_resources.h"
#include "api/service_sleep.h"
#include "api/time.h"
#include "base/clock.h"
#include "base/status.h"
#include "cli/description.h"
#include "cli/targets.h"

namespace skiff::cli {
namespace {

using api::JsonValue;

// Removes a member and returns it; null if there is none.
JsonValue TakeMember(JsonValue* object, absl::string_view name) {
  JsonValue out = MemberOf(*object, name);
  object->Erase(name);
  return out;
}

std::string AgeOfTimestamp(const std::string& timestamp) {
  absl::Time time;
  if (!absl::ParseTime(absl::RFC3339_full, timestamp, &time, nullptr)) return "<unknown>";
  return api::HumanDuration(SystemClock().Now() - time);
}

// Events of the two API groups record their times in different fields.
std::string LastTimeOfEvent(const JsonValue& event) {
  for (const std::string& time : {MemberOf(event, "series").TextOf("lastObservedTime"),
                                  event.TextOf("lastTimestamp"), event.TextOf("eventTime")}) {
    if (!time.empty()) return time;
  }
  return MemberOf(event, "metadata").TextOf("creationTimestamp");
}

std::string AgeOfEvent(const JsonValue& event) {
  const std::string age = AgeOfTimestamp(LastTimeOfEvent(event));
  const std::string& count = event.TextOf("count");
  if (count.empty() || count == "1") return age;
  return absl::StrCat(age, " (x", count, " over ", AgeOfTimestamp(event.TextOf("firstTimestamp")),
                      ")");
}

class ObjectDescriber {
 public:
  ObjectDescriber(ApiClient* client, const Target& target, JsonValue object)
      : client_(client),
        target_(target),
        kind_(target.type.schema != nullptr ? target.type.kind : ""),
        rest_(std::move(object)),
        meta_(TakeMember(&rest_, "metadata")),
        spec_(TakeMember(&rest_, "spec")),
        status_(TakeMember(&rest_, "status")) {}

  std::string Run(bool show_events) && {
    AddMetadata();
    const std::string pods = PodsQuery();
    const JsonValue conditions = MemberOf(status_, "conditions");
    status_.Erase("conditions");
    if (kind_ == "Pod") AddPod();
    if (kind_ == "Secret") AddSizes("Data", "data");
    if (kind_ == "ConfigMap") AddConfigMap();
    if (kind_ == "Node") status_.Erase("images");
    if (kind_ == "Deployment" || kind_ == "StatefulSet") AddSleep();
    out_.Members(0, rest_);
    if (!spec_.entries().empty()) out_.Tree(0, "Spec", spec_);
    if (!status_.entries().empty())
      out_.Tree(0, kind_ == "Pod" ? "Other Status" : "Status", status_);
    AddConditions(conditions);
    if (!pods.empty()) AddPods(pods);
    if (kind_ == "Node") AddAllocated(pods);
    if (show_events && kind_ != "Event") AddEvents();
    return out_.text();
  }

 private:
  void AddMetadata() {
    out_.Field(0, "Name", meta_.TextOf("name"));
    out_.Tree(0, "Namespace", MemberOf(meta_, "namespace"));
    out_.Field(0, "Kind", absl::StrCat(target_.type.kind, " (", target_.type.ApiVersion(), ")"));
    rest_.Erase("kind");
    rest_.Erase("apiVersion");
    out_.Field(0, "Labels", PairLines(MemberOf(meta_, "labels")));
    JsonValue annotations = MemberOf(meta_, "annotations");
    // It repeats the whole object, and so a Secret's values.
    annotations.Erase("kubectl.kubernetes.io/last-applied-configuration");
    out_.Field(0, "Annotations", PairLines(annotations));
    out_.Tree(0, "Created", MemberOf(meta_, "creationTimestamp"));
    out_.Tree(0, "Terminating", MemberOf(meta_, "deletionTimestamp"));
    out_.Tree(0, "Finalizers", MemberOf(meta_, "finalizers"));
    for (const JsonValue& owner : MemberOf(meta_, "ownerReferences").items()) {
      out_.Field(0, MemberOf(owner, "controller").boolean() ? "Controlled By" : "Owned By",
                 absl::StrCat(owner.TextOf("kind"), "/", owner.TextOf("name")));
    }
  }

  void AddSleep() {
    const std::string size = MemberOf(meta_, "annotations").TextOf(api::kAsleepReplicasAnnotation);
    if (size.empty() || spec_.TextOf("replicas") != "0") return;
    out_.Field(0, "Asleep",
               absl::StrCat("until the next connection, and then ", size,
                            size == "1" ? " replica" : " replicas"));
  }

  void AddPod() {
    const JsonValue node = TakeMember(&spec_, "nodeName");
    out_.Field(0, "Node", node.is_null() ? "<none>" : node.text());
    out_.Tree(0, "Status", TakeMember(&status_, "phase"));
    out_.Tree(0, "Reason", TakeMember(&status_, "reason"));
    out_.Tree(0, "Message", TakeMember(&status_, "message"));
    out_.Tree(0, "IP", TakeMember(&status_, "podIP"));
    for (const char* repeated : {"podIPs", "hostIPs"}) status_.Erase(repeated);
    AddContainers("Init Containers", "initContainers", "initContainerStatuses");
    AddContainers("Containers", "containers", "containerStatuses");
    AddContainers("Ephemeral Containers", "ephemeralContainers", "ephemeralContainerStatuses");
    out_.Tree(0, "Volumes", TakeMember(&spec_, "volumes"));
  }

  // Shows each container's status together with its spec.
  void AddContainers(const char* label, const char* in_spec, const char* in_status) {
    JsonValue containers = TakeMember(&spec_, in_spec);
    const JsonValue statuses = TakeMember(&status_, in_status);
    if (!containers.items().empty()) out_.Field(0, label, "");
    for (JsonValue& container : containers.items()) {
      const JsonValue name = TakeMember(&container, "name");
      out_.Field(1, name.text(), "");
      out_.Tree(2, "Image", TakeMember(&container, "image"));
      for (const JsonValue& status : statuses.items()) {
        if (status.TextOf("name") != name.text()) continue;
        AddContainerState("State", MemberOf(status, "state"));
        AddContainerState("Last State", MemberOf(status, "lastState"));
        out_.Tree(2, "Ready", MemberOf(status, "ready"));
        out_.Tree(2, "Restart Count", MemberOf(status, "restartCount"));
        out_.Tree(2, "Image ID", MemberOf(status, "imageID"));
      }
      out_.Members(2, container);
    }
  }

  void AddContainerState(const char* label, const JsonValue& state) {
    for (auto [name, details] : state.entries()) {
      name[0] = absl::ascii_toupper(name[0]);
      out_.Field(2, label, name);
      details.Erase("containerID");
      out_.Members(3, details);
    }
  }

  void AddSizes(const char* label, const char* field) {
    const JsonValue data = TakeMember(&rest_, field);
    if (!data.entries().empty()) out_.Field(0, label, "");
    for (const auto& [key, value] : data.entries()) {
      std::string bytes;
      absl::Base64Unescape(value.text(), &bytes);
      out_.Field(1, key, absl::StrCat(bytes.size(), " bytes"));
    }
  }

  void AddConfigMap() {
    const JsonValue data = TakeMember(&rest_, "data");
    if (!data.entries().empty()) out_.Field(0, "Data", "");
    for (const auto& [key, value] : data.entries()) out_.Field(1, key, value.text());
    AddSizes("Binary Data", "binaryData");
  }

  void AddConditions(const JsonValue& conditions) {
    if (conditions.items().empty() || !conditions.items()[0].is_object()) {
      return out_.Tree(0, "Conditions", conditions);
    }
    Description::Rows rows = {{"Type", "Status", "Age", "Reason", "Message"}};
    for (const JsonValue& one : conditions.items()) {
      rows.push_back({one.TextOf("type"), one.TextOf("status"),
                      AgeOfTimestamp(one.TextOf("lastTransitionTime")), one.TextOf("reason"),
                      one.TextOf("message")});
    }
    out_.Table("Conditions", rows);
  }

  // Returns the request for the pods that the object runs or selects, or "" if it has none.
  std::string PodsQuery() const {
    if (kind_ == "Node") {
      return "/api/v1/pods?fieldSelector=" +
             Escape("status.phase!=Succeeded,status.phase!=Failed,spec.nodeName=" + target_.name);
    }
    const bool selects_pods = (!kind_.empty() && spec_.Find("template") != nullptr) ||
                              kind_ == "Service" || kind_ == "PodDisruptionBudget";
    const std::string selector = selects_pods ? SelectorText(MemberOf(spec_, "selector")) : "";
    if (selector.empty()) return "";
    return absl::StrCat("/api/v1/namespaces/", Escape(target_.name_space),
                        "/pods?labelSelector=", Escape(selector));
  }

  // A user who may read the object need not be allowed to list pods or events.
  std::optional<JsonValue> Related(const char* label, const std::string& path,
                                   const std::string& accept = "application/json") {
    absl::StatusOr<JsonValue> list = client_->GetJson(path, accept);
    if (list.ok()) return *std::move(list);
    out_.Field(0, label, absl::StrCat("<unknown> (", list.status().message(), ")"));
    return std::nullopt;
  }

  void AddPods(const std::string& query) {
    const auto table = Related("Pods", query, "application/json;as=Table;v=v1;g=meta.k8s.io");
    if (!table) return;
    Description::Rows rows = {{"Name", "Ready", "Status", "Restarts", "Age"}};
    for (const JsonValue& row : MemberOf(*table, "rows").items()) {
      std::vector<std::string> cells;
      for (const JsonValue& cell : MemberOf(row, "cells").items()) cells.push_back(cell.text());
      cells.resize(rows[0].size());
      const JsonValue& meta = MemberOf(MemberOf(row, "object"), "metadata");
      if (kind_ == "Node") {
        cells[0] = absl::StrCat(meta.TextOf("namespace"), "/", cells[0]);
      } else {
        pod_uids_.insert(meta.TextOf("uid"));
      }
      rows.push_back(std::move(cells));
    }
    out_.Table("Pods", rows);
  }

  void AddAllocated(const std::string& query) {
    const auto list = Related("Allocated Resources", query);
    if (!list) return;
    api::ResourceAmounts requests, limits;
    for (const JsonValue& item : MemberOf(*list, "items").items()) {
      corev1::Pod pod;
      if (!api::DecodeJson(item.ToString(), &pod).ok()) continue;
      api::AddAmounts(api::PodRequests(pod), &requests);
      api::AddAmounts(api::PodLimits(pod), &limits);
    }
    Description::Rows rows = {{"Resource", "Requests", "Limits", "Allocatable"}};
    for (const auto& [name, amount] : MemberOf(status_, "allocatable").entries()) {
      if (name == "pods") continue;
      rows.push_back({name, requests[name].ToString(), limits[name].ToString(), amount.text()});
    }
    out_.Table("Allocated Resources", rows);
  }

  // Returns the matching events, oldest first.
  std::optional<std::vector<JsonValue>> Events(const char* label, const std::string& fields) {
    const std::string scope =
        target_.name_space.empty() ? "" : "/namespaces/" + Escape(target_.name_space);
    auto list =
        Related(label, absl::StrCat("/api/v1", scope, "/events?fieldSelector=", Escape(fields)));
    if (!list) return std::nullopt;
    std::vector<JsonValue> events = MemberOf(*list, "items").items();
    // The times have whole seconds, so the order of writing decides between equal ones.
    const auto order = [](const JsonValue& event) {
      const std::string& version = MemberOf(event, "metadata").TextOf("resourceVersion");
      return std::tuple(LastTimeOfEvent(event).substr(0, 19), version.size(), version);
    };
    absl::c_stable_sort(events, [&](const auto& a, const auto& b) { return order(a) < order(b); });
    return events;
  }

  void AddEvents() {
    const std::string name =
        absl::StrReplaceAll(target_.name, {{"\\", "\\\\"}, {",", "\\,"}, {"=", "\\="}});
    const auto own = Events("Events", absl::StrCat("involvedObject.kind=", target_.type.kind,
                                                   ",involvedObject.name=", name));
    if (!own) return;
    Description::Rows rows = {{"Type", "Reason", "Age", "From", "Message"}};
    for (const JsonValue& event : *own) {
      // Another UID is an earlier object of this name. Kubelets give a Node's name as its UID.
      const std::string& uid = MemberOf(event, "involvedObject").TextOf("uid");
      if (!uid.empty() && uid != meta_.TextOf("uid") && uid != target_.name) continue;
      const std::string& source = MemberOf(event, "source").TextOf("component");
      rows.push_back({event.TextOf("type"), event.TextOf("reason"), AgeOfEvent(event),
                      source.empty() ? event.TextOf("reportingComponent") : source,
                      event.TextOf("message")});
    }
    out_.Table("Events", rows);
    if (!pod_uids_.empty()) AddPodWarnings();
  }

  // They usually say why a workload makes no progress.
  void AddPodWarnings() {
    const auto events = Events("Pod Warnings", "involvedObject.kind=Pod,type=Warning");
    if (!events) return;
    Description::Rows rows = {{"Pod", "Reason", "Age", "Message"}};
    for (const JsonValue& event : *events) {
      const JsonValue& pod = MemberOf(event, "involvedObject");
      if (!pod_uids_.contains(pod.TextOf("uid"))) continue;
      rows.push_back(
          {pod.TextOf("name"), event.TextOf("reason"), AgeOfEvent(event), event.TextOf("message")});
    }
    if (rows.size() > 1) out_.Table("Pod Warnings", rows);
  }

  ApiClient* const client_;
  const Target& target_;
  const std::string kind_;  // Empty unless it is built in.
  // What has been shown is removed from these, and the remainder is shown field by field.
  JsonValue rest_;
  const JsonValue meta_;
  JsonValue spec_;
  JsonValue status_;
  std::set<std::string> pod_uids_;
  Description out_;
};

// Returns the named object, or else those whose names begin with the name.
absl::StatusOr<std::vector<JsonValue>> ObjectsToDescribe(ApiClient& client, const Target& target,
                                                         bool by_prefix) {
  absl::StatusOr<JsonValue> object = client.GetJson(target.Path());
  if (object.ok()) return std::vector<JsonValue>{*std::move(object)};
  if (!by_prefix || !absl::IsNotFound(object.status())) return object.status();
  const auto list = client.GetJson(target.type.Path(target.name_space));
  if (!list.ok()) return object.status();
  std::vector<JsonValue> out = MemberOf(*list, "items").items();
  std::erase_if(out, [&](const JsonValue& item) {
    return !MemberOf(item, "metadata").TextOf("name").starts_with(target.name);
  });
  if (out.empty()) return object.status();
  return out;
}

}  // namespace

absl::Status Describe(const Common& common, Selection selection, bool show_events) {
  SKIFF_ASSIGN_OR_RETURN(Session session, Session::Open(common));
  SKIFF_ASSIGN_OR_RETURN(const std::vector<Target> named, SelectTargets(session, selection));
  selection.all = absl::c_all_of(named, [](const Target& one) { return one.name.empty(); });
  absl::StatusOr<std::vector<Target>> targets = named;
  if (selection.all) targets = SelectObjects(session, selection, "describe");
  SKIFF_RETURN_IF_ERROR(targets.status());
  if (targets->empty()) std::cerr << "No resources found\n";
  std::vector<absl::Status> errors;
  const char* separator = "";
  for (Target& target : *targets) {
    auto objects =
        ObjectsToDescribe(session.client(), target, !selection.all && selection.files.empty());
    if (!objects.ok()) {
      errors.push_back(objects.status());
      continue;
    }
    for (JsonValue& object : *objects) {
      target.name = MemberOf(object, "metadata").TextOf("name");
      std::cout << std::exchange(separator, "\n\n")
                << ObjectDescriber(&session.client(), target, std::move(object)).Run(show_events);
    }
  }
  return JoinErrors(errors);
}

}  // namespace skiff::cli

#include "sdk/pods/workload_pods.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/time.h"
#include "apiserver/http/pod_host.h"
#include "base/status.h"
#include "client/queue_report.h"
#include "client/run_data.h"

namespace skiff::sdk {
namespace {

constexpr size_t kPodsExplained = 3;

bool PodHasEnded(const corev1::Pod& pod) {
  return pod.status().phase() == "Succeeded" || pod.status().phase() == "Failed";
}

std::string ReasonAndMessage(const std::string& reason, const std::string& message) {
  return absl::StrCat(reason, reason.empty() || message.empty() ? "" : ": ", message);
}

std::vector<api::ObjectPtr> ListWarnings(Objects& objects, const std::string& name_space,
                                         const std::string& field_selector) {
  auto events = objects.List({"events", name_space, "", "type=Warning," + field_selector});
  return events.ok() ? std::move(events->items) : std::vector<api::ObjectPtr>();
}

std::string DescribeLatest(const std::vector<api::ObjectPtr>& events) {
  // A BackOff event repeats a failure without its cause.
  const auto rank = [](const api::ObjectPtr& object) {
    const auto& event = object->As<corev1::Event>();
    return std::pair(event.reason() != "BackOff", event.has_last_timestamp()
                                                      ? api::ToAbsl(event.last_timestamp())
                                                      : api::ToAbsl(event.event_time()));
  };
  const auto latest =
      std::max_element(events.rbegin(), events.rend(),
                       [&](const auto& a, const auto& b) { return rank(a) < rank(b); });
  if (latest == events.rend()) return "";
  const auto& event = (*latest)->As<corev1::Event>();
  return ReasonAndMessage(event.reason(), event.message());
}

std::string LastWarningAbout(Objects& objects, const metav1::ObjectMeta& about) {
  return DescribeLatest(
      ListWarnings(objects, about.namespace_(), "involvedObject.uid=" + about.uid()));
}

bool IsEndlessSimulation(const corev1::Pod& pod, bool simulated) {
  if (pod.spec().has_runtime_class_name()) simulated = pod.spec().runtime_class_name() == "fake";
  for (const auto& [key, value] : pod.metadata().annotations()) {
    if (absl::StartsWith(key, kRunSecondsAnnotation)) return false;
  }
  return simulated;
}

std::string ExplainOnePod(Objects& objects, const corev1::Pod& pod, bool never_ends) {
  const std::string name = "pod " + pod.metadata().name();
  if (pod.metadata().has_deletion_timestamp()) return name + " is terminating";
  if (pod.spec().node_name().empty()) {
    for (const corev1::PodCondition& condition : pod.status().conditions()) {
      if (condition.type() != "PodScheduled" || condition.status() != "False") continue;
      return absl::StrCat(name, " is unschedulable: ",
                          condition.message().empty() ? "no node fits" : condition.message());
    }
    return name + " has not been scheduled to a node";
  }
  for (const auto* statuses :
       {&pod.status().init_container_statuses(), &pod.status().container_statuses()}) {
    for (const corev1::ContainerStatus& status : *statuses) {
      const auto& waiting = status.state().waiting();
      if (!status.state().has_waiting() || waiting.reason() == "PodInitializing") continue;
      const bool for_image = absl::StrContains(waiting.reason(), "Image");
      const bool vague =
          waiting.reason() == "ContainerCreating" || waiting.reason() == "ImagePullBackOff";
      const std::string warning = vague ? LastWarningAbout(objects, pod.metadata()) : "";
      return absl::StrCat("container ", status.name(), " of ", name, " is waiting",
                          for_image ? " for the image \"" + status.image() + "\"" : "", ": ",
                          ReasonAndMessage(waiting.reason(), waiting.message()),
                          warning.empty() ? "" : " (" + warning + ")");
    }
  }
  std::string text =
      absl::StrCat(name, " is ", pod.status().phase(), " on node ", pod.spec().node_name());
  if (never_ends) {
    absl::StrAppend(&text, ", and a simulated pod never ends without the annotation ",
                    kRunSecondsAnnotation);
  }
  return text;
}

std::string ExplainSuspension(QueueReader read_queue, const metav1::ObjectMeta& job) {
  const std::string queue = client::QueueOfJob(job);
  if (queue.empty()) return "the Job is suspended";
  std::string text = absl::StrCat("the Job is suspended and waits in queue \"", queue, "\"");
  const auto report = read_queue(job.namespace_(), queue, job.name());
  if (report.ok()) {
    // An older server reports only the position.
    const bool has_reason = report->Find("reason") != nullptr;
    return ReasonAndMessage(text, has_reason ? report->TextOf("reason")
                                             : "it is at position " + report->TextOf("position"));
  }
  return absl::StrCat(text, ": ", report.status().message());
}

// Names the first Job whose output `job` still waits for, and says what that one is doing.
std::string ExplainAwaitedJobs(Objects& objects, const batchv1::Job& job, bool simulated,
                               QueueReader read_queue) {
  const auto inputs = client::DataInputsOf(job.spec().template_().metadata());
  for (const client::DataInput& input : inputs.value_or(std::vector<client::DataInput>())) {
    if (input.job.empty()) continue;
    const ObjectRef ref{"jobs.batch", job.metadata().namespace_(), input.job};
    const auto source = objects.Get(ref);
    if (!source.ok() || (*source)->meta().uid() != input.job_uid ||
        EndConditionOf((*source)->As<batchv1::Job>()) != nullptr) {
      continue;
    }
    // A chain may be long, so only one link of it is followed.
    const bool waits_too = (*source)->meta().labels().contains(client::kAwaitsJobsLabel);
    return ReasonAndMessage(absl::StrCat("the Job waits for the output of Job \"", input.job, "\""),
                            waits_too ? "that Job waits for the output of another"
                                      : ExplainPods(objects, ref, simulated, read_queue));
  }
  return ReasonAndMessage("the Job waits for the outputs of other Jobs",
                          LastWarningAbout(objects, job.metadata()));
}

}  // namespace

std::string PodSelectorOf(const api::Object& owner) {
  const api::JsonValue json = api::JsonValue::Parse(*owner.Json()).value_or(api::JsonValue());
  const api::JsonValue* spec = json.Find("spec");
  const api::JsonValue* selector = spec == nullptr ? nullptr : spec->Find("selector");
  if (selector == nullptr) return "";
  const api::JsonValue* labels = selector->Find("matchLabels");
  const api::JsonValue* expressions = selector->Find("matchExpressions");
  if (labels == nullptr && expressions == nullptr) labels = selector;
  std::vector<std::string> terms;
  if (labels != nullptr) {
    for (const auto& [key, value] : labels->entries()) terms.push_back(key + "=" + value.text());
  }
  if (expressions == nullptr) return absl::StrJoin(terms, ",");
  for (const api::JsonValue& term : expressions->items()) {
    const std::string& op = term.TextOf("operator");
    const api::JsonValue* values = term.Find("values");
    if (values == nullptr || values->items().empty()) {
      terms.push_back((op == "Exists" ? "" : "!") + term.TextOf("key"));
      continue;
    }
    const auto text = [](std::string* out, const api::JsonValue& value) { *out += value.text(); };
    terms.push_back(absl::StrCat(term.TextOf("key"), " ", absl::AsciiStrToLower(op), " (",
                                 absl::StrJoin(values->items(), ",", text), ")"));
  }
  return absl::StrJoin(terms, ",");
}

bool ContainerHasStarted(const corev1::Pod& pod, const std::string& container) {
  if (PodHasEnded(pod)) return true;
  const std::string name = container.empty() ? DefaultContainerOf(pod) : container;
  const auto started = [&name](const corev1::ContainerStatus& status) {
    return status.name() == name &&
           (status.state().has_running() || status.state().has_terminated() ||
            status.last_state().has_terminated());
  };
  return absl::c_any_of(pod.status().init_container_statuses(), started) ||
         absl::c_any_of(pod.status().container_statuses(), started);
}

const batchv1::JobCondition* EndConditionOf(const batchv1::Job& job) {
  for (const batchv1::JobCondition& condition : job.status().conditions()) {
    const bool ends = condition.type() == "Complete" || condition.type() == "Failed";
    if (ends && condition.status() == "True") return &condition;
  }
  return nullptr;
}

absl::StatusOr<std::vector<api::ObjectPtr>> PodsOfWorkload(Objects& objects,
                                                           const api::ObjectPtr& owner) {
  if (owner->message().GetDescriptor() == corev1::Pod::descriptor()) return std::vector{owner};
  const std::string selector = PodSelectorOf(*owner);
  if (selector.empty()) {
    return absl::InvalidArgumentError(
        "it has no pod selector; name a pod, a Job or another workload");
  }
  SKIFF_ASSIGN_OR_RETURN(client::ListResult pods,
                         objects.List({"pods", owner->meta().namespace_(), selector, ""}));
  std::stable_sort(pods.items.begin(), pods.items.end(), [](const auto& a, const auto& b) {
    return api::ToAbsl(a->meta().creation_timestamp()) <
           api::ToAbsl(b->meta().creation_timestamp());
  });
  return std::move(pods.items);
}

absl::StatusOr<api::ObjectPtr> FindTargetPod(Objects& objects, const std::string& name_space,
                                             const std::string& target,
                                             const std::string& container) {
  const size_t slash = target.find('/');
  if (slash == std::string::npos) return objects.Get({"pods", name_space, target});
  SKIFF_ASSIGN_OR_RETURN(
      const api::ObjectPtr owner,
      objects.Get({target.substr(0, slash), name_space, target.substr(slash + 1)}));
  const auto pods = PodsOfWorkload(objects, owner);
  if (!pods.ok()) return Annotate(pods.status(), "cannot find a pod of " + target);
  if (pods->empty()) return absl::NotFoundError(target + " has no pod");
  const auto started = std::find_if(pods->rbegin(), pods->rend(), [&](const api::ObjectPtr& pod) {
    return ContainerHasStarted(pod->As<corev1::Pod>(), container);
  });
  const api::ObjectPtr& chosen = started != pods->rend() ? *started : pods->back();
  SKIFF_RETURN_IF_ERROR(ChooseContainer(chosen->As<corev1::Pod>(), container).status());
  return chosen;
}

std::string LastWarningAboutPodsOf(Objects& objects, const metav1::ObjectMeta& job) {
  auto events = ListWarnings(objects, job.namespace_(), "involvedObject.kind=Pod");
  std::erase_if(events, [&job](const api::ObjectPtr& event) {
    const std::string& pod = event->As<corev1::Event>().involved_object().name();
    // An older event is about an earlier Job of the same name.
    return pod.substr(0, pod.rfind('-')) != job.name() || pod == job.name() ||
           api::ToAbsl(event->meta().creation_timestamp()) < api::ToAbsl(job.creation_timestamp());
  });
  return DescribeLatest(events);
}

std::string DefaultContainerOf(const corev1::Pod& pod) {
  const auto& annotations = pod.metadata().annotations();
  const auto named = annotations.find("kubectl.kubernetes.io/default-container");
  if (named != annotations.end() && !named->second.empty() &&
      apiserver::http::ContainerOf(pod, named->second).ok()) {
    return named->second;
  }
  return pod.spec().containers(0).name();
}

absl::StatusOr<std::string> ChooseContainer(const corev1::Pod& pod, const std::string& wanted) {
  if (wanted.empty()) return DefaultContainerOf(pod);
  if (apiserver::http::ContainerOf(pod, wanted).ok()) return wanted;
  return absl::NotFoundError(
      absl::StrCat("pod ", pod.metadata().name(), " has no container ", wanted));
}

std::string ExplainPods(Objects& objects, const ObjectRef& subject, bool simulated,
                        QueueReader read_queue) {
  const auto found = objects.Get(subject);
  if (!found.ok()) return "";
  const bool is_job = (*found)->message().GetDescriptor() == batchv1::Job::descriptor();
  if (is_job && (*found)->As<batchv1::Job>().spec().suspend()) {
    if ((*found)->meta().labels().contains(client::kAwaitsJobsLabel)) {
      return ExplainAwaitedJobs(objects, (*found)->As<batchv1::Job>(), simulated, read_queue);
    }
    return ExplainSuspension(read_queue, (*found)->meta());
  }
  auto pods = PodsOfWorkload(objects, *found).value_or(std::vector<api::ObjectPtr>());
  std::erase_if(pods,
                [](const api::ObjectPtr& pod) { return PodHasEnded(pod->As<corev1::Pod>()); });
  if (is_job && pods.empty()) {
    const int32_t failed = (*found)->As<batchv1::Job>().status().failed();
    return ReasonAndMessage(
        failed > 0 ? absl::StrCat(failed, " of its pods failed") : "the Job has no active pod",
        LastWarningAbout(objects, (*found)->meta()));
  }
  std::stable_partition(pods.begin(), pods.end(), [](const api::ObjectPtr& pod) {
    return pod->As<corev1::Pod>().status().phase() != "Running";
  });
  pods.resize(std::min(pods.size(), kPodsExplained));
  std::vector<std::string> causes;
  causes.reserve(pods.size());
  for (const api::ObjectPtr& object : pods) {
    const auto& pod = object->As<corev1::Pod>();
    causes.push_back(ExplainOnePod(objects, pod, is_job && IsEndlessSimulation(pod, simulated)));
  }
  return absl::StrJoin(causes, "; ");
}

}  // namespace skiff::sdk

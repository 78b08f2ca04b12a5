#include "cli/compose/compose.h"

#include <algorithm>
#include <array>
#include <iomanip>
#include <iostream>
#include <map>
#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/codec.h"
#include "base/missing_feature.h"
#include "base/status.h"
#include "cli/compose/conversion.h"
#include "cli/compose/deployed_project.h"
#include "cli/compose/image_build.h"
#include "cli/compose/removal.h"
#include "cli/compose/separation.h"

namespace skiff::cli::compose {
namespace {

using api::JsonValue;

constexpr char kTemplateAnnotation[] = "skiff.dev/compose-template";
constexpr absl::Duration kLogInterval = absl::Milliseconds(300);

absl::StatusOr<Conversion> ConvertAndWarn(const Project& project, const ConvertOptions& options) {
  SKIFF_ASSIGN_OR_RETURN(Conversion out, ConvertProject(project, options));
  for (const std::string& warning : out.warnings) std::cerr << "Warning: " << warning << "\n";
  return out;
}

// Marks the pods with a hash of their template and of `more`, which has the ID of a built image.
// A change of either then replaces the pods, and new pods can be told from old ones.
void MarkTemplate(const std::string& more, JsonValue* workload) {
  const size_t hash = std::hash<std::string>()(TemplateOf(*workload).ToString() + more);
  JsonValue& annotations =
      workload->Member("spec").Member("template").Member("metadata").Member("annotations");
  if (annotations.is_null()) annotations = JsonValue::Object();
  annotations.Member(kTemplateAnnotation) = JsonValue::String(absl::StrCat(absl::Hex(hash)));
}

const std::string& MarkOf(const JsonValue& pod) {
  return AnnotationsOf(pod).TextOf(kTemplateAnnotation);
}

bool HasCondition(const JsonValue& object, absl::string_view type) {
  return absl::c_any_of(MemberOf(MemberOf(object, "status"), "conditions").items(),
                        [type](const JsonValue& condition) {
                          return condition.TextOf("type") == type &&
                                 condition.TextOf("status") == "True";
                        });
}

// Returns what keeps a service from meeting a condition of depends_on, or "".
absl::StatusOr<std::string> Obstacle(DeployedProject* deployed, const Service& service,
                                     const std::string& condition) {
  const JsonValue& workload = service.objects.back();
  const bool must_complete = condition == "service_completed_successfully";
  const std::string subject = absl::StrCat("service ", service.name);
  if (MemberOf(workload, "spec").TextOf("replicas") == "0") return "";
  SKIFF_ASSIGN_OR_RETURN(const std::vector<JsonValue> jobs, deployed->List("Job", service.name));
  if (!jobs.empty() && HasCondition(jobs[0], "Complete")) return "";
  SKIFF_ASSIGN_OR_RETURN(std::vector<JsonValue> pods, deployed->List("Pod", service.name));
  std::erase_if(pods, [&workload](const JsonValue& pod) {
    return MarkOf(pod) != MarkOf(TemplateOf(workload)) ||
           StateOf(pod).phase == ContainerState::Phase::kStopping;
  });
  for (const JsonValue& pod : pods) {
    const ContainerState state = StateOf(pod);
    if (state.reason == "ImagePullBackOff" || state.reason == "ErrImageNeverPull" ||
        state.reason == "SysctlForbidden" || state.reason == kHostLimitationReason ||
        state.reason == "CreateContainerConfigError") {
      return absl::AbortedError(absl::StrCat(subject, " is ", DisplayText(state)));
    }
  }
  if (!jobs.empty() && HasCondition(jobs[0], "Failed") && condition != "service_started") {
    return absl::AbortedError(
        absl::StrCat(subject, " has failed: see `skiff compose logs ", service.name, "`"));
  }
  for (const JsonValue& pod : pods) {
    const ContainerState state = StateOf(pod);
    const std::string text = absl::StrCat(subject, " is ", DisplayText(state));
    const bool started =
        state.phase != ContainerState::Phase::kWaiting || state.reason == "CrashLoopBackOff";
    if (must_complete || !(condition == "service_healthy" ? state.healthy : started)) return text;
  }
  return pods.empty() ? subject + " has no pod" : "";
}

// A pod can keep its address only on the same node, so new pods prefer the nodes of the old ones.
absl::Status PreferPresentNodes(DeployedProject* deployed, const std::string& service,
                                JsonValue* workload) {
  SKIFF_ASSIGN_OR_RETURN(const std::vector<JsonValue> live, deployed->List("Deployment", service));
  if (live.empty()) return absl::OkStatus();
  JsonValue affinity = MemberOf(MemberOf(TemplateOf(live[0]), "spec"), "affinity");
  if (MarkOf(TemplateOf(live[0])) != MarkOf(TemplateOf(*workload))) {
    SKIFF_ASSIGN_OR_RETURN(const std::vector<JsonValue> pods, deployed->List("Pod", service));
    std::set<std::string> terms;
    for (const JsonValue& pod : pods) {
      const std::string& node = MemberOf(pod, "spec").TextOf("nodeName");
      if (node.empty()) continue;
      terms.insert(absl::StrCat(
          R"({"weight":100,"preference":{"matchFields":[{"key":"metadata.name","operator":"In",)",
          R"("values":[)", api::JsonString(node), "]}]}}"));
    }
    if (terms.empty()) return absl::OkStatus();
    SKIFF_ASSIGN_OR_RETURN(
        affinity, JsonValue::Parse(absl::StrCat(
                      R"({"nodeAffinity":{"preferredDuringSchedulingIgnoredDuringExecution":[)",
                      absl::StrJoin(terms, ","), "]}}")));
  }
  if (affinity.is_null()) return absl::OkStatus();
  workload->Member("spec").Member("template").Member("spec").Member("affinity") = affinity;
  return absl::OkStatus();
}

// A Job cannot be changed, and one that has ended runs again, as a stopped container does.
absl::Status ApplyWorkload(DeployedProject* deployed, const Service& service,
                           absl::Duration timeout) {
  JsonValue workload = service.objects.back();
  SKIFF_RETURN_IF_ERROR(PreferPresentNodes(deployed, service.name, &workload));
  SKIFF_ASSIGN_OR_RETURN(const std::vector<JsonValue> jobs, deployed->List("Job", service.name));
  for (const JsonValue& job : jobs) {
    const bool same = MarkOf(TemplateOf(job)) == MarkOf(TemplateOf(workload)) &&
                      MemberOf(job, "spec").TextOf("completions") ==
                          MemberOf(workload, "spec").TextOf("completions");
    if (same && !HasCondition(job, "Complete") && !HasCondition(job, "Failed")) continue;
    SKIFF_RETURN_IF_ERROR(deployed->Delete(job));
    SKIFF_RETURN_IF_ERROR(deployed->AwaitNoPods(
        [&service](const std::string& other) { return other == service.name; }, timeout));
  }
  return deployed->Apply(workload);
}

absl::Status StartServices(DeployedProject* deployed, const Conversion& wanted,
                           absl::Duration timeout) {
  std::map<std::string, const Service*> by_name;
  for (const Service& service : wanted.services) by_name[service.name] = &service;
  const auto await = [&](const std::string& name, const std::string& condition) {
    const Service& service = *by_name.at(name);
    return DeployedProject::Await(timeout, [&] { return Obstacle(deployed, service, condition); });
  };
  for (const JsonValue& object : wanted.shared_objects)
    SKIFF_RETURN_IF_ERROR(deployed->Apply(object));
  for (const Service& service : wanted.services) {
    for (size_t i = 0; i + 1 < service.objects.size(); ++i) {
      SKIFF_RETURN_IF_ERROR(deployed->Apply(service.objects[i]));
    }
  }
  for (const Service& service : wanted.services) {
    for (const Dependency& dependency : service.dependencies) {
      const absl::Status met = await(dependency.service, dependency.condition);
      if (!dependency.required && (absl::IsAborted(met) || absl::IsDeadlineExceeded(met))) {
        std::cerr << "Warning: " << service.name << " starts although " << met.message() << "\n";
        continue;
      }
      SKIFF_RETURN_IF_ERROR(Annotate(met, absl::StrCat("cannot start ", service.name)));
    }
    SKIFF_RETURN_IF_ERROR(ApplyWorkload(deployed, service, timeout));
  }
  for (const Service& service : wanted.services) {
    SKIFF_RETURN_IF_ERROR(await(service.name, "service_started"));
    std::cout << "service " << service.name << " started" << std::endl;
  }
  return absl::OkStatus();
}

absl::StatusOr<Removal> RemovalFor(DeployedProject* deployed, const Project& project,
                                   const Options& options) {
  SKIFF_ASSIGN_OR_RETURN(const absl::Duration timeout,
                         ParseDurationFlag("--timeout", options.timeout));
  SKIFF_ASSIGN_OR_RETURN(Membership membership, MembershipOf(project));
  Orphans orphans = project.HasFlag("COMPOSE_IGNORE_ORPHANS") ? Orphans::kIgnore : Orphans::kWarn;
  if (options.remove_orphans || project.HasFlag("COMPOSE_REMOVE_ORPHANS")) {
    if (orphans == Orphans::kIgnore) {
      return absl::InvalidArgumentError("COMPOSE_IGNORE_ORPHANS rules out removing the orphans");
    }
    orphans = Orphans::kRemove;
  }
  return Removal::Open(deployed, std::move(membership), orphans, timeout);
}

absl::Status CheckIsolation(DeployedProject* deployed, const Conversion& wanted) {
  const auto isolated = absl::c_find_if(wanted.services, [](const Service& service) {
    return absl::c_any_of(service.objects, [](const JsonValue& object) {
      return object.TextOf("kind") == "NetworkPolicy";
    });
  });
  if (isolated == wanted.services.end() || !deployed->DisablesNetworkPolicy()) {
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(
      absl::StrCat("the networks of service ", isolated->name,
                   " cannot be isolated, because the cluster runs with --disable network-policy"));
}

// Builds the images, and marks the templates. `wanted` is in dependency order.
absl::Status PrepareWorkloads(const Options& options, Conversion* wanted) {
  std::map<std::string, std::string> marks;
  for (Service& service : wanted->services) {
    absl::StatusOr<std::string> more = "";
    if (service.build) more = EnsureImage(*service.build, options.data_dir, options.build);
    SKIFF_RETURN_IF_ERROR(Annotate(more.status(), "service " + service.name));
    for (const Dependency& dependency : service.dependencies) {
      if (dependency.restart) *more += marks.at(dependency.service);
    }
    MarkTemplate(*more, &service.objects.back());
    marks[service.name] = MarkOf(TemplateOf(service.objects.back()));
  }
  return absl::OkStatus();
}

// Prints logs until a signal comes or, if all services are Jobs, until they have ended.
absl::Status Attach(DeployedProject* deployed, const Conversion& wanted, Removal* removal) {
  std::set<std::string> services;
  for (const Service& service : wanted.services) services.insert(service.name);
  do {
    SKIFF_ASSIGN_OR_RETURN(const std::vector<JsonValue> jobs, deployed->List("Job"));
    SKIFF_RETURN_IF_ERROR(deployed->PrintNewLogs(services, -1));
    const auto ended = absl::c_count_if(jobs, [&services](const JsonValue& job) {
      return services.contains(ServiceOf(job)) &&
             (HasCondition(job, "Complete") || HasCondition(job, "Failed"));
    });
    if (static_cast<size_t>(ended) == services.size()) return absl::OkStatus();
  } while (SleepUnlessInterrupted(kLogInterval));
  return removal->Down(/*volumes=*/false);
}

std::string PortsOf(const JsonValue& pod, const std::vector<JsonValue>& services) {
  std::vector<std::string> out;
  const auto add = [&out](const JsonValue& port, const char* outside, const char* inside) {
    if (port.TextOf(outside).empty()) return;
    out.push_back(absl::StrCat(port.TextOf("hostIP"), ":", port.TextOf(outside), "->",
                               port.TextOf(inside),
                               port.TextOf("protocol") == "UDP" ? "/udp" : ""));
  };
  for (const JsonValue& container : MemberOf(MemberOf(pod, "spec"), "containers").items()) {
    for (const JsonValue& port : MemberOf(container, "ports").items())
      add(port, "hostPort", "containerPort");
  }
  for (const JsonValue& service : services) {
    const JsonValue& spec = MemberOf(service, "spec");
    if (ServiceOf(service) != ServiceOf(pod)) continue;
    for (const JsonValue& port : MemberOf(spec, "ports").items()) {
      add(port, spec.TextOf("type") == "NodePort" ? "nodePort" : "port", "targetPort");
    }
  }
  return absl::StrJoin(out, ", ");
}

}  // namespace

absl::Status Up(const Common& common, const Options& options) {
  SKIFF_ASSIGN_OR_RETURN(const absl::Duration timeout,
                         ParseDurationFlag("--timeout", options.timeout));
  SKIFF_ASSIGN_OR_RETURN(const Project project, LoadProject(options.project));
  SKIFF_ASSIGN_OR_RETURN(DeployedProject deployed, DeployedProject::Open(common, project));
  SKIFF_ASSIGN_OR_RETURN(Removal removal, RemovalFor(&deployed, project, options));
  const ConvertOptions target{.name_space = deployed.name_space(),
                              .deployed_networks = NetworksOfWorkloads(removal.staying())};
  SKIFF_ASSIGN_OR_RETURN(Conversion wanted, ConvertAndWarn(project, target));
  SKIFF_RETURN_IF_ERROR(CheckIsolation(&deployed, wanted));
  SKIFF_RETURN_IF_ERROR(PrepareWorkloads(options, &wanted));
  SKIFF_RETURN_IF_ERROR(deployed.CreateNamespace());
  SKIFF_RETURN_IF_ERROR(removal.MakeRoomFor(wanted));
  SKIFF_RETURN_IF_ERROR(SeparateStayingServices(removal.staying(), wanted, &deployed));
  SKIFF_RETURN_IF_ERROR(StartServices(&deployed, wanted, timeout));
  std::cout << "ready in namespace " << deployed.name_space() << std::endl;
  return options.detach ? absl::OkStatus() : Attach(&deployed, wanted, &removal);
}

absl::Status Down(const Common& common, const Options& options) {
  SKIFF_ASSIGN_OR_RETURN(const Project project, LoadProject(options.project));
  SKIFF_ASSIGN_OR_RETURN(DeployedProject deployed, DeployedProject::Open(common, project));
  // A variable that is not set may change the project's name or the names of its volumes.
  for (const std::string& warning : project.warnings) std::cerr << "Warning: " << warning << "\n";
  SKIFF_ASSIGN_OR_RETURN(Removal removal, RemovalFor(&deployed, project, options));
  return removal.Down(options.volumes);
}

absl::Status Ps(const Common& common, const Options& options) {
  SKIFF_ASSIGN_OR_RETURN(const Project project, LoadProject(options.project));
  SKIFF_ASSIGN_OR_RETURN(DeployedProject deployed, DeployedProject::Open(common, project));
  SKIFF_ASSIGN_OR_RETURN(const std::vector<JsonValue> pods, deployed.List("Pod"));
  SKIFF_ASSIGN_OR_RETURN(const std::vector<JsonValue> services, deployed.List("Service"));
  std::vector<std::array<std::string, 4>> rows = {{"NAME", "SERVICE", "STATUS", "PORTS"}};
  for (const JsonValue& pod : pods) {
    rows.push_back(
        {NameOf(pod), ServiceOf(pod), DisplayText(StateOf(pod)), PortsOf(pod, services)});
  }
  std::array<size_t, 3> widths = {};
  for (const auto& row : rows) {
    for (size_t i = 0; i < widths.size(); ++i)
      widths.at(i) = std::max(widths.at(i), row.at(i).size());
  }
  for (const auto& row : rows) {
    for (size_t i = 0; i < widths.size(); ++i) {
      std::cout << std::left << std::setw(static_cast<int>(widths.at(i)) + 3) << row.at(i);
    }
    std::cout << row.back() << "\n";
  }
  return absl::OkStatus();
}

absl::Status Logs(const Common& common, const Options& options) {
  SKIFF_ASSIGN_OR_RETURN(const Project project, LoadProject(options.project));
  SKIFF_ASSIGN_OR_RETURN(const Membership membership, MembershipOf(project));
  std::set<std::string> services;
  if (options.services.empty()) {
    services = membership.enabled;
    services.insert(membership.disabled.begin(), membership.disabled.end());
  }
  for (const std::string& name : options.services) {
    if (MemberOf(project.document, "services").Find(name) == nullptr) {
      return absl::NotFoundError(absl::StrCat("the project has no service \"", name, "\""));
    }
    services.insert(DnsLabelOf(name));
  }
  SKIFF_ASSIGN_OR_RETURN(DeployedProject deployed, DeployedProject::Open(common, project));
  SKIFF_RETURN_IF_ERROR(deployed.PrintNewLogs(services, options.tail));
  while (options.follow && SleepUnlessInterrupted(kLogInterval)) {
    SKIFF_RETURN_IF_ERROR(deployed.PrintNewLogs(services, -1));
  }
  return absl::OkStatus();
}

absl::Status PrintManifests(const Common& common, const Options& options) {
  SKIFF_ASSIGN_OR_RETURN(const Project project, LoadProject(options.project));
  SKIFF_ASSIGN_OR_RETURN(
      const Conversion conversion,
      ConvertAndWarn(project, {NamespaceOf(common, project), /*portable=*/true}));
  std::vector<JsonValue> objects = conversion.shared_objects;
  for (const Service& service : conversion.services) {
    objects.insert(objects.end(), service.objects.begin(), service.objects.end());
    if (service.build) {
      std::cerr << "Warning: services." << service.name
                << ".build: only `up` builds; the manifest needs the image " << service.build->image
                << "\n";
    }
    if (!service.dependencies.empty()) {
      std::cerr << "Warning: services." << service.name
                << ".depends_on: only `up` orders the start\n";
    }
  }
  std::cout << "apiVersion: v1\nkind: Namespace\nmetadata:\n  name: "
            << api::JsonString(NamespaceOf(common, project)) << "\n";
  for (const JsonValue& object : objects) {
    SKIFF_ASSIGN_OR_RETURN(const std::string yaml, api::JsonToYaml(object.ToString()));
    std::cout << "---\n" << yaml;
  }
  return absl::OkStatus();
}

}  // namespace skiff::cli::compose

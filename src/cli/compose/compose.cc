#include "cli/compose/compose.h"

#include <algorithm>
#include <array>
#include <iomanip>
#include <iostream>
#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/codec.h"
#include "base/status.h"
#include "cli/compose/conversion.h"
#include "cli/compose/deployed_project.h"
#include "cli/compose/field.h"
#include "cli/compose/image_build.h"

namespace skiff::cli::compose {
namespace {

using api::JsonValue;

// Everything that the conversion makes, except claims.
constexpr std::array kKinds = {"Deployment",    "DaemonSet", "Job",      "Service",
                               "NetworkPolicy", "Secret",    "ConfigMap"};
constexpr char kTemplateAnnotation[] = "skiff.dev/compose-template";
constexpr absl::Duration kLogInterval = absl::Milliseconds(300);

absl::StatusOr<Conversion> ConvertAndWarn(const Common& common, const Project& project) {
  SKIFF_ASSIGN_OR_RETURN(Conversion out, ConvertProject(project, NamespaceOf(common, project)));
  for (const std::string& warning : out.warnings) std::cerr << "Warning: " << warning << "\n";
  return out;
}

const JsonValue& AnnotationsOf(const JsonValue& object) {
  return MemberOf(MemberOf(object, "metadata"), "annotations");
}

const JsonValue& TemplateOf(const JsonValue& workload) {
  return MemberOf(MemberOf(workload, "spec"), "template");
}

// Marks the pods with a hash of their template and image. A new image then replaces the pods, and
// new pods can be told from old ones.
void MarkTemplate(const std::string& image_id, JsonValue* workload) {
  const size_t hash = std::hash<std::string>()(TemplateOf(*workload).ToString() + image_id);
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

absl::Status AwaitNoPods(DeployedProject* deployed, const std::string& service,
                         absl::Duration timeout) {
  return DeployedProject::Await(timeout, [&]() -> absl::StatusOr<std::string> {
    SKIFF_ASSIGN_OR_RETURN(const std::vector<JsonValue> pods, deployed->List("Pod", service));
    return pods.empty() ? "" : absl::StrCat("pod ", NameOf(pods[0]), " is still stopping");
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
  if (!jobs.empty() && HasCondition(jobs[0], "Failed") && condition != "service_started") {
    return absl::AbortedError(
        absl::StrCat(subject, " has failed: see `skiff compose logs ", service.name, "`"));
  }
  SKIFF_ASSIGN_OR_RETURN(std::vector<JsonValue> pods, deployed->List("Pod", service.name));
  std::erase_if(pods, [&workload](const JsonValue& pod) {
    return MarkOf(pod) != MarkOf(TemplateOf(workload)) ||
           StateOf(pod).phase == ContainerState::Phase::kStopping;
  });
  for (const JsonValue& pod : pods) {
    const ContainerState state = StateOf(pod);
    const std::string text = absl::StrCat(subject, " is ", DisplayText(state));
    if (state.reason == "ImagePullBackOff" || state.reason == "ErrImageNeverPull" ||
        state.reason == "SysctlForbidden") {
      return absl::AbortedError(text);
    }
    const bool started =
        state.phase != ContainerState::Phase::kWaiting || state.reason == "CrashLoopBackOff";
    if (must_complete || !(condition == "service_healthy" ? state.healthy : started)) return text;
  }
  return pods.empty() ? subject + " has no pod" : "";
}

// Deletes what the services no longer have, and with `remove_orphans` the services that are gone.
absl::Status Prune(DeployedProject* deployed, const Conversion& wanted, bool remove_orphans) {
  std::set<std::string> objects;
  std::set<std::string> services;
  for (const Service& service : wanted.services) {
    services.insert(service.name);
    for (const JsonValue& each : service.objects)
      objects.insert(each.TextOf("kind") + NameOf(each));
  }
  for (const char* kind : kKinds) {
    SKIFF_ASSIGN_OR_RETURN(const std::vector<JsonValue> live, deployed->List(kind));
    for (const JsonValue& object : live) {
      if (ServiceOf(object).empty() || objects.contains(kind + NameOf(object))) continue;
      if (remove_orphans || services.contains(ServiceOf(object))) {
        SKIFF_RETURN_IF_ERROR(deployed->Delete(object));
      } else if (!TemplateOf(object).is_null()) {
        std::cerr << "Warning: service " << ServiceOf(object)
                  << " is not in the project any more; --remove-orphans removes it\n";
      }
    }
  }
  return absl::OkStatus();
}

// A Job cannot be changed, and one that has ended runs again, as a stopped container does.
absl::Status ApplyWorkload(DeployedProject* deployed, const Service& service,
                           absl::Duration timeout) {
  const JsonValue& workload = service.objects.back();
  SKIFF_ASSIGN_OR_RETURN(const std::vector<JsonValue> jobs, deployed->List("Job", service.name));
  for (const JsonValue& job : jobs) {
    const bool same = MarkOf(TemplateOf(job)) == MarkOf(TemplateOf(workload)) &&
                      MemberOf(job, "spec").TextOf("completions") ==
                          MemberOf(workload, "spec").TextOf("completions");
    if (same && !HasCondition(job, "Complete") && !HasCondition(job, "Failed")) continue;
    SKIFF_RETURN_IF_ERROR(deployed->Delete(job));
    SKIFF_RETURN_IF_ERROR(AwaitNoPods(deployed, service.name, timeout));
  }
  return deployed->Apply(workload);
}

absl::Status StartServices(DeployedProject* deployed, const Conversion& wanted,
                           absl::Duration timeout) {
  const auto await = [&](const std::string& name, const std::string& condition) {
    const Service& service =
        *absl::c_find_if(wanted.services, [&](const Service& each) { return each.name == name; });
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
      SKIFF_RETURN_IF_ERROR(Annotate(await(dependency.service, dependency.condition),
                                     absl::StrCat("cannot start ", service.name)));
    }
    SKIFF_RETURN_IF_ERROR(ApplyWorkload(deployed, service, timeout));
  }
  for (const Service& service : wanted.services) {
    SKIFF_RETURN_IF_ERROR(await(service.name, "service_started"));
    std::cout << "service " << service.name << " started" << std::endl;
  }
  return absl::OkStatus();
}

// "KIND/NAME" of what the file marks as external, which the project may have made earlier.
std::set<std::string> ExternalObjects(const Project& project) {
  std::set<std::string> out;
  Findings ignored;
  const Field root(project.document, &ignored);
  for (const auto& [section, kind] : {std::pair{"volumes", "PersistentVolumeClaim/"},
                                      {"secrets", "Secret/"},
                                      {"configs", "ConfigMap/"}}) {
    for (const Field& entry : root[section].Entries()) {
      if (!entry["external"].Bool(/*otherwise=*/entry.Has("external"))) continue;
      out.insert(kind + DnsLabelOf(entry["name"].Text(entry.key())));
    }
  }
  return out;
}

absl::Status Remove(DeployedProject* deployed, const Project& project, const Options& options) {
  const std::set<std::string> external = ExternalObjects(project);
  const auto list = [&](const std::string& kind) -> absl::StatusOr<std::vector<JsonValue>> {
    SKIFF_ASSIGN_OR_RETURN(std::vector<JsonValue> all, deployed->List(kind));
    std::erase_if(
        all, [&](const JsonValue& each) { return external.contains(kind + "/" + NameOf(each)); });
    return all;
  };
  SKIFF_ASSIGN_OR_RETURN(const absl::Duration timeout,
                         ParseDurationFlag("--timeout", options.timeout));
  std::vector<std::string> kinds(kKinds.begin(), kKinds.end());
  if (options.volumes) kinds.emplace_back("PersistentVolumeClaim");
  for (const std::string& kind : kinds) {
    // The pods keep their names and their isolation while they stop.
    if (kind == "Service") SKIFF_RETURN_IF_ERROR(AwaitNoPods(deployed, "", timeout));
    SKIFF_ASSIGN_OR_RETURN(const std::vector<JsonValue> objects, list(kind));
    for (const JsonValue& object : objects) {
      SKIFF_RETURN_IF_ERROR(deployed->Delete(object));
      if (!TemplateOf(object).is_null()) std::cout << "service " << NameOf(object) << " removed\n";
    }
  }
  return DeployedProject::Await(timeout, [&]() -> absl::StatusOr<std::string> {
    SKIFF_ASSIGN_OR_RETURN(const auto claims, list("PersistentVolumeClaim"));
    if (!options.volumes || claims.empty()) return "";
    return absl::StrCat("volume ", NameOf(claims[0]), " is still in use");
  });
}

// Prints logs until a signal comes or, if all services are Jobs, until they have ended.
absl::Status Attach(DeployedProject* deployed, const Project& project, const Conversion& wanted,
                    const Options& options) {
  do {
    SKIFF_ASSIGN_OR_RETURN(const std::vector<JsonValue> jobs, deployed->List("Job"));
    SKIFF_RETURN_IF_ERROR(deployed->PrintNewLogs({}, -1));
    const auto ended = absl::c_count_if(jobs, [](const JsonValue& job) {
      return HasCondition(job, "Complete") || HasCondition(job, "Failed");
    });
    if (static_cast<size_t>(ended) == wanted.services.size()) return absl::OkStatus();
  } while (SleepUnlessInterrupted(kLogInterval));
  return Remove(deployed, project, options);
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
  SKIFF_ASSIGN_OR_RETURN(Conversion wanted, ConvertAndWarn(common, project));
  SKIFF_ASSIGN_OR_RETURN(DeployedProject deployed, DeployedProject::Open(common, project));
  SKIFF_RETURN_IF_ERROR(deployed.List("Pod").status());  // Before a build, which takes long.
  for (Service& service : wanted.services) {
    absl::StatusOr<std::string> image_id = "";
    if (service.build) image_id = EnsureImage(*service.build, options.data_dir, options.build);
    SKIFF_RETURN_IF_ERROR(Annotate(image_id.status(), "service " + service.name));
    MarkTemplate(*image_id, &service.objects.back());
  }
  SKIFF_RETURN_IF_ERROR(deployed.CreateNamespace());
  SKIFF_RETURN_IF_ERROR(Prune(&deployed, wanted, options.remove_orphans));
  SKIFF_RETURN_IF_ERROR(StartServices(&deployed, wanted, timeout));
  std::cout << "ready in namespace " << deployed.name_space() << std::endl;
  return options.detach ? absl::OkStatus() : Attach(&deployed, project, wanted, options);
}

absl::Status Down(const Common& common, const Options& options) {
  SKIFF_ASSIGN_OR_RETURN(const Project project, LoadProject(options.project));
  SKIFF_ASSIGN_OR_RETURN(DeployedProject deployed, DeployedProject::Open(common, project));
  return Remove(&deployed, project, options);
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
  std::vector<std::string> services;
  for (const std::string& name : options.services) {
    if (MemberOf(project.document, "services").Find(name) == nullptr) {
      return absl::NotFoundError(absl::StrCat("the project has no service \"", name, "\""));
    }
    services.push_back(DnsLabelOf(name));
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
  SKIFF_ASSIGN_OR_RETURN(const Conversion conversion, ConvertAndWarn(common, project));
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

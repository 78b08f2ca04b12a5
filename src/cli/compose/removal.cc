#include "cli/compose/removal.h"

#include <iostream>

#include "absl/strings/str_cat.h"
#include "base/status.h"

namespace skiff::cli::compose {
namespace {

using api::JsonValue;

constexpr const char* kWorkloadKinds[] = {"Deployment", "DaemonSet", "Job"};
constexpr const char* kNetworkKinds[] = {"Service", "NetworkPolicy"};
constexpr const char* kFileKinds[] = {"Secret", "ConfigMap"};

std::string KindAndName(const JsonValue& object) {
  return absl::StrCat(object.TextOf("kind"), "/", NameOf(object));
}

void AddMounted(const JsonValue& pod, const std::string& user,
                std::map<std::string, std::string>* users) {
  for (const JsonValue& volume : MemberOf(MemberOf(pod, "spec"), "volumes").items()) {
    users->emplace(
        "PersistentVolumeClaim/" + MemberOf(volume, "persistentVolumeClaim").TextOf("claimName"),
        user);
    users->emplace("Secret/" + MemberOf(volume, "secret").TextOf("secretName"), user);
    users->emplace("ConfigMap/" + MemberOf(volume, "configMap").TextOf("name"), user);
  }
}

bool HasOtherFile(const JsonValue& live, const JsonValue& wanted) {
  const std::string& source = AnnotationsOf(live).TextOf(kSourceAnnotation);
  return source != AnnotationsOf(wanted).TextOf(kSourceAnnotation) && !source.empty() &&
         (MemberOf(live, "data") != MemberOf(wanted, "data") ||
          MemberOf(live, "binaryData") != MemberOf(wanted, "binaryData"));
}

}  // namespace

bool Removal::Covers(const std::string& service) const {
  return membership_.enabled.contains(service) ||
         (orphans_ == Orphans::kRemove && !service.empty() && membership_.IsOrphan(service));
}

void Removal::WarnIfOrphan(const JsonValue& object) const {
  const std::string& service = ServiceOf(object);
  if (orphans_ != Orphans::kWarn || service.empty() || TemplateOf(object).is_null() ||
      !membership_.IsOrphan(service)) {
    return;
  }
  std::cerr << "Warning: service " << service
            << " is in the project but not in these files; --remove-orphans removes it\n";
}

absl::Status Removal::DeleteKind(const std::string& kind, const std::set<std::string>& kept) {
  SKIFF_ASSIGN_OR_RETURN(const std::vector<JsonValue> objects, deployed_->List(kind));
  for (const JsonValue& object : objects) {
    WarnIfOrphan(object);
    if (!Covers(ServiceOf(object)) || kept.contains(KindAndName(object))) continue;
    SKIFF_RETURN_IF_ERROR(deployed_->Delete(object));
    if (!TemplateOf(object).is_null()) std::cout << "service " << NameOf(object) << " removed\n";
  }
  return absl::OkStatus();
}

absl::StatusOr<std::map<std::string, std::string>> Removal::RemainingUsers() {
  std::map<std::string, std::string> out;
  for (const char* kind : kWorkloadKinds) {
    SKIFF_ASSIGN_OR_RETURN(const std::vector<JsonValue> workloads, deployed_->List(kind));
    for (const JsonValue& workload : workloads) {
      if (Covers(ServiceOf(workload))) continue;
      AddMounted(TemplateOf(workload), "service " + NameOf(workload), &out);
    }
  }
  SKIFF_ASSIGN_OR_RETURN(const std::vector<JsonValue> pods, deployed_->ListForeignPods());
  for (const JsonValue& pod : pods) AddMounted(pod, "pod " + NameOf(pod), &out);
  return out;
}

// A claim that is in use would be marked for deletion, and lose its data when its pod next ends.
absl::Status Removal::DeleteVolumes(const std::map<std::string, std::string>& users) {
  std::set<std::string> deleted;
  SKIFF_ASSIGN_OR_RETURN(const auto claims, deployed_->List("PersistentVolumeClaim"));
  for (const JsonValue& claim : claims) {
    if (!membership_.volumes.contains(NameOf(claim))) continue;
    if (const auto user = users.find(KindAndName(claim)); user != users.end()) {
      std::cerr << "Warning: volume " << NameOf(claim) << " is kept, because " << user->second
                << " uses it\n";
      continue;
    }
    SKIFF_RETURN_IF_ERROR(deployed_->Delete(claim));
    deleted.insert(NameOf(claim));
  }
  return DeployedProject::Await(timeout_, [&]() -> absl::StatusOr<std::string> {
    SKIFF_ASSIGN_OR_RETURN(const auto left, deployed_->List("PersistentVolumeClaim"));
    for (const JsonValue& claim : left) {
      if (deleted.contains(NameOf(claim))) return "volume " + NameOf(claim) + " is still in use";
    }
    return "";
  });
}

absl::Status Removal::Down(bool volumes) {
  for (const char* kind : kWorkloadKinds) SKIFF_RETURN_IF_ERROR(DeleteKind(kind, {}));
  // The pods keep their names and their isolation while they stop.
  SKIFF_RETURN_IF_ERROR(deployed_->AwaitNoPods(
      [this](const std::string& service) { return Covers(service); }, timeout_));
  for (const char* kind : kNetworkKinds) SKIFF_RETURN_IF_ERROR(DeleteKind(kind, {}));
  SKIFF_ASSIGN_OR_RETURN(const auto users, RemainingUsers());
  for (const char* kind : kFileKinds) {
    SKIFF_ASSIGN_OR_RETURN(const std::vector<JsonValue> objects, deployed_->List(kind));
    for (const JsonValue& object : objects) {
      const std::string key = KindAndName(object);
      if (users.contains(key) || membership_.external.contains(key)) continue;
      SKIFF_RETURN_IF_ERROR(deployed_->Delete(object));
    }
  }
  return volumes ? DeleteVolumes(users) : absl::OkStatus();
}

absl::Status Removal::CheckConflicts(const Conversion& wanted) {
  std::map<std::string, JsonValue> live;
  for (const char* kind : {"Service", "Secret", "ConfigMap"}) {
    SKIFF_ASSIGN_OR_RETURN(std::vector<JsonValue> objects, deployed_->List(kind));
    for (JsonValue& object : objects) {
      const std::string key = KindAndName(object);
      live[key] = std::move(object);
    }
  }
  for (const Service& service : wanted.services) {
    for (const JsonValue& object : service.objects) {
      const auto found = live.find(KindAndName(object));
      if (found == live.end() || Covers(ServiceOf(found->second))) continue;
      return absl::AlreadyExistsError(absl::StrCat(
          "service ", service.name, " needs the name ", NameOf(object), ", which service ",
          ServiceOf(found->second), " has: rename one, or remove that service"));
    }
  }
  SKIFF_ASSIGN_OR_RETURN(const auto users, RemainingUsers());
  for (const JsonValue& object : wanted.shared_objects) {
    const std::string key = KindAndName(object);
    if (!users.contains(key) || !live.contains(key) || !HasOtherFile(live[key], object)) continue;
    return absl::AlreadyExistsError(absl::StrCat(
        users.at(key), " uses ", key, " from ", AnnotationsOf(live[key]).TextOf(kSourceAnnotation),
        ", and these files would replace it: give theirs another `name`"));
  }
  return absl::OkStatus();
}

absl::Status Removal::MakeRoomFor(const Conversion& wanted) {
  SKIFF_RETURN_IF_ERROR(CheckConflicts(wanted));
  std::set<std::string> kept;
  for (const Service& service : wanted.services) {
    for (const JsonValue& object : service.objects) kept.insert(KindAndName(object));
  }
  for (const char* kind : kWorkloadKinds) SKIFF_RETURN_IF_ERROR(DeleteKind(kind, kept));
  // An orphan stays isolated while it stops.
  SKIFF_RETURN_IF_ERROR(deployed_->AwaitNoPods(
      [this](const std::string& service) {
        return Covers(service) && membership_.IsOrphan(service);
      },
      timeout_));
  for (const char* kind : kNetworkKinds) SKIFF_RETURN_IF_ERROR(DeleteKind(kind, kept));
  return absl::OkStatus();
}

}  // namespace skiff::cli::compose

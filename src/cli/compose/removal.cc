#include "cli/compose/removal.h"

#include <iostream>
#include <iterator>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"

namespace skiff::cli::compose {
namespace {

using api::JsonValue;

constexpr const char* kNetworkKinds[] = {"Service", "NetworkPolicy"};
constexpr const char* kFileKinds[] = {"Secret", "ConfigMap"};
// Besides pods. They may have none at the moment.
constexpr const char* kReferringKinds[] = {"Deployment",
                                           "DaemonSet",
                                           "Job",
                                           "StatefulSet",
                                           "CronJob",
                                           "Ingress",
                                           "ServiceAccount",
                                           "ReplicationController"};

constexpr absl::string_view kKindsWithoutClaims[] = {"Ingress", "ServiceAccount"};
// Among the users of objects, the key of a kind that could not be listed and may use any claim.
constexpr char kAnyClaim[] = "PersistentVolumeClaim/*";

std::string KindAndName(const JsonValue& object) {
  return absl::StrCat(object.TextOf("kind"), "/", NameOf(object));
}

// Adds the claims, Secrets and ConfigMaps that `value`, the member `key` of its parent, refers to.
void AddReferences(absl::string_view key, const JsonValue& value, const std::string& user,
                   std::map<std::string, std::string>* users) {
  if (key == "metadata" || key == "status") return;
  if (key == "claimName") users->emplace("PersistentVolumeClaim/" + value.text(), user);
  if (key == "secretName") users->emplace("Secret/" + value.text(), user);
  if (key == "secret" || key == "secrets" || key == "imagePullSecrets" || key == "secretRef" ||
      key == "secretKeyRef" || key == "nodePublishSecretRef") {
    users->emplace("Secret/" + value.TextOf("name"), user);
  }
  if (key == "configMap" || key == "configMapRef" || key == "configMapKeyRef") {
    users->emplace("ConfigMap/" + value.TextOf("name"), user);
  }
  for (const JsonValue& item : value.items()) AddReferences(key, item, user, users);
  for (const auto& [name, member] : value.entries()) AddReferences(name, member, user, users);
}

// Whether the object records a name other than `own_name`. One from an earlier version has none.
bool HasOtherName(const JsonValue& live, const std::string& own_name) {
  const std::string& recorded = AnnotationsOf(live).TextOf(kNameAnnotation);
  return !recorded.empty() && recorded != own_name;
}

std::string ServiceNameOf(const JsonValue& object) {
  const std::string& recorded = AnnotationsOf(object).TextOf(kNameAnnotation);
  return recorded.empty() ? ServiceOf(object) : recorded;
}

bool HasOtherFile(const JsonValue& live, const JsonValue& wanted) {
  const std::string& source = AnnotationsOf(live).TextOf(kSourceAnnotation);
  return source != AnnotationsOf(wanted).TextOf(kSourceAnnotation) && !source.empty() &&
         (MemberOf(live, "data") != MemberOf(wanted, "data") ||
          MemberOf(live, "binaryData") != MemberOf(wanted, "binaryData"));
}

}  // namespace

absl::StatusOr<Removal> Removal::Open(DeployedProject* deployed, Membership membership,
                                      Orphans orphans, absl::Duration timeout) {
  std::vector<JsonValue> workloads;
  for (const char* kind : kWorkloadKinds) {
    SKIFF_ASSIGN_OR_RETURN(std::vector<JsonValue> listed, deployed->List(kind));
    absl::c_move(listed, std::back_inserter(workloads));
  }
  for (const JsonValue& workload : workloads) {
    const auto own = membership.own_names.find(ServiceOf(workload));
    if (own == membership.own_names.end()) continue;
    // An orphan that may be removed is simply replaced.
    if (orphans == Orphans::kRemove && !membership.disabled.contains(own->first)) continue;
    if (HasOtherName(workload, own->second)) membership.enabled.erase(own->first);
  }
  Removal out(deployed, std::move(membership), orphans, timeout);
  for (const JsonValue& workload : workloads) {
    const std::string& service = ServiceOf(workload);
    if (!out.Covers(service)) AddReferences("", workload, service, &out.used_by_staying_);
    if (out.membership_.enabled.contains(service)) {
      AddReferences("", workload, service, &out.used_by_enabled_);
    }
  }
  std::erase_if(workloads, [&out](const JsonValue& one) { return out.Covers(ServiceOf(one)); });
  out.staying_ = std::move(workloads);
  return out;
}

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
  std::cerr << "Warning: service " << ServiceNameOf(object)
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
  const auto add = [&](const std::vector<JsonValue>& objects) {
    for (const JsonValue& object : objects) {
      const bool is_service = deployed_->Owns(object) && !ServiceOf(object).empty();
      if (is_service && Covers(ServiceOf(object))) continue;
      const std::string user =
          is_service ? "service " + ServiceOf(object)
                     : absl::AsciiStrToLower(object.TextOf("kind")) + " " + NameOf(object);
      AddReferences("", object, user, &out);
    }
  };
  for (const char* kind : kReferringKinds) {
    const absl::StatusOr<std::vector<JsonValue>> objects = deployed_->ListAll(kind);
    if (absl::IsPermissionDenied(objects.status())) {
      std::cerr << "Warning: you may not list the kind " << kind
                << ", so its use of the project's secrets, configs and volumes is not checked\n";
      if (!absl::c_linear_search(kKindsWithoutClaims, absl::string_view(kind)))
        out[kAnyClaim] = kind;
      continue;
    }
    SKIFF_RETURN_IF_ERROR(objects.status());
    add(*objects);
  }
  SKIFF_ASSIGN_OR_RETURN(const std::vector<JsonValue> pods, deployed_->ListAll("Pod"));
  add(pods);
  return out;
}

bool Removal::MayHoldOtherVolume(const JsonValue& claim) const {
  return AnnotationsOf(claim).TextOf(kNameAnnotation).empty() &&
         membership_.ambiguous.contains(NameOf(claim)) &&
         !used_by_enabled_.contains(KindAndName(claim));
}

// Once the workloads are gone, nothing else shows whose a claim from an earlier version is.
absl::Status Removal::RecordVolumeNames() {
  SKIFF_ASSIGN_OR_RETURN(const auto claims, deployed_->List("PersistentVolumeClaim"));
  for (const JsonValue& claim : claims) {
    const auto own = membership_.volumes.find(NameOf(claim));
    if (own == membership_.volumes.end() || !used_by_enabled_.contains(KindAndName(claim)))
      continue;
    SKIFF_RETURN_IF_ERROR(deployed_->RecordNames(claim, own->second));
  }
  return absl::OkStatus();
}

// A claim that is in use would be marked for deletion, and lose its data when its pod next ends.
absl::Status Removal::DeleteVolumes(const std::map<std::string, std::string>& users) {
  if (const auto unknown = users.find(kAnyClaim); unknown != users.end()) {
    return absl::PermissionDeniedError(
        absl::StrCat("the volumes are kept: you may not list the kind ", unknown->second,
                     ", which may use them. Delete them with `skiff delete pvc`"));
  }
  std::set<std::string> deleted;
  SKIFF_ASSIGN_OR_RETURN(const auto claims, deployed_->List("PersistentVolumeClaim"));
  for (const JsonValue& claim : claims) {
    const auto own = membership_.volumes.find(NameOf(claim));
    if (own == membership_.volumes.end()) continue;
    if (HasOtherName(claim, own->second)) {
      std::cerr << "Warning: claim " << NameOf(claim) << " is kept, because it holds the volume "
                << AnnotationsOf(claim).TextOf(kNameAnnotation) << ", not " << own->second << "\n";
      continue;
    }
    if (const auto user = users.find(KindAndName(claim)); user != users.end()) {
      std::cerr << "Warning: volume " << NameOf(claim) << " is kept, because " << user->second
                << " uses it\n";
      continue;
    }
    if (MayHoldOtherVolume(claim)) {
      std::cerr << "Warning: claim " << NameOf(claim)
                << " is kept, because it does not record whether it holds the volume "
                << own->second << "; `skiff delete pvc " << NameOf(claim) << " -n "
                << deployed_->name_space() << "` deletes it\n";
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
  // A cluster whose disk is full rejects the patch, but still accepts the deletions.
  if (const absl::Status recorded = RecordVolumeNames(); !recorded.ok()) {
    std::cerr << "Warning: cannot record the names of the volumes: " << recorded.message() << "\n";
  }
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

absl::Status Removal::CheckClaims(const Conversion& wanted) {
  std::map<std::string, std::string> own_names;
  for (const JsonValue& object : wanted.shared_objects) {
    own_names[KindAndName(object)] = AnnotationsOf(object).TextOf(kNameAnnotation);
  }
  SKIFF_ASSIGN_OR_RETURN(const auto claims, deployed_->List("PersistentVolumeClaim"));
  for (const JsonValue& claim : claims) {
    const auto own = own_names.find(KindAndName(claim));
    if (own == own_names.end()) continue;
    const auto user = used_by_staying_.find(own->first);
    if (user != used_by_staying_.end() && MayHoldOtherVolume(claim)) {
      return absl::AlreadyExistsError(
          absl::StrCat("volume ", own->second, " needs the claim ", NameOf(claim),
                       ", which may hold another volume of service ", user->second,
                       ": first run `up` for that service, which records the volume's name"));
    }
    if (!HasOtherName(claim, own->second)) continue;
    return absl::AlreadyExistsError(
        absl::StrCat("volume ", own->second, " needs the claim ", NameOf(claim),
                     ", which holds the volume ", AnnotationsOf(claim).TextOf(kNameAnnotation),
                     ": rename it, or mark it external to use that data"));
  }
  return absl::OkStatus();
}

absl::Status Removal::CheckConflicts(const Conversion& wanted) {
  for (const JsonValue& workload : staying_) {
    const auto own = membership_.own_names.find(ServiceOf(workload));
    if (own == membership_.own_names.end()) continue;
    return absl::AlreadyExistsError(absl::StrCat(
        "service ", own->second, " needs the name ", own->first, ", which service ",
        ServiceNameOf(workload), " has: rename one, or replace it with --remove-orphans"));
  }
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
  SKIFF_RETURN_IF_ERROR(CheckClaims(wanted));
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

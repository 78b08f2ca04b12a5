#include "apiserver/rest/ownership.h"

#include <algorithm>
#include <optional>

#include "api/service_sleep.h"
#include "api/versions.h"
#include "k8s.io/api/certificates/v1/generated.pb.h"

namespace skiff::apiserver {

const api::FieldSet& NeverOwnedOn(const google::protobuf::Message& kind,
                                  const CustomVersion* custom, absl::string_view subresource) {
  const auto make = [](std::initializer_list<const char*> reset) {
    api::FieldSet fields;
    for (const char* name : reset) fields.Insert({api::PathStep::Field(name)});
    return new api::FieldSet(api::NeverOwned(fields));  // Reachable for ever.
  };
  static const api::FieldSet* const kOnStatus = make({"spec"});
  static const api::FieldSet* const kOnStatusAlone = make({"metadata", "spec"});
  // What is asked to be signed is nobody's.
  static const api::FieldSet* const kOnCertificateRequest = make({"spec", "status"});
  static const api::FieldSet* const kBesideStatus = make({"status"});
  static const api::FieldSet* const kPlain = make({});
  static const api::FieldSet* const kOnApproval = [] {
    api::FieldSet fields = *kOnStatus;
    fields.Insert({api::PathStep::Field("status"), api::PathStep::Field("certificate")});
    return new api::FieldSet(std::move(fields));
  }();
  const auto on_status_but = [](const char* of_meta) {
    api::FieldSet fields = *kOnStatus;
    fields.Insert({api::PathStep::Field("metadata"), api::PathStep::Field(of_meta)});
    return new api::FieldSet(std::move(fields));
  };
  static const api::FieldSet* const kOnDeploymentStatus = on_status_but("labels");
  static const api::FieldSet* const kOnPodStatus = on_status_but("ownerReferences");
  static const api::FieldSet* const kOnSpec = make({"metadata", "status"});
  // All but those lists of a pod's specification.
  const auto make_but = [](std::initializer_list<absl::string_view> lists) {
    api::FieldSet fields = *kOnSpec;
    const auto* spec = corev1::PodSpec::descriptor();
    for (int i = 0; i < spec->field_count(); ++i) {
      const std::string& name = spec->field(i)->json_name();
      if (std::find(lists.begin(), lists.end(), name) != lists.end()) continue;
      fields.Insert({api::PathStep::Field("spec"), api::PathStep::Field(name)});
    }
    return new api::FieldSet(std::move(fields));
  };
  static const api::FieldSet* const kOnEphemeralContainers = make_but({"ephemeralContainers"});
  static const api::FieldSet* const kOnResize = make_but({"containers", "initContainers"});
  if (subresource == "status") {
    if (kind.GetDescriptor() == appsv1::Deployment::descriptor()) return *kOnDeploymentStatus;
    if (kind.GetDescriptor() == corev1::Pod::descriptor()) return *kOnPodStatus;
    return KeepsMetaOnStatus(kind) ? *kOnStatusAlone : *kOnStatus;
  }
  if (subresource == "ephemeralcontainers") return *kOnEphemeralContainers;
  if (subresource == "resize") return *kOnResize;
  if (subresource == "approval") return *kOnApproval;
  if (kind.GetDescriptor() == certificatesv1::CertificateSigningRequest::descriptor()) {
    return *kOnCertificateRequest;
  }
  const bool status = custom != nullptr ? custom->has_status : HasStatusPath(kind);
  return status ? *kBesideStatus : *kPlain;
}

api::KindVersions VersionsOf(const CustomVersion& written, Conversions* conversions) {
  const CustomDefinition* const definition = written.definition;
  const api::ResourceInfo* const own = written.resource;
  const auto find = [=](absl::string_view api_version) -> const api::ResourceInfo* {
    for (const CustomVersion& one : definition->versions) {
      if (one.resource != own && one.resource->api_version() == api_version) return one.resource;
    }
    return nullptr;
  };
  const auto convert = [=](const api::ResourceInfo& version,
                           const google::protobuf::Message& object) {
    // Of an object that is yet to be made there is nothing to say.
    if (api::MemberNames(object).empty()) return api::AsKind(object, version);
    const api::MessagePtr plain(object.New());
    plain->CopyFrom(object);
    api::MutableMetaOf(plain.get())->clear_managed_fields();
    return conversions->Convert(*definition->Find(version.version), *plain);
  };
  const auto type = [=](const api::ResourceInfo& version) -> const api::MergeType& {
    return *definition->Find(version.version)->merge_type;
  };
  return {own, find, convert, type};
}

const std::vector<std::string>& ReplicasPathOf(const CustomVersion* custom) {
  static const auto* const kUsual = new std::vector<std::string>{"spec", "replicas"};
  return custom != nullptr ? custom->scale->spec_replicas : *kUsual;
}

void DisownReplicas(const CustomVersion* custom, google::protobuf::Message* object) {
  api::FieldPath path;
  for (const std::string& name : ReplicasPathOf(custom)) {
    path.push_back(api::PathStep::Field(name));
  }
  api::FieldSet replicas;
  replicas.Insert(path);
  auto* entries = api::MutableMetaOf(object)->mutable_managed_fields();
  auto managers = api::DecodeManagedFields(*entries);
  if (!managers.ok()) return;
  for (api::FieldManager& manager : *managers) manager.fields = manager.fields.Difference(replicas);
  std::erase_if(*managers, [](const api::FieldManager& one) { return one.fields.empty(); });
  api::EncodeManagedFields(*std::move(managers), entries);
}

void RecordOwner(const Env& env, const std::string& manager, const std::string& subresource,
                 const google::protobuf::Message& old, google::protobuf::Message* now) {
  if (env.owners_settled) return;
  // Sleep leaves the replica count with its owner, whose next apply would conflict otherwise.
  if (api::HasAsleepReplicas(old) != api::HasAsleepReplicas(*now) &&
      manager == "kube-controller-manager") {
    return;
  }
  if (env.written_as != nullptr &&
      now->GetDescriptor() != env.written_as->prototype->GetDescriptor()) {
    // Who writes in another version owns fields by the names that they have there.
    const api::MessagePtr before = api::ConvertTo(*env.written_as, old);
    const api::MessagePtr after = api::ConvertTo(*env.written_as, *now);
    RecordOwner(env, manager, subresource, *before, after.get());
    api::MutableMetaOf(now)->mutable_managed_fields()->Swap(
        api::MutableMetaOf(after.get())->mutable_managed_fields());
    return;
  }
  api::FieldWrite write;
  write.manager = manager;
  write.api_version = api::ResourceOfDescriptor(now->GetDescriptor()).api_version();
  write.subresource = subresource;
  write.now = env.now;
  write.never_owned = &NeverOwnedOn(*now, env.custom.get(), subresource);
  if (env.custom != nullptr) write.custom_type = env.custom->merge_type;
  // Metadata is called the same in all versions.
  std::optional<api::KindVersions> versions;
  if (env.custom != nullptr && env.custom->definition->converter && !SameMembers(old, *now)) {
    write.versions = &versions.emplace(VersionsOf(*env.custom, env.conversions));
  }
  api::RecordWrite(write, old, now);
}

}  // namespace skiff::apiserver

#include "operations/backups/backup_inventory.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "api/types.h"

namespace skiff::operations {
namespace {

// Returns "" for a claim, and for a volume that holds no lasting data.
std::string DescribeInlineVolume(const corev1::VolumeSource& source) {
  if (source.has_nfs())
    return absl::StrCat("nfs ", source.nfs().server(), ":", source.nfs().path());
  if (source.has_csi()) return "csi " + source.csi().driver();
  if (!source.has_host_path()) return "";
  const auto& host = source.host_path();
  const std::string dir = host.path() + "/";
  const bool has_no_data = host.type() == "Socket" || host.type() == "CharDevice" ||
                           dir.starts_with("/proc/") || dir.starts_with("/sys/") ||
                           dir == "/dev/" || host.path() == "/etc/localtime";
  return has_no_data ? "" : "hostPath " + host.path();
}

void AddImageUses(const corev1::PodSpec& spec, BackupInventory* out) {
  const auto add = [&](const std::string& image, const std::string& policy) {
    BackupInventory::ImageUse& use = out->images[image];
    use.never_pulled |= policy == "Never";
    use.nodes.insert(spec.node_name());
  };
  for (const auto& one : spec.containers()) add(one.image(), one.image_pull_policy());
  for (const auto& one : spec.init_containers()) add(one.image(), one.image_pull_policy());
  for (const corev1::Volume& volume : spec.volumes()) {
    const auto& image = volume.volume_source().image();
    if (!image.reference().empty()) add(image.reference(), image.pull_policy());
  }
}

// `pod` is a Pod or a PodTemplateSpec.
template <typename Kind, typename Pod>
void AddWorkload(const Kind& owner, const Pod& pod, BackupInventory* out, bool finished = false) {
  if (!finished) AddImageUses(pod.spec(), out);
  std::set<std::string> excluded;
  const auto& annotations = pod.metadata().annotations();
  if (const auto it = annotations.find("backup.skiff.dev/exclude-volumes");
      it != annotations.end()) {
    excluded = absl::StrSplit(it->second, absl::ByAnyChar(", "));
  }
  for (const corev1::Volume& volume : pod.spec().volumes()) {
    const std::string described = DescribeInlineVolume(volume.volume_source());
    if (described.empty() || excluded.contains(volume.name())) continue;
    out->inline_volumes.emplace(
        described, absl::StrCat("volume ", volume.name(), " of ", api::ResourceOf<Kind>().kind, " ",
                                owner.metadata().namespace_(), "/", owner.metadata().name()));
  }
}

}  // namespace

BackupInventory TakeBackupInventory(const store::Snapshot& state) {
  BackupInventory out;
  const auto add = [&](const std::string&, const auto& one) {
    AddWorkload(one, one.spec().template_(), &out);
  };
  ForEachStored<appsv1::Deployment>(state, add);
  ForEachStored<appsv1::StatefulSet>(state, add);
  ForEachStored<appsv1::DaemonSet>(state, add);
  ForEachStored<corev1::ReplicationController>(state, add);
  ForEachStored<appsv1::ReplicaSet>(state, [&](const std::string& key, const auto& set) {
    // Those of a Deployment include its former revisions.
    if (set.metadata().owner_references().empty()) add(key, set);
  });
  ForEachStored<batchv1::CronJob>(state, [&](const std::string&, const auto& cron) {
    AddWorkload(cron, cron.spec().job_template().spec().template_(), &out);
  });
  ForEachStored<batchv1::Job>(state, [&](const std::string& key, const auto& job) {
    if (job.spec().suspend()) add(key, job);
  });
  ForEachStored<corev1::Pod>(state, [&](const std::string&, const auto& pod) {
    const std::string& phase = pod.status().phase();
    AddWorkload(pod, pod, &out, phase == "Succeeded" || phase == "Failed");
  });
  return out;
}

}  // namespace skiff::operations

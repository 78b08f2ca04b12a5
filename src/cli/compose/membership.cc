#include "cli/compose/membership.h"

#include "base/status.h"
#include "cli/compose/conversion.h"

namespace skiff::cli::compose {

std::string VolumeNameOf(const Field& definition, const Project& project) {
  return definition["name"].Text(DnsLabelOf(project.name) + "_" + definition.key());
}

absl::StatusOr<Membership> MembershipOf(const Project& project) {
  Membership out;
  Findings findings{Inputs(project.reader)};
  const Field root(project.document, &findings);
  std::set<std::string> mounted;
  for (const Field& service : root["services"].Entries()) {
    const bool enabled = project.Enables(service.value());
    (enabled ? out.enabled : out.disabled).insert(DnsLabelOf(service.key()));
    if (!enabled) continue;
    out.own_names[DnsLabelOf(service.key())] = service.key();
    for (const Field& mount : service["volumes"].Items()) {
      if (mount["type"].Text("volume") == "volume") mounted.insert(mount["source"].Text());
    }
  }
  for (const auto& [section, kind] : {std::pair{"volumes", "PersistentVolumeClaim/"},
                                      {"secrets", "Secret/"},
                                      {"configs", "ConfigMap/"}}) {
    for (const Field& entry : root[section].Entries()) {
      if (!entry["external"].Bool()) continue;
      out.external.insert(kind + DnsLabelOf(entry["name"].Text(entry.key())));
    }
  }
  for (const Field& entry : root["volumes"].Entries()) {
    const std::string name = DnsLabelOf(entry["name"].Text(entry.key()));
    if (mounted.contains(entry.key()) && !out.external.contains("PersistentVolumeClaim/" + name)) {
      out.volumes[name] = VolumeNameOf(entry, project);
      if (name != entry.key() || name.find('-') != std::string::npos) out.ambiguous.insert(name);
    }
  }
  SKIFF_RETURN_IF_ERROR(findings.error);
  return out;
}

}  // namespace skiff::cli::compose

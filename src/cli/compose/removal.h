// Decides what `down` and `up` may remove or replace in a project, and removes it.
//
// Threads: one at a time; the calls block.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "cli/compose/conversion.h"
#include "cli/compose/deployed_project.h"
#include "cli/compose/membership.h"

namespace skiff::cli::compose {

enum class Orphans : uint8_t { kWarn, kIgnore, kRemove };

class Removal {
 public:
  // `deployed` outlives the result. A deployed service is an orphan if only its DNS label is that
  // of a loaded one.
  static absl::StatusOr<Removal> Open(DeployedProject* deployed, Membership membership,
                                      Orphans orphans, absl::Duration timeout);

  // The project's workloads that the command leaves as they are.
  const std::vector<api::JsonValue>& staying() const { return staying_; }

  // Removes the enabled services, the secrets and configs that nothing uses afterwards, and with
  // `volumes` the services' volumes that nothing else uses.
  absl::Status Down(bool volumes);

  // Removes the objects that the services no longer have. Before that, fails with kAlreadyExists if
  // `wanted` would take a name or change a secret of a service that stays as it is, or take the
  // claim of another volume.
  absl::Status MakeRoomFor(const Conversion& wanted);

 private:
  Removal(DeployedProject* deployed, Membership membership, Orphans orphans, absl::Duration timeout)
      : deployed_(deployed),
        membership_(std::move(membership)),
        orphans_(orphans),
        timeout_(timeout) {}

  bool Covers(const std::string& service) const;
  void WarnIfOrphan(const api::JsonValue& object) const;
  // Deletes the covered services' objects of one kind, except those in `kept`.
  absl::Status DeleteKind(const std::string& kind, const std::set<std::string>& kept);
  // For each "KIND/NAME" to which something that stays refers, the name of one such user.
  absl::StatusOr<std::map<std::string, std::string>> RemainingUsers();
  // Whether nothing shows that a claim from an earlier version holds the loaded files' volume.
  bool MayHoldOtherVolume(const api::JsonValue& claim) const;
  absl::Status RecordVolumeNames();
  absl::Status DeleteVolumes(const std::map<std::string, std::string>& users);
  absl::Status CheckClaims(const Conversion& wanted);
  absl::Status CheckConflicts(const Conversion& wanted);

  DeployedProject* const deployed_;
  const Membership membership_;
  const Orphans orphans_;
  const absl::Duration timeout_;
  std::vector<api::JsonValue> staying_;
  // What the deployed workloads refer to, as in RemainingUsers.
  std::map<std::string, std::string> used_by_enabled_;
  std::map<std::string, std::string> used_by_staying_;
};

}  // namespace skiff::cli::compose

// The format of a backup. It is a folder with these files:
//
//   snapshot            the objects, as `skiff snapshot save` writes them
//   authority           the CA and its key, encrypted like Secrets
//   pvc-UID.tar.gz      the files of one volume
//   images.json         the configs and names of loaded images
//   layer-HEX.tar.gz    a layer of those images
//   blob-NAMESPACE.NAME a blob, as a server stores it
//   backup.json         the manifest, with the size and SHA-256 of each file; written last
//
// Threads: any. Calls that take a destination block.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "operations/backups/destination.h"

namespace skiff::operations {

inline constexpr char kBackupManifestFile[] = "backup.json";

// Returns whether `name` is safe as one component of a path.
bool IsBackupFileName(const std::string& name);

// "TIME-CLUSTER.ORIGIN[-MEMBER]", which sorts by time.
struct BackupName {
  absl::Time time;
  std::string cluster;  // From the UID of kube-system, which no rename or restore changes.
  std::string origin;   // The same for all servers of a cluster, and new after every restore.
  std::string member;

  static std::optional<BackupName> Parse(const std::string& text);
  std::string Format() const;
};

struct BackupVolume {
  std::string claim;  // NAMESPACE/NAME, or the volume's name if it has no claim.
  std::string handle;
  std::string node;
  int64_t enforced_bytes = 0;  // 0 without enforceSize.
  // "copied"; "empty": it is restored empty; "skipped": a backup cannot hold it; "failed".
  std::string state;

  std::string file() const { return handle + ".tar.gz"; }
};

struct BackupManifest {
  struct File {
    int64_t bytes = 0;
    std::string digest;
  };
  std::string name;
  std::map<std::string, File> files;
  std::vector<BackupVolume> volumes;
  std::vector<std::string> errors;  // Each makes the backup partial.
  std::vector<std::string> warnings;
  std::vector<std::string> missing_images;  // Workloads use them; most come from a registry.
  std::vector<std::string> empty_blobs;     // Named like files, which cannot be empty.
  // How many things it lacks, by "volume", "image", "blob" or "hook".
  std::map<std::string, int> missing;

  // An omission makes the backup incomplete, and an error makes it partial.
  void AddOmission(const std::string& kind, std::string message);
  void AddError(const std::string& kind, std::string message);
  // Returns "complete", "incomplete" or "partial".
  std::string State() const;

  // kDataLoss: the text is damaged. kFailedPrecondition: it has a newer format.
  static absl::StatusOr<BackupManifest> Decode(absl::string_view text);
  std::string Encode() const;
  int64_t Bytes() const;
  int CopiedVolumes() const;
};

struct StoredBackup {
  BackupName id;
  std::string name;
  std::string state;  // That of the manifest, "unfinished" or "damaged".
  std::string damage;
  BackupManifest manifest;  // Empty if it is unfinished.

  bool succeeded() const { return state == "complete" || state == "incomplete"; }
};

// Returns the backups, the oldest first.
absl::StatusOr<std::vector<StoredBackup>> ListBackups(BackupDestination* destination);

// Reads a file of a backup. The source fails with kDataLoss before it yields the last piece of a
// file that differs from the manifest. The arguments outlive it.
runtime::ByteSource ReadBackupFile(BackupDestination* destination, const BackupManifest& manifest,
                                   const std::string& file);

absl::StatusOr<std::string> ReadWholeSource(const runtime::ByteSource& source);

}  // namespace skiff::operations

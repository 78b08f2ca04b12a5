// What the clients of `run`, the controllers, the servers and the kubelet agree on about files of
// any size: the objects that name blobs (blobs/README.md). run_protocol.h has the older format,
// which small inputs and older clients use.
//
// A blob's ID is "HEX-SIZE": its SHA-256 and its length. It is valid in one namespace.
//
// Threads: any; pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "api/object.h"

namespace skiff::client {

// A pod annotation with a JSON array of DataInput. On a pod of `run`, even an empty array asks the
// kubelet to store the outputs as an archive, and to store the log.
inline constexpr char kRunDataAnnotation[] = "skiff.dev/run-data";
inline constexpr char kNoDataInputs[] = "[]";

// What a Node declares if its kubelet fetches blobs.
inline constexpr char kBlobsFeature[] = "SkiffBlobs";

// A label of a Job that is suspended until the Jobs whose outputs it takes have succeeded.
inline constexpr char kAwaitsJobsLabel[] = "skiff.dev/awaits-jobs";
// An annotation of such a Job: the queue that it joins then.
inline constexpr char kNextQueueAnnotation[] = "skiff.dev/next-queue";
// The reason with which it fails if one of them does not succeed.
inline constexpr char kInputJobFailedReason[] = "InputJobFailed";
// The reason with which a kubelet fails a pod whose input does not exist or is damaged.
inline constexpr char kInputUnavailableReason[] = "InputUnavailable";

// Further keys of the only Secret of a pod's outputs (RunOutputName, part 0). Each of the two has
// either its content or the ID of a blob. The outputs are an archive (blobs/archive.h).
inline constexpr char kOutputsKey[] = "outputs";
inline constexpr char kOutputsBlobKey[] = "outputs-blob";
inline constexpr char kLogKey[] = "log";
inline constexpr char kLogBlobKey[] = "log-blob";
// Is present unless the command exited with 0 by itself, and its outputs were stored.
inline constexpr char kFailedAttemptKey[] = "failed";
// Content up to this size stays in its Secret.
inline constexpr int64_t kMaxInlineBytes = 16 << 10;

// Secrets with the key kBlobKey: an upload, and the lease that keeps a new blob until an object
// names it.
inline constexpr char kUploadType[] = "skiff.dev/upload";
inline constexpr char kBlobLeaseType[] = "skiff.dev/blob-lease";
inline constexpr char kBlobKey[] = "blob";
// The label of an upload: "file" or "directory".
inline constexpr char kUploadLabel[] = "skiff.dev/upload";
// An annotation of both: when the Secret is deleted, in RFC 3339.
inline constexpr char kExpiresAnnotation[] = "skiff.dev/expires";

// The key in a ResourceQuota's spec.hard that limits the bytes of a namespace's blobs.
inline constexpr char kBlobQuotaResource[] = "skiff.dev/blob-bytes";

struct DataInput {
  enum class Kind {
    kFile,    // The blob is the file.
    kMember,  // `member` of an archive: "." of a tree, or a path among a Job's outputs.
    kFiles,   // The blob is an archive of files under their own paths.
  };

  Kind kind = Kind::kFile;
  std::string path = {};  // In the container. Empty: standard input, except for kFiles.
  std::string blob = {};  // Empty for the output of a Job.
  std::string member = {};
  std::string job = {};  // The Job whose output this is,
  std::string job_uid = {};
  bool shared = false;  // The container may see the node's copy through an overlay.
};

std::string EncodeDataInputs(const std::vector<DataInput>& inputs);
// Returns the inputs in the annotation of a pod or pod template. kInvalidArgument: it is malformed.
absl::StatusOr<std::vector<DataInput>> DataInputsOf(const metav1::ObjectMeta& pod);
// Whether the annotation is present and not an empty array.
bool HasDataInputs(const metav1::ObjectMeta& pod);

// The Secret, owned by the waiting Job, to which a controller copies kOutputsKey or kOutputsBlobKey
// of a source Job. Its type is kRunInputType.
std::string RunSourceName(absl::string_view job_uid, absl::string_view source_job_uid);
// Returns the names of those Secrets that the pod needs.
std::vector<std::string> RunSourceNames(const metav1::ObjectMeta& pod);

std::string BlobId(absl::string_view sha256_hex, int64_t size);
// Returns nothing if `id` is not the ID of a blob.
std::optional<int64_t> BlobSize(absl::string_view id);

// Returns the blobs that a Secret, Job or Pod keeps from being deleted.
std::vector<std::string> BlobsNamedBy(const api::Object& object);

}  // namespace skiff::client

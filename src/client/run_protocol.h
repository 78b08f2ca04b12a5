// What the clients of `run`, the Job controller, the API server and the kubelet agree on: the
// annotations of its Jobs, and the Secrets that carry their files.
//
// The inputs of a Job are one bundle, and so are the outputs of each of its pods. A bundle is a
// line with a JSON array of {"path","size"} or {"path","error"}, followed by the contents in that
// order. It is split into Secrets that the Job owns.
//
// Threads: any; pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "api/types.h"

namespace skiff::client {

// Annotations of the pod. The first marks every pod of `run`.
inline constexpr char kRunAnnotation[] = "skiff.dev/run";
inline constexpr char kRunInputsAnnotation[] = "skiff.dev/run-inputs";    // The number of Secrets.
inline constexpr char kRunOutputsAnnotation[] = "skiff.dev/run-outputs";  // A JSON array of paths.
inline constexpr char kRunTimeoutAnnotation[] = "skiff.dev/run-timeout";  // Such as "1.5s".
// An annotation of a Job that is suspended until its inputs are stored. On a Job that the
// caller named, it is the digest of the request, so that only the same request resumes the upload.
inline constexpr char kRunUploadingAnnotation[] = "skiff.dev/run-uploading";
// An annotation of the pods of any Job with activeDeadlineSeconds: when that ends, in RFC 3339.
inline constexpr char kJobDeadlineAnnotation[] = "skiff.dev/job-deadline";
// A node's clock may be ahead of the servers' by this much before that deadline is corrected.
inline constexpr int kJobDeadlineSkewSeconds = 5;

inline constexpr char kRunInputType[] = "skiff.dev/run-input";
inline constexpr char kRunOutputType[] = "skiff.dev/run-output";
inline constexpr char kRunDataKey[] = "data";
// The label of an output Secret, with the UID of the Job.
inline constexpr char kRunOutputOfLabel[] = "skiff.dev/output-of";
// Annotations of an output Secret: the pod's name, the number of Secrets in the bundle, and when
// the container ended, in nanoseconds since 1970.
inline constexpr char kRunPodAnnotation[] = "skiff.dev/pod";
inline constexpr char kRunPartsAnnotation[] = "skiff.dev/parts";
inline constexpr char kRunEndedAnnotation[] = "skiff.dev/ended";

// The reasons with which a kubelet fails a pod of `run`.
inline constexpr char kRunTimeoutReason[] = "RunTimeout";
inline constexpr char kRunImageReason[] = "ImageUnavailable";
inline constexpr char kRunOutputLostReason[] = "OutputLost";
inline constexpr char kRunPodLostReason[] = "PodLost";

// The limits of one bundle.
inline constexpr int64_t kMaxRunBytes = 32 << 20;
inline constexpr size_t kMaxRunFiles = 10000;
inline constexpr int kMaxRunParts = 64;

struct BundleEntry {
  std::string path;  // Empty: standard input.
  std::string content;
  std::string error;  // If not empty, why this output has no content.
};

// Returns the data of the Secrets of a bundle.
std::vector<std::string> EncodeBundle(const std::vector<BundleEntry>& entries);
// Takes the data of all Secrets, joined. kDataLoss: it is not a whole bundle.
absl::StatusOr<std::vector<BundleEntry>> DecodeBundle(absl::string_view bundle);

std::string RunInputName(absl::string_view job_uid, int part);
std::string RunOutputName(absl::string_view pod_uid, int part);

bool IsRunPod(const metav1::ObjectMeta& pod);
// Returns the Job that controls the pod, or null.
const metav1::OwnerReference* JobOwnerOf(const metav1::ObjectMeta& pod);
// Returns the names of the Secrets with the pod's inputs, in order.
std::vector<std::string> RunInputNames(const metav1::ObjectMeta& pod);
// Returns the pod's output paths. kInvalidArgument: the annotation is malformed.
absl::StatusOr<std::vector<std::string>> RunOutputPaths(const metav1::ObjectMeta& pod);

}  // namespace skiff::client

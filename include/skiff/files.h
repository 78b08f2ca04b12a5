// Files of any size for Jobs and sandboxes. See docs/files.md.
//
//   auto data = cluster->UploadFile(Input::Path("train.bin"));
//   auto train = cluster->Run({.image = "trainer", .outputs = {"model.pt"},
//                              .inputs = {{"data", Input::Of(*data)}}});
//   auto test = cluster->Run({.image = "tester", .inputs = {{"model",
//   train->Output("model.pt")}}}); train->SaveOutputs("results");
//
// Threads: the structs are plain values. Callbacks run one at a time while the call that got them
// blocks, and must not close the cluster.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "skiff/types.h"

namespace skiff {

struct TransferProgress {
  int64_t bytes = 0;         // It goes back if a transfer has to begin again.
  int64_t total_bytes = -1;  // -1 while it is unknown, as for a stream.
};
// Is called at most every 100 ms, also while a transfer waits for a server, and once at the end of
// a transfer, with `bytes` equal to `total_bytes`. An error ends the call with that error.
using ProgressCallback = std::function<absl::Status(const TransferProgress&)>;

// Fills `buffer` with up to `size` bytes, and returns their number; 0 at the end.
using ReadCallback = std::function<absl::StatusOr<size_t>(char* buffer, size_t size)>;

// A file or directory tree that the cluster stores until DeleteUpload. Jobs and sandboxes that were
// created with it keep its content until they are deleted.
struct Upload {
  std::string name;  // Of the Secret that records it.
  std::string name_space = "default";
  std::string digest = {};  // "sha256:HEX" of the file, or of the tree's archive.
  int64_t size = 0;         // The bytes that it takes of the namespace's quota.
  bool is_directory = false;
};

struct UploadOptions {
  // Empty: one is generated. Repeating an upload under its name returns the same handle if the
  // content is the same, and is kAlreadyExists otherwise.
  std::string name = {};
  std::string name_space = "default";
  absl::Duration ttl = absl::InfiniteDuration();  // Deletes the upload after this long.
  ProgressCallback progress = {};
};

// Where the content of an input comes from.
struct Input {
  enum class Kind { kBytes, kPath, kStream, kUpload, kJobOutput };

  static Input Bytes(std::string content) { return {Kind::kBytes, std::move(content)}; }
  // A file or directory of the caller. A symbolic link at `path` itself is followed, and a FIFO
  // there is read as a stream.
  static Input Path(std::string path) { return {Kind::kPath, std::move(path)}; }
  static Input Stream(ReadCallback read) { return {Kind::kStream, "", std::move(read)}; }
  // Only the upload's name and namespace are used.
  static Input Of(const Upload& upload) {
    return {Kind::kUpload, "", nullptr, upload.name, upload.name_space};
  }

  Kind kind = Kind::kBytes;
  std::string text = {};        // The content, the caller's path, or the path of a Job's output.
  ReadCallback read = {};       // For kStream.
  std::string name = {};        // Of the upload or the Job.
  std::string name_space = {};  // Of the upload or the Job; it must be the consumer's.
};

// Reads one file from its beginning. One thread at a time may use it. It may outlive its cluster;
// Read is kUnavailable then.
class SKIFF_EXPORT FileReader {
 public:
  virtual ~FileReader() = default;

  virtual int64_t size() const = 0;  // -1 if it is unknown.
  // As ReadCallback. kDataLoss: the checksum is wrong, which the read of the last bytes reports.
  virtual absl::StatusOr<size_t> Read(char* buffer, size_t size) = 0;
};

struct SavedOutputs {
  int64_t files = 0;  // The regular files that were written,
  int64_t bytes = 0;  // and their size.
  // By path, why an output is absent or incomplete. Empty if the copy is whole.
  std::map<std::string, std::string> errors;
};

}  // namespace skiff

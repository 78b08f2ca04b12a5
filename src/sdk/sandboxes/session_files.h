// The files of a container, over a sandbox session. Errors name the operation and the path. After
// an error of Read or WriteFrom the session is not to be used again.
//
// Threads: one at a time.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "sdk/shim/session_stream.h"
#include "skiff/sandbox.h"

namespace skiff::sdk {

class SessionFiles {
 public:
  using Take = absl::FunctionRef<absl::Status(absl::string_view)>;

  // `user` is as in FileOptions.
  static absl::StatusOr<SessionFiles> Open(SessionStream stream, const std::string& user);

  absl::StatusOr<FileInfo> Stat(const std::string& path);
  absl::StatusOr<std::vector<FileInfo>> List(const std::string& path);
  // Takes the bytes off `*budget`. kResourceExhausted: there are more.
  absl::Status Read(const std::string& path, int64_t* budget, Take take);
  // Read in steps: BeginRead, and then ReadSome until it returns 0. `size` is not 0.
  absl::StatusOr<FileInfo> BeginRead(const std::string& path);
  absl::StatusOr<size_t> ReadSome(const std::string& path, char* buffer, size_t size);
  absl::Status WriteStream(const std::string& path, std::optional<uint32_t> mode,
                           const ReadCallback& read);
  absl::Status Write(const std::string& path, std::optional<uint32_t> mode, absl::string_view data);
  // Writes what can be read from `fd`, with its modification time. `*was_opened` tells whether the
  // file could be opened; if not, nothing was read and the session can still be used.
  absl::Status WriteFrom(const std::string& path, uint32_t mode, int fd, bool* was_opened);
  absl::Status MakeDirectory(const std::string& path, std::optional<uint32_t> mode);
  absl::Status MakeLink(const std::string& path, const std::string& target);
  absl::Status Remove(const std::string& path);

  int fd() const { return stream_.fd(); }

 private:
  explicit SessionFiles(SessionStream stream) : stream_(std::move(stream)) {}
  absl::StatusOr<std::vector<FileInfo>> Call(const SessionRequest& request);
  absl::Status ReadContent(const std::string& path, int64_t* budget, Take take);
  absl::Status WriteContent(const std::string& path, std::optional<uint32_t> mode,
                            absl::FunctionRef<absl::Status()> send,
                            std::optional<int64_t> modified = std::nullopt);
  absl::Status SendDescriptor(int fd);
  absl::Status SendPages(int fd, size_t size);

  SessionStream stream_;
  std::string buffer_;
  size_t unread_ = 0;  // Of the frame that ReadSome has begun.
};

}  // namespace skiff::sdk

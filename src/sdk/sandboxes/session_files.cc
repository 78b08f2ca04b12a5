#include "sdk/sandboxes/session_files.h"

#include <fcntl.h>
#include <sys/sendfile.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstring>

#include "absl/strings/str_split.h"
#include "base/host_call.h"
#include "base/status.h"

namespace skiff::sdk {
namespace {

constexpr size_t kFileBufferBytes = 256 << 10;  // Small enough to stay in the CPU's cache.
constexpr size_t kFileFrameBytes = 1 << 20;
constexpr size_t kMaxDirectoryEntries = 1'000'000;

absl::StatusOr<FileInfo> ParseFileEntry(const SessionFrame& frame) {
  const std::vector<std::string> parts = absl::StrSplit(frame.payload, absl::ByChar('\0'));
  if (frame.type != kFrameEntry || parts.size() < 3) return SessionBroken("unexpected response");
  SKIFF_ASSIGN_OR_RETURN(const std::vector<int64_t> numbers, ParseSessionNumbers(parts[0], 5));
  return FileInfo{parts[1],
                  static_cast<uint32_t>(numbers[0]),
                  numbers[1],
                  absl::FromUnixSeconds(numbers[2]),
                  static_cast<uint32_t>(numbers[3]),
                  static_cast<uint32_t>(numbers[4]),
                  parts[2]};
}

absl::Status AboutPath(absl::Status status, absl::string_view verb, const std::string& path) {
  return Annotate(std::move(status), absl::StrCat("cannot ", verb, " \"", path, "\""));
}

absl::StatusOr<SessionRequest> RequestWithMode(absl::string_view op, const std::string& path,
                                               std::optional<uint32_t> mode) {
  SessionRequest request(op);
  request.Add("path", path);
  if (mode > 07777U) return absl::InvalidArgumentError("the mode must be from 0 to 07777");
  if (mode) request.Add("mode", *mode);
  return request;
}

// sendfile(2) has no MSG_NOSIGNAL, and the host's handling of SIGPIPE is its own.
ssize_t SendfileWithoutSignal(int socket, int fd, size_t size) {
  const WithoutWriteSignals guard;
  return sendfile(socket, fd, nullptr, size);
}

}  // namespace

absl::StatusOr<SessionFiles> SessionFiles::Open(SessionStream stream, const std::string& user) {
  SKIFF_RETURN_IF_ERROR(stream.Send(SessionRequest("files").Add("user", user)));
  SKIFF_RETURN_IF_ERROR(stream.ReceiveOk().status());
  fcntl(stream.fd(), F_SETFL, O_NONBLOCK);  // For sendfile(2).
  return SessionFiles(std::move(stream));
}

absl::StatusOr<std::vector<FileInfo>> SessionFiles::Call(const SessionRequest& request) {
  SKIFF_RETURN_IF_ERROR(stream_.Send(request));
  std::vector<FileInfo> entries;
  while (entries.size() <= kMaxDirectoryEntries) {
    SKIFF_ASSIGN_OR_RETURN(const SessionFrame frame, stream_.Receive());
    if (frame.type == kFrameOk) return entries;
    SKIFF_ASSIGN_OR_RETURN(entries.emplace_back(), ParseFileEntry(frame));
  }
  return absl::ResourceExhaustedError(
      absl::StrCat("the directory has more than ", kMaxDirectoryEntries, " entries"));
}

absl::StatusOr<FileInfo> SessionFiles::Stat(const std::string& path) {
  auto entries = Call(SessionRequest("stat").Add("path", path));
  if (!entries.ok()) return AboutPath(entries.status(), "stat", path);
  if (entries->size() != 1) return SessionBroken("unexpected response");
  const std::string trimmed = path.substr(0, path.find_last_not_of('/') + 1);
  entries->front().name = trimmed.substr(trimmed.rfind('/') + 1);
  return entries->front();
}

absl::StatusOr<std::vector<FileInfo>> SessionFiles::List(const std::string& path) {
  auto entries = Call(SessionRequest("readdir").Add("path", path));
  if (!entries.ok()) return AboutPath(entries.status(), "list", path);
  std::sort(entries->begin(), entries->end(),
            [](const FileInfo& a, const FileInfo& b) { return a.name < b.name; });
  return entries;
}

absl::Status SessionFiles::ReadContent(const std::string& path, int64_t* budget, Take take) {
  const absl::Status too_large = SandboxErrno(
      EFBIG, absl::StrCat("it exceeds the ", *budget, " bytes that the size limit leaves"));
  SKIFF_RETURN_IF_ERROR(stream_.Send(SessionRequest("read").Add("path", path)));
  SKIFF_ASSIGN_OR_RETURN(const SessionFrame first, stream_.Receive());
  SKIFF_ASSIGN_OR_RETURN(const FileInfo info, ParseFileEntry(first));
  if (info.size > *budget) return too_large;
  while (true) {
    size_t left = 0;
    SKIFF_ASSIGN_OR_RETURN(const SessionFrame frame, stream_.Receive(&left));
    if (frame.type == kFrameOk) return absl::OkStatus();
    if (frame.type != kFrameData) return SessionBroken("unexpected response");
    if ((*budget -= static_cast<int64_t>(left)) < 0) return too_large;
    buffer_.resize(std::max(buffer_.size(), std::min(left, kFileBufferBytes)));
    for (size_t size = 0; left > 0; left -= size) {
      size = std::min(left, buffer_.size());
      SKIFF_RETURN_IF_ERROR(stream_.ReadPayload(buffer_.data(), size));
      SKIFF_RETURN_IF_ERROR(take({buffer_.data(), size}));
    }
  }
}

absl::Status SessionFiles::Read(const std::string& path, int64_t* budget, Take take) {
  return AboutPath(ReadContent(path, budget, take), "read", path);
}

absl::StatusOr<FileInfo> SessionFiles::BeginRead(const std::string& path) {
  SKIFF_RETURN_IF_ERROR(
      AboutPath(stream_.Send(SessionRequest("read").Add("path", path)), "read", path));
  const absl::StatusOr<SessionFrame> first = stream_.Receive();
  if (!first.ok()) return AboutPath(first.status(), "read", path);
  return ParseFileEntry(*first);
}

absl::StatusOr<size_t> SessionFiles::ReadSome(const std::string& path, char* buffer, size_t size) {
  while (unread_ == 0) {
    const absl::StatusOr<SessionFrame> frame = stream_.Receive(&unread_);
    if (!frame.ok()) return AboutPath(frame.status(), "read", path);
    if (frame->type == kFrameOk) return 0;
    if (frame->type != kFrameData) return SessionBroken("unexpected response");
  }
  size = std::min(size, unread_);
  SKIFF_RETURN_IF_ERROR(AboutPath(stream_.ReadPayload(buffer, size), "read", path));
  unread_ -= size;
  return size;
}

absl::Status SessionFiles::WriteContent(const std::string& path, std::optional<uint32_t> mode,
                                        absl::FunctionRef<absl::Status()> send,
                                        std::optional<int64_t> modified) {
  SKIFF_ASSIGN_OR_RETURN(SessionRequest request, RequestWithMode("write", path, mode));
  if (modified) request.Add("arg", *modified);
  SKIFF_RETURN_IF_ERROR(stream_.Send(request));
  SKIFF_RETURN_IF_ERROR(stream_.ReceiveOk().status());
  SKIFF_RETURN_IF_ERROR(send());
  SKIFF_RETURN_IF_ERROR(stream_.Send(kFrameDataEnd));
  return stream_.ReceiveOk().status();
}

absl::Status SessionFiles::Write(const std::string& path, std::optional<uint32_t> mode,
                                 absl::string_view data) {
  const auto send = [&]() -> absl::Status {
    for (size_t at = 0; at < data.size(); at += kFileFrameBytes) {
      SKIFF_RETURN_IF_ERROR(stream_.Send(kFrameData, data.substr(at, kFileFrameBytes)));
    }
    return absl::OkStatus();
  };
  return AboutPath(WriteContent(path, mode, send), "write", path);
}

absl::Status SessionFiles::WriteStream(const std::string& path, std::optional<uint32_t> mode,
                                       const ReadCallback& read) {
  const auto send = [&]() -> absl::Status {
    buffer_.resize(kFileBufferBytes);
    while (true) {
      SKIFF_ASSIGN_OR_RETURN(const size_t size, read(buffer_.data(), buffer_.size()));
      if (size == 0) return absl::OkStatus();
      SKIFF_RETURN_IF_ERROR(stream_.Send(kFrameData, absl::string_view(buffer_).substr(0, size)));
    }
  };
  return AboutPath(WriteContent(path, mode, send), "write", path);
}

absl::Status SessionFiles::SendPages(int fd, size_t size) {
  SKIFF_RETURN_IF_ERROR(stream_.SendHeader(kFrameData, size));
  while (size > 0) {
    const ssize_t n = SendfileWithoutSignal(stream_.fd(), fd, size);
    if (n > 0) {
      size -= static_cast<size_t>(n);
    } else if (n == 0) {
      return SandboxErrno(ESTALE, "the local file shrank during the copy");
    } else if (errno == EAGAIN) {
      SKIFF_RETURN_IF_ERROR(stream_.AwaitWritable());
    } else if (errno == EPIPE || errno == ECONNRESET) {
      return SessionBroken("it was closed");
    } else if (errno != EINTR) {
      return ErrnoStatus(errno, "read the local file");
    }
  }
  return absl::OkStatus();
}

absl::Status SessionFiles::SendDescriptor(int fd) {
  struct stat info {};
  fstat(fd, &info);
  for (auto left = static_cast<size_t>(info.st_size); left >= kFileFrameBytes;) {
    SKIFF_RETURN_IF_ERROR(SendPages(fd, kFileFrameBytes));
    left -= kFileFrameBytes;
  }
  // Pipes and the files of /proc do not know their size.
  buffer_.resize(kFileBufferBytes);
  for (ssize_t n; (n = TEMP_FAILURE_RETRY(read(fd, buffer_.data(), buffer_.size()))) != 0;) {
    if (n < 0) return ErrnoStatus(errno, "read the local file");
    SKIFF_RETURN_IF_ERROR(stream_.Send(kFrameData, {buffer_.data(), static_cast<size_t>(n)}));
  }
  return absl::OkStatus();
}

absl::Status SessionFiles::WriteFrom(const std::string& path, uint32_t mode, int fd,
                                     bool* was_opened) {
  struct stat info {};
  std::optional<int64_t> modified;
  if (fstat(fd, &info) == 0 && S_ISREG(info.st_mode)) modified = info.st_mtime;
  *was_opened = false;
  const auto send = [&] {
    *was_opened = true;
    return SendDescriptor(fd);
  };
  return AboutPath(WriteContent(path, mode, send, modified), "write", path);
}

absl::Status SessionFiles::MakeDirectory(const std::string& path, std::optional<uint32_t> mode) {
  const auto request = RequestWithMode("mkdir", path, mode);
  return AboutPath(request.ok() ? Call(*request).status() : request.status(), "create", path);
}

absl::Status SessionFiles::MakeLink(const std::string& path, const std::string& target) {
  return AboutPath(Call(SessionRequest("symlink").Add("path", path).Add("target", target)).status(),
                   "create", path);
}

absl::Status SessionFiles::Remove(const std::string& path) {
  return AboutPath(Call(SessionRequest("remove").Add("path", path)).status(), "remove", path);
}

}  // namespace skiff::sdk

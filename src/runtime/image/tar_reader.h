// Reads a tar stream that may be compressed. Decompression and hashing run on a thread of their
// own, beside the caller's work on the entries.
//
// Threads: any; blocks.
#pragma once

#include <functional>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "runtime/image/byte_stream.h"

struct archive;
struct archive_entry;

namespace skiff::runtime {

// Is told how many decompressed bytes have been read so far. An error ends the reading.
using TarProgress = std::function<absl::Status(int64_t total_bytes)>;

// Calls `visit` for each entry and returns the digest of the decompressed stream. `progress` may be
// empty. kInvalidArgument: the stream is not a whole tar archive.
absl::StatusOr<std::string> ReadTar(
    const ByteSource& source, const TarProgress& progress,
    absl::FunctionRef<absl::Status(archive* reader, archive_entry* entry)> visit);

// Writes the content of the current entry to the empty file `fd`; holes stay holes.
absl::Status WriteTarContent(archive* reader, archive_entry* entry, int fd);

// "./usr//bin/" -> "usr/bin". kInvalidArgument for a name that would leave the root.
absl::StatusOr<std::string> CleanTarName(const char* name);

}  // namespace skiff::runtime

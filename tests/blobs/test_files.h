// What the tests of blobs share: files, archives in memory, and waiting for a sweep.
#pragma once

#include <catch2/catch.hpp>
#include <filesystem>
#include <fstream>
#include <string>

#include "absl/functional/function_ref.h"
#include "base/rng.h"
#include "blobs/archive.h"
#include "blobs/blob_readers.h"
#include "http/client.h"

namespace skiff::blobs {

inline void PutFile(const std::filesystem::path& path, const std::string& content) {
  std::filesystem::create_directories(path.parent_path());
  std::ofstream(path) << content;
}

inline std::string RandomContent(size_t size, uint64_t seed) {
  Rng rng(seed);
  std::string content(size, '\0');
  for (char& each : content) each = static_cast<char>(rng.Next());
  return content;
}

inline ByteSink SinkTo(std::string* out) {
  return [out](absl::string_view data) {
    out->append(data.data(), data.size());
    return absl::OkStatus();
  };
}

inline std::string ContentOf(BlobReader* blob) {
  std::string content;
  REQUIRE(CopyBlob(blob, "", SinkTo(&content)) == absl::OkStatus());
  return content;
}

inline std::string ContentOf(const std::string& path) {
  const auto file = ReadFile(path);
  REQUIRE(file.status() == absl::OkStatus());
  return ContentOf(file->get());
}

// The regular files below a directory that another thread may be changing.
inline int CountFiles(const std::filesystem::path& dir) {
  std::error_code error;
  int count = 0;
  for (std::filesystem::recursive_directory_iterator entry(dir, error), end; !error && entry != end;
       entry.increment(error)) {
    if (entry->is_regular_file(error)) ++count;
  }
  return error && std::filesystem::exists(dir) ? -1 : count;
}

inline bool Eventually(absl::FunctionRef<bool()> holds) {
  for (int tries = 0; tries < 6000 && !holds(); ++tries) {
    http::Cancellation().Sleep(absl::Milliseconds(5));
  }
  return holds();
}

}  // namespace skiff::blobs

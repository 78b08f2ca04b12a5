#include "blobs/output_listing.h"

#include <simdjson.h>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "blobs/archive.h"

namespace skiff::blobs {

absl::StatusOr<std::vector<client::BundleEntry>> LoadOutputs(BlobReader* archive) {
  constexpr char kRemedy[] = "; save the outputs to a directory, or open the file";
  ArchiveReader reader(archive);
  std::vector<client::BundleEntry> entries;
  std::string top_level;
  int64_t bytes = 0;
  bool cut_short = false;
  while (true) {
    SKIFF_ASSIGN_OR_RETURN(std::optional<ArchiveEntry> entry, reader.Next());
    if (!entry) return entries;
    if (entry->type == EntryType::kEnd) continue;
    if (entry->depth == 0) {
      top_level = entry->path;
      cut_short = false;
    }
    if (cut_short || entry->type == EntryType::kDirectory) continue;
    // Each of the paths that the caller named is still looked at.
    if (entries.size() >= client::kMaxRunFiles && entry->depth > 0) {
      cut_short = true;
      entries.push_back({top_level, "",
                         absl::StrCat("it is incomplete here: the outputs have more than ",
                                      client::kMaxRunFiles, " files", kRemedy)});
      continue;
    }
    client::BundleEntry& loaded = entries.emplace_back();
    loaded.path = std::move(entry->path);
    if (entry->type == EntryType::kError) {
      loaded.error = std::move(entry->text);
    } else if (!simdjson::validate_utf8(loaded.path)) {
      loaded.error = "its name is not UTF-8";
    } else if (entry->type == EntryType::kLink) {
      loaded.error = "it is a symbolic link";
    } else if (entry->size > client::kMaxRunBytes - bytes) {
      loaded.error =
          absl::StrCat("it was not loaded: its ", entry->size, " bytes take the outputs beyond ",
                       client::kMaxRunBytes >> 20, " MiB", kRemedy);
    } else {
      SKIFF_ASSIGN_OR_RETURN(loaded.content, reader.ReadWholeFile());
      bytes += entry->size;
    }
  }
}

}  // namespace skiff::blobs

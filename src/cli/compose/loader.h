// Loads Compose files into one document. Each YAML document is interpolated, gets the files of its
// `include` and the bases of its `extends`, and is then merged over those before it.
//
// Threads: one at a time; it blocks on the disk.
#pragma once

#include <filesystem>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/compose/documents.h"
#include "cli/compose/variables.h"

namespace skiff::cli::compose {

struct ComposeFile {
  std::string path;
  std::vector<Document> documents;
};

absl::StatusOr<ComposeFile> ReadComposeFile(const std::string& path, Inputs* inputs);

// One for a project, and one for each entry of an `include`, which has its own directory and
// variables.
class Loader {
 public:
  // `variables` and `inputs` outlive the loader.
  Loader(std::filesystem::path directory, const Variables& variables, Inputs* inputs)
      : directory_(std::move(directory)), variables_(variables), inputs_(inputs) {}

  absl::StatusOr<api::JsonValue> Load(std::vector<ComposeFile> files);

 private:
  class ServiceSet;
  class Imports;

  absl::Status AddDocument(const std::string& path, Document document, api::JsonValue* model);
  absl::Status Prepare(const std::filesystem::path& directory, Document* document);
  absl::Status Include(const api::JsonValue& entry, Imports* imports);
  absl::StatusOr<Variables> IncludedVariables(const api::JsonValue& entry,
                                              const std::filesystem::path& directory);
  absl::Status Extend(ServiceSet& services, const std::string& name, int depth);
  absl::StatusOr<ServiceSet*> ExtendedFile(const std::string& path);

  const std::filesystem::path directory_;
  const Variables& variables_;
  Inputs* const inputs_;
  std::vector<std::string> including_;  // The files whose `include` has led here.
  std::map<std::string, std::shared_ptr<ServiceSet>> extended_files_;  // By path.
};

}  // namespace skiff::cli::compose

#include "cli/compose/project.h"

#include <unistd.h>

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/status.h"
#include "cli/compose/loader.h"
#include "cli/compose/long_forms.h"

namespace skiff::cli::compose {
namespace {

namespace fs = std::filesystem;

std::string VariableOf(const Project& project, const char* name) {
  const auto found = project.variables.find(name);
  return found == project.variables.end() ? "" : found->second;
}

std::vector<std::string> ListVariable(const Project& project, const char* name,
                                      const std::string& separator) {
  std::vector<std::string> out;
  const std::string text = VariableOf(project, name);
  for (const absl::string_view part : absl::StrSplit(text, separator, absl::SkipWhitespace())) {
    out.emplace_back(absl::StripAsciiWhitespace(part));
  }
  return out;
}

// Returns the first of `names` that exists, or "".
std::string FirstFileIn(const fs::path& directory, std::initializer_list<const char*> names,
                        Inputs* inputs) {
  std::string out;
  for (const char* name : names) {
    std::error_code error;
    if (!fs::exists(directory / name, error)) continue;
    if (!out.empty()) inputs->Warn(absl::StrCat(name, " is ignored, because ", out, " exists"));
    if (out.empty()) out = directory / name;
  }
  return out;
}

absl::StatusOr<std::vector<std::string>> FindComposeFiles(const fs::path& start,
                                                          const Project& project, Inputs* inputs) {
  const std::string separator = VariableOf(project, "COMPOSE_PATH_SEPARATOR");
  std::vector<std::string> out =
      ListVariable(project, "COMPOSE_FILE", separator.empty() ? ":" : separator);
  for (fs::path directory = start; out.empty(); directory = directory.parent_path()) {
    const std::string base = FirstFileIn(
        directory, {"compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"},
        inputs);
    if (!base.empty()) {
      out = {base, FirstFileIn(directory,
                               {"compose.override.yml", "compose.override.yaml",
                                "docker-compose.override.yml", "docker-compose.override.yaml"},
                               inputs)};
      std::erase(out, "");
    } else if (!directory.has_relative_path()) {
      return absl::NotFoundError(
          "there is no compose.yaml in this directory or above it: name the file with -f");
    }
  }
  return out;
}

// Variables that are set already keep their values.
absl::Status AddEnvFiles(const std::vector<std::string>& named, const fs::path& directory,
                         Inputs* inputs, Project* project) {
  Variables from_files;
  for (const std::string& path : named) {
    SKIFF_RETURN_IF_ERROR(ReadEnvFile(path, {&project->variables}, inputs, &from_files));
  }
  if (named.empty() && !project->HasFlag("COMPOSE_DISABLE_ENV_FILE")) {
    SKIFF_RETURN_IF_ERROR(ReadDefaultEnvFile(directory, project->variables, inputs, &from_files));
  }
  project->variables.merge(from_files);
  return absl::OkStatus();
}

// Without -f, the .env of the working directory may choose the files. That of the project's
// directory is read after it.
absl::StatusOr<std::vector<std::string>> LocateProject(const ProjectOptions& options,
                                                       Inputs* inputs, Project* project) {
  std::error_code error;
  const fs::path here = fs::current_path(error);
  if (error) return ErrnoStatus(error.value(), "the working directory");
  const auto absolute = [&here](const std::string& path) { return HostPath(here, {}, path); };
  std::vector<std::string> files = options.files;
  const auto directory = [&]() -> fs::path {
    if (!options.directory.empty()) return absolute(options.directory);
    const auto first = absl::c_find_if(files, [](const std::string& file) { return file != "-"; });
    return first == files.end() ? here : fs::path(absolute(*first)).parent_path();
  };
  const std::vector<std::string> env_files = options.env_files.empty()
                                                 ? ListVariable(*project, "COMPOSE_ENV_FILES", ",")
                                                 : options.env_files;
  const fs::path start = directory();
  SKIFF_RETURN_IF_ERROR(AddEnvFiles(env_files, start, inputs, project));
  if (files.empty()) {
    SKIFF_ASSIGN_OR_RETURN(files, FindComposeFiles(start, *project, inputs));
  }
  project->directory = directory();
  if (env_files.empty() && project->directory != start) {
    SKIFF_RETURN_IF_ERROR(AddEnvFiles({}, project->directory, inputs, project));
  }
  for (std::string& file : files) file = file == "-" ? file : absolute(file);
  return files;
}

// The name is settled before the files are interpolated, because they may refer to it.
absl::Status NameProject(const ProjectOptions& options, const std::vector<ComposeFile>& files,
                         Inputs* inputs, Project* project) {
  std::string written;
  for (const ComposeFile& file : files) {
    for (const Document& document : file.documents) {
      if (!document.value.TextOf("name").empty()) written = document.value.TextOf("name");
    }
  }
  std::string& name = project->name;
  name = options.name.empty() ? VariableOf(*project, "COMPOSE_PROJECT_NAME") : options.name;
  if (name.empty()) {
    project->variables["COMPOSE_PROJECT_NAME"] = project->directory.filename();
    const auto interpolated = Interpolate(written, {&project->variables}, inputs);
    SKIFF_RETURN_IF_ERROR(Annotate(interpolated.status(), "name"));
    name = interpolated->empty() ? project->directory.filename().string() : *interpolated;
  }
  if (absl::c_none_of(name, absl::ascii_isalnum)) {
    return absl::InvalidArgumentError(absl::StrCat(
        "the project name \"", name, "\" has no ASCII letter or digit: give one with -p"));
  }
  constexpr size_t kMaxNameBytes = 255;
  if (name.size() > kMaxNameBytes) {
    return absl::InvalidArgumentError("the project name exceeds the limit of 255 bytes");
  }
  std::string normal = absl::AsciiStrToLower(name);
  std::erase_if(normal, [](char c) { return !absl::ascii_isalnum(c) && c != '_' && c != '-'; });
  project->variables["COMPOSE_PROJECT_NAME"] = normal.substr(normal.find_first_not_of("_-"));
  return absl::OkStatus();
}

}  // namespace

bool Project::Enables(const api::JsonValue& service) const {
  const api::JsonValue* own = service.Find("profiles");
  if (own == nullptr || profiles.contains("*")) return true;
  if (own->is_string()) return profiles.contains(own->text());
  return own->items().empty() || absl::c_any_of(own->items(), [this](const api::JsonValue& one) {
           return profiles.contains(one.text());
         });
}

bool Project::HasFlag(const char* variable) const {
  bool out = false;
  return absl::SimpleAtob(VariableOf(*this, variable), &out) && out;
}

absl::StatusOr<Project> LoadProject(const ProjectOptions& options) {
  Project project;
  project.reader = options.reader;
  project.variables = options.environment.value_or(Variables());
  for (char** entry = environ; !options.environment && *entry != nullptr; ++entry) {
    project.variables.insert(absl::StrSplit(*entry, absl::MaxSplits('=', 1)));
  }
  Inputs inputs(options.reader);
  SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> paths,
                         LocateProject(options, &inputs, &project));
  project.first_file = paths[0];
  std::vector<ComposeFile> files;
  for (const std::string& path : paths) {
    SKIFF_ASSIGN_OR_RETURN(files.emplace_back(), ReadComposeFile(path, &inputs));
  }
  SKIFF_RETURN_IF_ERROR(NameProject(options, files, &inputs, &project));
  SKIFF_ASSIGN_OR_RETURN(
      project.document,
      Loader(project.directory, project.variables, &inputs).Load(std::move(files)));
  SKIFF_RETURN_IF_ERROR(inputs.Count(0, 0));
  const std::vector<std::string> profiles =
      options.profiles.empty() ? ListVariable(project, "COMPOSE_PROFILES", ",") : options.profiles;
  project.profiles.insert(profiles.begin(), profiles.end());
  project.warnings = inputs.warnings();
  return project;
}

}  // namespace skiff::cli::compose

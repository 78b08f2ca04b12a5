#include "cli/compose/project.h"

#include <unistd.h>
#include <yaml.h>

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/cleanup/cleanup.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/read_file.h"
#include "base/status.h"

namespace skiff::cli::compose {
namespace {

using api::JsonValue;
namespace fs = std::filesystem;

constexpr int kMaxNodes = 200'000;  // After aliases are expanded.

// Compose files are YAML 1.2, so the API's reader, in which `no` is false, does not fit.
class YamlConverter {
 public:
  explicit YamlConverter(yaml_document_t* document) : document_(document) {}

  absl::StatusOr<JsonValue> Convert(int index, int depth) {
    const yaml_node_t& node = *yaml_document_get_node(document_, index);
    if (++nodes_ > kMaxNodes || depth > api::kMaxNesting) {
      return absl::InvalidArgumentError("its aliases expand without end, or to too much");
    }
    const absl::string_view tag = reinterpret_cast<const char*>(node.tag);
    if (absl::StartsWith(tag, "!")) {
      return absl::InvalidArgumentError(
          absl::StrCat("line ", node.start_mark.line + 1, ": the tag ", tag, " is not supported"));
    }
    if (node.type == YAML_MAPPING_NODE) return ConvertMapping(node, depth);
    if (node.type == YAML_SEQUENCE_NODE) {
      JsonValue out = JsonValue::Array();
      for (const auto* at = node.data.sequence.items.start; at != node.data.sequence.items.top;) {
        SKIFF_ASSIGN_OR_RETURN(out.items().emplace_back(), Convert(*at++, depth + 1));
      }
      return out;
    }
    const absl::string_view text(reinterpret_cast<const char*>(node.data.scalar.value),
                                 node.data.scalar.length);
    const bool null = text.empty() || text == "~" || absl::EqualsIgnoreCase(text, "null");
    if (null && node.data.scalar.style == YAML_PLAIN_SCALAR_STYLE) return JsonValue();
    return JsonValue::String(text);
  }

 private:
  absl::StatusOr<JsonValue> ConvertMapping(const yaml_node_t& node, int depth) {
    JsonValue out = JsonValue::Object();
    std::vector<JsonValue> merged;
    for (const auto* at = node.data.mapping.pairs.start; at != node.data.mapping.pairs.top; ++at) {
      SKIFF_ASSIGN_OR_RETURN(const JsonValue key, Convert(at->key, depth + 1));
      SKIFF_ASSIGN_OR_RETURN(JsonValue value, Convert(at->value, depth + 1));
      if (out.Find(key.text()) != nullptr) {
        const size_t line = yaml_document_get_node(document_, at->key)->start_mark.line + 1;
        return absl::InvalidArgumentError(
            absl::StrCat("line ", line, ": the key \"", key.text(), "\" is repeated"));
      }
      if (key.text() != "<<") {
        out.entries().emplace_back(key.text(), std::move(value));
      } else if (value.is_array()) {
        merged.insert(merged.end(), value.items().begin(), value.items().end());
      } else {
        merged.push_back(std::move(value));
      }
    }
    for (const JsonValue& base : merged) {
      for (const auto& entry : base.entries()) {
        if (out.Find(entry.first) == nullptr) out.entries().push_back(entry);
      }
    }
    return out;
  }

  yaml_document_t* const document_;
  int nodes_ = 0;
};

absl::StatusOr<JsonValue> ParseYaml(const std::string& text) {
  yaml_parser_t parser;
  SKIFF_CHECK(yaml_parser_initialize(&parser) == 1);
  const absl::Cleanup free_parser = [&parser] { yaml_parser_delete(&parser); };
  yaml_parser_set_input_string(&parser, reinterpret_cast<const unsigned char*>(text.data()),
                               text.size());
  yaml_document_t document;
  if (yaml_parser_load(&parser, &document) != 1) {
    return absl::InvalidArgumentError(
        absl::StrCat("line ", parser.problem_mark.line + 1, ": ",
                     parser.problem != nullptr ? parser.problem : "it is not YAML"));
  }
  const absl::Cleanup free_document = [&document] { yaml_document_delete(&document); };
  const yaml_node_t* root = yaml_document_get_root_node(&document);
  if (root == nullptr || root->type != YAML_MAPPING_NODE) {
    return absl::InvalidArgumentError("expected a mapping with `services`");
  }
  return YamlConverter(&document).Convert(1, 0);
}

absl::Status InterpolateAll(JsonValue* value, const std::string& path, Project* project) {
  if (value->is_string()) {
    const auto text = Interpolate(value->text(), project->variables, &project->unset_variables);
    SKIFF_RETURN_IF_ERROR(Annotate(text.status(), path));
    *value = JsonValue::String(*text);
  }
  for (JsonValue& item : value->items()) {
    SKIFF_RETURN_IF_ERROR(InterpolateAll(&item, path, project));
  }
  for (auto& [key, member] : value->entries()) {
    SKIFF_RETURN_IF_ERROR(
        InterpolateAll(&member, path.empty() ? key : absl::StrCat(path, ".", key), project));
  }
  return absl::OkStatus();
}

// Turns a list of "NAME=VALUE" or "NAME" into a mapping.
void ListToMapping(JsonValue* parent, absl::string_view key) {
  JsonValue* list = parent == nullptr ? nullptr : parent->Find(key);
  if (list == nullptr || !list->is_array()) return;
  JsonValue out = JsonValue::Object();
  for (const JsonValue& item : list->items()) {
    if (!item.is_string()) return;  // The conversion reports it.
    const size_t equals = item.text().find('=');
    out.Member(item.text().substr(0, equals)) =
        equals == std::string::npos ? JsonValue()
                                    : JsonValue::String(item.text().substr(equals + 1));
  }
  *list = std::move(out);
}

void NormalizeServices(JsonValue* document) {
  JsonValue* services = document->Find("services");
  if (services == nullptr) return;
  for (auto& [name, service] : services->entries()) {
    for (const char* key : {"environment", "labels", "sysctls", "networks", "depends_on"}) {
      ListToMapping(&service, key);
    }
    JsonValue* build = service.Find("build");
    ListToMapping(build, "args");
    if (build == nullptr || !build->is_string()) continue;
    const JsonValue context = std::exchange(*build, JsonValue::Object());
    build->Member("context") = context;
  }
}

// Mappings merge and lists grow, except for commands.
void Merge(const JsonValue& from, JsonValue* into) {
  for (const auto& [key, value] : from.entries()) {
    JsonValue& old = into->Member(key);
    const bool is_command = key == "command" || key == "entrypoint" || key == "test";
    if (old.is_object() && (value.is_object() || value.is_null())) {
      Merge(value, &old);
    } else if (old.is_array() && value.is_array() && !is_command) {
      for (const JsonValue& item : value.items()) {
        if (!absl::c_linear_search(old.items(), item)) old.items().push_back(item);
      }
    } else {
      old = value;
    }
  }
}

absl::StatusOr<std::vector<std::string>> FindComposeFiles() {
  std::error_code error;
  for (fs::path directory = fs::current_path(error);; directory = directory.parent_path()) {
    for (const char* name :
         {"compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"}) {
      if (!fs::exists(directory / name, error)) continue;
      std::vector<std::string> out = {directory / name};
      for (const char* extension : {".override.yaml", ".override.yml"}) {
        const fs::path override = (directory / name).replace_extension(extension);
        if (fs::exists(override, error)) out.push_back(override);
      }
      return out;
    }
    if (!directory.has_relative_path()) break;
  }
  return absl::NotFoundError(
      "there is no compose.yaml in this directory or above it: name the file with -f");
}

absl::Status LoadVariables(const ProjectOptions& options, Project* project) {
  for (char** entry = environ; *entry != nullptr; ++entry) {
    project->variables.insert(absl::StrSplit(*entry, absl::MaxSplits('=', 1)));
  }
  Variables from_files;
  const bool named = !options.env_files.empty();
  const std::vector<std::string> usual = {project->directory / ".env"};
  for (const std::string& path : named ? options.env_files : usual) {
    std::error_code error;
    if (!named && !fs::is_regular_file(path, error)) continue;  // It may be a Python environment.
    SKIFF_RETURN_IF_ERROR(
        ReadEnvFile(path, project->variables, &from_files, &project->unset_variables));
  }
  project->variables.merge(from_files);
  return absl::OkStatus();
}

absl::Status AddFile(const std::string& path, Project* project) {
  SKIFF_ASSIGN_OR_RETURN(const std::string text,
                         ReadFileContents(path == "-" ? "/dev/stdin" : path));
  absl::StatusOr<JsonValue> document = ParseYaml(text);
  SKIFF_RETURN_IF_ERROR(Annotate(document.status(), path));
  SKIFF_RETURN_IF_ERROR(Annotate(InterpolateAll(&*document, "", project), path));
  NormalizeServices(&*document);
  Merge(*document, &project->document);
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<Project> LoadProject(const ProjectOptions& options) {
  std::vector<std::string> files = options.files;
  if (files.empty()) {
    SKIFF_ASSIGN_OR_RETURN(files, FindComposeFiles());
  }
  Project project;
  std::error_code error;
  project.directory = fs::absolute(files[0], error).lexically_normal().parent_path();
  SKIFF_RETURN_IF_ERROR(LoadVariables(options, &project));
  const auto variable = [&project](const char* name) {
    return project.variables.contains(name) ? project.variables.at(name) : "";
  };
  project.name = options.name.empty() ? variable("COMPOSE_PROJECT_NAME") : options.name;
  project.variables["COMPOSE_PROJECT_NAME"] =
      project.name.empty() ? project.directory.filename().string() : project.name;
  project.document = JsonValue::Object();
  for (const std::string& path : files) SKIFF_RETURN_IF_ERROR(AddFile(path, &project));
  if (project.name.empty()) project.name = project.document.TextOf("name");
  if (project.name.empty()) project.name = variable("COMPOSE_PROJECT_NAME");
  if (absl::c_none_of(project.name, absl::ascii_isalnum)) {
    return absl::InvalidArgumentError(absl::StrCat(
        "the project name \"", project.name, "\" has no ASCII letter or digit: give one with -p"));
  }
  project.profiles = options.profiles;
  if (project.profiles.empty()) {
    project.profiles = absl::StrSplit(variable("COMPOSE_PROFILES"), ',', absl::SkipEmpty());
  }
  return project;
}

}  // namespace skiff::cli::compose

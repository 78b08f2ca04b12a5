#include "capi/run_options.h"

#include <map>
#include <optional>
#include <variant>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/json_value.h"
#include "base/status.h"
#include "capi/internal.h"
#include "sdk/egress/egress_options.h"

namespace skiff::capi {
namespace {

using TextMap = std::map<std::string, std::string>;
using RunField = std::variant<std::string*, int*, bool*, absl::Duration*, TextMap*,
                              std::vector<std::string>*, std::optional<Egress>*>;

std::vector<std::pair<absl::string_view, RunField>> RunFields(RunOptions* run) {
  return {{"env", &run->env},
          {"cpu", &run->cpu},
          {"memory", &run->memory},
          {"timeoutMs", &run->timeout},
          {"name", &run->name},
          {"annotations", &run->annotations},
          {"outputs", &run->outputs},
          {"workdir", &run->workdir},
          {"user", &run->user},
          {"labels", &run->labels},
          {"volumes", &run->volumes},
          {"secrets", &run->secrets},
          {"pullSecrets", &run->pull_secrets},
          {"gpus", &run->gpus},
          {"gpuResource", &run->gpu_resource},
          {"disk", &run->disk},
          {"pids", &run->pids},
          {"runTimeoutMs", &run->run_timeout},
          {"retries", &run->retries},
          {"ttlMs", &run->ttl},
          {"network", &run->egress},
          {"userNamespace", &run->user_namespace},
          {"strict", &run->strict},
          {"queue", &run->queue},
          {"priority", &run->priority},
          {"queueUser", &run->queue_user}};
}

// Each overload returns whether the value has the field's type.
struct RunFieldReader {
  const api::JsonValue& value;
  absl::Status* cause;  // May get the reason for a false result.

  bool IsNumber() const { return value.type() == api::JsonValue::Type::kNumber; }
  bool operator()(std::string* out) const {
    *out = value.text();
    return IsNumber() || value.is_string();
  }
  bool operator()(int* out) const { return IsNumber() && absl::SimpleAtoi(value.text(), out); }
  bool operator()(bool* out) const {
    *out = value.boolean();
    return value.type() == api::JsonValue::Type::kBool;
  }
  bool operator()(absl::Duration* out) const {
    double milliseconds = 0;
    if (!IsNumber() || !absl::SimpleAtod(value.text(), &milliseconds)) return false;
    *out = absl::Milliseconds(milliseconds);
    return true;
  }
  bool operator()(TextMap* out) const {
    for (const auto& [name, text] : value.entries()) {
      if (!text.is_string()) return false;
      (*out)[name] = text.text();
    }
    return value.is_object();
  }
  bool operator()(std::vector<std::string>* out) const {
    for (const api::JsonValue& text : value.items()) {
      if (!text.is_string()) return false;
      out->push_back(text.text());
    }
    return value.is_array();
  }
  bool operator()(std::optional<Egress>* out) const {
    const absl::StatusOr<Egress> egress = sdk::ParseEgress(value);
    if (egress.ok()) *out = *egress;
    *cause = egress.status();
    return egress.ok();
  }
};

absl::Status ReadRunOptions(const std::string& json, RunOptions* out) {
  if (json.empty()) return absl::OkStatus();
  const auto options = api::JsonValue::Parse(json);
  if (!options.ok()) return Annotate(options.status(), "the argument `options`");
  if (!options->is_object()) {
    return absl::InvalidArgumentError("the argument `options` must be a JSON object");
  }
  const auto fields = RunFields(out);
  for (const auto& [key, value] : options->entries()) {
    auto field = fields.begin();
    while (field != fields.end() && field->first != key) ++field;
    absl::Status cause;
    if (field != fields.end() && std::visit(RunFieldReader{value, &cause}, field->second)) continue;
    if (!cause.ok()) return Annotate(cause, absl::StrCat("the argument `options`: \"", key, "\""));
    const auto name = [](std::string* text, const auto& each) {
      absl::StrAppend(text, each.first);
    };
    return absl::InvalidArgumentError(
        absl::StrCat("the argument `options`: \"", key, "\" ",
                     field != fields.end() ? "has the wrong type or is out of range"
                                           : "is not one of " + absl::StrJoin(fields, ", ", name)));
  }
  return absl::OkStatus();
}

absl::Status ReadRunInput(const skiff_input& input, RunOptions* out) {
  SKIFF_RETURN_IF_ERROR(Check({OptionalText("inputs[].path", input.path)}));
  std::string content;
  if (input.size > 0) {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("inputs[].data", input.data)}));
    content.assign(static_cast<const char*>(input.data), input.size);
  }
  const bool is_new = input.path == nullptr
                          ? !std::exchange(out->stdin_data, std::move(content)).has_value()
                          : out->files.emplace(input.path, std::move(content)).second;
  if (is_new) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      "the argument `inputs` has ", input.path == nullptr ? "stdin" : input.path, " twice"));
}

}  // namespace

absl::StatusOr<std::vector<std::string>> CommandWords(const char* const* command) {
  std::vector<std::string> words;
  for (; command != nullptr && *command != nullptr; ++command) {
    SKIFF_RETURN_IF_ERROR(Check({Text("command", *command)}));
    words.emplace_back(*command);
  }
  return words;
}

absl::StatusOr<RunOptions> ReadRunArguments(const char* image, const char* const* command,
                                            const char* options, const skiff_input* inputs,
                                            size_t input_count) {
  SKIFF_RETURN_IF_ERROR(Check({OptionalText("image", image), OptionalText("options", options)}));
  if (input_count > 0) SKIFF_RETURN_IF_ERROR(Check({Pointer("inputs", inputs)}));
  RunOptions run;
  run.image = OrEmpty(image);
  SKIFF_ASSIGN_OR_RETURN(run.command, CommandWords(command));
  SKIFF_RETURN_IF_ERROR(ReadRunOptions(OrEmpty(options), &run));
  for (size_t i = 0; i < input_count; ++i) SKIFF_RETURN_IF_ERROR(ReadRunInput(inputs[i], &run));
  return run;
}

}  // namespace skiff::capi

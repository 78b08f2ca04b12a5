#include "apiserver/http/options.h"

#include <algorithm>
#include <optional>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "api/json_value.h"
#include "api/time.h"
#include "apiserver/http/field_owner.h"
#include "base/status.h"

namespace skiff::apiserver::http {
namespace {

using OptionErrors = std::vector<api::FieldError>;

absl::Status InvalidOptions(absl::string_view kind, const OptionErrors& errors) {
  if (errors.empty()) return absl::OkStatus();
  api::ResourceInfo resource{};
  resource.group = "meta.k8s.io";
  resource.kind = kind;
  return api::Invalid(resource, "", errors);
}

void Forbid(absl::string_view option, absl::string_view why, OptionErrors* errors) {
  errors->push_back({api::FieldError::Kind::kForbidden, std::string(option), "", std::string(why)});
}

// `value`: in JSON.
void NotSupported(absl::string_view option, std::string value,
                  std::initializer_list<absl::string_view> supported, OptionErrors* errors) {
  const auto quote = [](std::string* out, absl::string_view one) { *out += api::JsonString(one); };
  errors->push_back({api::FieldError::Kind::kNotSupported, std::string(option), std::move(value),
                     absl::StrCat("supported values: ", absl::StrJoin(supported, ", ", quote))});
}

// Empty if the query does not have it.
absl::StatusOr<std::optional<int64_t>> ReadInteger(const Request& request, absl::string_view name) {
  const absl::string_view text = request.Query(name);
  int64_t value = 0;
  if (text.empty()) return std::nullopt;
  if (absl::SimpleAtoi(text, &value)) return value;
  return api::BadRequest(
      absl::StrCat(name, ": Invalid value: ", api::JsonString(text), ": must be a number"));
}

void CheckDryRun(const std::vector<std::string>& values, OptionErrors* errors) {
  if (std::all_of(values.begin(), values.end(), [](const auto& one) { return one == "All"; })) {
    return;
  }
  const auto quote = [](std::string* out, const std::string& one) { *out += api::JsonString(one); };
  NotSupported("dryRun", absl::StrCat("[", absl::StrJoin(values, ",", quote), "]"), {"All"},
               errors);
}

std::vector<std::string> ReadDryRun(const Request& request) {
  std::vector<std::string> out;
  for (const auto& [name, value] : request.query) {
    if (name == "dryRun") out.push_back(value);
  }
  return out;
}

FieldValidation ReadValidation(const Request& request, OptionErrors* errors) {
  const absl::string_view value = request.Query("fieldValidation");
  if (value == "Strict") return FieldValidation::kStrict;
  if (value == "Ignore") return FieldValidation::kIgnore;
  if (!value.empty() && value != "Warn") {
    NotSupported("fieldValidation", api::JsonString(value), {"", "Ignore", "Strict", "Warn"},
                 errors);
  }
  return FieldValidation::kWarn;
}

absl::Status ReadDeleteQuery(const Request& request, metav1::DeleteOptions* options) {
  SKIFF_ASSIGN_OR_RETURN(const auto grace, ReadInteger(request, "gracePeriodSeconds"));
  if (grace) options->set_grace_period_seconds(*grace);
  if (request.HasQuery("propagationPolicy")) {
    options->set_propagation_policy(std::string(request.Query("propagationPolicy")));
  }
  if (const absl::string_view uid = request.Query("uid"); !uid.empty()) {
    options->mutable_preconditions()->set_uid(std::string(uid));
  }
  if (const absl::string_view version = request.Query("resourceVersion"); !version.empty()) {
    options->mutable_preconditions()->set_resource_version(std::string(version));
  }
  if (request.HasQuery("orphanDependents")) {
    options->set_orphan_dependents(request.Flag("orphanDependents"));
  }
  for (std::string& value : ReadDryRun(request)) options->add_dry_run(std::move(value));
  return absl::OkStatus();
}

void CheckListMatch(const Request& request, OptionErrors* errors) {
  constexpr absl::string_view kMatch = "resourceVersionMatch";
  const absl::string_view match = request.Query(kMatch);
  const absl::string_view version = request.Query("resourceVersion");
  if (request.HasQuery("sendInitialEvents")) {
    Forbid("sendInitialEvents", "sendInitialEvents is forbidden for list", errors);
  }
  if (match.empty()) return;
  if (version.empty()) {
    Forbid(kMatch, "resourceVersionMatch is forbidden unless resourceVersion is provided", errors);
  }
  if (!request.Query("continue").empty()) {
    Forbid(kMatch, "resourceVersionMatch is forbidden when continue is provided", errors);
  }
  if (match != "Exact" && match != "NotOlderThan") {
    NotSupported(kMatch, api::JsonString(match), {"Exact", "NotOlderThan", ""}, errors);
  }
  if (match == "Exact" && version == "0") {
    Forbid(kMatch, R"(resourceVersionMatch "exact" is forbidden for resourceVersion "0")", errors);
  }
}

void CheckWatchMatch(const Request& request, OptionErrors* errors) {
  constexpr absl::string_view kMatch = "resourceVersionMatch";
  const absl::string_view match = request.Query(kMatch);
  const bool initial = request.HasQuery("sendInitialEvents");
  if (initial && match != "NotOlderThan") {
    Forbid(kMatch, "sendInitialEvents requires setting resourceVersionMatch to NotOlderThan",
           errors);
  }
  if (match.empty()) return;
  if (!initial) {
    Forbid(kMatch,
           "resourceVersionMatch is forbidden for watch unless sendInitialEvents is provided",
           errors);
  }
  if (match != "NotOlderThan") {
    NotSupported(kMatch, api::JsonString(match), {"NotOlderThan"}, errors);
  }
  if (!request.Query("continue").empty()) {
    Forbid(kMatch, "resourceVersionMatch is forbidden when continue is provided", errors);
  }
}

}  // namespace

absl::StatusOr<uint64_t> ReadResourceVersion(const Request& request) {
  const absl::string_view text = request.Query("resourceVersion");
  uint64_t version = 0;
  if (text.empty() || absl::SimpleAtoi(text, &version)) return version;
  return api::BadRequest(absl::StrCat(
      "invalid resource version: resourceVersion: Invalid value: ", api::JsonString(text),
      ": must be a number that an earlier answer gave"));
}

absl::StatusOr<absl::Duration> ReadTimeout(const Request& request) {
  const absl::string_view text = request.Query("timeout");
  absl::Duration timeout;
  if (text.empty()) return timeout;
  const std::string micro = absl::StrReplaceAll(text, {{"\u00b5s", "us"}, {"\u03bcs", "us"}});
  if (!absl::ParseDuration(micro, &timeout) || timeout == absl::InfiniteDuration()) {
    double number;
    return api::BadRequest(
        absl::StrCat("invalid timeout specified in the request URL - time: ",
                     absl::SimpleAtod(text, &number) ? "missing unit in" : "invalid", " duration ",
                     api::JsonString(text)));
  }
  return std::max(timeout, absl::ZeroDuration());
}

absl::StatusOr<WriteQuery> ReadWriteOptions(const Request& request, absl::string_view kind,
                                            const CustomVersionPtr& custom, bool apply) {
  OptionErrors errors;
  WriteQuery out;
  SKIFF_ASSIGN_OR_RETURN(out.format, NegotiateObjects(request.Header("accept"), custom));
  const absl::string_view manager = request.Query("fieldManager");
  if (apply && manager.empty()) {
    errors.push_back(
        {api::FieldError::Kind::kRequired, "fieldManager", "", "is required for apply patch"});
  }
  if (kind == "PatchOptions" && !apply && request.HasQuery("force")) {
    Forbid("force", "may not be specified for non-apply patch", &errors);
  }
  CheckFieldManager(manager, &errors);
  const std::vector<std::string> dry_run = ReadDryRun(request);
  CheckDryRun(dry_run, &errors);
  out.validation = ReadValidation(request, &errors);
  SKIFF_RETURN_IF_ERROR(InvalidOptions(kind, errors));
  out.dry_run = !dry_run.empty();
  out.force = request.Flag("force");
  out.manager =
      manager.empty() ? FieldManagerOfAgent(request.Header("user-agent")) : std::string(manager);
  return out;
}

absl::StatusOr<ListQuery> ReadListOptions(const Request& request) {
  ListQuery out;
  client::ListOptions& options = out.options;
  options.label_selector = std::string(request.Query("labelSelector"));
  options.field_selector = std::string(request.Query("fieldSelector"));
  options.continue_token = std::string(request.Query("continue"));
  SKIFF_ASSIGN_OR_RETURN(const auto limit, ReadInteger(request, "limit"));
  // Who takes whatever there is takes all of it.
  const bool whole = request.Query("resourceVersion") == "0" && options.continue_token.empty();
  options.limit = whole ? 0 : std::max<int64_t>(limit.value_or(0), 0);
  SKIFF_RETURN_IF_ERROR(ReadInteger(request, "timeoutSeconds").status());  // A list waits for none.
  OptionErrors errors;
  CheckListMatch(request, &errors);
  SKIFF_RETURN_IF_ERROR(InvalidOptions("ListOptions", errors));
  SKIFF_ASSIGN_OR_RETURN(options.revision, ReadResourceVersion(request));
  if (!options.continue_token.empty() && options.revision > 0) {
    return api::BadRequest("specifying resource version is not allowed when using continue");
  }
  // A limit with a version and no match asks for that very version.
  const absl::string_view match = request.Query("resourceVersionMatch");
  out.exact = match == "Exact" || (match.empty() && options.limit > 0 && options.revision > 0);
  return out;
}

absl::StatusOr<WatchQuery> ReadWatchOptions(const Request& request) {
  WatchQuery out;
  out.options.label_selector = std::string(request.Query("labelSelector"));
  out.options.field_selector = std::string(request.Query("fieldSelector"));
  SKIFF_ASSIGN_OR_RETURN(const auto timeout, ReadInteger(request, "timeoutSeconds"));
  OptionErrors errors;
  CheckWatchMatch(request, &errors);
  SKIFF_RETURN_IF_ERROR(InvalidOptions("ListOptions", errors));
  SKIFF_ASSIGN_OR_RETURN(out.options.after_revision, ReadResourceVersion(request));
  out.timeout_seconds = std::max<int64_t>(timeout.value_or(0), 0);
  out.bookmarks = request.Flag("allowWatchBookmarks");
  // Who names no version gets what is there, as if they had asked for it.
  const bool initial = request.HasQuery("sendInitialEvents") ? request.Flag("sendInitialEvents")
                                                             : out.options.after_revision == 0;
  out.from_now = !initial && out.options.after_revision == 0;
  out.initial_bookmark = initial && out.bookmarks;
  if (initial) out.at_least = std::exchange(out.options.after_revision, 0);
  return out;
}

absl::Status FinishDeleteOptions(const Request& request, metav1::DeleteOptions* options) {
  if (request.body.empty()) SKIFF_RETURN_IF_ERROR(ReadDeleteQuery(request, options));
  OptionErrors errors;
  constexpr absl::string_view kPolicy = "propagationPolicy";
  const std::string& policy = options->propagation_policy();
  if (options->has_orphan_dependents() && options->has_propagation_policy()) {
    errors.push_back({api::FieldError::Kind::kInvalid, std::string(kPolicy),
                      api::JsonString(policy),
                      "orphanDependents and deletionPropagation cannot be both set"});
  }
  if (options->has_propagation_policy() && policy != "Foreground" && policy != "Background" &&
      policy != "Orphan") {
    NotSupported(kPolicy, api::JsonString(policy), {"Foreground", "Background", "Orphan", "nil"},
                 &errors);
  }
  CheckDryRun({options->dry_run().begin(), options->dry_run().end()}, &errors);
  SKIFF_RETURN_IF_ERROR(InvalidOptions("DeleteOptions", errors));
  if (options->has_orphan_dependents()) {
    options->set_propagation_policy(options->orphan_dependents() ? "Orphan" : "Background");
  }
  return absl::OkStatus();
}

absl::StatusOr<client::LogOptions> ReadLogOptions(const Request& request, absl::string_view pod,
                                                  absl::Time now) {
  client::LogOptions out;
  out.container = std::string(request.Query("container"));
  out.follow = request.Flag("follow");
  out.previous = request.Flag("previous");
  out.timestamps = request.Flag("timestamps");
  out.omit_stdout = request.Flag("omitStdout");
  out.omit_stderr = request.Flag("omitStderr");
  OptionErrors errors;
  const auto number = [&](const char* name, int64_t least,
                          std::optional<int64_t>* into) -> absl::Status {
    const absl::string_view text = request.Query(name);
    int64_t value = 0;
    if (text.empty()) return absl::OkStatus();
    if (!absl::SimpleAtoi(text, &value)) {
      return api::BadRequest(absl::StrCat(name, ": want a number, not ", api::JsonString(text)));
    }
    if (value < least) {
      errors.push_back(
          {api::FieldError::Kind::kInvalid, name, absl::StrCat(value),
           least == 0 ? "must be greater than or equal to 0" : "must be greater than 0"});
    }
    *into = value;
    return absl::OkStatus();
  };
  std::optional<int64_t> since;
  std::optional<int64_t> offset;
  SKIFF_RETURN_IF_ERROR(number("tailLines", 0, &out.tail_lines));
  SKIFF_RETURN_IF_ERROR(number("limitBytes", 1, &out.limit_bytes));
  SKIFF_RETURN_IF_ERROR(number("sinceSeconds", 1, &since));
  SKIFF_RETURN_IF_ERROR(number("offsetBytes", 0, &offset));
  if (since) out.since = now - absl::Seconds(*since);
  out.offset_bytes = offset.value_or(0);
  if (const absl::string_view time = request.Query("sinceTime"); !time.empty()) {
    const auto parsed = api::ParseTime(time);
    if (!parsed.ok()) return api::BadRequest(parsed.status().message());
    if (since) {
      Forbid("[]", "at most one of `sinceTime` or `sinceSeconds` may be specified", &errors);
    }
    out.since = *parsed;
  }
  if (request.HasQuery("stream")) Forbid("stream", "may not be specified", &errors);
  if (errors.empty()) return out;
  api::ResourceInfo options{};
  options.kind = "PodLogOptions";
  return api::Invalid(options, pod, errors);
}

absl::Status CheckIncludeObject(const Request& request) {
  const absl::string_view include = request.Query("includeObject");
  if (include.empty() || include == "Object" || include == "None" || include == "Metadata") {
    return absl::OkStatus();
  }
  return api::BadRequest(
      absl::StrCat("Unable to convert to Table as requested: includeObject: Invalid value: ",
                   api::JsonString(include), ": must be 'Metadata', 'Object', 'None', or empty"));
}

IncludeObject ReadIncludeObject(const Request& request) {
  const absl::string_view include = request.Query("includeObject");
  return include == "Object" ? IncludeObject::kObject
         : include == "None" ? IncludeObject::kNone
                             : IncludeObject::kMetadata;
}

}  // namespace skiff::apiserver::http

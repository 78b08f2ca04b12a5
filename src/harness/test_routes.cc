#include "harness/test_routes.h"

#include <algorithm>
#include <span>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "base/status.h"

namespace skiff::harness {
namespace {
namespace test_routes {

using api::JsonValue;
using Op = TestOperation;

enum Type { kString, kBoolean, kInteger, kNumber, kStrings, kObject, kObjects };

struct Field {
  const char* name;
  Type type;
  const char* description;
  bool required = false;
};

struct Route {
  Op operation;
  absl::string_view method;
  absl::string_view path;
  const char* id;
  const char* summary;
  std::span<const Field> body;
  std::span<const Field> result;
};

constexpr double kMaxNumber = 100 * 365.25 * 24 * 3600;

constexpr Field kSpan[] = {{"seconds", kNumber, "The length of the time.", true}};
constexpr Field kTimeout[] = {{"timeoutSeconds", kNumber, "The longest wait. The default is 60."}};
constexpr Field kTime[] = {{"time", kString, "The cluster's clock, in RFC 3339."}};
constexpr Field kSaved[] = {{"name", kString, "The name of the state. The default is `default`."}};
constexpr Field kInspection[] = {
    {"time", kString, "The cluster's clock."},
    {"clock", kString, "`real` or `virtual`."},
    {"seed", kString, "The seed of a virtual clock."},
    {"revision", kInteger, "The latest resourceVersion."},
    {"controllers", kObjects, "The queue, failures and last writes of each controller."},
    {"views", kObject, "The revision of each informer cache."},
    {"scheduler", kObject, "Its queue, and the reason for each pending pod."},
    {"nodes", kObjects, "The state and the running pods of each node."},
    {"members", kObjects, "The state of each member, if there are several."}};
constexpr Field kFault[] = {
    {"kind", kString,
     "killNode, restartNode, partitionNode, fillNode, pressNode, crashContainer, failWrites, "
     "slowDisk, failDisk, healWrites, killMember, restartMember, partitionMember or network.",
     true},
    {"node", kString, "The node."},
    {"condition", kString, "pressNode: MemoryPressure, DiskPressure or PIDPressure."},
    {"on", kBoolean, "False ends a partition, a filling, a pressure or a failing disk."},
    {"namespace", kString, "crashContainer, failWrites: the namespace."},
    {"name", kString, "crashContainer: the pod. failWrites: a name, in which * is a wildcard."},
    {"container", kString, "crashContainer: the container. The default is the first."},
    {"exitCode", kInteger, "crashContainer: the exit code. The default is 1."},
    {"count", kInteger, "failWrites: how many writes fail. The default is 1."},
    {"verb", kString, "failWrites: create, update or delete. The default is any."},
    {"objectKind", kString, "failWrites: the kind. The default is any."},
    {"error", kString,
     "failWrites: Conflict, Forbidden, InternalError, ServiceUnavailable, Timeout or "
     "TooManyRequests."},
    {"message", kString, "failWrites: the message of the error."},
    {"delayMs", kInteger, "slowDisk, network: the delay."},
    {"member", kInteger, "The member, from 0. For disks, -1 means all."},
    {"loss", kNumber, "network: the share of messages that are lost, from 0 to 1."},
    {"duplicate", kNumber, "network: the share of messages that arrive twice."}};
constexpr Field kSettings[] = {
    {"user", kString, "An existing user. By default, credentials for a new one are returned."},
    {"pid", kInteger, "The program's process, which is not idle while it uses a CPU."},
    {"quietSeconds", kNumber, "The silence after which it is idle. The default is 0.2."},
    {"startSeconds", kNumber, "How long it may take to open its watches. The default is 30."},
    {"retrySeconds", kNumber, "How long it may take to react to an error. The default is 3."},
    {"holdSeconds", kNumber, "How long events are held without a settle. The default is 3."},
    {"cachedReads", kBoolean, "Whether every get and list may be stale."}};
constexpr Field kClient[] = {
    {"name", kString, "The client's name."},
    {"inProcess", kBoolean, "Whether it is a controller of the host program."},
    {"crashed", kBoolean, "Whether it has crashed and awaits its restart."},
    {"restarts", kInteger, "How often it was restarted."},
    {"fault", kString, "The armed point, or an empty string."},
    {"fired", kBoolean, "Whether the point was reached."},
    {"url", kString, "Only from PUT, like the next four: the API server."},
    {"kubeconfig", kString, "The client's kubeconfig, in YAML."},
    {"certificateAuthority", kString, "In PEM."},
    {"clientCertificate", kString, "In PEM."},
    {"clientKey", kString, "In PEM."}};
constexpr Field kRecord[] = {
    {"entries", kObjects, "Each has type, verb, resource, namespace, name, code and text."},
    {"truncated", kBoolean, "Whether later entries were dropped."},
    {"points", kStrings, "The points at which a fault can be armed."}};
constexpr Field kPoint[] = {
    {"point", kString,
     "crash:N, lost-reply:N, missed-event:RESOURCE:N, stale-read:N, stale-read:RESOURCE:N or "
     "expired-watch:RESOURCE:N. An empty string ends the fault.",
     true}};
constexpr Field kExploration[] = {
    {"client", kString, "The client that the faults are aimed at.", true},
    {"faults", kStrings, "Of crash, lost-reply, missed-event, stale-read and expired-watch."},
    {"budgetSeconds", kNumber, "No run begins after this time. The default, 0, is no limit."},
    {"patienceSeconds", kNumber, "How long a difference must last. The default is 5."},
    {"timeoutSeconds", kNumber, "How long a run may take to settle. The default is 60."},
    {"ignore", kStrings, "RESOURCE or RESOURCE:FIELD.PATH, left out of the comparison."},
    {"replay", kString, "The only point to explore."},
    {"replayCommand", kString, "The command in reports. Its last {} becomes the point."}};
constexpr Field kRun[] = {{"done", kBoolean, "True if there is no further run."},
                          {"run", kInteger, "The number of this run, from 1."},
                          {"runs", kInteger, "The number of runs that are known so far."},
                          {"point", kString, "Empty for an undisturbed run."}};
constexpr Field kRunError[] = {{"error", kString, "Why the scenario failed, if it did."}};
constexpr Field kOutcome[] = {
    {"outcome", kString, "reference, same, different, failed, inconclusive or not-reached."},
    {"progress", kString, "One line for the user."},
    {"report", kString, "The finding, if there is one."}};
constexpr Field kReport[] = {
    {"passed", kBoolean, "Whether there is no finding."},
    {"complete", kBoolean, "Whether every point was explored."},
    {"runs", kInteger, "The finished runs, with the undisturbed ones."},
    {"points", kInteger, "The number of points."},
    {"explored", kInteger, "The number of explored points."},
    {"summary", kString, "The counts, as text."},
    {"report", kString, "The findings and the summary, as text."},
    {"findings", kObjects, "Each has point, outcome, timeline, differences, replay and report."}};

constexpr Route kRoutes[] = {
    {Op::kOpenApi, "GET", "/openapi", "getOpenApi", "Returns this document.", {}, {}},
    {Op::kAdvance, "POST", "/advance", "advance", "Advances a virtual clock.", kSpan, kTime},
    {Op::kSettle, "POST", "/settle", "settle", "Waits until the cluster and its clients are idle.",
     kTimeout, kTime},
    {Op::kAssertIdle, "POST", "/assert-idle", "assertIdle",
     "Fails if anything is written or reconciled in that time.", kSpan, kTime},
    {Op::kSave, "POST", "/save", "save", "Saves the state of the cluster.", kSaved, kSaved},
    {Op::kRestore, "POST", "/restore", "restore", "Returns to a saved state.", kSaved, kTime},
    {Op::kDeleteSaved, "DELETE", "/saved/{name}", "deleteSaved", "Frees a saved state.", {}, {}},
    {Op::kInspect, "GET", "/inspect", "inspect", "Reports all queues.", {}, kInspection},
    {Op::kInjectFault, "POST", "/faults", "injectFault", "Injects a fault.", kFault, {}},
    {Op::kPutClient, "PUT", "/clients/{name}", "putClient",
     "Registers a client under test, or changes the given settings.", kSettings, kClient},
    {Op::kGetClient, "GET", "/clients/{name}", "getClient", "Returns a client.", {}, kClient},
    {Op::kDeleteClient, "DELETE", "/clients/{name}", "deleteClient", "Removes a client.", {}, {}},
    {Op::kGetRecord,
     "GET",
     "/clients/{name}/record",
     "getRecord",
     "Returns its history.",
     {},
     kRecord},
    {Op::kArmFault, "POST", "/clients/{name}/fault", "armFault",
     "Clears the client's record and aims a fault at the client.", kPoint, kClient},
    {Op::kAwaitCrash, "POST", "/clients/{name}/await-crash", "awaitCrash",
     "Returns when the client has crashed, or at the timeout.", kTimeout, kClient},
    {Op::kRestartClient,
     "POST",
     "/clients/{name}/restart",
     "restartClient",
     "Announces a start of the client's program.",
     {},
     kClient},
    {Op::kStartExploration,
     "POST",
     "/exploration",
     "startExploration",
     "Saves the cluster and begins an exploration.",
     kExploration,
     {}},
    {Op::kGetExploration,
     "GET",
     "/exploration",
     "getExploration",
     "Returns the report.",
     {},
     kReport},
    {Op::kEndExploration,
     "DELETE",
     "/exploration",
     "endExploration",
     "Ends the exploration and restores the cluster.",
     {},
     {}},
    {Op::kNextRun,
     "POST",
     "/exploration/next",
     "nextRun",
     "Restores the cluster and arms the next fault.",
     {},
     kRun},
    {Op::kFinishRun, "POST", "/exploration/finish", "finishRun",
     "Ends the fault, settles and compares the end state.", kRunError, kOutcome}};

bool Matches(absl::string_view pattern, absl::string_view path, std::string* name) {
  constexpr absl::string_view kName = "{name}";
  const size_t at = pattern.find(kName);
  if (at == absl::string_view::npos) return pattern == path;
  if (!absl::ConsumePrefix(&path, pattern.substr(0, at)) ||
      !absl::ConsumeSuffix(&path, pattern.substr(at + kName.size()))) {
    return false;
  }
  *name = std::string(path);
  return !path.empty() && !absl::StrContains(path, '/');
}

// Returns what the value should be, or null if it is that.
const char* Mismatch(Type type, const JsonValue& value) {
  const bool number = value.type() == JsonValue::Type::kNumber;
  int integer = 0;
  double real = 0;
  switch (type) {
    case kString:
      return value.is_string() ? nullptr : "a string";
    case kBoolean:
      return value.type() == JsonValue::Type::kBool ? nullptr : "true or false";
    case kInteger:
      return number && absl::SimpleAtoi(value.text(), &integer) ? nullptr : "a whole number";
    case kNumber:
      return number && absl::SimpleAtod(value.text(), &real) && real >= 0 && real <= kMaxNumber
                 ? nullptr
                 : "a number from 0 to 3155760000";
    default:
      return value.is_array() && std::ranges::all_of(value.items(), &JsonValue::is_string)
                 ? nullptr
                 : "an array of strings";
  }
}

absl::Status CheckBody(const Route& route, const JsonValue& body) {
  if (!body.is_object()) return absl::InvalidArgumentError("the body must be a JSON object");
  for (const auto& [name, value] : body.entries()) {
    const auto field = std::ranges::find(route.body, absl::string_view(name), &Field::name);
    if (field == route.body.end()) {
      std::vector<const char*> known;
      for (const Field& each : route.body) known.push_back(each.name);
      return absl::InvalidArgumentError(
          absl::StrCat("the field \"", name, "\" is unknown; the route takes ",
                       known.empty() ? "none" : absl::StrJoin(known, ", ")));
    }
    if (const char* wanted = Mismatch(field->type, value)) {
      return absl::InvalidArgumentError(absl::StrCat("the field \"", name, "\" must be ", wanted));
    }
  }
  for (const Field& field : route.body) {
    if (!field.required || body.Find(field.name) != nullptr) continue;
    return absl::InvalidArgumentError(absl::StrCat("the field \"", field.name, "\" is required"));
  }
  return absl::OkStatus();
}

JsonValue Literal(absl::string_view json) { return JsonValue::Parse(json).value(); }

// The "content" of a request body or a response.
JsonValue ContentOf(std::span<const Field> fields) {
  constexpr const char* kSchemas[] = {R"({"type":"string"})",
                                      R"({"type":"boolean"})",
                                      R"({"type":"integer"})",
                                      R"({"type":"number","minimum":0})",
                                      R"({"type":"array","items":{"type":"string"}})",
                                      R"({"type":"object"})",
                                      R"({"type":"array","items":{"type":"object"}})"};
  JsonValue schema = Literal(R"({"type":"object","properties":{}})");
  std::vector<std::string> required;
  for (const Field& field : fields) {
    JsonValue property = Literal(kSchemas[field.type]);
    property.Member("description") = JsonValue::String(field.description);
    schema.Member("properties").Member(field.name) = std::move(property);
    if (field.required) required.emplace_back(field.name);
  }
  if (!required.empty()) schema.Member("required") = JsonStringArray(required);
  JsonValue out = Literal(R"({"application/json":{}})");
  out.Member("application/json").Member("schema") = std::move(schema);
  return out;
}

JsonValue OperationOf(const Route& route) {
  JsonValue out = JsonValue::Object();
  out.Member("operationId") = JsonValue::String(route.id);
  out.Member("summary") = JsonValue::String(route.summary);
  if (absl::StrContains(route.path, "{name}")) {
    out.Member("parameters") =
        Literal(R"([{"name":"name","in":"path","required":true,"schema":{"type":"string"}}])");
  }
  if (!route.body.empty()) {
    out.Member("requestBody") = JsonValue::Object();
    out.Member("requestBody").Member("content") = ContentOf(route.body);
  }
  out.Member("responses") = Literal(
      R"({"200":{"description":"Success."},"default":{"description":"A Kubernetes Status."}})");
  out.Member("responses").Member("200").Member("content") = ContentOf(route.result);
  return out;
}

}  // namespace test_routes
}  // namespace

absl::Duration TestCall::Seconds(absl::string_view field, absl::Duration otherwise) const {
  double seconds = 0;
  return absl::SimpleAtod(body.TextOf(field), &seconds) ? absl::Seconds(seconds) : otherwise;
}

std::vector<std::string> TestCall::Strings(absl::string_view field) const {
  std::vector<std::string> out;
  if (const api::JsonValue* array = body.Find(field)) {
    for (const api::JsonValue& item : array->items()) out.push_back(item.text());
  }
  return out;
}

absl::StatusOr<TestCall> ParseTestCall(absl::string_view method, absl::string_view path,
                                       absl::string_view body) {
  std::vector<absl::string_view> methods;
  for (const test_routes::Route& route : test_routes::kRoutes) {
    TestCall call;
    if (!test_routes::Matches(route.path, path, &call.name)) continue;
    methods.push_back(route.method);
    if (route.method != method) continue;
    call.operation = route.operation;
    auto parsed = api::JsonValue::Parse(absl::StripAsciiWhitespace(body).empty() ? "{}" : body);
    const absl::Status checked =
        parsed.ok() ? test_routes::CheckBody(route, *parsed) : parsed.status();
    if (!checked.ok()) return Annotate(checked, absl::StrCat(method, " ", path));
    call.body = *std::move(parsed);
    return call;
  }
  if (methods.empty()) {
    return absl::NotFoundError(absl::StrCat("the test control API has no route ", path, "; GET ",
                                            kTestApiPrefix, "/openapi lists the routes"));
  }
  return absl::InvalidArgumentError(
      absl::StrCat(path, " takes ", absl::StrJoin(methods, " or "), ", not ", method));
}

api::JsonValue TestApiOpenApi() {
  api::JsonValue out = test_routes::Literal(
      R"({"openapi":"3.0.3","info":{"title":"Skiff test control API","version":"v1",)"
      R"("description":"For members of the group system:masters."},"paths":{}})");
  for (const test_routes::Route& route : test_routes::kRoutes) {
    api::JsonValue& path = out.Member("paths").Member(absl::StrCat(kTestApiPrefix, route.path));
    if (path.is_null()) path = api::JsonValue::Object();
    path.Member(absl::AsciiStrToLower(route.method)) = test_routes::OperationOf(route);
  }
  return out;
}

api::JsonValue JsonStringArray(const std::vector<std::string>& strings) {
  api::JsonValue out = api::JsonValue::Array();
  for (const std::string& each : strings) out.items().push_back(api::JsonValue::String(each));
  return out;
}

}  // namespace skiff::harness

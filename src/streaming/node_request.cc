#include "streaming/node_request.h"

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/percent_encode.h"
#include "base/status.h"
#include "streaming/channel.h"

namespace skiff::streaming {
namespace {

// Indexed by NodeRequest::Kind.
constexpr absl::string_view kRequestPaths[] = {"/logs",   "/process", "/port", "/stats",
                                               "/export", "/report",  "/call"};

absl::StatusOr<std::optional<int64_t>> IntegerParameter(const http::Request& request,
                                                        absl::string_view name) {
  if (!request.HasQuery(name)) return std::nullopt;
  int64_t value = 0;
  if (absl::SimpleAtoi(request.Query(name), &value)) return value;
  return absl::InvalidArgumentError(absl::StrCat("the parameter ", name, " is not an integer"));
}

absl::Status ParseLogOptions(const http::Request& request, client::LogOptions* out) {
  out->container = std::string(request.Query("container"));
  out->follow = request.Flag("follow");
  out->previous = request.Flag("previous");
  out->timestamps = request.Flag("timestamps");
  out->omit_stdout = request.Flag("omitStdout");
  out->omit_stderr = request.Flag("omitStderr");
  out->records = request.Flag("records");
  SKIFF_ASSIGN_OR_RETURN(const auto since, IntegerParameter(request, "sinceMicros"));
  if (since) out->since = absl::FromUnixMicros(*since);
  SKIFF_ASSIGN_OR_RETURN(out->tail_lines, IntegerParameter(request, "tailLines"));
  SKIFF_ASSIGN_OR_RETURN(out->limit_bytes, IntegerParameter(request, "limitBytes"));
  SKIFF_ASSIGN_OR_RETURN(const auto offset, IntegerParameter(request, "offsetBytes"));
  out->offset_bytes = offset.value_or(0);
  return absl::OkStatus();
}

absl::Status ParseContainerCall(const http::Request& request, ContainerCall* out) {
  SKIFF_ASSIGN_OR_RETURN(const auto kind, IntegerParameter(request, "kind"));
  if (kind.value_or(-1) < 0 || *kind > static_cast<int>(ContainerCall::kLastKind)) {
    return absl::InvalidArgumentError("this node does not know the call: upgrade Skiff on it");
  }
  out->kind = static_cast<ContainerCall::Kind>(*kind);
  for (const auto& [name, value] : request.query) {
    if (name == "group") out->groups.push_back(value);
    if (name == "env") out->env.push_back(value);
  }
  out->user = std::string(request.Query("user"));
  out->path = std::string(request.Query("path"));
  SKIFF_ASSIGN_OR_RETURN(const auto columns, IntegerParameter(request, "columns"));
  SKIFF_ASSIGN_OR_RETURN(const auto rows, IntegerParameter(request, "rows"));
  out->columns = static_cast<uint16_t>(columns.value_or(0));
  out->rows = static_cast<uint16_t>(rows.value_or(0));
  out->privileged = request.Flag("privileged");
  out->keeps_file_types = request.Flag("keepsFileTypes");
  return absl::OkStatus();
}

}  // namespace

std::string RequestHead(const NodeRequest& request) {
  std::string out = absl::StrCat("GET ", kRequestPaths[static_cast<size_t>(request.kind)],
                                 "?node=", PercentEncode(request.node, "-."));
  const auto add = [&out](absl::string_view name, const absl::AlphaNum& value) {
    absl::StrAppend(&out, "&", name, "=", PercentEncode(value.Piece(), "-._~/"));
  };
  const auto flag = [&add](absl::string_view name, bool set) {
    if (set) add(name, 1);
  };
  add("origin", request.caller.origin);
  flag("unconfirmed", request.caller.unconfirmed);
  add("namespace", request.pod_namespace);
  add("pod", request.pod);
  if (request.kind == NodeRequest::Kind::kLogs) {
    const client::LogOptions& logs = request.logs;
    add("container", logs.container);
    flag("follow", logs.follow);
    flag("previous", logs.previous);
    flag("timestamps", logs.timestamps);
    flag("omitStdout", logs.omit_stdout);
    flag("omitStderr", logs.omit_stderr);
    flag("records", logs.records);
    if (logs.since) add("sinceMicros", absl::ToUnixMicros(*logs.since));
    if (logs.tail_lines) add("tailLines", *logs.tail_lines);
    if (logs.limit_bytes) add("limitBytes", *logs.limit_bytes);
    add("offsetBytes", logs.offset_bytes);
  } else if (request.kind == NodeRequest::Kind::kProcess ||
             request.kind == NodeRequest::Kind::kCall) {
    add("container", request.container);
    for (const std::string& word : request.process.command) add("command", word);
    flag("stdin", request.process.stdin);
    flag("stdout", request.process.stdout);
    flag("stderr", request.process.stderr);
    flag("tty", request.process.tty);
    flag("endsWithInput", request.process.ends_with_input);
  } else if (request.kind == NodeRequest::Kind::kExport) {
    add("container", request.container);
    add("layer", request.layer);
  } else if (request.kind == NodeRequest::Kind::kReport) {
    add("path", request.report);
  } else if (request.kind == NodeRequest::Kind::kPort) {
    add("port", request.port);
    add("side", request.side == client::PortSide::kAddress ? "address" : "localhost");
  }
  if (request.kind == NodeRequest::Kind::kCall) {
    add("kind", static_cast<int>(request.call.kind));
    for (const std::string& variable : request.call.env) add("env", variable);
    for (const std::string& group : request.call.groups) add("group", group);
    add("user", request.call.user);
    add("path", request.call.path);
    add("columns", request.call.columns);
    add("rows", request.call.rows);
    flag("privileged", request.call.privileged);
    flag("keepsFileTypes", request.call.keeps_file_types);
  }
  absl::StrAppend(&out, " HTTP/1.1\r\nHost: kubelet\r\nConnection: Upgrade\r\nUpgrade: ",
                  kChannelProtocol, "\r\n\r\n");
  return out;
}

absl::StatusOr<NodeRequest> ParseNodeRequest(const http::Request& request) {
  const auto* path = std::find(std::begin(kRequestPaths), std::end(kRequestPaths), request.path);
  if (path == std::end(kRequestPaths)) return absl::NotFoundError("404 page not found");
  NodeRequest out;
  out.kind = static_cast<NodeRequest::Kind>(path - std::begin(kRequestPaths));
  out.caller = {std::string(request.Query("origin")), request.Flag("unconfirmed")};
  out.node = std::string(request.Query("node"));
  out.pod_namespace = std::string(request.Query("namespace"));
  out.pod = std::string(request.Query("pod"));
  out.container = std::string(request.Query("container"));
  out.layer = std::string(request.Query("layer"));
  out.report = std::string(request.Query("path"));
  SKIFF_RETURN_IF_ERROR(ParseLogOptions(request, &out.logs));
  for (const auto& [name, value] : request.query) {
    if (name == "command") out.process.command.push_back(value);
  }
  out.process.stdin = request.Flag("stdin");
  out.process.stdout = request.Flag("stdout");
  out.process.stderr = request.Flag("stderr");
  out.process.tty = request.Flag("tty");
  out.process.ends_with_input = request.Flag("endsWithInput");
  if (out.kind == NodeRequest::Kind::kCall) {
    SKIFF_RETURN_IF_ERROR(ParseContainerCall(request, &out.call));
    out.call.process = out.process;
  }
  SKIFF_ASSIGN_OR_RETURN(const auto port, IntegerParameter(request, "port"));
  out.port = static_cast<uint16_t>(port.value_or(0));
  if (request.Query("side") == "address") out.side = client::PortSide::kAddress;
  return out;
}

}  // namespace skiff::streaming

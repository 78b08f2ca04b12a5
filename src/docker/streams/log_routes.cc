#include "docker/streams/log_routes.h"

#include <algorithm>
#include <string>

#include "absl/strings/numbers.h"
#include "absl/time/time.h"
#include "base/status.h"
#include "docker/streams/relay.h"

namespace skiff::docker {
namespace {

// Lines that were written before `until` may still be on their way at that time.
constexpr absl::Duration kLogDeliveryTime = absl::Seconds(1);

// Clients send "0" for no limit.
absl::StatusOr<std::optional<absl::Time>> ReadLogTime(const Exchange& exchange, const char* name) {
  const std::string text = exchange.Query(name);
  if (text.empty() || text == "0") return std::nullopt;
  return ParseTimestamp(text, Now());
}

bool HasNoLogDriver(const Container& container) {
  const Json* const config = container.host_config.Find("LogConfig");
  return config != nullptr && config->TextOf("Type") == "none";
}

}  // namespace

absl::StatusOr<std::shared_ptr<NodeStream>> OpenContainerLog(const Context& context,
                                                             const Container& container,
                                                             client::LogOptions options) {
  if (HasNoLogDriver(container)) {
    return absl::UnimplementedError("configured logging driver does not support reading");
  }
  if (container.runs_started == 0) return nullptr;
  options.container = kMainContainer;
  options.records = true;
  options.follow = options.follow && container.running();
  auto log = NodeStream::Logs(context, container, options);
  // The node has no log of a container whose only start has failed.
  if (absl::IsInvalidArgument(log.status()) && !container.error.empty()) return nullptr;
  return log;
}

absl::Status RelayLog(NodeStream* log, LogFormatter::Options format, absl::Time follow_until,
                      Exchange& exchange) {
  LogFormatter formatter(format);
  while (log != nullptr && !formatter.done()) {
    const absl::Duration patience = std::max(follow_until - Now(), absl::ZeroDuration());
    const auto piece = log->Read(*exchange.cancellation(), patience + kLogDeliveryTime);
    if (absl::IsDeadlineExceeded(piece.status())) break;
    SKIFF_RETURN_IF_ERROR(piece.status());
    if (piece->data.empty()) break;
    const std::string frames = formatter.Format(piece->data);
    if (!frames.empty()) SKIFF_RETURN_IF_ERROR(exchange.Write(frames));
  }
  return absl::OkStatus();
}

void LogRoutes::AddRoutes(Router* router) {
  router->Add("GET", "/containers/{name}/logs", this, &LogRoutes::Logs);
}

absl::Status LogRoutes::Logs(Exchange& exchange) {
  client::LogOptions options;
  options.follow = exchange.QueryBool("follow");
  options.omit_stdout = !exchange.QueryBool("stdout");
  options.omit_stderr = !exchange.QueryBool("stderr");
  if (options.omit_stdout && options.omit_stderr) {
    return absl::InvalidArgumentError("Bad parameters: you must choose at least one stream");
  }
  // As with Docker, anything but a count means all lines.
  if (int64_t lines = 0; absl::SimpleAtoi(exchange.Query("tail"), &lines) && lines >= 0) {
    options.tail_lines = lines;
  }
  SKIFF_ASSIGN_OR_RETURN(options.since, ReadLogTime(exchange, "since"));
  SKIFF_ASSIGN_OR_RETURN(const auto until, ReadLogTime(exchange, "until"));
  if (until && *until < Now()) options.follow = false;
  SKIFF_ASSIGN_OR_RETURN(const ContainerPtr container, containers_->Find(exchange.name()));
  SKIFF_ASSIGN_OR_RETURN(const auto log, OpenContainerLog(context_, *container, options));
  SKIFF_RETURN_IF_ERROR(exchange.StartStream(StreamType(exchange, container->tty)));
  return RelayLog(log.get(),
                  {.raw = container->tty,
                   .timestamps = exchange.QueryBool("timestamps"),
                   .details = exchange.QueryBool("details"),
                   .until = until.value_or(absl::InfiniteFuture())},
                  options.follow ? until.value_or(absl::InfiniteFuture()) : absl::InfiniteFuture(),
                  exchange);
}

}  // namespace skiff::docker

// Waits, watches and logs, for every transport.
#include "base/notification.h"
#include "base/status.h"
#include "sdk/pods/log_stream.h"
#include "sdk/workload_calls.h"

namespace skiff::sdk {

absl::Status WorkloadCalls::Wait(const ObjectRef& object, const std::string& condition,
                                 absl::Duration timeout) {
  return With([&](const OpenParts& parts) {
    return Told(Explained(parts.objects.Wait(object, condition, timeout), object, timeout));
  });
}

absl::StatusOr<std::unique_ptr<Subscription>> WorkloadCalls::Watch(
    const ListQuery& query, std::function<void(WatchEvent)> on_event,
    std::function<void(absl::Status)> on_end) {
  return With([&](const OpenParts& parts) -> absl::StatusOr<std::unique_ptr<Subscription>> {
    if (on_event == nullptr) return absl::InvalidArgumentError("on_event: want a function");
    return parts.streams.Open(std::move(on_end), [&](OpenStreams::OnEnd end) {
      return parts.objects.Watch(query, std::move(on_event), std::move(end));
    });
  });
}

absl::StatusOr<std::unique_ptr<Subscription>> WorkloadCalls::FollowLogs(
    const LogQuery& query, std::function<void(std::string)> on_data,
    std::function<void(absl::Status)> on_end) {
  return With([&](const OpenParts& parts) {
    return parts.streams.Open(std::move(on_end), [&](OpenStreams::OnEnd end) {
      return StartLogs(parts.objects, parts.nodes, parts.loop, parts.connected, query,
                       std::move(on_data), std::move(end));
    });
  });
}

absl::StatusOr<std::string> WorkloadCalls::Logs(const LogQuery& query) {
  LogQuery once = query;
  once.follow = false;
  struct State {
    Notification ended;
    std::string data;
    absl::Status status;
  } state;
  return With([&](const OpenParts& parts) -> absl::StatusOr<std::string> {
    SKIFF_ASSIGN_OR_RETURN(const auto stream,
                           StartLogs(
                               parts.objects, parts.nodes, parts.loop, parts.connected, once,
                               [&](std::string data) { state.data += data; },
                               [&](absl::Status status) {
                                 state.status = std::move(status);
                                 state.ended.Notify();
                               }));
    state.ended.WaitForNotification();
    SKIFF_RETURN_IF_ERROR(state.status);
    return std::move(state.data);
  });
}

}  // namespace skiff::sdk

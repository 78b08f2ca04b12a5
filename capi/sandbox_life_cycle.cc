// A sandbox's life cycle, network rules and ports.
#include "api/json_value.h"
#include "base/status.h"
#include "capi/internal.h"
#include "capi/sandbox_options.h"
#include "sdk/egress/egress_options.h"

struct skiff_forward {
  std::unique_ptr<skiff::PortForward> forward;
};

using skiff::api::JsonValue;
using skiff::capi::Check;
using skiff::capi::CopyOut;
using skiff::capi::Guard;
using skiff::capi::Limit;
using skiff::capi::OptionalText;
using skiff::capi::Pointer;
using skiff::capi::Text;
using skiff::capi::Whole;

namespace {

JsonValue SandboxInfoJson(const skiff::SandboxInfo& info) {
  static constexpr const char* kStates[] = {"starting", "running", "stopped", "ended", "paused"};
  JsonValue out = JsonValue::Object();
  out.Member("name") = JsonValue::String(info.name);
  out.Member("namespace") = JsonValue::String(info.name_space);
  out.Member("state") = JsonValue::String(kStates[static_cast<int>(info.state)]);
  out.Member("detail") = JsonValue::String(info.detail);
  out.Member("image") = JsonValue::String(info.image);
  out.Member("createdMs") = JsonValue::Number(absl::ToUnixMillis(info.created));
  JsonValue& labels = out.Member("labels") = JsonValue::Object();
  for (const auto& [key, value] : info.labels) labels.Member(key) = JsonValue::String(value);
  return out;
}

template <typename Call>
skiff_code CallWholeSandbox(skiff_sandbox* sandbox, skiff_error** error, Call call) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("sandbox", sandbox)}));
    return call(*sandbox->sandbox);
  });
}

}  // namespace

extern "C" {

skiff_code skiff_sandbox_list(skiff_cluster* cluster, const char* name_space, const char* labels,
                              char** json, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Whole(cluster), OptionalText("name_space", name_space),
                                 OptionalText("labels", labels), Pointer("json", json)}));
    SKIFF_ASSIGN_OR_RETURN(
        const std::vector<skiff::SandboxInfo> sandboxes,
        cluster->cluster->ListSandboxes(skiff::capi::OrEmpty(labels),
                                        skiff::capi::NamespaceOf(cluster, name_space)));
    JsonValue list = JsonValue::Array();
    for (const skiff::SandboxInfo& info : sandboxes) list.items().push_back(SandboxInfoJson(info));
    *json = CopyOut(list.ToString());
    return absl::OkStatus();
  });
}

skiff_code skiff_sandbox_set_lifetime(skiff_sandbox* sandbox, int64_t lifetime_ms,
                                      skiff_error** error) {
  return CallWholeSandbox(sandbox, error,
                          [&](skiff::Sandbox& box) { return box.SetLifetime(Limit(lifetime_ms)); });
}

skiff_code skiff_sandbox_stop(skiff_sandbox* sandbox, skiff_error** error) {
  return CallWholeSandbox(sandbox, error, [](skiff::Sandbox& box) { return box.Stop(); });
}

skiff_code skiff_sandbox_pause(skiff_sandbox* sandbox, skiff_error** error) {
  return CallWholeSandbox(sandbox, error, [](skiff::Sandbox& box) { return box.Pause(); });
}

skiff_code skiff_sandbox_resume(skiff_sandbox* sandbox, int64_t timeout_ms, skiff_error** error) {
  return CallWholeSandbox(sandbox, error,
                          [&](skiff::Sandbox& box) { return box.Resume(Limit(timeout_ms)); });
}

skiff_code skiff_sandbox_usage(skiff_sandbox* sandbox, char** json, skiff_error** error) {
  return CallWholeSandbox(sandbox, error, [&](skiff::Sandbox& box) -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("json", json)}));
    SKIFF_ASSIGN_OR_RETURN(const skiff::SandboxUsage usage, box.Usage());
    JsonValue out = JsonValue::Object();
    out.Member("cpuMicros") =
        usage.cpu ? JsonValue::Number(absl::ToInt64Microseconds(*usage.cpu)) : JsonValue();
    out.Member("memoryBytes") =
        usage.memory_bytes ? JsonValue::Number(*usage.memory_bytes) : JsonValue();
    out.Member("diskBytes") = JsonValue::Number(usage.disk_bytes);
    *json = CopyOut(out.ToString());
    return absl::OkStatus();
  });
}

skiff_code skiff_sandbox_set_network(skiff_sandbox* sandbox, const char* network,
                                     skiff_error** error) {
  return CallWholeSandbox(sandbox, error, [&](skiff::Sandbox& box) -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Text("network", network)}));
    const absl::StatusOr<JsonValue> json = JsonValue::Parse(network);
    if (!json.ok()) return skiff::Annotate(json.status(), "the argument `network`");
    SKIFF_ASSIGN_OR_RETURN(const skiff::Egress egress, skiff::sdk::ParseEgress(*json));
    return box.SetNetwork(egress);
  });
}

skiff_code skiff_sandbox_refusals(skiff_sandbox* sandbox, char** json, skiff_error** error) {
  return CallWholeSandbox(sandbox, error, [&](skiff::Sandbox& box) -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("json", json)}));
    SKIFF_ASSIGN_OR_RETURN(const skiff::Refusals refusals, box.ListRefusals());
    *json = CopyOut(skiff::sdk::EncodeRefusals(refusals));
    return absl::OkStatus();
  });
}

skiff_code skiff_sandbox_wait_for_port(skiff_sandbox* sandbox, uint16_t port, int64_t timeout_ms,
                                       skiff_error** error) {
  return CallWholeSandbox(sandbox, error, [&](skiff::Sandbox& box) {
    return box.WaitForPort(port, Limit(timeout_ms));
  });
}

skiff_code skiff_sandbox_forward(skiff_sandbox* sandbox, uint16_t port, uint16_t* local_port,
                                 skiff_forward** forward, skiff_error** error) {
  return CallWholeSandbox(sandbox, error, [&](skiff::Sandbox& box) -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("local_port", local_port), Pointer("forward", forward)}));
    auto handle = std::make_unique<skiff_forward>();
    SKIFF_ASSIGN_OR_RETURN(handle->forward, box.Forward(port, *local_port));
    *local_port = handle->forward->port();
    *forward = handle.release();
    return absl::OkStatus();
  });
}

skiff_code skiff_forward_last_error(const skiff_forward* forward, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("forward", forward)}));
    return forward->forward->last_error();
  });
}

void skiff_forward_free(skiff_forward** forward) {
  if (forward != nullptr) delete std::exchange(*forward, nullptr);
}

}  // extern "C"

#include "skiff/worker.h"

#include <new>
#include <string>

#include "api/json_value.h"
#include "api/time.h"
#include "base/status.h"
#include "capi/internal.h"
#include "options/settings.h"

struct skiff_worker {
  std::unique_ptr<skiff::Worker> worker;
  std::string name;
  std::string node_ip;
};

namespace {

absl::StatusOr<skiff::WorkerOptions> CheckedWorkerOptions(const skiff_options& given) {
  if (given.out_of_memory) return absl::ResourceExhaustedError("out of memory for the options");
  SKIFF_ASSIGN_OR_RETURN(skiff::WorkerOptions out, skiff::options::WorkerOptionsOf(given));
  using skiff::capi::Text;
  SKIFF_RETURN_IF_ERROR(
      skiff::capi::Check({Text("server", out.server.c_str()), Text("name", out.name.c_str()),
                          Text("node_ip", out.node_ip.c_str())}));
  for (const auto& [key, value] : out.labels) {
    SKIFF_RETURN_IF_ERROR(
        skiff::capi::Check({Text("label", key.c_str()), Text("label", value.c_str())}));
  }
  return out;
}

}  // namespace

extern "C" {

skiff_code skiff_token_create(const char* data_dir, int64_t ttl_ms, char** token,
                              skiff_error** error) {
  using skiff::capi::Pointer;
  return skiff::capi::Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(
        skiff::capi::Check({Pointer("data_dir", data_dir), Pointer("token", token)}));
    SKIFF_ASSIGN_OR_RETURN(const std::string made,
                           skiff::CreateJoinToken(data_dir, absl::Milliseconds(ttl_ms)));
    *token = skiff::capi::CopyOut(made);
    return absl::OkStatus();
  });
}

skiff_code skiff_token_list(const char* data_dir, char** tokens, skiff_error** error) {
  using skiff::api::JsonValue;
  using skiff::capi::Pointer;
  return skiff::capi::Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(
        skiff::capi::Check({Pointer("data_dir", data_dir), Pointer("tokens", tokens)}));
    SKIFF_ASSIGN_OR_RETURN(const auto known, skiff::ListJoinTokens(data_dir));
    JsonValue list = JsonValue::Array();
    for (const skiff::JoinTokenInfo& token : known) {
      JsonValue& row = list.items().emplace_back(JsonValue::Object());
      row.Member("id") = JsonValue::String(token.id);
      row.Member("expires") = JsonValue::String(skiff::api::FormatTime(token.expires));
      row.Member("revoked") = JsonValue::Bool(token.revoked);
    }
    *tokens = skiff::capi::CopyOut(list.ToString());
    return absl::OkStatus();
  });
}

skiff_code skiff_token_revoke(const char* data_dir, const char* token_or_id, skiff_error** error) {
  using skiff::capi::Pointer;
  return skiff::capi::Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(
        skiff::capi::Check({Pointer("data_dir", data_dir), Pointer("token_or_id", token_or_id)}));
    return skiff::RevokeJoinToken(data_dir, token_or_id);
  });
}

void skiff_options_set_join(skiff_options* options, const char* server, const char* token) {
  if (options == nullptr) return;
  skiff::capi::Set(options, &options->worker.server, server, "");
  skiff::capi::Set(options, &options->worker.token, token, "");
}

void skiff_options_set_node(skiff_options* options, const char* name, const char* ip) {
  if (options == nullptr) return;
  skiff::capi::Set(options, &options->worker.name, name, "");
  skiff::capi::Set(options, &options->worker.node_ip, ip, "");
}

void skiff_options_add_node_label(skiff_options* options, const char* key, const char* value) {
  if (options == nullptr) return;
  try {
    options->worker.labels[skiff::capi::OrEmpty(key)] = skiff::capi::OrEmpty(value);
  } catch (const std::bad_alloc&) {
    options->out_of_memory = true;
  }
}

skiff_code skiff_worker_open(const skiff_options* options, skiff_worker** worker,
                             skiff_error** error) {
  using skiff::capi::Pointer;
  return skiff::capi::Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(
        skiff::capi::Check({Pointer("options", options), Pointer("worker", worker)}));
    SKIFF_ASSIGN_OR_RETURN(skiff::WorkerOptions wanted, CheckedWorkerOptions(*options));
    auto handle = std::make_unique<skiff_worker>();
    SKIFF_ASSIGN_OR_RETURN(handle->worker, skiff::Worker::Open(std::move(wanted)));
    handle->name = handle->worker->name();
    handle->node_ip = handle->worker->node_ip();
    *worker = handle.release();
    return absl::OkStatus();
  });
}

const char* skiff_worker_name(const skiff_worker* worker) {
  return worker == nullptr ? "" : worker->name.c_str();
}

const char* skiff_worker_node_ip(const skiff_worker* worker) {
  return worker == nullptr ? "" : worker->node_ip.c_str();
}

skiff_code skiff_worker_stop_pods(skiff_worker* worker, int64_t timeout_ms, skiff_error** error) {
  return skiff::capi::Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(skiff::capi::Check({skiff::capi::Pointer("worker", worker)}));
    return worker->worker->StopPods(skiff::capi::Limit(timeout_ms));
  });
}

skiff_code skiff_worker_close(skiff_worker** worker, int stop_pods, skiff_error** error) {
  return skiff::capi::Guard(error, [&]() -> absl::Status {
    if (worker == nullptr || *worker == nullptr) return absl::OkStatus();
    const std::unique_ptr<skiff_worker> owned(std::exchange(*worker, nullptr));
    return owned->worker->Close(stop_pods != 0);
  });
}

}  // extern "C"

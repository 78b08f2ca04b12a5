#include "api/json_value.h"
#include "base/status.h"
#include "capi/internal.h"
#include "capi/operation.h"
#include "capi/sandbox_options.h"
#include "sdk/sandboxes/warm_pool.h"

struct skiff_sandbox_pool : skiff::ProcessBound {
  skiff_cluster owner;  // Keeps the cluster, whose own handle may be closed first.
  std::unique_ptr<skiff::sdk::WarmPool> pool;
};

using skiff::api::JsonValue;
using skiff::capi::Check;
using skiff::capi::CopyOut;
using skiff::capi::Guard;
using skiff::capi::Limit;
using skiff::capi::OptionalText;
using skiff::capi::Pointer;
using skiff::capi::Whole;

extern "C" {

skiff_code skiff_sandbox_pool_open(skiff_cluster* cluster, const char* name_space,
                                   const char* image, const char* options, size_t size,
                                   int64_t max_idle_ms, skiff_sandbox_pool** pool,
                                   skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(
        Check({Whole(cluster), OptionalText("name_space", name_space), Pointer("pool", pool)}));
    skiff::SandboxPoolOptions wanted;
    SKIFF_ASSIGN_OR_RETURN(wanted.sandbox, skiff::capi::ReadSandboxOptions(image, options));
    wanted.sandbox.name_space = skiff::capi::NamespaceOf(cluster, name_space);
    wanted.size = size;
    if (max_idle_ms >= 0) wanted.max_idle = absl::Milliseconds(max_idle_ms);
    auto handle = std::make_unique<skiff_sandbox_pool>();
    handle->owner.cluster = cluster->cluster;
    SKIFF_ASSIGN_OR_RETURN(handle->pool,
                           skiff::sdk::WarmPool::Start(handle->owner.cluster.get(), wanted));
    *pool = handle.release();
    return absl::OkStatus();
  });
}

skiff_code skiff_sandbox_pool_acquire(skiff_sandbox_pool* pool, int64_t timeout_ms,
                                      skiff_sandbox** sandbox, char** uid, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("pool", pool), Pointer("sandbox", sandbox)}));
    auto handle = std::make_unique<skiff_sandbox>();
    std::string pod_uid;
    SKIFF_ASSIGN_OR_RETURN(handle->sandbox,
                           pool->pool->AcquireWithUid(Limit(timeout_ms), &pod_uid));
    if (uid != nullptr) *uid = CopyOut(pod_uid);
    *sandbox = handle.release();
    return absl::OkStatus();
  });
}

skiff_code skiff_sandbox_pool_wait(skiff_sandbox_pool* pool, size_t count, int64_t timeout_ms,
                                   skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("pool", pool)}));
    return pool->pool->Wait(count, Limit(timeout_ms));
  });
}

skiff_code skiff_sandbox_pool_wait_open(skiff_sandbox_pool* pool, size_t count, int64_t timeout_ms,
                                        skiff_operation** operation, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("pool", pool), Pointer("operation", operation)}));
    SKIFF_ASSIGN_OR_RETURN(auto wait, pool->pool->OpenWait(count, Limit(timeout_ms)));
    return skiff::capi::OpenOperation<size_t>(
        &pool->owner, std::move(wait),
        [](size_t) {
          return skiff::capi::StepItem{"{}", {}};
        },
        operation);
  });
}

skiff_code skiff_sandbox_pool_status(skiff_sandbox_pool* pool, char** json, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("pool", pool), Pointer("json", json)}));
    const skiff::SandboxPoolStatus status = pool->pool->Status();
    JsonValue out = JsonValue::Object();
    out.Member("ready") = JsonValue::Number(static_cast<int64_t>(status.ready));
    out.Member("starting") = JsonValue::Number(static_cast<int64_t>(status.starting));
    out.Member("lastError") = JsonValue::String(status.last_error);
    out.Member("checksNodes") = JsonValue::Bool(status.checks_nodes);
    *json = CopyOut(out.ToString());
    return absl::OkStatus();
  });
}

skiff_code skiff_sandbox_pool_close(skiff_sandbox_pool* pool, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("pool", pool)}));
    return pool->pool->Close();
  });
}

void skiff_sandbox_pool_free(skiff_sandbox_pool** pool) {
  if (pool != nullptr) delete std::exchange(*pool, nullptr);
}

}  // extern "C"

#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "capi/internal.h"
#include "harness/fault_json.h"
#include "options/values.h"

using skiff::Fault;
using skiff::capi::Check;
using skiff::capi::Guard;
using skiff::capi::Limit;
using skiff::capi::Pointer;
using skiff::capi::Set;
using skiff::capi::Text;
using skiff::capi::Whole;

struct skiff_saved {
  std::shared_ptr<const skiff::SavedCluster> state;
};

extern "C" {

void skiff_options_set_clock(skiff_options* options, const char* clock) {
  if (options != nullptr) Set(options, &options->clock, clock, "real");
}

void skiff_options_set_seed(skiff_options* options, uint64_t seed) {
  if (options != nullptr) options->options.seed = seed;
}

void skiff_options_set_members(skiff_options* options, int members) {
  if (options != nullptr) options->options.members = members;
}

void skiff_options_set_permute_order(skiff_options* options, int permute) {
  if (options != nullptr) options->options.permute_order = permute != 0;
}

void skiff_options_set_auto_complete(skiff_options* options, int enabled) {
  if (options != nullptr) options->options.auto_complete = enabled != 0;
}

void skiff_options_set_pod_rules(skiff_options* options, const char* path) {
  if (options != nullptr) Set(options, &options->options.pod_rules, path, "");
}

void skiff_options_set_auto_advance(skiff_options* options, int enabled) {
  if (options != nullptr) options->options.auto_advance = enabled != 0;
}

void skiff_options_set_controllers_off(skiff_options* options, const char* names) {
  if (options == nullptr) return;
  try {
    options->options.controllers_off =
        skiff::options::SplitList<std::set<std::string>>(skiff::capi::OrEmpty(names));
  } catch (const std::bad_alloc&) {
    options->out_of_memory = true;
  }
}

void skiff_options_set_test_api(skiff_options* options, int on) {
  if (options != nullptr) options->options.test_api = on != 0;
}

uint64_t skiff_cluster_seed(const skiff_cluster* cluster) {
  return cluster == nullptr || cluster->cluster == nullptr ? 0 : cluster->cluster->seed();
}

int64_t skiff_cluster_now_ms(const skiff_cluster* cluster) {
  return cluster == nullptr || cluster->cluster == nullptr
             ? 0
             : absl::ToUnixMillis(cluster->cluster->Now());
}

skiff_code skiff_advance(skiff_cluster* cluster, int64_t ms, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Whole(cluster)}));
    return cluster->cluster->Advance(absl::Milliseconds(ms));
  });
}

skiff_code skiff_settle(skiff_cluster* cluster, int64_t timeout_ms, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Whole(cluster)}));
    return cluster->cluster->Settle(Limit(timeout_ms));
  });
}

skiff_code skiff_assert_idle(skiff_cluster* cluster, int64_t ms, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Whole(cluster)}));
    return cluster->cluster->AssertIdle(absl::Milliseconds(ms));
  });
}

skiff_code skiff_inject_fault(skiff_cluster* cluster, const char* fault, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Whole(cluster), Text("fault", fault)}));
    SKIFF_ASSIGN_OR_RETURN(const Fault read, skiff::harness::ParseFault(fault));
    return cluster->cluster->InjectFault(read);
  });
}

skiff_code skiff_save(skiff_cluster* cluster, skiff_saved** saved, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Whole(cluster), Pointer("saved", saved)}));
    auto handle = std::make_unique<skiff_saved>();
    SKIFF_ASSIGN_OR_RETURN(handle->state, cluster->cluster->Save());
    *saved = handle.release();
    return absl::OkStatus();
  });
}

skiff_code skiff_restore(skiff_cluster* cluster, const skiff_saved* saved, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Whole(cluster), Pointer("saved", saved)}));
    return cluster->cluster->Restore(saved->state);
  });
}

void skiff_saved_free(skiff_saved** saved) {
  if (saved == nullptr) return;
  delete *saved;
  *saved = nullptr;
}

skiff_code skiff_inspect(skiff_cluster* cluster, char** json, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Whole(cluster), Pointer("json", json)}));
    SKIFF_ASSIGN_OR_RETURN(const std::string text, cluster->cluster->Inspect());
    *json = skiff::capi::CopyOut(text);
    return absl::OkStatus();
  });
}

skiff_code skiff_test_request(skiff_cluster* cluster, const char* method, const char* path,
                              const char* body, char** json, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Whole(cluster), Text("method", method), Text("path", path)}));
    SKIFF_ASSIGN_OR_RETURN(const std::string text, cluster->cluster->TestRequest(
                                                       method, path, body == nullptr ? "" : body));
    if (json != nullptr) *json = skiff::capi::CopyOut(text);
    return absl::OkStatus();
  });
}

}  // extern "C"

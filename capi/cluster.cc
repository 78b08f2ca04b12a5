#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "api/json_value.h"
#include "base/status.h"
#include "capi/internal.h"
#include "options/settings.h"

using skiff::api::JsonValue;
using skiff::capi::Check;
using skiff::capi::Guard;
using skiff::capi::OptionalText;
using skiff::capi::Pointer;
using skiff::capi::Set;
using skiff::capi::Text;
using skiff::capi::Whole;

namespace {

// Names that the cluster will write into objects and logs.
absl::Status CheckNames(const skiff::Extensions& extensions) {
  for (const skiff::Controller& controller : extensions.controllers) {
    SKIFF_RETURN_IF_ERROR(Check({Text("name", controller.name.c_str())}));
  }
  for (const skiff::AdmissionHook& hook : extensions.admission) {
    SKIFF_RETURN_IF_ERROR(Check({Text("name", hook.name.c_str())}));
  }
  return absl::OkStatus();
}

}  // namespace

void skiff::capi::Set(skiff_options* options, std::string* field, const char* value,
                      const char* default_value) noexcept {
  try {
    *field = value == nullptr ? default_value : value;
  } catch (const std::bad_alloc&) {
    options->out_of_memory = true;
  }
}

extern "C" {

skiff_options* skiff_options_new(void) {
  try {
    return new skiff_options();
  } catch (const std::bad_alloc&) {
    return nullptr;
  }
}

void skiff_options_set_data_dir(skiff_options* options, const char* path) {
  if (options != nullptr) Set(options, &options->options.data_dir, path, "");
}

void skiff_options_set_nodes(skiff_options* options, int nodes) {
  if (options != nullptr) options->options.nodes = nodes;
}

void skiff_options_set_runtime(skiff_options* options, const char* runtime) {
  if (options != nullptr) Set(options, &options->runtime, runtime, "linux");
}

void skiff_options_set_listen(skiff_options* options, const char* address) {
  if (options != nullptr) Set(options, &options->options.listen, address, "");
}

void skiff_options_set_cluster_cidr(skiff_options* options, const char* cidr) {
  if (options != nullptr) Set(options, &options->options.cluster_cidr, cidr, "");
}

void skiff_options_set_service_cidr(skiff_options* options, const char* cidr) {
  if (options != nullptr) Set(options, &options->options.service_cidr, cidr, "");
}

void skiff_options_set_service_node_port_range(skiff_options* options, const char* range) {
  if (options != nullptr) Set(options, &options->options.service_node_port_range, range, "");
}

void skiff_options_set_cluster_domain(skiff_options* options, const char* domain) {
  if (options != nullptr) Set(options, &options->options.cluster_domain, domain, "");
}

void skiff_options_set_disable(skiff_options* options, const char* names) {
  if (options == nullptr) return;
  try {
    options->options.disable = {names == nullptr ? "" : names};  // Opening splits the list.
  } catch (const std::bad_alloc&) {
    options->out_of_memory = true;
  }
}

void skiff_options_set_load_balancer_pool(skiff_options* options, const char* range) {
  if (options != nullptr) Set(options, &options->options.load_balancer_pool, range, "");
}

void skiff_options_set_ingress_exclusive_hosts(skiff_options* options, int enabled) {
  if (options != nullptr) options->options.ingress_exclusive_hosts = enabled != 0;
}

void skiff_options_set_ingress_trusted_proxies(skiff_options* options, const char* ranges) {
  if (options != nullptr) Set(options, &options->options.ingress_trusted_proxies, ranges, "");
}

void skiff_options_set_devices(skiff_options* options, const char* path) {
  if (options != nullptr) Set(options, &options->options.devices, path, "");
}

void skiff_options_set_process_env(skiff_options* options, const char* name, const char* value) {
  if (options == nullptr || name == nullptr) return;
  try {
    options->options.process_env[name] = skiff::capi::OrEmpty(value);
  } catch (const std::bad_alloc&) {
    options->out_of_memory = true;
  }
}

void skiff_options_set_direct_routing(skiff_options* options, int enabled) {
  if (options != nullptr) options->options.direct_routing = enabled != 0;
}

void skiff_options_set_manifest_dir(skiff_options* options, const char* path) {
  if (options != nullptr) Set(options, &options->options.manifest_dir, path, "");
}

void skiff_options_set_backup_config(skiff_options* options, const char* path) {
  if (options != nullptr) Set(options, &options->options.backup_config, path, "");
}

void skiff_options_set_authentication_config(skiff_options* options, const char* path) {
  if (options != nullptr) Set(options, &options->options.authentication_config, path, "");
}

void skiff_options_set_ipv6_routed(skiff_options* options, int routed) {
  if (options != nullptr) options->options.ipv6_routed = routed != 0;
}

void skiff_options_set_eviction_hard(skiff_options* options, const char* thresholds) {
  if (options != nullptr) Set(options, &options->options.eviction_hard, thresholds, "");
}

void skiff_options_set_strict(skiff_options* options, int enabled) {
  if (options != nullptr) options->options.strict = enabled != 0;
}

void skiff_options_set_pod_max_pids(skiff_options* options, int64_t limit) {
  if (options != nullptr) options->options.pod_max_pids = limit;
}

void skiff_options_set_lightweight_nodes(skiff_options* options, int enabled) {
  if (options != nullptr) options->options.lightweight_nodes = enabled != 0;
}

void skiff_options_set_registries(skiff_options* options, const char* path) {
  if (options != nullptr) Set(options, &options->options.registries, path, "");
}

void skiff_options_set_verbosity(skiff_options* options, int verbosity) {
  if (options == nullptr) return;
  options->options.verbosity = static_cast<skiff::LogVerbosity>(std::clamp(verbosity, 0, 4));
}

void skiff_options_free(skiff_options** options) {
  if (options == nullptr) return;
  delete *options;
  *options = nullptr;
}

skiff_code skiff_cluster_open(const skiff_options* options, skiff_cluster** cluster,
                              skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("cluster", cluster)}));
    const skiff_options defaults;
    const skiff_options& given = options == nullptr ? defaults : *options;
    if (given.out_of_memory) return absl::ResourceExhaustedError("out of memory for the options");
    if (!given.wrong.empty()) return absl::InvalidArgumentError(given.wrong);
    if (!given.worker.server.empty()) {
      return absl::InvalidArgumentError("the options join a server: use skiff_worker_open");
    }
    SKIFF_RETURN_IF_ERROR(CheckNames(given.options.extensions));
    SKIFF_RETURN_IF_ERROR(skiff::capi::CheckMember(given.options));
    SKIFF_ASSIGN_OR_RETURN(const skiff::ClusterOptions copy,
                           skiff::options::ClusterOptionsOf(given));
    SKIFF_ASSIGN_OR_RETURN(std::unique_ptr<skiff::Cluster> opened, skiff::Cluster::Open(copy));
    auto handle = std::make_unique<skiff_cluster>();
    handle->url = opened->url();
    handle->kubeconfig = opened->kubeconfig();
    handle->in_memory = copy.data_dir.empty();
    handle->cluster = std::move(opened);
    *cluster = handle.release();
    return absl::OkStatus();
  });
}

skiff_code skiff_cluster_close(skiff_cluster** cluster, int stop_pods, skiff_error** error) {
  if (cluster == nullptr || *cluster == nullptr) return SKIFF_OK;
  if ((*cluster)->acting != nullptr) {
    delete std::exchange(*cluster, nullptr);
    return SKIFF_OK;
  }
  bool stays = false;
  const skiff_code code = Guard(error, [&] {
    absl::Status closed = (*cluster)->cluster->Close(stop_pods != 0 || (*cluster)->in_memory);
    stays = absl::IsFailedPrecondition(closed);
    return closed;
  });
  if (!stays) delete std::exchange(*cluster, nullptr);
  return code;
}

skiff_code skiff_cluster_stop_pods(skiff_cluster* cluster, int64_t timeout_ms,
                                   skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Whole(cluster)}));
    return cluster->cluster->StopPods(skiff::capi::Limit(timeout_ms));
  });
}

skiff_code skiff_cluster_as(skiff_cluster* cluster, const char* user, const char* groups,
                            skiff_cluster** acting, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Whole(cluster), Text("user", user), OptionalText("groups", groups),
                                 Pointer("acting", acting)}));
    auto handle = std::make_unique<skiff_cluster>();
    SKIFF_ASSIGN_OR_RETURN(handle->acting,
                           cluster->cluster->As({user, absl::StrSplit(skiff::capi::OrEmpty(groups),
                                                                      ',', absl::SkipEmpty())}));
    *acting = handle.release();
    return absl::OkStatus();
  });
}

skiff_code skiff_cluster_impersonate(skiff_cluster* cluster, const char* user, const char* groups,
                                     skiff_cluster** acting, skiff_error** error) {
  const skiff_code code = skiff_cluster_as(cluster, user, groups, acting, error);
  // The ObjectClient that LocalCluster::As returns is a whole Cluster.
  if (code == SKIFF_OK) {
    (*acting)->cluster.reset(static_cast<skiff::Cluster*>((*acting)->acting.release()));
  }
  return code;
}

const char* skiff_cluster_url(const skiff_cluster* cluster) {
  return cluster == nullptr ? "" : cluster->url.c_str();
}
const char* skiff_cluster_kubeconfig(const skiff_cluster* cluster) {
  return cluster == nullptr ? "" : cluster->kubeconfig.c_str();
}

skiff_code skiff_host_limitations(skiff_cluster* cluster, char** json, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Whole(cluster), Pointer("json", json)}));
    JsonValue out = JsonValue::Array();
    for (const skiff::HostLimitation& one : cluster->cluster->HostLimitations()) {
      JsonValue& row = out.items().emplace_back(JsonValue::Object());
      row.Member("feature") = JsonValue::String(one.feature);
      row.Member("detail") = JsonValue::String(one.detail);
      row.Member("remedy") = JsonValue::String(one.remedy);
      row.Member("request") = JsonValue::String(one.request);
    }
    *json = skiff::capi::CopyOut(out.ToString());
    return absl::OkStatus();
  });
}

int skiff_host_limitations_requested(skiff_cluster* cluster) {
  int count = 0;
  Guard(nullptr, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Whole(cluster)}));
    for (const skiff::HostLimitation& one : cluster->cluster->HostLimitations()) {
      count += one.request.empty() ? 0 : 1;
    }
    return absl::OkStatus();
  });
  return count;
}

skiff_code skiff_check_host(char** json, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("json", json)}));
    JsonValue out = JsonValue::Array();
    for (const skiff::HostCheck& check : skiff::CheckHost()) {
      JsonValue& row = out.items().emplace_back(JsonValue::Object());
      row.Member("name") = JsonValue::String(check.name);
      row.Member("ok") = JsonValue::Bool(check.ok);
      row.Member("detail") = JsonValue::String(check.detail);
      row.Member("remedy") = JsonValue::String(check.remedy);
      if (check.optional) row.Member("optional") = JsonValue::Bool(true);
    }
    *json = skiff::capi::CopyOut(out.ToString());
    return absl::OkStatus();
  });
}

skiff_code skiff_image_load(skiff_cluster* cluster, const char* path, char** references,
                            skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Whole(cluster), Pointer("path", path)}));
    SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> loaded,
                           cluster->cluster->LoadImage(path));
    if (references == nullptr) return absl::OkStatus();
    JsonValue out = JsonValue::Array();
    for (const std::string& name : loaded) out.items().push_back(JsonValue::String(name));
    *references = skiff::capi::CopyOut(out.ToString());
    return absl::OkStatus();
  });
}

}  // extern "C"

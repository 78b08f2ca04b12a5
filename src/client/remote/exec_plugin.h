// The protocol of exec credential plugins, client.authentication.k8s.io v1 and v1beta1: the
// kubeconfig's `exec`, the request in $KUBERNETES_EXEC_INFO, and the ExecCredential that is
// printed.
//
// Threads: any. Only RunExecPlugin blocks; the others are pure.
#pragma once

#include <filesystem>
#include <string>

#include "absl/status/statusor.h"
#include "api/json_value.h"
#include "client/remote/credential.h"
#include "client/remote/kubeconfig.h"
#include "http/client.h"

namespace skiff::client {

// `exec` is the user's field, and `directory` that of its kubeconfig. kInvalidArgument.
absl::StatusOr<ExecPlugin> ParseExecPlugin(const api::JsonValue& exec,
                                           const api::JsonValue& cluster,
                                           const std::filesystem::path& directory,
                                           const KubeconfigOptions& options);

// The value of $KUBERNETES_EXEC_INFO for config.exec.
std::string ExecInfoJson(const RestConfig& config, bool interactive);

// Reads what a plugin has printed. An error never quotes the output, which may hold secrets.
absl::StatusOr<Credential> ParseExecCredential(absl::string_view output,
                                               const std::string& api_version);

// Runs config.exec. It gets the standard input and error of this process if the input is a terminal
// and its interactiveMode allows that. An error names the plugin.
absl::StatusOr<Credential> RunExecPlugin(const RestConfig& config,
                                         const http::Cancellation* cancellation);

}  // namespace skiff::client

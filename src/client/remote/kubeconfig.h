// Finds an API server and the credentials for it, by the rules of client-go's clientcmd: kubeconfig
// files, their merging, contexts, overrides, and the service account of a pod.
//
//   SKIFF_ASSIGN_OR_RETURN(const RestConfig config, LoadKubeconfig({}));
//
// Threads: any. The functions read files and the environment, and keep no state.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace skiff::client {

// A user's `exec`: a program that prints credentials.
struct ExecPlugin {
  enum class Interactive { kNever, kIfAvailable, kAlways };

  std::string api_version;
  std::string command;  // A path if it has a slash; otherwise it is looked up in `search_path`.
  std::vector<std::string> arguments;
  std::map<std::string, std::string> environment;  // Added to that of this process.
  std::string search_path;                         // Empty: $PATH.
  std::string directory;                           // Empty: the working directory.
  std::string install_hint;
  Interactive interactive = Interactive::kIfAvailable;
  bool provide_cluster_info = false;
  bool disable_compression = false;  // Of the cluster; it is only passed on.
  std::string cluster_config;        // JSON: the cluster's extension for plugins, if it has one.
  bool show_stderr = false;          // Otherwise an error message quotes the standard error.
};

// A user's `auth-provider`: oidc, gcp or azure.
struct AuthProvider {
  std::string name;
  std::map<std::string, std::string> config;
  std::string kubeconfig_path;  // The file that defines the user; empty for text in memory.
};

// Everything that a connection needs. Files that the kubeconfig names have been read.
struct RestConfig {
  std::string server;           // With a scheme, perhaps a path prefix, and no final slash.
  std::string tls_server_name;  // The name to verify in the certificate; empty: the server's host.
  std::string proxy_url;        // The kubeconfig's proxy-url; empty: the environment decides.
  std::string ca_pem;           // Empty: the system's certificate authorities.
  bool insecure_skip_tls_verify = false;

  std::string client_certificate_pem;
  std::string client_key_pem;
  std::string token;
  // Where `token` came from, if from a file. Tokens rotate, so a long-lived client rereads it.
  std::string token_file;
  std::string impersonate_user;
  std::string impersonate_uid;
  std::vector<std::string> impersonate_groups;

  std::string name_space = "default";
  std::string context;  // Empty if no context was used.

  // Further sources of credentials. A loaded configuration has at most one of them, and then no
  // token. Read them through Credentials (credentials.h).
  std::string username;
  std::string password;
  std::optional<ExecPlugin> exec;
  std::optional<AuthProvider> auth_provider;
};

// What kubectl's flags of the same names select or override. An empty value overrides nothing.
struct KubeconfigOptions {
  std::string path;  // --kubeconfig: this file alone, which must exist.
  std::string context;
  std::string cluster;
  std::string user;
  std::string name_space;
  std::string server;
  std::string tls_server_name;
  std::string certificate_authority;  // A path, like the next two.
  std::string client_certificate;
  std::string client_key;
  std::optional<bool> insecure_skip_tls_verify;
  std::string token;
  std::string impersonate_user;
  std::vector<std::string> impersonate_groups;
  // The files to merge when neither `path` nor $KUBECONFIG names any. Empty: ~/.kube/config.
  std::vector<std::string> default_paths;
  // Follows the Python client where it differs from client-go. docs/kubeconfig.md has the list.
  bool lenient = false;
  // Gives an exec plugin the standard error of this process, even if it is not interactive.
  bool show_plugin_stderr = false;
};

// Reads options.path, or else merges the files of $KUBECONFIG (separated by colons; missing ones
// are skipped; the first to define a name or current-context wins), or else the default paths. If
// these configure nothing and the process runs in a pod, the result is InClusterConfig().
// kNotFound: there is no configuration, or a file that it names is missing. kInvalidArgument: it is
// malformed or contradicts itself. kUnimplemented: the selected user needs an unknown
// auth-provider or as-user-extra. No plugin runs here.
absl::StatusOr<RestConfig> LoadKubeconfig(const KubeconfigOptions& options);

// The same for one kubeconfig in memory. Relative paths start at the working directory.
absl::StatusOr<RestConfig> ParseKubeconfig(absl::string_view text,
                                           const KubeconfigOptions& options = {});

inline constexpr char kServiceAccountDir[] = "/var/run/secrets/kubernetes.io/serviceaccount";

// The configuration of a pod: $KUBERNETES_SERVICE_HOST and _PORT, and the token, ca.crt and
// namespace in `directory`. kNotFound: the process does not run in a pod that has a token.
absl::StatusOr<RestConfig> InClusterConfig(const std::string& directory = kServiceAccountDir);

}  // namespace skiff::client

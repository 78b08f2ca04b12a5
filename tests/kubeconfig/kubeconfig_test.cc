// The loading rules of client-go's clientcmd.
#include "client/remote/kubeconfig.h"

#include <catch2/catch.hpp>
#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "tests/temp_dir.h"

namespace skiff::client {
namespace {

// A home directory, and an environment that configures nothing.
class Files {
 public:
  Files() {
    setenv("HOME", directory_.path().c_str(), 1);
    for (const char* name : {"KUBECONFIG", "KUBERNETES_SERVICE_HOST", "POD_NAMESPACE"}) {
      unsetenv(name);
    }
  }
  std::string Write(const std::string& name, const std::string& text) const {
    const std::filesystem::path path = directory_.path() + "/" + name;
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << text;
    return path;
  }
  const std::string& path() const { return directory_.path(); }

 private:
  TempDir directory_;
};

std::string Config(const std::string& cluster, const std::string& user = "") {
  return "current-context: c\ncontexts: [{name: c, context: {cluster: k, user: u}}]\n"
         "clusters: [{name: k, cluster: {" +
         cluster + "}}]\nusers: [{name: u, user: {" + user + "}}]\n";
}

RestConfig Ok(const absl::StatusOr<RestConfig>& config) {
  INFO(config.status().ToString());
  REQUIRE(config.ok());
  return *config;
}

TEST_CASE("TheFlagBeatsTheVariableWhichBeatsTheHomeFile") {
  const Files files;
  CHECK(absl::IsNotFound(LoadKubeconfig({}).status()));
  files.Write(".kube/config", Config("server: 'https://home'"));
  setenv("KUBECONFIG", "", 1);
  CHECK(Ok(LoadKubeconfig({})).server == "https://home");
  setenv("KUBECONFIG", files.Write("variable", Config("server: 'https://variable'")).c_str(), 1);
  CHECK(Ok(LoadKubeconfig({})).server == "https://variable");
  KubeconfigOptions options;
  options.path = files.Write("flag", Config("server: 'https://flag/prefix/'"));
  CHECK(Ok(LoadKubeconfig(options)).server == "https://flag/prefix");
  options.path = files.path() + "/missing";
  CHECK(absl::IsNotFound(LoadKubeconfig(options).status()));
  setenv("KUBECONFIG", options.path.c_str(), 1);
  CHECK(absl::IsNotFound(LoadKubeconfig({}).status()));
}

TEST_CASE("TheFirstFileToDefineANameWinsAndPathsAreRelativeToIt") {
  const Files files;
  files.Write("b/ca.crt", "authority");
  files.Write("b/token", "secret\n");
  const std::string list =
      files.path() + "/missing::" + files.Write("empty", "") + ":" +
      files.Write("a/config",
                  "contexts: [{name: c, context: {cluster: k, user: u, namespace: team}}]") +
      ":" +
      files.Write("b/config", Config("server: 'https://b', certificate-authority: ca.crt",
                                     "tokenFile: token")) +
      ":" + files.Write("c/config", Config("server: 'https://c'", "token: other, as: admin"));
  setenv("KUBECONFIG", list.c_str(), 1);
  const RestConfig config = Ok(LoadKubeconfig({}));
  CHECK(config.server == "https://b");
  CHECK(config.name_space == "team");
  CHECK(config.ca_pem == "authority");
  CHECK(config.token == "secret");
  CHECK(config.token_file == files.path() + "/b/token");
  CHECK(config.impersonate_user.empty());
}

TEST_CASE("OverridesReplaceWhatTheContextSays") {
  KubeconfigOptions options;
  options.server = "other:6443";
  options.token = "given";
  options.name_space = "mine";
  options.insecure_skip_tls_verify = true;
  const RestConfig config = Ok(ParseKubeconfig(
      Config("server: 'https://a', certificate-authority-data: YQ==, tls-server-name: a",
             "exec: {command: login}"),
      options));
  CHECK(config.server == "https://other:6443");
  CHECK(config.tls_server_name.empty());
  CHECK(config.ca_pem.empty());
  CHECK(config.token == "given");
  CHECK(config.name_space == "mine");
  CHECK(Ok(ParseKubeconfig(Config("server: 'localhost:8080'"))).server == "http://localhost:8080");
}

TEST_CASE("WhatIsWrongOrUnsupportedIsNamed") {
  const std::string server = "server: 'https://a'";
  const std::pair<std::string, std::string> table[] = {
      {Config(server, "exec: {command: login}"), "user \"u\": exec needs an apiVersion"},
      {Config(server, "auth-provider: {name: other}"), "auth-provider \"other\" is not supported"},
      {Config(server, "as: a, as-user-extra: {b: [c]}"), "\"as-user-extra\" is not supported"},
      {Config(server, "client-certificate-data: YQ=="), "needs client-key"},
      {Config(server, "as-groups: [a]"), "needs a user"},
      {Config(server + ", certificate-authority-data: '*'"), "is not base64"},
      {Config(server + ", certificate-authority-data: YQ==, certificate-authority: a"), "both"},
      {Config(server + ", certificate-authority-data: YQ==, insecure-skip-tls-verify: true"),
       "both"},
      {Config(server + ", insecure-skip-tls-verify: 'true'"), "true or false"},
      {Config(server + ", proxy-url: 'ftp://a'"), "proxy-url"},
      {Config("server: 'ftp://a'"), "must be an https://"},
      {Config(""), "names no server"},
      {"current-context: gone\ncontexts: [{name: c}]", "\"gone\" does not exist; defined: c"},
      {"contexts: [{name: c}]", "current-context is not set"},
      {"contexts: [{name: c}, {name: c}]", "duplicate name \"c\""},
      {"clusters: {a: b}", "clusters must be a list"},
      {"apiVersion: v1\nkind: Pod", "not a kubeconfig"},
  };
  for (const auto& [text, message] : table) {
    CHECK_THAT(ParseKubeconfig(text).status().ToString(), Catch::Contains(message));
  }
}

TEST_CASE("APodUsesItsServiceAccount") {
  const Files files;
  files.Write("token", "secret");
  files.Write("ca.crt", "authority");
  files.Write("namespace", "team\n");
  CHECK(absl::IsNotFound(InClusterConfig(files.path()).status()));
  setenv("KUBERNETES_SERVICE_HOST", "fd00::1", 1);
  setenv("KUBERNETES_SERVICE_PORT", "443", 1);
  const RestConfig config = Ok(InClusterConfig(files.path()));
  CHECK(config.server == "https://[fd00::1]:443");
  CHECK(config.token == "secret");
  CHECK(config.ca_pem == "authority");
  CHECK(config.name_space == "team");
}

}  // namespace
}  // namespace skiff::client

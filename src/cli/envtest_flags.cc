#include "cli/envtest_flags.h"

#include <unistd.h>

#include <cstdlib>
#include <set>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/read_file.h"
#include "base/status.h"

namespace skiff::cli {
namespace {

// The controllers whose work kube-apiserver does itself.
constexpr const char* kApiServerControllers[] = {"apiservice-controller",
                                                 "customresourcedefinition-controller", "event-ttl",
                                                 "service-ip-address-controller"};

// Flags that envtest passes and that need no action. Tokens are verified with the signing key.
constexpr const char* kNeedlessFlags[] = {"advertise-address",
                                          "allow-privileged",
                                          "etcd-servers",
                                          "insecure-bind-address",
                                          "insecure-port",
                                          "service-account-key-file",
                                          "v"};

std::string EnvtestVariable(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? "" : value;
}

absl::StatusOr<std::string> ReadFlagFile(absl::string_view flag, const std::string& path) {
  absl::StatusOr<std::string> text = ReadFileContents(path);
  if (!text.ok()) return Annotate(text.status(), flag);
  return text;
}

absl::Status TakeCertificates(StandInFlags& flags, server::ApiOverrides& overrides) {
  const std::string directory = flags.Take("cert-dir");
  const std::string usual = directory + "/apiserver.crt";
  const bool has_usual = !directory.empty() && access(usual.c_str(), F_OK) == 0;
  const std::string certificate = flags.Take("tls-cert-file", has_usual ? usual : "");
  const std::string key = flags.Take("tls-private-key-file", directory + "/apiserver.key");
  if (!certificate.empty()) {
    TlsIdentity& serving = overrides.serving.emplace();
    SKIFF_ASSIGN_OR_RETURN(serving.certificate_pem,
                           ReadFlagFile("the serving certificate", certificate));
    SKIFF_ASSIGN_OR_RETURN(serving.key_pem, ReadFlagFile("the serving key", key));
    const std::string why = WhyNoKeyPair(serving.certificate_pem, serving.key_pem);
    if (!why.empty()) {
      return absl::InvalidArgumentError(
          absl::StrCat(certificate, " and ", key, " are not a certificate and its key: ", why));
    }
  }
  if (const std::string path = flags.Take("client-ca-file"); !path.empty()) {
    SKIFF_ASSIGN_OR_RETURN(overrides.client_ca_pem, ReadFlagFile("--client-ca-file", path));
    if (!HasCertificate(overrides.client_ca_pem)) {
      return absl::InvalidArgumentError("--client-ca-file: " + path + " holds no PEM certificate");
    }
  }
  return absl::OkStatus();
}

absl::Status TakeTokenFlags(StandInFlags& flags, server::ApiOverrides& overrides) {
  const std::vector<std::string> issuers = flags.TakeList("service-account-issuer");
  if (!issuers.empty()) overrides.token_issuer = issuers.front();
  const std::string path = flags.Take("service-account-signing-key-file");
  if (path.empty()) return absl::OkStatus();
  constexpr char kFlag[] = "--service-account-signing-key-file";
  SKIFF_ASSIGN_OR_RETURN(const std::string pem, ReadFlagFile(kFlag, path));
  absl::StatusOr<JwtKey> key = JwtKey::FromPem(pem);
  if (!key.ok()) return Annotate(key.status(), absl::StrCat(kFlag, ": ", path));
  overrides.token_key = *std::move(key);
  return absl::OkStatus();
}

absl::Status TakeAuthorization(StandInFlags& flags, server::ApiOverrides& overrides) {
  const std::vector<std::string> modes = flags.TakeList("authorization-mode");
  overrides.always_allow = modes.empty();  // kube-apiserver's default.
  for (const std::string& mode : modes) {
    if (mode == "AlwaysAllow") {
      overrides.always_allow = true;
    } else if (mode != "RBAC" && mode != "Node") {
      return absl::InvalidArgumentError(absl::StrCat(
          "--authorization-mode: \"", mode, "\" is not supported; use RBAC, Node or AlwaysAllow"));
    }
  }
  return absl::OkStatus();
}

void TakeAdmission(StandInFlags& flags, ApiServerSettings& settings) {
  const std::set<std::string> known = server::AdmissionPluginNames();
  std::set<std::string>& off = settings.overrides.admission_off;
  off = {"NodeRestriction"};  // kube-apiserver does not enable it by default.
  for (const std::string& name : flags.TakeList("disable-admission-plugins")) {
    if (known.contains(name)) {
      off.insert(name);
    } else {
      settings.warnings.push_back("disabling the admission plugin " + name + " has no effect");
    }
  }
  for (const std::string& name : flags.TakeList("enable-admission-plugins")) {
    off.erase(name);
    if (known.contains(name)) continue;
    settings.warnings.push_back("enabling the admission plugin " + name + " has no effect");
  }
}

void TakeNetwork(StandInFlags& flags, ClusterOptions& options) {
  const std::string host = flags.Take("bind-address", "127.0.0.1");
  const bool is_ipv6 = host.find(':') != std::string::npos;
  options.listen =
      absl::StrCat(is_ipv6 ? "[" + host + "]" : host, ":", flags.Take("secure-port", "6443"));
  options.service_cidr = flags.Take("service-cluster-ip-range", "10.0.0.0/24");
  options.service_node_port_range = flags.Take("service-node-port-range");
}

absl::Status ChooseControllers(ApiServerSettings& settings) {
  std::set<std::string> off = server::ControllerNames();
  off.insert("scheduler");
  const std::set<std::string> known = off;
  for (const char* name : kApiServerControllers) off.erase(name);
  const std::vector<std::string> wanted =
      absl::StrSplit(EnvtestVariable("SKIFF_ENVTEST_CONTROLLERS"), ',', absl::SkipEmpty());
  for (const std::string& name : wanted) {
    if (name == "all") {
      off.clear();
    } else if (known.contains(name)) {
      off.erase(name);
    } else {
      return absl::InvalidArgumentError(absl::StrCat("SKIFF_ENVTEST_CONTROLLERS: \"", name,
                                                     "\" is not one of all, ",
                                                     absl::StrJoin(known, ", ")));
    }
  }
  settings.options.nodes = off.empty() ? 1 : 0;
  settings.overrides.scheduler = off.erase("scheduler") == 0;
  settings.overrides.bare = off.contains("system-objects-controller");
  if (settings.overrides.bare) {
    settings.options.disable = {"ingress", "load-balancer", "metrics", "network-policy"};
  }
  settings.options.controllers_off = std::move(off);
  const std::string nodes = EnvtestVariable("SKIFF_ENVTEST_NODES");
  if (nodes.empty() || absl::SimpleAtoi(nodes, &settings.options.nodes)) return absl::OkStatus();
  return absl::InvalidArgumentError("SKIFF_ENVTEST_NODES: \"" + nodes + "\" is not a number");
}

}  // namespace

absl::StatusOr<StandInFlags> StandInFlags::Parse(const std::vector<std::string>& words) {
  StandInFlags flags;
  for (size_t i = 0; i < words.size(); ++i) {
    const std::string& word = words[i];
    if (word.empty()) continue;  // envtest's older argument templates produce empty words.
    const size_t start = word.find_first_not_of('-');
    if (start == 0 || start == std::string::npos) {
      return absl::InvalidArgumentError("\"" + word + "\" is not a flag; write --NAME=VALUE");
    }
    const size_t equals = word.find('=', start);
    std::string value = "true";
    if (equals != std::string::npos) {
      value = word.substr(equals + 1);
    } else if (i + 1 < words.size() && !words[i + 1].empty() && words[i + 1][0] != '-') {
      value = words[++i];
    }
    flags.values_[word.substr(start, equals - start)].push_back(std::move(value));
  }
  return flags;
}

std::string StandInFlags::Take(const std::string& name, const std::string& fallback) {
  const auto flag = values_.extract(name);
  return flag.empty() ? fallback : flag.mapped().back();
}

std::vector<std::string> StandInFlags::TakeList(const std::string& name) {
  const auto flag = values_.extract(name);
  if (flag.empty()) return {};
  return absl::StrSplit(absl::StrJoin(flag.mapped(), ","), ',', absl::SkipEmpty());
}

std::vector<std::string> StandInFlags::Remaining() const {
  std::vector<std::string> names;
  names.reserve(values_.size());
  for (const auto& [name, values] : values_) names.push_back(name);
  return names;
}

absl::StatusOr<ApiServerSettings> ApiServerSettingsOf(StandInFlags flags) {
  ApiServerSettings settings;
  settings.options.runtime = RuntimeKind::kFake;
  settings.options.verbosity = LogVerbosity::kWarning;
  settings.options.token_auth_file = flags.Take("token-auth-file");
  TakeNetwork(flags, settings.options);
  TakeAdmission(flags, settings);
  SKIFF_RETURN_IF_ERROR(TakeCertificates(flags, settings.overrides));
  SKIFF_RETURN_IF_ERROR(TakeTokenFlags(flags, settings.overrides));
  SKIFF_RETURN_IF_ERROR(TakeAuthorization(flags, settings.overrides));
  SKIFF_RETURN_IF_ERROR(ChooseControllers(settings));
  for (const char* name : kNeedlessFlags) flags.Take(name);
  for (const std::string& name : flags.Remaining()) {
    settings.warnings.push_back("--" + name + " has no effect");
  }
  return settings;
}

}  // namespace skiff::cli

// Where and how images are pulled: mirrors, TLS settings and credentials of registries. The fields
// are those of k3s' registries.yaml.
//
// Threads: plain values.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/image_reference.h"
#include "http/client.h"

namespace skiff::runtime {

struct RegistryCredential {
  std::string username;
  std::string password;
  std::string identity_token;  // An OAuth 2 refresh token.
  std::string registry_token;  // A bearer token that the registry accepts as it is.
  std::string secret_uid;      // Of the pull secret that it is from; empty for the node's own.

  // Returns what identifies it in the image store: a hash of its content, and its Secret.
  std::vector<std::string> Keys() const;
};

struct RegistryConfig {
  struct Mirror {
    std::vector<std::string> endpoints;
    // Regular expression and replacement ("$1", "${name}") for the repository. The first pair that
    // changes it applies.
    std::vector<std::pair<std::string, std::string>> rewrites;
  };
  struct Host {
    RegistryCredential credential;
    http::ClientTls tls;
    bool has_tls = false;
  };
  std::map<std::string, Mirror> mirrors;  // By canonical registry, or "*".
  std::map<std::string, Host> hosts;      // By canonical HOST[:PORT] of an endpoint, or "*".
  bool fall_back_to_registry = true;      // After a registry's mirrors have failed.

  // kInvalidArgument: an endpoint is no URL, or a rewrite no regular expression.
  absl::Status Validate() const;
};

// One place to ask for a repository.
struct RegistryEndpoint {
  std::string url;  // "https://registry-1.docker.io/v2"
  std::string repository;
  std::string query;         // "?ns=docker.io" for a mirror.
  bool is_upstream = false;  // It is the registry that the image names; pull secrets go only there.
  bool may_need_tls = false;  // Plain HTTP is a guess, made because the host is loopback.
  RegistryConfig::Host settings;
  // By HOST[:PORT], for another registry to which this one redirects.
  std::map<std::string, RegistryCredential> other_credentials;
};

// Returns the mirrors in order, then the registry itself.
std::vector<RegistryEndpoint> EndpointsFor(const RegistryConfig& config,
                                           const ImageReference& image);

// Returns the registry itself, with the scheme under which it is listed as its own mirror.
RegistryEndpoint PushEndpointFor(const RegistryConfig& config, const ImageReference& image);

}  // namespace skiff::runtime

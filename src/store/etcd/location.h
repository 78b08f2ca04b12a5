// Where in which etcd cluster a Skiff cluster is stored. README.md describes the keys.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "grpc/connection.h"

namespace skiff::store::etcd {

struct Location {
  struct Settings {
    std::vector<std::string> urls;  // "https://HOST:PORT" or "http://HOST:PORT"
    std::string ca_file;
    std::string certificate_file;
    std::string key_file;
    std::string prefix;
  };
  // Reads the files. kInvalidArgument names the setting that is wrong.
  static absl::StatusOr<Location> From(const Settings& settings);

  std::string RecordKey() const { return prefix + "cluster"; }
  std::string HeadKey() const { return prefix + "head"; }
  std::string ObjectPrefix() const { return prefix + "objects/"; }

  std::vector<grpc::Endpoint> endpoints;
  std::string prefix;  // Ends in a slash.
};

// Returns the error for a transaction that etcd has refused, with its remedy, or OK
// if `status` leaves the outcome open.
absl::Status RefusalOf(const absl::Status& status);

}  // namespace skiff::store::etcd

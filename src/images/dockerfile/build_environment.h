// What the build of a Dockerfile needs from the program that runs it: the image service, or the
// command line, which has no cluster until a command must run.
//
// Threads: the build calls these functions on its own thread; they may block.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "http/client.h"
#include "runtime/image/image_store.h"
#include "runtime/image/staging.h"
#include "sdk/images/source_tree.h"

namespace skiff::images {

struct CommandMount {
  enum class Kind { kImage, kCache, kSecret, kMemory };
  Kind kind = Kind::kImage;
  std::string target;         // Absolute. Empty for a secret that is only a variable.
  std::string source = {};    // The image; the cache's name, a DNS label; the secret's value.
  std::string sub_path = {};  // In the image.
  std::string variable = {};  // Gets the secret's value.
  bool read_only = false;
  int mode = 0;            // Of the secret's file.
  int64_t size_bytes = 0;  // Of kMemory. 0: no limit.
};

// The command of one RUN, with all that was expanded and looked up.
struct CommandStep {
  std::string key;    // Its cache key.
  std::string image;  // Has the files, and no configuration.
  std::vector<std::string> words;
  std::map<std::string, std::string> env;
  std::string working_dir;
  int64_t uid = 0;
  int64_t gid = 0;
  std::string network;  // As in Dockerfile.
  std::vector<CommandMount> mounts;
};

struct BuildEnvironment {
  using MakeImage = absl::FunctionRef<absl::StatusOr<std::string>()>;

  runtime::ImageStore* store = nullptr;
  std::string name_space;  // Of the cache.
  http::Cancellation* cancellation = nullptr;
  sdk::FileDigests* digests = nullptr;
  // False: the caller must not read what only this machine can reach. ADD then needs a checksum for
  // a URL, and does not connect to loopback or link-local addresses.
  bool is_trusted = false;
  std::function<void(const std::string& text)> progress;
  // Returns the image that FROM or --from names, and pulls it if need be.
  std::function<absl::StatusOr<runtime::Image>(const std::string& reference)> find_image;
  // Runs the command, adds its changes to `staging` through `filter`, and returns their diff ID.
  std::function<absl::StatusOr<std::string>(
      const CommandStep& step, const runtime::Staging& staging, const runtime::EntryFilter& filter)>
      run_command;
  // Optional. Calls `make` once no other call with the same alias is under way.
  std::function<absl::StatusOr<std::string>(const std::string& alias, MakeImage make)> in_turn;
  // For RUN, as the proxy arguments are, but no ARG sees them.
  std::map<std::string, std::string> proxy_variables;
};

}  // namespace skiff::images

#include "runtime/linux/hook_steps.h"

#include <algorithm>
#include <filesystem>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "base/status.h"
#include "runtime/linux/records.h"

namespace skiff::runtime {
namespace {

constexpr int kFirstShimWithHooks = 6;
constexpr int64_t kLongestHookSeconds = 3600;  // The shim's own limit is lower.

std::string QuoteForBundle(absl::string_view text) {
  std::string out = "\"";
  for (const char c : text) {
    const bool plain = static_cast<unsigned char>(c) >= 0x20 && c != '"' && c != '\\';
    out += plain ? std::string(1, c) : absl::StrFormat("\\u%04x", static_cast<int>(c));
  }
  return out + "\"";
}

// The part of an OCI configuration that hooks are known to read.
std::string BundleConfig(const ContainerSpec& container, const std::string& rootfs) {
  std::vector<std::string> env;
  for (const auto& [name, value] : container.env) env.push_back(QuoteForBundle(name + "=" + value));
  return absl::StrCat(R"({"ociVersion":"1.2.0","root":{"path":)", QuoteForBundle(rootfs),
                      R"(},"process":{"cwd":"/","env":[)", absl::StrJoin(env, ","),
                      R"(]},"linux":{}})");
}

}  // namespace

absl::StatusOr<HookSteps> HookSteps::Prepare(const PodSpec& pod, const ContainerSpec& container,
                                             const ContainerPlace& place) {
  HookSteps steps;
  if (container.hooks.empty()) return steps;
  if (place.shim_version < kFirstShimWithHooks) {
    return absl::InvalidArgumentError(
        "the pod was started by a version of Skiff that cannot run hooks: recreate the pod");
  }
  std::error_code error;
  const std::string bundle = std::filesystem::canonical(place.dir, error) / "bundle";
  const std::string rootfs = bundle + "/rootfs";
  if (!error) std::filesystem::create_directories(rootfs, error);
  if (error) return ErrnoStatus(error.value(), place.dir + "/bundle");
  SKIFF_RETURN_IF_ERROR(WriteNewRecord(bundle + "/config.json", BundleConfig(container, rootfs)));
  const std::string id = absl::StrCat(pod.uid, "-", container.name, "-", container.attempt);
  Script of_host;
  for (const OciHook& hook : container.hooks) {
    const std::string state =
        absl::StrCat(R"({"ociVersion":"1.2.0","id":)", QuoteForBundle(id), R"(,"status":")",
                     hook.in_container ? "created" : "creating", R"(","bundle":)",
                     QuoteForBundle(bundle), R"(,"pid":)");
    const std::vector<std::string> args = hook.args.empty() ? std::vector{hook.path} : hook.args;
    std::vector<std::string> words = {
        "hook-run", state, absl::StrCat(std::min(hook.timeout_seconds, kLongestHookSeconds)),
        hook.path, absl::StrCat(args.size())};
    words.insert(words.end(), args.begin(), args.end());
    words.emplace_back();
    words.insert(words.end(), hook.env.begin(), hook.env.end());
    (hook.in_container ? steps.before_exec : of_host).Step(words);
  }
  if (of_host.bytes().empty()) return steps;
  // The hooks run in the container's PID namespace, where another container could trace them.
  if (pod.share_process_namespace) {
    return absl::InvalidArgumentError(
        "the container's devices have hooks, which do not work with shareProcessNamespace");
  }
  // They would run as the host's root, who cannot create files in an ID-mapped root.
  if (pod.user_namespace) {
    return absl::InvalidArgumentError(
        "the container's devices have hooks, which do not work with hostUsers: false");
  }
  steps.before_root.Step({"hook-keep-host"});
  steps.after_mounts.Step({"hook-enter-host", rootfs}).Step({"cd", rootfs});
  steps.after_mounts.Append(of_host.bytes()).Step({"pivot", rootfs});
  return steps;
}

}  // namespace skiff::runtime

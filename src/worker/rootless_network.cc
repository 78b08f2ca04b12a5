#include "worker/rootless_network.h"

#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/poll_for.h"
#include "base/socket_pair.h"
#include "base/status.h"
#include "base/user_namespace.h"
#include "runtime/file_tree.h"
#include "runtime/linux/head_process.h"
#include "runtime/linux/pod_process.h"
#include "runtime/linux/records.h"
#include "runtime/linux/sandbox_watch.h"

namespace skiff::worker {
namespace {

constexpr char kCarrierVariable[] = "SKIFF_ROOTLESS_NETWORK";
constexpr char kTunDevice[] = "/dev/net/tun";
constexpr int kCarrierPollMs = 2;
constexpr int kCarrierPatienceMs = 10'000;

std::string ChosenCarrier() {
  const char* const value = std::getenv(kCarrierVariable);
  return value != nullptr ? value : "";
}

std::vector<std::string> CarrierNames() {
  const std::string chosen = ChosenCarrier();
  if (chosen.empty()) return {"pasta", "slirp4netns"};
  if (chosen == "pasta" || chosen == "slirp4netns") return {chosen};
  return {};
}

// Neither forwards ports, and neither lets pods reach the host's loopback addresses.
std::vector<std::string> CarrierCommand(const std::string& program, int64_t shim, bool ipv6) {
  const std::string pid = absl::StrCat(shim);
  if (absl::EndsWith(program, "/slirp4netns")) {
    std::vector<std::string> words = {program, "--configure", "--mtu=65520",
                                      "--disable-host-loopback"};
    if (ipv6) words.emplace_back("--enable-ipv6");
    words.insert(words.end(), {pid, "tap0"});
    return words;
  }
  std::vector<std::string> words = {
      program,        "--foreground", "--config-net",       "--address=10.0.2.100",
      "--netmask=24", "--no-map-gw",  "--gateway=10.0.2.2", "--ns-ifname=tap0"};
  if (!ipv6) words.emplace_back("--ipv4-only");
  for (const char* ports : {"-t", "-u", "-T", "-U"}) words.insert(words.end(), {ports, "none"});
  words.push_back(pid);
  return words;
}

// `proc` is /proc/PID/net/. On a host without IPv4, pasta sets up only IPv6.
bool CarrierHasDefaultRoute(const std::string& proc) {
  if (absl::StrContains(runtime::ReadRecord(proc + "route"), "tap0\t00000000")) return true;
  const std::string routes = runtime::ReadRecord(proc + "ipv6_route");
  const std::string everywhere = std::string(32, '0') + " 00 ";
  for (const absl::string_view route : absl::StrSplit(routes, '\n')) {
    if (absl::StartsWith(route, everywhere) && absl::EndsWith(route, " tap0")) return true;
  }
  return false;
}

}  // namespace

absl::StatusOr<std::vector<std::string>> FindNetworkCarriers() {
  const std::vector<std::string> names = CarrierNames();
  if (names.empty()) {
    return absl::FailedPreconditionError(absl::StrCat(kCarrierVariable, " is ", ChosenCarrier()));
  }
  std::vector<std::string> found;
  for (const std::string& name : names) {
    if (std::string path = runtime::FindProgram(name); !path.empty()) found.push_back(path);
  }
  if (found.empty()) {
    return absl::NotFoundError(absl::StrCat(absl::StrJoin(names, " or "), " is not installed"));
  }
  if (access(kTunDevice, R_OK | W_OK) != 0) return ErrnoStatus(errno, kTunDevice);
  return found;
}

std::string NetworkCarrierRemedy() {
  if (CarrierNames().empty()) {
    return absl::StrCat("unset ", kCarrierVariable, ", or set it to pasta or slirp4netns");
  }
  std::string remedy = "install pasta or slirp4netns (sudo apt install passt slirp4netns)";
  if (access(kTunDevice, R_OK | W_OK) != 0) {
    absl::StrAppend(&remedy, " and allow the use of TUN devices (sudo chmod 666 ", kTunDevice, ")");
  }
  return remedy;
}

std::unique_ptr<RootlessNetwork> RootlessNetwork::Adopt(const std::string& dir) {
  auto out = std::make_unique<RootlessNetwork>();
  out->dir_ = dir;
  out->shim_ = runtime::LivingHead(dir);
  if (out->shim_ == 0) return nullptr;
  const std::string spaces = absl::StrCat("/proc/", out->shim_, "/ns/");
  out->user_ = runtime::UserNamespaceOf(out->shim_).value_or(nullptr);
  out->network_.Reset(open((spaces + "net").c_str(), O_RDONLY | O_CLOEXEC));
  out->mounts_.Reset(open((spaces + "mnt").c_str(), O_RDONLY | O_CLOEXEC));
  if (out->user_ == nullptr || !out->network_.valid() || !out->mounts_.valid()) return nullptr;
  return out;
}

absl::StatusOr<std::unique_ptr<RootlessNetwork>> RootlessNetwork::Create(
    const std::string& dir, const runtime::UserNamespace& user) {
  if (mkdir(dir.c_str(), 0700) != 0 && errno != EEXIST) return ErrnoStatus(errno, dir);
  SKIFF_ASSIGN_OR_RETURN(const UniqueFd shim, runtime::LoadHead());
  UniqueFd ours, theirs;
  SKIFF_RETURN_IF_ERROR(MakeSocketPair(&ours, &theirs));
  const std::vector<std::string> words = {
      "skiff-head", "pod", dir, absl::StrCat(CLONE_NEWNET | CLONE_NEWNS), "", "", "join"};
  SKIFF_RETURN_IF_ERROR(runtime::RunHead(shim, words, theirs, user.fd.get()).status());
  theirs.Reset();
  std::unique_ptr<RootlessNetwork> out = Adopt(dir);
  if (out == nullptr) {
    return absl::FailedPreconditionError(absl::StripAsciiWhitespace(runtime::Hear(ours).text));
  }
  // Nodes pin their network namespaces there.
  const absl::Status mounted = out->Run([] {
    return mount("tmpfs", "/run", "tmpfs", MS_NOSUID | MS_NODEV, "mode=755") == 0
               ? absl::OkStatus()
               : ErrnoStatus(errno, "mount a private /run");
  });
  if (mounted.ok()) return out;
  out->Remove();
  return mounted;
}

RootlessNetwork::~RootlessNetwork() { StopCarrier(); }

absl::Status RootlessNetwork::Run(absl::FunctionRef<absl::Status()> work) const {
  return RunInNamespace(user_->fd.get(), network_.get(), mounts_.get(), work);
}

absl::Status RootlessNetwork::Connect(bool ipv6) {
  SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> programs, FindNetworkCarriers());
  std::vector<std::string> failures;
  for (const std::string& program : programs) {
    const absl::Status started = StartCarrier(program, ipv6);
    if (started.ok()) return started;
    StopCarrier();
    failures.emplace_back(started.message());
  }
  return absl::UnavailableError(absl::StrJoin(failures, "; "));
}

absl::Status RootlessNetwork::StartCarrier(const std::string& program, bool ipv6) {
  const std::string log = dir_ + "/carrier.log";
  const std::string proc = absl::StrCat("/proc/", shim_, "/net/");
  // The carrier of a killed process takes a moment to end, and its link goes with it.
  for (int waited = 0;
       waited < kCarrierPatienceMs && absl::StrContains(runtime::ReadRecord(proc + "dev"), "tap0:");
       waited += kCarrierPollMs) {
    PollFor(nullptr, 0, kCarrierPollMs);
  }
  SKIFF_ASSIGN_OR_RETURN(const UniqueFd shim, runtime::LoadHead());
  UniqueFd theirs;
  SKIFF_RETURN_IF_ERROR(MakeSocketPair(&carrier_, &theirs));
  std::vector<std::string> words = CarrierCommand(program, shim_, ipv6);
  words.insert(words.begin(), {"skiff-head", "guard", log});
  SKIFF_RETURN_IF_ERROR(runtime::RunHead(shim, words, theirs, theirs.get()).status());
  theirs.Reset();
  pollfd ended{carrier_.get(), POLLIN, 0};
  for (int waited = 0; waited < kCarrierPatienceMs; waited += kCarrierPollMs) {
    if (PollFor(&ended, 1, kCarrierPollMs) > 0) break;
    // The default route is the last thing that a carrier sets up.
    if (CarrierHasDefaultRoute(proc)) return absl::OkStatus();
  }
  const std::string printed = runtime::ReadRecordEnd(log, 300);
  return absl::UnavailableError(
      absl::StrCat(program, " did not start: ", absl::StripAsciiWhitespace(printed)));
}

void RootlessNetwork::StopCarrier() {
  if (!carrier_.valid()) return;
  shutdown(carrier_.get(), SHUT_WR);
  pollfd ended{carrier_.get(), POLLIN, 0};
  PollFor(&ended, 1, kCarrierPatienceMs);
  carrier_.Reset();
}

void RootlessNetwork::Remove() {
  StopCarrier();
  runtime::KillShim(dir_).IgnoreError();
  runtime::RemoveTree(dir_).IgnoreError();
}

}  // namespace skiff::worker

// `skiff image pull` beside `skopeo copy` and `umoci unpack`, taking turns against one
// docker-registry on loopback. The image is made of this machine's own files: a layer of programs
// and libraries, and two of many small files. Skiff syncs its result to disk; the baseline does
// not.
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <fstream>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "bench/bench.h"
#include "bench/servers.h"

namespace skiff::bench {
namespace {

absl::Status RunShellIn(const std::string& dir, const std::string& script) {
  const std::string command = absl::StrCat("cd ", dir, " && (set -e; ", script, ") >log 2>&1");
  if (std::system(command.c_str()) == 0) return absl::OkStatus();
  std::ifstream log(dir + "/log");
  return absl::UnavailableError(
      absl::StrCat("`", script, "` failed (it needs root, and the tools of tools/setup.sh): ",
                   std::string(std::istreambuf_iterator<char>(log), {})));
}

absl::StatusOr<std::string> FreeLoopbackAddress() {
  const UniqueFd fd(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof address;
  auto* generic = reinterpret_cast<sockaddr*>(&address);
  if (bind(fd.get(), generic, size) != 0 || getsockname(fd.get(), generic, &size) != 0) {
    return ErrnoStatus(errno, "bind");
  }
  return absl::StrCat("127.0.0.1:", ntohs(address.sin_port));
}

constexpr char kBuildBenchImage[] =
    "umoci init --layout source; umoci new --image source:v1; "
    "for part in usr/lib/gcc usr/include/c++ usr/lib/python3.11; do "
    "tar -C / -cf layer.tar $part; umoci raw add-layer --image source:v1 layer.tar; done; "
    "rm layer.tar";

}  // namespace

absl::StatusOr<Result> ImagePull(const Options& options) {
  const Scratch scratch;
  const std::string& dir = scratch.path();
  SKIFF_ASSIGN_OR_RETURN(const std::string address, FreeLoopbackAddress());
  std::ofstream(dir + "/registry.yml")
      << "version: 0.1\nhttp: {addr: '" << address
      << "'}\nstorage: {filesystem: {rootdirectory: " << dir << "/registry}}\n";
  const int registry =
      Spawn({"docker-registry", "serve", dir + "/registry.yml"}, dir + "/registry.log");
  const absl::Cleanup stop = [registry] { End(registry); };
  const std::string image = address + "/bench:v1";
  const std::string copy = "skopeo --insecure-policy copy -q ";
  SKIFF_RETURN_IF_ERROR(RunShellIn(dir, kBuildBenchImage));
  SKIFF_RETURN_IF_ERROR(RunShellIn(
      dir, copy + "--retry-times 3 --dest-tls-verify=false oci:source:v1 docker://" + image));
  const std::string ours = SKIFF_BINARY_DIR "/skiff image pull --data-dir out " + image;
  const std::string theirs =
      absl::StrCat("mkdir out; ", copy, "--src-tls-verify=false docker://", image,
                   " oci:out/layout:v1; ", "umoci raw unpack --image out/layout:v1 out/rootfs");
  std::vector<double> our_ms;
  std::vector<double> their_ms;
  double unpacked_mib = 0;
  for (int round = 0; round < options.rounds; ++round) {
    for (const bool skiff : {round % 2 == 0, round % 2 != 0}) {
      SKIFF_RETURN_IF_ERROR(RunShellIn(dir, "rm -rf out; sync -f ."));
      absl::Status status;
      (skiff ? our_ms : their_ms).push_back(Milliseconds([&] {
        status = RunShellIn(dir, skiff ? ours : theirs);
      }));
      SKIFF_RETURN_IF_ERROR(status);
      if (skiff) unpacked_mib = DiskMib(dir + "/out");
    }
  }
  Result result;
  result.figures = {{"p50_ms", Quantile(our_ms, 0.5)},
                    {"download_mib", DiskMib(dir + "/registry")},
                    {"unpacked_mib", unpacked_mib}};
  result.peer_name = "skopeo+umoci";
  result.peer = {{"p50_ms", Quantile(their_ms, 0.5)}};
  result.ratio = Quantile(their_ms, 0.5) / Quantile(our_ms, 0.5);
  return result;
}

}  // namespace skiff::bench

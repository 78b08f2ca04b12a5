#include "network/proxy/port_holder.h"

#include <netinet/in.h>

#include <filesystem>
#include <fstream>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"

namespace skiff::network {
namespace {

// Returns the sockets on the port as /proc/PID/fd shows them. proc_net(5) has the columns.
std::set<std::string> SocketsOnPort(const Frontend& frontend) {
  const bool tcp = frontend.protocol == IPPROTO_TCP;
  const std::string port = absl::StrFormat(":%04X", frontend.port);
  std::set<std::string> sockets;
  for (const char* family : {"", "6"}) {
    std::ifstream table(absl::StrCat("/proc/thread-self/net/", tcp ? "tcp" : "udp", family));
    for (std::string line; std::getline(table, line);) {
      const std::vector<absl::string_view> columns = absl::StrSplit(line, ' ', absl::SkipEmpty());
      if (columns.size() > 9 && absl::EndsWith(columns[1], port) && (!tcp || columns[3] == "0A")) {
        sockets.insert(absl::StrCat("socket:[", columns[9], "]"));
      }
    }
  }
  return sockets;
}

}  // namespace

std::string ProcessWithPort(const NetworkNamespace& host, const Frontend& frontend) {
  namespace fs = std::filesystem;
  std::set<std::string> sockets;
  const absl::Status entered = host.Run([&] {
    sockets = SocketsOnPort(frontend);
    return absl::OkStatus();
  });
  if (!entered.ok() || sockets.empty()) return "";
  std::error_code error;
  const fs::directory_iterator end;
  for (fs::directory_iterator process("/proc", error); process != end; process.increment(error)) {
    const std::string pid = process->path().filename();
    if (!absl::ascii_isdigit(pid.front())) continue;
    for (fs::directory_iterator fd(process->path() / "fd", error); fd != end; fd.increment(error)) {
      if (!sockets.contains(fs::read_symlink(fd->path(), error).string())) continue;
      std::string name;
      std::getline(std::ifstream(process->path() / "comm"), name);
      std::erase_if(name, [](char c) { return !absl::ascii_isprint(c); });
      return absl::StrCat(name, " (pid ", pid, ")");
    }
  }
  return "";
}

}  // namespace skiff::network

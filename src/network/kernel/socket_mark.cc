#include "network/kernel/socket_mark.h"

#include <fcntl.h>
#include <linux/bpf.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#include <cerrno>
#include <cstddef>
#include <cstring>

#include "absl/strings/str_cat.h"
#include "base/load_bpf.h"
#include "base/status.h"
#include "base/unique_fd.h"

namespace skiff::network {

absl::Status MarkSocketsOfCgroup(const std::string& cgroup, uint32_t mark) {
  const UniqueFd probe(socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  uint64_t cookie = 0;
  socklen_t size = sizeof cookie;
  if (getsockopt(probe.get(), SOL_SOCKET, SO_NETNS_COOKIE, &cookie, &size) != 0) {
    return ErrnoStatus(errno, "identify the network namespace");
  }
  // if (bpf_get_netns_cookie(socket) == cookie) socket->mark = mark; return 1;
  const bpf_insn code[] = {
      {BPF_ALU64 | BPF_MOV | BPF_X, BPF_REG_6, BPF_REG_1, 0, 0},
      {BPF_JMP | BPF_CALL, 0, 0, 0, BPF_FUNC_get_netns_cookie},
      {BPF_DW, BPF_REG_2, 0, 0, static_cast<int32_t>(cookie)},  // A load that takes two slots.
      {0, 0, 0, 0, static_cast<int32_t>(cookie >> 32)},
      {BPF_JMP | BPF_JNE | BPF_X, BPF_REG_0, BPF_REG_2, 2, 0},
      {BPF_ALU | BPF_MOV, BPF_REG_2, 0, 0, static_cast<int32_t>(mark)},
      {BPF_STX | BPF_MEM, BPF_REG_6, BPF_REG_2, offsetof(bpf_sock, mark), 0},
      {BPF_ALU64 | BPF_MOV, BPF_REG_0, 0, 0, 1},
      {BPF_JMP | BPF_EXIT, 0, 0, 0, 0},
  };
  bpf_attr request;
  std::memset(&request, 0, sizeof request);
  request.prog_type = BPF_PROG_TYPE_CGROUP_SOCK;
  request.expected_attach_type = BPF_CGROUP_INET_SOCK_CREATE;
  request.insns = reinterpret_cast<uint64_t>(code);
  request.insn_cnt = std::size(code);
  request.license = reinterpret_cast<uint64_t>("Apache-2.0");
  const UniqueFd program(LoadBpfProgram(&request));
  if (!program.valid()) return ErrnoStatus(errno, "load a BPF program for sockets");
  const UniqueFd group(open(cgroup.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!group.valid()) return ErrnoStatus(errno, cgroup);
  std::memset(&request, 0, sizeof request);
  request.target_fd = group.get();
  request.attach_bpf_fd = program.get();
  request.attach_type = BPF_CGROUP_INET_SOCK_CREATE;
  request.attach_flags = BPF_F_ALLOW_OVERRIDE;
  if (syscall(SYS_bpf, BPF_PROG_ATTACH, &request, sizeof request) != 0) {
    return ErrnoStatus(errno, absl::StrCat("attach a BPF program to ", cgroup));
  }
  return absl::OkStatus();
}

}  // namespace skiff::network

// Runs generated filters in a BPF interpreter, for every system call number.
#include "runtime/linux/seccomp_ranges.h"

#include <linux/audit.h>
#include <linux/seccomp.h>

#include <catch2/catch.hpp>
#include <cstddef>
#include <cstring>
#include <optional>

#include "base/rng.h"
#include "runtime/linux/seccomp.h"

namespace skiff::runtime {
namespace {

constexpr uint32_t kNumbers = 240;

// Returns nothing if the call reaches the end of the program.
std::optional<uint32_t> Interpret(const std::vector<sock_filter>& program, uint32_t arch,
                                  uint32_t number) {
  uint32_t loaded = 0;
  size_t next = 0;
  while (next < program.size()) {
    const sock_filter& step = program[next++];
    if (step.code == (BPF_RET | BPF_K)) return step.k;
    if (step.code == (BPF_LD | BPF_W | BPF_ABS)) {
      loaded = step.k == offsetof(seccomp_data, arch) ? arch : number;
    } else {
      next +=
          (BPF_OP(step.code) == BPF_JEQ ? loaded == step.k : loaded >= step.k) ? step.jt : step.jf;
    }
  }
  REQUIRE(next == program.size());
  return std::nullopt;
}

TEST_CASE("RangesAllowExactlyTheGivenCalls") {
  Rng rng(1);
  for (uint64_t percent = 0; percent <= 100; ++percent) {
    std::set<uint32_t> wanted;
    for (uint32_t number = 0; number < kNumbers; ++number) {
      if (rng.Below(100) < percent) wanted.insert(number);
    }
    const auto program = AllowSyscallRanges(AUDIT_ARCH_X86_64, wanted);
    REQUIRE(program.ok());
    std::set<uint32_t> allowed;
    for (uint32_t number = 0; number < 2 * kNumbers; ++number) {
      if (Interpret(*program, AUDIT_ARCH_X86_64, number) == SECCOMP_RET_ALLOW) {
        allowed.insert(number);
      }
      REQUIRE_FALSE(Interpret(*program, AUDIT_ARCH_I386, number));
    }
    CHECK(allowed == wanted);
    CHECK_FALSE(Interpret(*program, AUDIT_ARCH_X86_64, 0x40000001));  // The x32 ABI.
    CHECK_FALSE(Interpret(*program, AUDIT_ARCH_X86_64, 0xffffffff));
  }
}

#if defined(__x86_64__)
TEST_CASE("TheDefaultFilterAllowsTheDirectSocketAndIpcCallsOfI386") {
  const auto filter = DefaultSeccompFilter(0);
  REQUIRE(filter.ok());
  std::vector<sock_filter> program(filter->size() / sizeof(sock_filter));
  std::memcpy(program.data(), filter->data(), filter->size());
  // socketcall, ipc, recvmmsg, bind, connect, shutdown, semget, msgctl, fchmodat2.
  for (const uint32_t number : {102, 117, 337, 361, 362, 373, 393, 402, 452}) {
    CAPTURE(number);
    CHECK(Interpret(program, AUDIT_ARCH_I386, number) == SECCOMP_RET_ALLOW);
  }
}
#endif

TEST_CASE("TooManyRangesAreAnError") {
  std::set<uint32_t> wanted;
  for (uint32_t number = 0; number < 300; number += 2) wanted.insert(number);
  CHECK(absl::IsInternal(AllowSyscallRanges(AUDIT_ARCH_X86_64, wanted).status()));
}

}  // namespace
}  // namespace skiff::runtime

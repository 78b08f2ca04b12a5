#include "runtime/linux/seccomp_ranges.h"

#include <linux/seccomp.h>

#include <cstddef>
#include <limits>

namespace skiff::runtime {
namespace {

// Appends a binary search among `bounds[begin, end)`, one instruction for each bound. A number is
// allowed if an odd count of all bounds is at or below it. `allow` is the index of the instruction
// that allows the call, and the next one is the end.
void AppendBoundSearch(const std::vector<uint32_t>& bounds, size_t begin, size_t end, size_t allow,
                       std::vector<sock_filter>* program) {
  if (begin == end) return;
  const size_t middle = begin + (end - begin) / 2;
  const size_t next = program->size() + 1;
  const auto to_verdict = [&](size_t count) { return (count % 2 == 1 ? allow : allow + 1) - next; };
  const size_t below = begin == middle ? to_verdict(middle) : 0;
  const size_t above = middle + 1 == end ? to_verdict(end) : middle - begin;
  program->push_back(BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, bounds[middle],
                              static_cast<uint8_t>(above), static_cast<uint8_t>(below)));
  AppendBoundSearch(bounds, begin, middle, allow, program);
  AppendBoundSearch(bounds, middle + 1, end, allow, program);
}

}  // namespace

absl::StatusOr<std::vector<sock_filter>> AllowSyscallRanges(uint32_t audit_arch,
                                                            const std::set<uint32_t>& numbers) {
  if (numbers.empty()) return std::vector<sock_filter>();
  std::vector<uint32_t> bounds;  // The first number of each range, and the one after its last.
  for (const uint32_t number : numbers) {
    if (!bounds.empty() && bounds.back() == number) {
      ++bounds.back();
    } else {
      bounds.insert(bounds.end(), {number, number + 1});
    }
  }
  const size_t to_end = bounds.size() + 2;
  if (to_end > std::numeric_limits<uint8_t>::max()) {
    return absl::InternalError("the system call filter has more ranges than a BPF jump can skip");
  }
  std::vector<sock_filter> program = {
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, arch)),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, audit_arch, 0, static_cast<uint8_t>(to_end)),
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr))};
  AppendBoundSearch(bounds, 0, bounds.size(), program.size() + bounds.size(), &program);
  program.push_back(BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW));
  return program;
}

}  // namespace skiff::runtime

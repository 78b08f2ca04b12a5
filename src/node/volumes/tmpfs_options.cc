#include "node/volumes/tmpfs_options.h"

#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <charconv>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "api/container_annotations.h"
#include "base/status.h"
#include "base/user_namespace.h"
#include "runtime/rootless/id_mapping.h"

namespace skiff::node {
namespace {

template <typename... Parts>
absl::Status BadTmpfsOptions(const Parts&... problem) {
  return absl::InvalidArgumentError(
      absl::StrCat("annotation ", api::kTmpfsOptionsAnnotation, ": ", problem...));
}

bool ParseTmpfsNumber(absl::string_view option, absl::string_view prefix, int base,
                      uint32_t largest, std::optional<uint32_t>* out) {
  if (!absl::ConsumePrefix(&option, prefix)) return false;
  uint32_t number = 0;
  const char* const end = option.data() + option.size();
  const auto result = std::from_chars(option.data(), end, number, base);
  if (result.ec != std::errc() || result.ptr != end || number > largest) return false;
  *out = number;
  return true;
}

bool HasVolumeInMemory(const corev1::PodSpec& spec, absl::string_view name) {
  return absl::c_any_of(spec.volumes(), [name](const corev1::Volume& volume) {
    return volume.name() == name && volume.volume_source().empty_dir().medium() == "Memory";
  });
}

bool MountsSubPathOf(const corev1::PodSpec& spec, const std::string& volume) {
  const auto mounts = [&volume](const auto& container) {
    return absl::c_any_of(container.volume_mounts(), [&volume](const corev1::VolumeMount& mount) {
      return mount.name() == volume && !(mount.sub_path().empty() && mount.sub_path_expr().empty());
    });
  };
  return absl::c_any_of(spec.containers(), mounts) ||
         absl::c_any_of(spec.init_containers(), mounts) ||
         absl::c_any_of(spec.ephemeral_containers(), [&mounts](const auto& added) {
           return mounts(added.ephemeral_container_common());
         });
}

}  // namespace

std::string TmpfsOptions::MountData() const {
  return absl::StrCat(mode ? absl::StrFormat(",mode=%o", *mode) : "",
                      uid ? absl::StrCat(",uid=", *uid) : "",
                      gid ? absl::StrCat(",gid=", *gid) : "");
}

absl::Status TmpfsOptions::ApplyToDirectory(const std::string& dir) const {
  const auto mapped = [](std::optional<uint32_t> id) {
    return id ? runtime::MappedId(*id) : static_cast<uint32_t>(-1);
  };
  if (((uid || gid) && chown(dir.c_str(), mapped(uid), mapped(gid)) != 0) ||
      (mode && chmod(dir.c_str(), *mode) != 0)) {
    return ErrnoStatus(errno, absl::StrCat("set the owner and mode of ", dir));
  }
  return absl::OkStatus();
}

absl::StatusOr<TmpfsOptions> TmpfsOptionsOf(const corev1::Pod& pod, const std::string& volume,
                                            bool on_host) {
  TmpfsOptions out;
  const std::string text = api::PodAnnotation(pod, api::kTmpfsOptionsAnnotation);
  for (const absl::string_view entry : absl::StrSplit(text, ' ', absl::SkipEmpty())) {
    const std::pair<absl::string_view, absl::string_view> parts =
        absl::StrSplit(entry, absl::MaxSplits(':', 1));
    if (!HasVolumeInMemory(pod.spec(), parts.first)) {
      return BadTmpfsOptions("\"", parts.first, "\" is not an emptyDir with medium Memory");
    }
    if (parts.first != volume) continue;
    out.flags |= MS_NOSUID | MS_NODEV;
    for (const absl::string_view option : absl::StrSplit(parts.second, ',', absl::SkipEmpty())) {
      if (option == "noexec") {
        out.flags |= MS_NOEXEC;
      } else if (!ParseTmpfsNumber(option, "mode=", 8, 07777, &out.mode) &&
                 !ParseTmpfsNumber(option, "uid=", 10, INT32_MAX, &out.uid) &&
                 !ParseTmpfsNumber(option, "gid=", 10, INT32_MAX, &out.gid)) {
        return BadTmpfsOptions("\"", option, "\" is not noexec, mode=OCTAL, uid=ID or gid=ID");
      }
    }
  }
  if (out.flags != 0 && Rootless() && (on_host || MountsSubPathOf(pod.spec(), volume))) {
    return BadTmpfsOptions("with a subPath or the RuntimeClass process, it needs root");
  }
  return out;
}

}  // namespace skiff::node

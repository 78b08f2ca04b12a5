// The annotation that gives a container a tmpfs as Docker does.
//
// Threads: any; constants.
#pragma once

namespace skiff::api {

// Names of emptyDir volumes in memory, separated by commas. Each mount of such a volume is a tmpfs
// of its own, which is empty at each start of the container and freed at its exit.
inline constexpr char kFreshTmpfsAnnotation[] = "skiff.dev/fresh-tmpfs";

}  // namespace skiff::api

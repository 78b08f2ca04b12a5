// The labels and annotations of sandboxes on which the API server or a node acts.
#pragma once

namespace skiff {

// The label of a Secret that holds the pod of a sandbox while it is being stopped. Clients create
// that pod, so only a user who may create pods can write such a Secret. The value is the UID of the
// pod that is being replaced.
inline constexpr char kStopJournalLabel[] = "skiff.dev/stopping-sandbox";
// A pod annotation: as activeDeadlineSeconds, but only until a container has been created.
inline constexpr char kStartDeadlineAnnotation[] = "skiff.dev/start-deadline-seconds";

}  // namespace skiff

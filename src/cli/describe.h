// `skiff describe`: an object of any kind with its conditions, its pods and its events.
#pragma once

#include "absl/status/status.h"
#include "cli/commands.h"

namespace skiff::cli {

// A kind without names or selectors means all of its objects. A name that no object has is taken as
// a prefix. An object that fails does not keep the others from being described.
absl::Status Describe(const Common& common, Selection selection, bool show_events);

}  // namespace skiff::cli

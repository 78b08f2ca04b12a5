// Turns the arguments that choose objects (KIND NAME, KIND/NAME, -f, -l, -A) into requests, as
// kubectl's resource builder does.
//
// Threads: one at a time.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "api/json_value.h"
#include "cli/commands.h"
#include "cli/session.h"

namespace skiff::cli {

struct Manifest {
  std::string source;  // The file or URL, for errors.
  api::JsonValue object;
};

// Reads every file, directory and URL before anything is sent. kInvalidArgument: one of them is
// malformed, or together they hold no object.
absl::StatusOr<std::vector<Manifest>> ReadManifests(const Selection& selection);

struct Target {
  ResourceType type;
  std::string name_space;  // Empty: the type has none, or all namespaces.
  std::string name;        // Empty: the collection.

  std::string Path() const { return type.Path(name_space, name); }
};

// The object that a manifest describes. kNotFound: the server does not serve its kind.
absl::StatusOr<Target> TargetOf(Session& session, const Manifest& manifest);

// Objects and collections. If `unknown_kinds` is given, a manifest of a kind that is not served
// adds an error to it and is skipped.
absl::StatusOr<std::vector<Target>> SelectTargets(
    Session& session, const Selection& selection,
    std::vector<absl::Status>* unknown_kinds = nullptr);

// SelectTargets with each collection replaced by its objects. A collection needs a selector or
// --all; `verb` is named in that error.
absl::StatusOr<std::vector<Target>> SelectObjects(
    Session& session, const Selection& selection, absl::string_view verb,
    std::vector<absl::Status>* unknown_kinds = nullptr);

// A Service's map of labels, or a metav1.LabelSelector, in the syntax of -l.
std::string SelectorText(const api::JsonValue& selector);

// "labelSelector=…&fieldSelector=…" for the selection, narrowed to `name` unless that is empty.
std::string SelectorQuery(const Selection& selection, const std::string& name = "");

// OK if there is none; otherwise one error that has each message on a line.
absl::Status JoinErrors(const std::vector<absl::Status>& errors);

}  // namespace skiff::cli

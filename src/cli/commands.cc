#include "cli/commands.h"

#include <iomanip>
#include <iostream>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/codec.h"
#include "api/json_value.h"
#include "base/status.h"
#include "cli/file_commands.h"
#include "cli/pod_choice.h"
#include "cli/targets.h"
#include "skiff/cluster.h"

namespace skiff::cli {

using api::JsonValue;

absl::StatusOr<JsonValue> PodOf(Session& session, const std::string& what) {
  Selection selection;
  selection.what = {absl::StrContains(what, '/') ? what : "pods/" + what};
  SKIFF_ASSIGN_OR_RETURN(const std::vector<Target> targets, SelectTargets(session, selection));
  SKIFF_ASSIGN_OR_RETURN(JsonValue object, session.client().GetJson(targets[0].Path()));
  if (targets[0].type.kind == "Pod") return object;
  selection.what = {"pods"};
  selection.selector = SelectorText(MemberOf(MemberOf(object, "spec"), "selector"));
  if (selection.selector.empty()) {
    return absl::InvalidArgumentError(absl::StrCat(what, " selects no pods"));
  }
  SKIFF_ASSIGN_OR_RETURN(
      const JsonValue list,
      session.client().GetJson(absl::StrCat("/api/v1/namespaces/", Escape(session.name_space()),
                                            "/pods?", SelectorQuery(selection))));
  const std::vector<JsonValue>& pods = MemberOf(list, "items").items();
  if (pods.empty()) return absl::NotFoundError(absl::StrCat(what, " has no pods"));
  for (const JsonValue& pod : pods) {
    if (MemberOf(pod, "status").TextOf("phase") == "Running" &&
        MemberOf(pod, "metadata").TextOf("deletionTimestamp").empty()) {
      return pod;
    }
  }
  return pods.front();
}

std::string DefaultContainer(const JsonValue& pod) {
  const std::string& annotated = MemberOf(MemberOf(pod, "metadata"), "annotations")
                                     .TextOf("kubectl.kubernetes.io/default-container");
  std::vector<std::string> names;
  for (const JsonValue& container : MemberOf(MemberOf(pod, "spec"), "containers").items()) {
    if (container.TextOf("name") == annotated) return annotated;
    names.push_back(container.TextOf("name"));
  }
  if (names.size() > 1) {
    std::cerr << "Defaulted container \"" << names[0] << "\" out of: " << absl::StrJoin(names, ", ")
              << "\n";
  }
  return names.empty() ? "" : names[0];
}

absl::Status Logs(const Common& common, const LogsOptions& options) {
  SKIFF_ASSIGN_OR_RETURN(const absl::Duration since, ParseDurationFlag("--since", options.since));
  SKIFF_ASSIGN_OR_RETURN(Session session, Session::Open(common));
  const absl::StatusOr<JsonValue> found = PodOf(session, options.what);
  if (absl::IsNotFound(found.status())) return PrintStoredLog(common, options, found.status());
  SKIFF_RETURN_IF_ERROR(found.status());
  const JsonValue& pod = *found;
  std::string path = absl::StrCat(
      "/api/v1/namespaces/", Escape(session.name_space()), "/pods/",
      Escape(MemberOf(pod, "metadata").TextOf("name")),
      "/log?follow=", options.follow ? "true" : "false",
      "&container=", Escape(options.container.empty() ? DefaultContainer(pod) : options.container));
  if (options.previous) absl::StrAppend(&path, "&previous=true");
  if (options.timestamps) absl::StrAppend(&path, "&timestamps=true");
  if (options.tail >= 0) absl::StrAppend(&path, "&tailLines=", options.tail);
  if (since != absl::ZeroDuration()) {
    absl::StrAppend(&path,
                    "&sinceSeconds=", absl::ToInt64Seconds(absl::Ceil(since, absl::Seconds(1))));
  }
  return session.client().Stream(path, [](absl::string_view data) {
    std::cout << std::string(data) << std::flush;
    return true;
  });
}

absl::Status Check() {
  bool all = true;
  for (const HostCheck& check : CheckHost()) {
    std::cout << (check.ok         ? "ok      "
                  : check.optional ? "off     "
                                   : "missing ")
              << std::left << std::setw(26) << check.name << check.detail << "\n";
    if (!check.ok) std::cout << "        remedy: " << check.remedy << "\n";
    all = all && (check.ok || check.optional);
  }
  return all ? absl::OkStatus()
             : absl::FailedPreconditionError("this host lacks something that real pods need");
}

}  // namespace skiff::cli

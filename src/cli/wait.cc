// `skiff wait` and `skiff delete`, which can wait for the objects to be gone.
#include <iostream>
#include <map>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/clock.h"
#include "base/status.h"
#include "cli/commands.h"
#include "cli/targets.h"
#include "sdk/objects/wait_condition.h"

namespace skiff::cli {
namespace {

using api::JsonValue;

// What kubectl makes of a negative --timeout.
constexpr absl::Duration kLongestWait = absl::Hours(7 * 24);

class Countdown {
 public:
  explicit Countdown(absl::Duration timeout)
      : timeout_(timeout < absl::ZeroDuration() ? kLongestWait : timeout) {}
  absl::Duration Left() const { return timeout_ - (SystemClock().Monotonic() - start_); }

 private:
  const absl::Duration timeout_;
  const absl::Duration start_ = SystemClock().Monotonic();
};

// Waits for objects of one collection, with one list and one watch for all of them.
class CollectionWaiter {
 public:
  CollectionWaiter(const std::vector<Target>& targets, const std::string& condition,
                   sdk::WaitCondition wanted, bool quiet)
      : type_(targets[0].type),
        path_(type_.Path(targets[0].name_space)),
        condition_(condition),
        wanted_(std::move(wanted)),
        quiet_(quiet) {
    for (const Target& target : targets) pending_[target.name];
    query_ = SelectorQuery({}, pending_.size() == 1 ? targets[0].name : "");
  }

  absl::Status Run(ApiClient& client, const Countdown& countdown) {
    while (true) {
      SKIFF_ASSIGN_OR_RETURN(const JsonValue list, client.GetJson(path_ + "?" + query_));
      SeeList(list);
      if (!done() && countdown.Left() > absl::Milliseconds(1)) {
        SKIFF_RETURN_IF_ERROR(
            Watch(client, MemberOf(list, "metadata").TextOf("resourceVersion"), countdown.Left()));
      }
      if (done()) return failure_;
      if (countdown.Left() <= absl::Milliseconds(1)) break;
      http::Cancellation().Sleep(absl::Milliseconds(50));  // The server ended the watch early.
    }
    std::vector<absl::Status> errors;
    for (const auto& [name, state] : pending_) {
      errors.push_back(absl::DeadlineExceededError(absl::StrCat(
          "timed out waiting for ", condition_, " on ", Qualified(), "/", name, ": ", state.last)));
    }
    return JoinErrors(errors);
  }

 private:
  struct State {
    std::string uid;
    std::string last = "it does not exist";
  };

  bool done() const { return pending_.empty() || !failure_.ok(); }
  std::string Qualified() const {
    return absl::StrCat(type_.plural, type_.group.empty() ? "" : ".", type_.group);
  }

  void Finish(const std::string& name) {
    if (!quiet_) std::cout << Qualified() << "/" << name << " condition met" << std::endl;
    pending_.erase(name);
  }

  void SeeObject(const JsonValue& object) {
    const JsonValue& meta = MemberOf(object, "metadata");
    const auto found = pending_.find(meta.TextOf("name"));
    if (found == pending_.end()) return;
    State& state = found->second;
    const bool replaced = !state.uid.empty() && state.uid != meta.TextOf("uid");
    state = {meta.TextOf("uid"), wanted_.Describe(object)};
    if (wanted_.for_delete() ? replaced : wanted_.Holds(object)) Finish(meta.TextOf("name"));
  }

  void SeeAbsence(const std::string& name) {
    const auto found = pending_.find(name);
    if (found == pending_.end() || wanted_.for_create()) return;
    const bool seen = !found->second.uid.empty();
    if (!wanted_.for_delete()) {
      failure_ = absl::NotFoundError(
          absl::StrCat(Qualified(), " \"", name, "\" not found", seen ? ": it was deleted" : ""));
    } else if (seen) {
      Finish(name);
    } else {
      pending_.erase(found);
    }
  }

  void SeeList(const JsonValue& list) {
    std::map<std::string, State> absent = pending_;
    for (const JsonValue& item : MemberOf(list, "items").items()) {
      absent.erase(MemberOf(item, "metadata").TextOf("name"));
      SeeObject(item);
    }
    for (const auto& entry : absent) SeeAbsence(entry.first);
  }

  absl::Status Watch(ApiClient& client, const std::string& revision, absl::Duration timeout) {
    std::string buffer;
    const auto take = [&](absl::string_view data) {
      buffer.append(data.data(), data.size());
      for (size_t end; (end = buffer.find('\n')) != std::string::npos; buffer.erase(0, end + 1)) {
        const auto event = JsonValue::Parse(absl::string_view(buffer).substr(0, end));
        if (!event.ok() || event->TextOf("type") == "ERROR") return false;
        const JsonValue& object = MemberOf(*event, "object");
        if (event->TextOf("type") == "DELETED") {
          SeeAbsence(MemberOf(object, "metadata").TextOf("name"));
        } else {
          SeeObject(object);
        }
        if (done()) return false;
      }
      return true;
    };
    const absl::Status status = client.Stream(
        absl::StrCat(path_, "?watch=true&resourceVersion=", Escape(revision), "&", query_), take,
        timeout);
    return absl::IsDeadlineExceeded(status) ? absl::OkStatus() : status;
  }

  const ResourceType type_;
  const std::string path_;
  const std::string condition_;
  const sdk::WaitCondition wanted_;
  const bool quiet_;
  std::string query_;
  std::map<std::string, State> pending_;
  absl::Status failure_;
};

// `timeout` is for all objects together.
absl::Status WaitForObjects(ApiClient& client, const std::vector<Target>& targets,
                            const std::string& condition, absl::Duration timeout, bool quiet) {
  SKIFF_ASSIGN_OR_RETURN(const sdk::WaitCondition wanted, sdk::WaitCondition::Parse(condition));
  const Countdown countdown(timeout);
  std::map<std::string, std::vector<Target>> collections;
  for (const Target& target : targets) {
    collections[target.type.Path(target.name_space)].push_back(target);
  }
  for (const auto& entry : collections) {
    SKIFF_RETURN_IF_ERROR(
        CollectionWaiter(entry.second, condition, wanted, quiet).Run(client, countdown));
  }
  return absl::OkStatus();
}

// A metav1.DeleteOptions, with kubectl's rules for the grace period.
absl::StatusOr<std::string> DeleteRequestBody(const DeleteOptions& options) {
  if (options.now && options.grace_period >= 0) {
    return absl::InvalidArgumentError("--now and --grace-period cannot be combined");
  }
  int64_t grace = options.now ? 1 : options.grace_period;
  if (grace == 0 && !options.force) grace = 1;
  if (grace < 0 && options.force) grace = 0;
  std::string policy = options.cascade;
  policy[0] = absl::ascii_toupper(policy[0]);
  return absl::StrCat(R"({"kind":"DeleteOptions","apiVersion":"v1","propagationPolicy":")", policy,
                      "\"", grace < 0 ? "" : absl::StrCat(",\"gracePeriodSeconds\":", grace), "}");
}

}  // namespace

absl::Status Wait(const Common& common, const WaitOptions& options) {
  SKIFF_ASSIGN_OR_RETURN(const absl::Duration timeout,
                         ParseDurationFlag("--timeout", options.timeout));
  SKIFF_RETURN_IF_ERROR(sdk::WaitCondition::Parse(options.condition).status());
  SKIFF_ASSIGN_OR_RETURN(Session session, Session::Open(common));
  SKIFF_ASSIGN_OR_RETURN(const std::vector<Target> targets,
                         SelectObjects(session, options.selection, "wait for"));
  if (targets.empty() && options.condition != "delete") {
    return absl::NotFoundError("no matching resources found");
  }
  return WaitForObjects(session.client(), targets, options.condition, timeout, /*quiet=*/false);
}

absl::Status Delete(const Common& common, const DeleteOptions& options) {
  SKIFF_ASSIGN_OR_RETURN(const absl::Duration timeout,
                         ParseDurationFlag("--timeout", options.timeout));
  SKIFF_ASSIGN_OR_RETURN(const std::string body, DeleteRequestBody(options));
  SKIFF_ASSIGN_OR_RETURN(Session session, Session::Open(common));
  std::vector<absl::Status> errors;
  SKIFF_ASSIGN_OR_RETURN(const std::vector<Target> targets,
                         SelectObjects(session, options.selection, "delete", &errors));
  // What a selector has listed may be gone with its owner before its own turn comes.
  const bool ignore_not_found = options.ignore_not_found || options.selection.all ||
                                !SelectorQuery(options.selection).empty();
  if (ignore_not_found) errors.clear();
  if (targets.empty() && errors.empty()) std::cerr << "No resources found\n";
  std::vector<Target> deleted;
  for (const Target& target : targets) {
    const absl::Status status = session.client().Call("DELETE", target.Path(), body).status();
    if (status.ok()) {
      std::cout << target.type.Label(target.name) << " deleted" << std::endl;
      deleted.push_back(target);
    } else if (!absl::IsNotFound(status) || !ignore_not_found) {
      errors.push_back(status);
      if (absl::IsUnavailable(status)) break;
    }
  }
  if (options.wait.value_or(timeout != absl::ZeroDuration())) {
    const absl::Status gone =
        WaitForObjects(session.client(), deleted, "delete",
                       timeout == absl::ZeroDuration() ? kLongestWait : timeout, /*quiet=*/true);
    if (!gone.ok()) errors.push_back(gone);
  }
  return JoinErrors(errors);
}

}  // namespace skiff::cli

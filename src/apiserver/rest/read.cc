// Server's reads: lists from snapshots, page by page.
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "api/errors.h"
#include "apiserver/rest/component_status.h"
#include "apiserver/rest/job_pod_index.h"
#include "apiserver/rest/selection.h"
#include "apiserver/rest/server.h"
#include "base/status.h"

namespace skiff::apiserver {
namespace {

constexpr size_t kPinned = 64;
constexpr absl::Duration kPinnedFor = absl::Minutes(5);
// Objects that a webhook has to convert before a selector can judge them.
constexpr size_t kAskedTogether = 2000;

// Reading this many pods takes less time than keeping their index.
constexpr size_t kFewestIndexedPods = 128;

// Where the next page goes on: at which revision (0: whatever there is by then), after which key,
// and how many there are after that (-1: nobody has counted).
std::string MakeToken(uint64_t revision, int64_t remaining, absl::string_view last_key) {
  return absl::WebSafeBase64Escape(absl::StrCat(revision, " ", remaining, " ", last_key));
}

absl::Status ParseToken(const std::string& token, uint64_t* revision, int64_t* remaining,
                        std::string* last_key) {
  std::string text;
  if (absl::WebSafeBase64Unescape(token, &text)) {
    const std::vector<std::string> parts = absl::StrSplit(text, absl::MaxSplits(' ', 2));
    if (parts.size() == 3 && absl::SimpleAtoi(parts[0], revision) &&
        absl::SimpleAtoi(parts[1], remaining)) {
      *last_key = parts[2];
      return absl::OkStatus();
    }
  }
  return api::BadRequest("continue key is not valid: it did not come from an earlier list");
}

// A token ends with the time of its page, after a zero byte. A member of an earlier release takes
// that as part of the key, which selects the same next page.
std::string WithIssueTime(absl::string_view last_key, absl::Time now) {
  return absl::StrCat(last_key, std::string(1, '\0'), absl::ToUnixSeconds(now));
}

// Removes the time from a token's key. A token without one does not expire by its age.
absl::Time TakeIssueTime(std::string* last_key) {
  const size_t end = last_key->find('\0');
  int64_t seconds = 0;
  if (end == std::string::npos || !absl::SimpleAtoi(last_key->substr(end + 1), &seconds)) {
    return absl::InfiniteFuture();
  }
  last_key->resize(end);
  return absl::FromUnixSeconds(seconds);
}

int64_t CountKeysAfter(const store::Snapshot& snapshot, const std::string& prefix,
                       const std::string& after) {
  if (after.empty()) return static_cast<int64_t>(snapshot.Count(prefix));
  int64_t count = 0;
  snapshot.Scan(prefix, after, [&](absl::string_view, const api::ObjectPtr&) {
    ++count;
    return true;
  });
  return count;
}

// Like Snapshot::Scan, but may skip objects that the selection does not match.
void ScanCandidates(
    const store::Snapshot& snapshot, const api::ResourceInfo& resource, const Selection& selection,
    const std::string& prefix, const std::string& after, JobPodIndex* job_pods,
    absl::FunctionRef<bool(absl::string_view key, const api::ObjectPtr& object)> visit) {
  const std::optional<std::string> job_uid = &resource == &api::ResourceOf<corev1::Pod>()
                                                 ? SelectedJobUid(selection.labels)
                                                 : std::nullopt;
  if (!job_uid.has_value() || snapshot.Count(prefix) < kFewestIndexedPods) {
    return snapshot.Scan(prefix, after, visit);
  }
  for (const std::string& key : job_pods->KeysOf(snapshot, *job_uid)) {
    if (absl::StartsWith(key, prefix) && key > after && !visit(key, snapshot.Get(key))) return;
  }
}

// The rest of the list can still be had, of another time.
absl::Status ExpiredPage(absl::string_view last_key) {
  metav1::Status status = api::ToMetaStatus(api::Expired(
      "The provided continue parameter is too old to display a consistent list result. You can "
      "start a new list without the continue parameter, or use the continue token in this response "
      "to retrieve the remainder of the results. Continuing with the provided token results in an "
      "inconsistent list - objects that were created, modified, or deleted between the time the "
      "first chunk was returned and now may show up in the list."));
  status.mutable_metadata()->set_continue_(MakeToken(0, -1, last_key));
  return api::FromMetaStatus(status);
}

}  // namespace

void Server::Pin(std::shared_ptr<const store::Snapshot> snapshot) {
  const absl::Time now = clock_->Now();
  const uint64_t revision = snapshot->revision();
  MutexLock lock(&mutex_);
  // In the order in which they run out.
  for (auto it = pinned_.begin(); it != pinned_.end();) {
    const bool drop = it->until < now || it->snapshot->revision() == revision;
    it = drop ? pinned_.erase(it) : it + 1;
  }
  pinned_.push_back({std::move(snapshot), now + kPinnedFor});
  if (pinned_.size() > kPinned) pinned_.pop_front();
}

absl::StatusOr<std::shared_ptr<const store::Snapshot>> Server::SnapshotAt(uint64_t revision) {
  {
    MutexLock lock(&mutex_);
    for (const Pinned& pinned : pinned_) {
      if (pinned.snapshot->revision() == revision) return pinned.snapshot;
    }
  }
  const auto latest = store_->snapshot();
  if (latest->revision() == revision) return latest;
  return store_->SnapshotAt(revision);
}

std::shared_ptr<const store::Snapshot> Server::StateFor(Hooked* hooked) const {
  if (hooked == nullptr) return store_->snapshot();
  if (hooked->snapshot == nullptr) hooked->snapshot = store_->snapshot();
  return hooked->snapshot;
}

absl::StatusOr<std::shared_ptr<const store::Snapshot>> Server::SnapshotFor(
    const client::ListOptions& options, bool exact, std::shared_ptr<const store::Snapshot> latest,
    std::string* after, int64_t* remaining) {
  uint64_t revision = options.revision;
  if (!options.continue_token.empty()) {
    SKIFF_RETURN_IF_ERROR(ParseToken(options.continue_token, &revision, remaining, after));
    exact = revision != 0;
    // Otherwise a client that repeats one token would keep its snapshot in memory for ever.
    const bool expired = TakeIssueTime(after) + kPinnedFor < clock_->Now();
    if (expired && exact && revision < latest->revision()) return ExpiredPage(*after);
  }
  if (revision > latest->revision()) {
    return TooLargeResourceVersion(revision, latest->revision());
  }
  if (!exact) return latest;
  auto found = SnapshotAt(revision);
  if (found.ok()) return found;
  if (!options.continue_token.empty()) return ExpiredPage(*after);
  return api::Expired(
      absl::StrCat("The resourceVersion for the provided list is too old: ", revision));
}

absl::StatusOr<client::ListResult> Server::ListNow(const api::ResourceInfo& resource,
                                                   const client::ListOptions& options, bool exact,
                                                   Hooked* hooked) {
  if (options.limit < 0) return api::BadRequest("limit: must not be negative");
  SKIFF_ASSIGN_OR_RETURN(const Selection selection,
                         ParseSelection(resource, FindCustom(resource), options.label_selector,
                                        options.field_selector));
  std::string after;
  int64_t remaining = -1;  // Unknown: the first page.
  SKIFF_ASSIGN_OR_RETURN(const auto snapshot,
                         SnapshotFor(options, exact, StateFor(hooked), &after, &remaining));
  client::ListResult out;
  out.revision = snapshot->revision();
  if (!resource.has_objects()) {
    for (api::ObjectPtr& component : ComponentsOf(resource)) {
      if (selection.Matches(*component)) out.items.push_back(std::move(component));
    }
    return out;
  }
  const std::string prefix = store::Prefix(resource, options.name_space);
  if (!after.empty() && !absl::StartsWith(after, prefix)) {
    return api::BadRequest("continue key is not valid: it came from another list");
  }
  // Selectors mean what a webhook makes of objects; until that is known it counts as selected.
  const auto seen = [&](const api::ObjectPtr& object) {
    return hooked == nullptr ? object : Served(resource, object, hooked->conversions.get());
  };
  const auto selected = [&](const api::ObjectPtr& object) {
    return object == nullptr || selection.Matches(*object);
  };
  // One object by name needs no scan.
  if (const auto name = selection.fields.Exact("metadata.name");
      name && (!resource.namespaced || !options.name_space.empty())) {
    const auto stored = snapshot->Get(store::Key(resource, options.name_space, *name));
    if (stored == nullptr) return out;
    const api::ObjectPtr object = seen(stored);
    if (object == nullptr) return AwaitWebhooks();
    if (selected(object))
      out.items.push_back(hooked == nullptr ? Served(resource, object) : object);
    return out;
  }
  std::string last;
  bool more = false;
  size_t unknown = 0;
  const auto visit = [&](absl::string_view key, const api::ObjectPtr& stored) {
    const api::ObjectPtr object = seen(stored);
    // Which of them are selected turns out together, however few are wanted.
    if (object == nullptr && !selection.empty()) return ++unknown < kAskedTogether;
    if (!selected(object)) return true;
    if (options.limit > 0 && static_cast<int64_t>(out.items.size()) == options.limit) {
      more = true;
      return false;
    }
    out.items.push_back(hooked == nullptr ? Served(resource, object) : object);
    last = std::string(key);
    return true;
  };
  ScanCandidates(*snapshot, resource, selection, prefix, after, job_pods_.get(), visit);
  if (hooked != nullptr && hooked->open()) return AwaitWebhooks();
  if (more) {
    // Counted once, then carried along. Kubernetes does not count what is selected.
    if (remaining < 0) remaining = CountKeysAfter(*snapshot, prefix, after);
    remaining -= static_cast<int64_t>(out.items.size());
    out.continue_token = MakeToken(out.revision, remaining, WithIssueTime(last, clock_->Now()));
    if (selection.empty() && remaining >= 0) out.remaining = remaining;
    Pin(snapshot);
  }
  return out;
}

void Server::List(const api::ResourceInfo& resource, client::ListOptions options,
                  Executor* reply_on, client::Callback<client::ListResult> done) {
  Fresh(reply_on, [this, &resource, options = std::move(options), reply_on,
                   done = std::move(done)](const absl::Status& fresh) mutable {
    absl::StatusOr<client::ListResult> result =
        fresh.ok() ? ListNow(resource, options, /*exact=*/false) : fresh;
    reply_on->Post([done = std::move(done), result = std::move(result)]() mutable {
      std::move(done)(std::move(result));
    });
  });
}

}  // namespace skiff::apiserver

#include "apiserver/testing/client_record.h"

#include <algorithm>
#include <set>
#include <tuple>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace skiff::apiserver {

bool IsBackgroundResource(absl::string_view resource) {
  return resource == "events" || resource == "events.events.k8s.io" ||
         resource == "leases.coordination.k8s.io" ||
         absl::EndsWith(resource, "reviews.authorization.k8s.io") ||
         absl::EndsWith(resource, "reviews.authentication.k8s.io");
}

absl::string_view RecordEntry::TypeName() const {
  constexpr absl::string_view kNames[] = {"read", "write", "watch", "event", "fault"};
  return kNames[static_cast<size_t>(type)];
}

std::string RecordEntry::Text() const {
  if (type == Type::kFault) return "fault: " + verb;
  std::string out(TypeName());
  if (number > 0) absl::StrAppend(&out, " ", number);
  absl::StrAppend(&out, ": ", verb, verb.empty() ? "" : " ", resource);
  if (!name_space.empty() || !name.empty()) {
    absl::StrAppend(&out, " ", name_space, name_space.empty() ? "" : "/", name);
  }
  if (code != 0) absl::StrAppend(&out, " (", code, stale ? ", stale)" : ")");
  return out;
}

void ClientRecord::Add(RecordEntry entry) {
  truncated_ = entries_.size() == kMaxEntries;
  if (!truncated_) entries_.push_back(std::move(entry));
}

int ClientRecord::AddWrite(RecordEntry entry) {
  entry.number = ++writes_;
  Add(std::move(entry));
  return writes_;
}

int ClientRecord::AddEvent(RecordEntry entry) {
  Events& events = events_[entry.resource];
  const auto [known, added] = events.numbers.try_emplace(
      {entry.revision, absl::StrCat(entry.name_space, "/", entry.name)}, events.count + 1);
  if (!added) return known->second;
  entry.number = ++events.count;
  if (events.numbers.size() > kMaxEntries) events.numbers.erase(events.numbers.begin());
  Add(std::move(entry));
  return events.count;
}

std::vector<FaultPoint> ClientRecord::Points() const {
  using ObjectKey = std::tuple<std::string, std::string, std::string>;
  std::set<std::string> watched;
  std::set<std::string> cached;
  std::map<ObjectKey, int> last_event;
  for (const RecordEntry& entry : entries_) {
    if (entry.type == RecordEntry::Type::kWatch) watched.insert(entry.resource);
    if (entry.cached) cached.insert(entry.resource);
    if (entry.type == RecordEntry::Type::kEvent) {
      last_event[{entry.resource, entry.name_space, entry.name}] = entry.number;
    }
  }
  std::map<ClientFault, int> counts;
  std::multimap<int, FaultPoint> by_turn;
  for (const RecordEntry& entry : entries_) {
    if (entry.number == 0) continue;
    const bool is_write = entry.type == RecordEntry::Type::kWrite;
    const auto add = [&](ClientFault fault) {
      by_turn.emplace(counts[fault]++,
                      FaultPoint{fault, is_write ? "" : entry.resource, entry.number});
    };
    const bool is_cached = cached.contains(entry.resource);
    if (is_write) {
      add(ClientFault::kCrash);
      add(ClientFault::kLostReply);
      if (is_cached || watched.contains(entry.resource)) add(ClientFault::kStaleRead);
      continue;
    }
    if (entry.number < last_event[{entry.resource, entry.name_space, entry.name}]) {
      add(ClientFault::kMissedEvent);
    }
    if (is_cached && entry.number < events_.at(entry.resource).count) add(ClientFault::kStaleRead);
    add(ClientFault::kExpiredWatch);
  }
  std::vector<FaultPoint> out;
  for (auto& [turn, point] : by_turn) out.push_back(std::move(point));
  return out;
}

}  // namespace skiff::apiserver

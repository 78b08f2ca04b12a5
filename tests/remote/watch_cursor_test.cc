// Resuming a watch: no event is lost or repeated, wherever the stream breaks.
#include "client/remote/watch_cursor.h"

#include <catch2/catch.hpp>

#include "absl/strings/str_cat.h"

namespace skiff::client {
namespace {

WatchEvent Change(const char* name, uint64_t revision) {
  auto map = std::make_unique<corev1::ConfigMap>();
  map->mutable_metadata()->set_name(name);
  return {EventType::kAdded, api::Object::Make(std::move(map)), revision};
}

WatchEvent Bookmark(uint64_t revision) { return {EventType::kBookmark, nullptr, revision}; }

std::string Text(const std::vector<WatchEvent>& events) {
  std::string out;
  for (const WatchEvent& event : events) {
    absl::StrAppend(&out, event.object ? event.object->meta().name() : "|", event.revision, " ");
  }
  return out;
}

TEST_CASE("a watch that breaks twice, anywhere, passes on every event once") {
  // The initial objects are in key order. Revision 12 is a transaction of three objects.
  const std::vector<WatchEvent> initial = {Change("a", 7), Change("b", 3), Bookmark(10)};
  const std::vector<WatchEvent> later = {Change("a", 11), Change("a", 12), Change("b", 12),
                                         Change("c", 12), Bookmark(14),    Change("c", 15)};
  const size_t all = initial.size() + later.size();
  const size_t first_break = GENERATE_COPY(range<size_t>(0, all + 1));
  const size_t second_break = GENERATE_COPY(range<size_t>(0, all + 1));
  WatchCursor cursor(0);
  std::vector<WatchEvent> seen;
  for (const size_t count : {first_break, second_break, all}) {
    const uint64_t after = cursor.Restart();
    std::vector<WatchEvent> stream = after == 0 ? initial : std::vector<WatchEvent>();
    for (const WatchEvent& event : later) {
      if (event.revision > after) stream.push_back(event);
    }
    for (size_t i = 0; i < std::min(count, stream.size()); ++i) cursor.Take(stream[i], &seen);
  }
  CHECK(Text(seen) == Text(initial) + Text(later));
}

}  // namespace
}  // namespace skiff::client

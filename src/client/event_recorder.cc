#include "client/event_recorder.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "api/time.h"

namespace skiff::client {
namespace {

constexpr absl::Duration kSameEvent = absl::Minutes(10);
constexpr size_t kRemembered = 256;
constexpr int kMostAlike = 9;

}  // namespace

EventRecorder::EventRecorder(Client* client, Executor* executor, std::string manager,
                             std::string component, std::string host)
    : client_(client),
      executor_(executor),
      manager_(std::move(manager)),
      component_(std::move(component)),
      host_(std::move(host)) {}

EventRecorder::~EventRecorder() { *alive_ = false; }

void EventRecorder::Record(const api::Object& about, absl::string_view type,
                           absl::string_view reason, std::string message, std::string field_path) {
  const absl::Time now = executor_->clock().Now();
  const std::string group = absl::StrCat(about.meta().uid(), "/", about.meta().name(), "/",
                                         field_path, "/", type, "/", reason, "/");
  std::string key = group + message;
  const size_t hash = std::hash<std::string>()(group);
  const auto alike = std::count_if(recent_.begin(), recent_.end(), [&](const auto& entry) {
    const std::shared_ptr<Recent>& recent = entry.second;
    return entry.first == hash && recent->group == group && recent->key != key &&
           now - recent->last <= kSameEvent;
  });
  if (alike >= kMostAlike) {
    key = group;
    message = "(combined from similar events): " + message;
  }
  for (const auto& [group_hash, recent] : recent_) {
    if (group_hash != hash || recent->key != key || now - recent->last > kSameEvent) continue;
    recent->last = std::max(recent->last, now);  // The clock may have been set back.
    recent->message = std::move(message);
    ++recent->pending;
    return CountUp(recent);
  }
  auto recent = std::make_shared<Recent>();
  recent->key = std::move(key);
  recent->group = group;
  recent->message = message;
  recent->last = now;
  recent_.emplace_back(hash, recent);
  if (recent_.size() > kRemembered) recent_.pop_front();

  auto event = std::make_unique<corev1::Event>();
  const std::string& name_space = about.meta().namespace_();
  // Lists show events by name: later ones have later names. Other programs' may be as new.
  constexpr uint64_t kDraws = 1 << 16;
  last_number_ = std::max<uint64_t>(last_number_ + kDraws, absl::ToUnixNanos(now));
  event->mutable_metadata()->set_name(absl::StrFormat(
      "%s.%016x", about.meta().name(), last_number_ + executor_->rng().Below(kDraws)));
  event->mutable_metadata()->set_namespace_(name_space.empty() ? "default" : name_space);
  corev1::ObjectReference* object = event->mutable_involved_object();
  object->set_kind(std::string(about.resource().kind));
  object->set_api_version(about.resource().api_version());
  object->set_namespace_(name_space);
  object->set_name(about.meta().name());
  object->set_uid(about.meta().uid());
  object->set_resource_version(about.meta().resource_version());
  object->set_field_path(std::move(field_path));
  event->set_type(std::string(type));
  event->set_reason(std::string(reason));
  event->set_message(std::move(message));
  event->set_count(1);
  *event->mutable_first_timestamp() = api::MakeTime(now);
  *event->mutable_last_timestamp() = api::MakeTime(now);
  event->mutable_source()->set_component(component_);
  event->mutable_source()->set_host(host_);
  event->set_reporting_component(component_);
  event->set_reporting_instance(host_);
  Send(recent, std::move(event), /*create=*/true);
}

void EventRecorder::CountUp(const std::shared_ptr<Recent>& recent) {
  if (recent->in_flight || recent->stored == nullptr || recent->pending == 0) return;
  auto event = recent->stored->CopyAs<corev1::Event>();
  event->set_count(event->count() + recent->pending);
  event->set_message(recent->message);
  recent->pending = 0;
  *event->mutable_last_timestamp() = api::MakeTime(recent->last);
  Send(recent, std::move(event), /*create=*/false);
}

void EventRecorder::Send(const std::shared_ptr<Recent>& recent,
                         std::unique_ptr<corev1::Event> event, bool create) {
  recent->in_flight = true;
  std::vector<Write> writes;
  writes.push_back(create ? Write::Create(std::move(event)) : Write::Update(std::move(event)));
  client_->Commit(By(manager_, std::move(writes)), executor_,
                  [this, alive = alive_, recent](absl::StatusOr<WriteResult> result) {
                    if (!*alive) return;
                    recent->in_flight = false;
                    // Gone or refused: the next one is a new event.
                    recent->stored = result.ok() ? result->objects.at(0) : nullptr;
                    if (!result.ok()) recent->key.clear();
                    CountUp(recent);
                  });
}

}  // namespace skiff::client

#include "sdk/waits/condition_wait.h"

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "api/errors.h"
#include "sdk/objects/wait_condition.h"

namespace skiff::sdk {
namespace {

class ConditionWait final : public Operation<std::monostate> {
 public:
  ConditionWait(ClusterAccess* cluster, ObjectRef object, std::string text, WaitCondition condition,
                absl::Duration timeout)
      : cluster_(cluster),
        object_(std::move(object)),
        text_(std::move(text)),
        condition_(std::move(condition)),
        deadline_(timeout) {}

  absl::StatusOr<Result> Step() override {
    if (watch_ == nullptr) SKIFF_RETURN_IF_ERROR(Begin());
    while (!holds_) {
      const std::optional<skiff::WatchEvent> event = events_->Take();
      if (!event.has_value()) break;
      const bool gone = event->type == skiff::WatchEvent::Type::kDeleted;
      SKIFF_RETURN_IF_ERROR(gone ? SeeAbsence() : See(event->object_json));
    }
    if (holds_) return Result::Done();
    SKIFF_RETURN_IF_ERROR(events_->WatchStatus());
    if (!deadline_.passed()) return Result::Pending(deadline_.left());
    return cluster_->ExplainTimeout(
        absl::StrCat("timed out waiting for ", text_, " on ", resource_->qualified(), "/",
                     object_.name, ": ", absl::StripTrailingAsciiWhitespace(state_)),
        object_, /*clock_was_still=*/true);
  }

 private:
  // A condition that holds already needs no watch, and no right to open one.
  absl::Status Begin() {
    SKIFF_ASSIGN_OR_RETURN(resource_, cluster_->UseObjects([&](Objects& objects) {
      return objects.Resolve(object_.kind);
    }));
    SKIFF_RETURN_IF_ERROR(Read());
    if (holds_ || deadline_.passed()) return absl::OkStatus();
    SKIFF_ASSIGN_OR_RETURN(
        watch_, cluster_->Watch(
                    QueryOfName(object_),
                    [events = events_](skiff::WatchEvent event) { events->Push(std::move(event)); },
                    [events = events_](absl::Status why) { events->End(std::move(why)); }));
    return Read();  // The watch does not report an object that was deleted before it began.
  }

  absl::Status Read() {
    const auto json = cluster_->Get(object_);
    if (absl::IsNotFound(json.status())) return SeeAbsence();
    return json.ok() ? See(*json) : json.status();
  }

  absl::Status See(const std::string& json) {
    SKIFF_ASSIGN_OR_RETURN(const api::JsonValue object, api::JsonValue::Parse(json));
    holds_ = condition_.Holds(object);
    state_ = condition_.Describe(object);
    return absl::OkStatus();
  }

  absl::Status SeeAbsence() {
    holds_ = condition_.for_delete();
    state_ = "it does not exist";
    if (holds_ || condition_.for_create()) return absl::OkStatus();
    return api::NotFound(*resource_, object_.name);
  }

  ClusterAccess* const cluster_;
  const ObjectRef object_;
  const std::string text_;
  const WaitCondition condition_;
  const WaitDeadline deadline_;
  const std::shared_ptr<Inbox<skiff::WatchEvent>> events_ =
      std::make_shared<Inbox<skiff::WatchEvent>>(wakeup());
  const api::ResourceInfo* resource_ = nullptr;
  std::unique_ptr<Subscription> watch_;
  bool holds_ = false;
  std::string state_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<Operation<std::monostate>>> WaitForCondition(
    ClusterAccess* cluster, ObjectRef object, const std::string& condition,
    absl::Duration timeout) {
  SKIFF_ASSIGN_OR_RETURN(WaitCondition parsed, WaitCondition::Parse(condition));
  return std::make_unique<ConditionWait>(cluster, std::move(object), condition, std::move(parsed),
                                         timeout);
}

}  // namespace skiff::sdk

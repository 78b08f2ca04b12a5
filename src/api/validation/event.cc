// Events: what all of them are held to, and what those are that come by events.k8s.io/v1.
#include "absl/strings/str_cat.h"
#include "api/same.h"
#include "api/time.h"
#include "api/validation/kinds.h"
#include "api/validation/names.h"
#include "api/validation/validation.h"

namespace skiff::api {
namespace {

constexpr size_t kLongestWord = 128;
constexpr size_t kLongestNote = 1024;

void CheckLength(const char* field, const std::string& text, size_t most, ErrorList* errors) {
  if (text.size() > most) {
    errors->Invalid(Path(field), "", absl::StrCat("can have at most ", most, " characters"));
  }
}

void CheckSeries(const corev1::Event& event, ErrorList* errors) {
  if (!event.has_series()) return;
  if (event.series().count() < 2) {
    errors->Invalid(Path("series.count"), "", "should be at least 2");
  }
  if (!IsSet(event.series().last_observed_time())) {
    errors->Required(Path("series.lastObservedTime"));
  }
}

void CheckStrictly(const corev1::Event& event, ErrorList* errors) {
  CheckSeries(event, errors);
  if (!IsSet(event.event_time())) errors->Required(Path("eventTime"));
  if (event.type() != "Normal" && event.type() != "Warning") {
    errors->Invalid(Path("type"), "", absl::StrCat("has invalid value: ", event.type()));
  }
  const auto unset = [errors](const char* field, bool is_unset) {
    if (!is_unset) errors->Invalid(Path(field), "", "needs to be unset");
  };
  unset("firstTimestamp", !IsSet(event.first_timestamp()));
  unset("lastTimestamp", !IsSet(event.last_timestamp()));
  unset("count", event.count() == 0);
  unset("source", event.source().component().empty() && event.source().host().empty());
}

// All but the series and the metadata stays as it was.
void CheckKept(const corev1::Event& now, const corev1::Event& old, ErrorList* errors) {
  if (!LooksSame(now.series(), old.series())) CheckSeries(now, errors);
  const auto same = [errors](const char* field, const auto& after, const auto& before) {
    errors->Immutable(Path(field), after, LooksSame(after, before));
  };
  const auto same_text = [errors](const char* field, const auto& after, const auto& before) {
    errors->Immutable(Path(field), after, after == before);
  };
  same("involvedObject", now.involved_object(), old.involved_object());
  same_text("reason", now.reason(), old.reason());
  same_text("message", now.message(), old.message());
  same("source", now.source(), old.source());
  same("firstTimestamp", now.first_timestamp(), old.first_timestamp());
  same("lastTimestamp", now.last_timestamp(), old.last_timestamp());
  same_text("count", now.count(), old.count());
  same_text("type", now.type(), old.type());
  same("eventTime", now.event_time(), old.event_time());
  same_text("action", now.action(), old.action());
  same("related", now.related(), old.related());
  same_text("reportingController", now.reporting_component(), old.reporting_component());
  same_text("reportingInstance", now.reporting_instance(), old.reporting_instance());
}

}  // namespace

void CheckEvent(const corev1::Event& event, ErrorList* errors) {
  const corev1::ObjectReference& about = event.involved_object();
  const std::string& name_space = event.metadata().namespace_();
  const bool timed = IsSet(event.event_time());
  // What is said of a cluster-wide object is kept in the default namespace.
  const bool matches = about.namespace_().empty()
                           ? name_space == "default" || (timed && name_space == "kube-system")
                           : timed || about.namespace_() == name_space;
  if (!matches) {
    errors->Invalid(Path("involvedObject.namespace"), about.namespace_(),
                    "does not match event.namespace");
  }
  if (!timed) return;
  if (event.reporting_component().empty()) errors->Required(Path("reportingController"));
  errors->InvalidEach(Path("reportingController"), event.reporting_component(),
                      CheckQualifiedName(event.reporting_component()));
  if (event.reporting_instance().empty()) errors->Required(Path("reportingInstance"));
  CheckLength("reportingInstance", event.reporting_instance(), kLongestWord, errors);
  if (event.action().empty()) errors->Required(Path("action"));
  CheckLength("action", event.action(), kLongestWord, errors);
  if (event.reason().empty()) errors->Required(Path("reason"));
  CheckLength("reason", event.reason(), kLongestWord, errors);
  CheckLength("message", event.message(), kLongestNote, errors);
}

std::vector<FieldError> ValidateTimedEvent(const corev1::Event& now, const corev1::Event* old) {
  ErrorList errors;
  if (old == nullptr) {
    const std::string& name = now.metadata().name();
    if (!name.empty()) errors.InvalidEach(Path("metadata.name"), name, CheckDns1123Subdomain(name));
    CheckKnownFinalizers(now.metadata(), &errors);
    CheckStrictly(now, &errors);
  } else {
    CheckKept(now, *old, &errors);
  }
  return std::move(errors).Take();
}

}  // namespace skiff::api

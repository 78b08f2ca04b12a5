#include "client/job_queue.h"

#include <algorithm>
#include <queue>
#include <tuple>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "api/json_value.h"
#include "api/validation/names.h"

namespace skiff::client {
namespace {

// So many Jobs behind one that does not fit are examined for whether they can pass it.
constexpr int kQueueLookahead = 256;
constexpr char kUnknownRequests[] = "unknown: ";

template <typename Map>
std::string QueueTextAt(const Map& map, const char* key) {
  const auto found = map.find(key);
  return found == map.end() ? "" : found->second;
}

template <typename Map>
int64_t QueueNumberAt(const Map& map, const std::string& key) {
  const auto found = map.find(key);
  return found == map.end() ? 0 : found->second;
}

int64_t AnnotatedNumber(const metav1::ObjectMeta& meta, const char* key) {
  int64_t number = 0;
  return absl::SimpleAtoi(QueueTextAt(meta.annotations(), key), &number) ? number : 0;
}

void CountForUser(const std::string& user, int64_t change, std::map<std::string, int64_t>* counts) {
  if (((*counts)[user] += change) == 0) counts->erase(user);
}

bool HasJobEnded(const batchv1::Job& job) {
  const auto& conditions = job.status().conditions();
  return std::any_of(conditions.begin(), conditions.end(), [](const auto& condition) {
    return (condition.type() == "Complete" || condition.type() == "Failed") &&
           condition.status() == "True";
  });
}

api::ResourceAmounts RequestsOfTemplate(const batchv1::JobSpec& job) {
  corev1::PodSpec spec = job.template_().spec();
  // A template is not defaulted as its pods are: a limit stands for a missing request.
  const auto complete = [](corev1::ResourceRequirements* resources) {
    resources->mutable_requests()->insert(resources->limits().begin(), resources->limits().end());
  };
  for (auto* list : {spec.mutable_init_containers(), spec.mutable_containers()}) {
    for (corev1::Container& container : *list) complete(container.mutable_resources());
  }
  api::ResourceAmounts each = api::PodRequests(spec);
  each.merge(api::AmountsOf(spec.resources().limits()));
  std::erase_if(each, [](const auto& entry) { return entry.second.IsZero(); });
  return each;
}

std::string RecordedRequests(const metav1::ObjectMeta& job) {
  return QueueTextAt(job.annotations(), kQueueRequestsAnnotation);
}

api::ResourceAmounts RequestsOfEachPod(const batchv1::Job& job) {
  const std::string text = RecordedRequests(job.metadata());
  api::ResourceAmounts each;
  if (text == "none") return each;
  if (absl::StartsWith(text, kUnknownRequests)) return RequestsOfTemplate(job.spec());
  for (const absl::string_view part : absl::StrSplit(text, ',')) {
    const std::pair<std::string, std::string> request = absl::StrSplit(part, '=');
    const auto amount = api::Quantity::Parse(request.second);
    if (!amount.ok() || amount->Sign() < 0) return RequestsOfTemplate(job.spec());
    each[request.first] = *amount;
  }
  return each;
}

// What the pods that can still run at one time request together.
api::ResourceAmounts DemandOfJob(const batchv1::Job& job) {
  api::ResourceAmounts each = RequestsOfEachPod(job);
  int32_t pods = job.spec().parallelism();
  if (job.spec().has_completions()) {
    pods = std::min(pods, job.spec().completions() - job.status().succeeded());
  }
  api::ResourceAmounts sum;
  for (; pods > 0; pods /= 2) {  // Quantities can only be added.
    if (pods % 2 == 1) api::AddAmounts(each, &sum);
    api::AddAmounts(api::ResourceAmounts(each), &each);
  }
  std::erase_if(sum, [](const auto& entry) { return entry.second.IsZero(); });
  return sum;
}

bool HaveSameDemand(const batchv1::Job& a, const batchv1::Job& b) {
  return a.metadata().uid() == b.metadata().uid() &&
         a.metadata().generation() == b.metadata().generation() &&
         a.status().succeeded() == b.status().succeeded() &&
         RecordedRequests(a.metadata()) == RecordedRequests(b.metadata());
}

bool IsRequestableResource(absl::string_view name) {
  return name == "cpu" || name == "memory" || name == "ephemeral-storage" ||
         ((absl::StartsWith(name, "hugepages-") || absl::StrContains(name, '/')) &&
          api::CheckQualifiedName(name).empty());
}

api::FieldError InvalidQueueField(std::string field, absl::string_view value, std::string why) {
  return {api::FieldError::Kind::kInvalid, std::move(field), api::JsonString(value),
          std::move(why)};
}

}  // namespace

std::string QueueOfJob(const metav1::ObjectMeta& job) {
  return QueueTextAt(job.labels(), kQueueLabel);
}

std::string QueueOfConfigMap(const metav1::ObjectMeta& config_map) {
  absl::string_view name = config_map.name();
  return absl::ConsumePrefix(&name, kQueueNamePrefix) ? std::string(name) : "";
}

QueueDefinition ParseQueueDefinition(const corev1::ConfigMap& map,
                                     std::vector<api::FieldError>* errors) {
  QueueDefinition out;
  for (const auto& [key, text] : map.data()) {
    const std::string field = absl::StrCat("data[", key, "]");
    if (key == kQueueResourcesField) {
      for (const absl::string_view part : absl::StrSplit(text, ',', absl::SkipWhitespace())) {
        const std::pair<std::string, std::string> limit =
            absl::StrSplit(absl::StripAsciiWhitespace(part), absl::MaxSplits('=', 1));
        const auto amount = api::Quantity::Parse(limit.second);
        if (!IsRequestableResource(limit.first) || !amount.ok() || amount->Sign() < 0 ||
            !out.resources.emplace(limit.first, *amount).second) {
          errors->push_back(InvalidQueueField(
              field, part,
              "must name each resource once, as in cpu=4,memory=8Gi,example.com/gpu=1"));
        }
      }
    } else if (key != kQueueMaxRunningField) {
      errors->push_back(
          InvalidQueueField(field, key, "a queue has the keys max-running and resources"));
    } else if (int64_t count = 0; absl::SimpleAtoi(text, &count) && count >= 0) {
      out.max_running = count;
    } else if (!text.empty()) {
      errors->push_back(InvalidQueueField(field, text, "must be a whole number, 0 or more"));
    }
  }
  const auto turns =
      api::JsonValue::Parse(QueueTextAt(map.metadata().annotations(), kQueueTurnsAnnotation));
  if (!turns.ok()) return out;
  for (const auto& [user, turn] : turns->entries()) {
    int64_t number = 0;
    if (absl::SimpleAtoi(turn.text(), &number) && number < INT64_MAX / 2) out.turns[user] = number;
  }
  return out;
}

std::string EncodeQueueTurns(const QueueTurns& turns) {
  api::JsonValue out = api::JsonValue::Object();
  for (const auto& [user, turn] : turns) {
    out.entries().emplace_back(user, api::JsonValue::Number(turn));
  }
  return out.ToString();
}

std::vector<api::FieldError> CheckQueueFields(const google::protobuf::Message& object) {
  constexpr size_t kLongestUser = 253;
  std::vector<api::FieldError> errors;
  if (object.GetDescriptor() == corev1::ConfigMap::descriptor()) {
    const auto& map = static_cast<const corev1::ConfigMap&>(object);
    const std::string name = QueueOfConfigMap(map.metadata());
    if (name.empty()) return errors;
    for (std::string& why : api::CheckLabelValue(name)) {
      errors.push_back(InvalidQueueField("metadata.name", name, std::move(why)));
    }
    ParseQueueDefinition(map, &errors);
  } else if (object.GetDescriptor() == batchv1::Job::descriptor()) {
    const metav1::ObjectMeta& meta = *api::MetaOf(object);
    if (QueueOfJob(meta).empty()) return errors;
    const auto field = [](const char* key) {
      return absl::StrCat("metadata.annotations[", key, "]");
    };
    const std::string priority = QueueTextAt(meta.annotations(), kQueuePriorityAnnotation);
    if (int64_t number = 0; !priority.empty() && !absl::SimpleAtoi(priority, &number)) {
      errors.push_back(
          InvalidQueueField(field(kQueuePriorityAnnotation), priority, "must be an integer"));
    }
    const std::string user = QueueTextAt(meta.annotations(), kQueueUserAnnotation);
    if (user.size() > kLongestUser) {
      errors.push_back(
          InvalidQueueField(field(kQueueUserAnnotation), user, "must be no more than 253 bytes"));
    }
  }
  return errors;
}

std::string EncodePodRequests(const batchv1::Job& job,
                              const absl::StatusOr<api::ResourceAmounts>& requests) {
  if (!requests.ok()) return absl::StrCat(kUnknownRequests, requests.status().message());
  api::ResourceAmounts each = *requests;
  std::erase_if(each, [](const auto& entry) { return entry.second.IsZero(); });
  if (each == RequestsOfTemplate(job.spec())) return "";
  std::string text;
  for (const auto& [name, amount] : each) {
    absl::StrAppend(&text, text.empty() ? "" : ",", name, "=", amount.ToString());
  }
  return text.empty() ? "none" : text;
}

bool JobQueue::ByArrival::operator()(const Entry* a, const Entry* b) const {
  return std::tie(a->arrival, a->job->meta().name()) < std::tie(b->arrival, b->job->meta().name());
}

bool JobQueue::Define(QueueDefinition definition) {
  const bool changed = definition.resources != definition_.resources;
  if (changed) {
    for (const auto& [name, entry] : entries_) Unindex(entry);
  }
  definition_ = std::move(definition);
  if (changed) {
    for (const auto& [name, entry] : entries_) Index(entry);
  }
  return changed;
}

void JobQueue::Put(const api::ObjectPtr& job) {
  const metav1::ObjectMeta& meta = job->meta();
  const auto& typed = job->As<batchv1::Job>();
  auto before = entries_.extract(meta.name());
  if (before) Unindex(before.mapped());
  if (HasJobEnded(typed) || (typed.spec().suspend() && meta.has_deletion_timestamp())) return;
  const bool same_demand = before && HaveSameDemand(before.mapped().job->As<batchv1::Job>(), typed);
  const std::string recorded = RecordedRequests(meta);
  absl::string_view cause = recorded;
  if (!absl::ConsumePrefix(&cause, kUnknownRequests)) cause = "";
  Entry& entry = entries_[meta.name()] = {
      job,
      typed.spec().suspend(),
      QueueTextAt(meta.annotations(), kQueueUserAnnotation),
      AnnotatedNumber(meta, kQueuePriorityAnnotation),
      std::min(AnnotatedNumber(meta, kQueueArrivalAnnotation), INT64_MAX / 2),
      same_demand ? std::move(before.mapped().demand) : DemandOfJob(typed),
      std::string(cause)};
  last_arrival_ = std::max(last_arrival_, entry.arrival);
  Index(entry);
}

void JobQueue::Erase(const std::string& name) {
  if (const auto entry = entries_.extract(name)) Unindex(entry.mapped());
}

void JobQueue::Index(const Entry& entry) {
  if (!entry.waiting) {
    ++running_;
    CountForUser(entry.user, 1, &running_by_user_);
    api::AddAmounts(entry.demand, &used_);
  } else if (!ScarceResource({}, entry.demand).empty() ||
             (!entry.unmeasured.empty() && !definition_.resources.empty())) {
    oversized_.insert(&entry);
  } else {
    lines_[entry.priority][entry.user].insert(&entry);
    CountForUser(entry.user, 1, &waiting_by_user_);
  }
}

void JobQueue::Unindex(const Entry& entry) {
  if (!entry.waiting) {
    --running_;
    CountForUser(entry.user, -1, &running_by_user_);
    for (const auto& [resource, amount] : entry.demand) {
      used_[resource].Sub(amount);
      if (used_[resource].IsZero()) used_.erase(resource);
    }
  } else if (oversized_.erase(&entry) == 0) {
    std::map<std::string, Line>& level = lines_.at(entry.priority);
    level.at(entry.user).erase(&entry);
    if (level.at(entry.user).empty()) level.erase(entry.user);
    if (level.empty()) lines_.erase(entry.priority);
    CountForUser(entry.user, -1, &waiting_by_user_);
  }
}

std::string JobQueue::ScarceResource(const api::ResourceAmounts& used,
                                     const api::ResourceAmounts& demand) const {
  for (const auto& [resource, limit] : definition_.resources) {
    const auto wanted = demand.find(resource);
    if (wanted == demand.end()) continue;
    api::Quantity sum = wanted->second;
    if (const auto taken = used.find(resource); taken != used.end()) sum.Add(taken->second);
    if (sum > limit) return resource;
  }
  return "";
}

// Within a priority, the user with the fewest running Jobs goes first. Among equals it is the one
// who has waited longest, since the arrival of the next Job or the last admission.
QueueTurns JobQueue::Walk(absl::FunctionRef<Verdict(const Entry&)> visit) const {
  struct Head {
    int64_t running;
    int64_t since;
    Line::const_iterator next;
    const Line* line;
  };
  const auto later = [](const Head& a, const Head& b) {
    if (a.running != b.running) return a.running > b.running;
    return a.since != b.since ? a.since > b.since : ByArrival()(*b.next, *a.next);
  };
  QueueTurns turns = definition_.turns;
  std::map<std::string, int64_t> admitted;
  int64_t clock = last_arrival_;
  for (const auto& [user, turn] : turns) clock = std::max(clock, turn);
  const auto head_at = [&](Line::const_iterator next, const Line* line) {
    const std::string& user = (*next)->user;
    return Head{QueueNumberAt(running_by_user_, user) + QueueNumberAt(admitted, user),
                std::max((*next)->arrival, QueueNumberAt(turns, user)), next, line};
  };
  for (const auto& [priority, level] : lines_) {
    std::priority_queue<Head, std::vector<Head>, decltype(later)> heads(later);
    for (const auto& [user, line] : level) heads.push(head_at(line.begin(), &line));
    while (!heads.empty()) {
      Head head = heads.top();
      heads.pop();
      const Entry& entry = **head.next;
      const Verdict verdict = visit(entry);
      if (verdict == Verdict::kStop) return turns;
      if (verdict == Verdict::kAdmit) {
        ++admitted[entry.user];
        turns[entry.user] = ++clock;
      }
      if (++head.next != head.line->end()) heads.push(head_at(head.next, head.line));
    }
  }
  return turns;
}

// The first Job that does not fit reserves a place and its resources. Later Jobs pass it only with
// what is left beside that, so they never delay it.
JobQueue::Admission JobQueue::Admit(size_t most) const {
  Admission out{{}, definition_.turns};
  int64_t places = definition_.max_running.value_or(INT64_MAX) - running_;
  if (places <= 0) return out;
  api::ResourceAmounts used = used_;
  std::map<std::string, int64_t> admitted;
  int passed = 0;
  QueueTurns turns = Walk([&](const Entry& entry) {
    if (places == 0 || out.jobs.size() == most || passed == kQueueLookahead) return Verdict::kStop;
    const bool fits = ScarceResource(used, entry.demand).empty();
    if (!fits && passed++ > 0) return Verdict::kPass;
    --places;
    api::AddAmounts(entry.demand, &used);
    if (!fits) return Verdict::kPass;
    out.jobs.push_back(entry.job);
    ++admitted[entry.user];
    return Verdict::kAdmit;
  });
  if (out.jobs.empty()) return out;
  // A user's later Jobs arrive after this turn, and a single user has nobody to take turns with.
  std::erase_if(turns, [&](const auto& turn) {
    return waiting_by_user_.size() < 2 ||
           QueueNumberAt(waiting_by_user_, turn.first) == QueueNumberAt(admitted, turn.first);
  });
  out.turns = std::move(turns);
  return out;
}

int64_t JobQueue::Position(const std::string& name) const {
  const auto found = entries_.find(name);
  if (found == entries_.end() || !found->second.waiting) return 0;
  int64_t position = 1;
  Walk([&](const Entry& entry) {
    if (&entry == &found->second) return Verdict::kStop;
    ++position;
    return Verdict::kAdmit;
  });
  const auto last = oversized_.find(&found->second);
  return position + (last == oversized_.end() ? 0 : std::distance(oversized_.begin(), last));
}

api::ObjectPtr JobQueue::FindWaiting(const std::string& name) const {
  const auto found = entries_.find(name);
  return found != entries_.end() && found->second.waiting ? found->second.job : nullptr;
}

std::vector<std::string> JobQueue::WaitingNames() const {
  std::vector<std::string> out;
  for (const auto& [name, entry] : entries_) {
    if (entry.waiting) out.push_back(name);
  }
  return out;
}

std::string JobQueue::WhyOversized(const std::string& name) const {
  const api::ResourceAmounts& demand = entries_.at(name).demand;
  const std::string resource = ScarceResource({}, demand);
  if (resource.empty()) return "";
  return absl::StrCat("it requests ", resource, " ", demand.at(resource).ToString(),
                      " and the limit is ", definition_.resources.at(resource).ToString());
}

int64_t JobQueue::oversized() const {
  return std::count_if(oversized_.begin(), oversized_.end(), [this](const Entry* entry) {
    return !ScarceResource({}, entry->demand).empty();
  });
}

std::string JobQueue::WhyUnmeasured(const std::string& name) const {
  return definition_.resources.empty() ? "" : entries_.at(name).unmeasured;
}

std::string JobQueue::WhyWaiting(const std::string& name) const {
  if (FindWaiting(name) == nullptr) return "";
  if (const std::string why = WhyOversized(name); !why.empty()) return "it can never fit: " + why;
  if (const std::string why = WhyUnmeasured(name); !why.empty()) {
    return "its pod cannot be created: " + why;
  }
  const int64_t position = Position(name);
  const std::string place = absl::StrCat("it is at position ", position, " of ", waiting());
  if (definition_.max_running == 0) return place + ", and the queue is paused (max-running is 0)";
  if (running_ >= definition_.max_running.value_or(INT64_MAX)) {
    return absl::StrCat(place, ", with ", running_, " running of at most ",
                        *definition_.max_running);
  }
  const api::ResourceAmounts& demand = entries_.at(name).demand;
  if (const std::string resource = ScarceResource(used_, demand); !resource.empty()) {
    return absl::StrCat(place, " and requests ", resource, " ", demand.at(resource).ToString(),
                        ", with ", used_.at(resource).ToString(), " of ",
                        definition_.resources.at(resource).ToString(), " in use");
  }
  return position > 1 ? place + ", and what is free is reserved for the Jobs before it" : place;
}

}  // namespace skiff::client

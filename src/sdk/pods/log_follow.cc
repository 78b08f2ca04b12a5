#include "sdk/pods/log_follow.h"

#include "absl/strings/str_cat.h"
#include "apiserver/http/pod_host.h"
#include "sdk/objects/open_streams.h"
#include "sdk/pods/workload_pods.h"

namespace skiff::sdk {
namespace {

// A workload can end or be deleted without an event about a pod.
constexpr absl::Duration kOwnerCheckPeriod = absl::Seconds(1);

class LogFollow final : public Operation<std::string> {
 public:
  LogFollow(ClusterAccess* cluster, LogQuery query, absl::Duration start_timeout)
      : cluster_(cluster), query_(std::move(query)), deadline_(start_timeout) {
    const size_t slash = query_.pod.find('/');
    target_ = {slash == std::string::npos ? "pods" : query_.pod.substr(0, slash), query_.name_space,
               query_.pod.substr(slash + 1)};
    query_.follow = true;
  }

  absl::StatusOr<Result> Step() override {
    if (log_.has_value()) return log_->Step();
    SKIFF_RETURN_IF_ERROR(changes_->WatchStatus());
    auto searched = cluster_->UseObjects([this](Objects& objects) { return FindPod(objects); });
    // The watch reports an outage that lasts.
    if (absl::IsUnavailable(searched.status()) && watch_ != nullptr && cluster_->Traits().ok()) {
      searched = Search::kNotYet;
    }
    SKIFF_ASSIGN_OR_RETURN(const Search found, searched);
    if (found == Search::kNever) return Result::Done();
    if (found == Search::kFound) return BeginLog();
    if (deadline_.passed()) {
      return cluster_->ExplainTimeout(
          absl::StrCat("timed out waiting for a pod of ", query_.pod, " to start"), target_,
          /*clock_was_still=*/true);
    }
    if (watch_ != nullptr) return Result::Pending(std::min(deadline_.left(), kOwnerCheckPeriod));
    SKIFF_ASSIGN_OR_RETURN(
        watch_, cluster_->Watch(
                    pods_, [wakeup = wakeup()](const skiff::WatchEvent&) { wakeup->Raise(); },
                    [changes = changes_](absl::Status why) { changes->End(std::move(why)); }));
    return Result::Pending(absl::ZeroDuration());
  }

 private:
  enum class Search { kFound, kNotYet, kNever };

  // With kFound, `query_` names the pod. With kNotYet, `pods_` selects the candidates.
  absl::StatusOr<Search> FindPod(Objects& objects) {
    SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr owner, objects.Get(target_));
    const auto* type = owner->message().GetDescriptor();
    if (type == corev1::Pod::descriptor()) {
      const auto& pod = owner->As<corev1::Pod>();
      const bool unknown =
          !query_.container.empty() && !apiserver::http::ContainerOf(pod, query_.container).ok();
      pods_ = QueryOfName(target_);
      // Opening the log reports why it cannot be read.
      const bool open = unknown || deadline_.passed() || ContainerHasStarted(pod, query_.container);
      return open ? Search::kFound : Search::kNotYet;
    }
    const auto pods = PodsOfWorkload(objects, owner);
    if (absl::IsInvalidArgument(pods.status())) {
      return Annotate(pods.status(), "cannot find a pod of " + query_.pod);
    }
    SKIFF_RETURN_IF_ERROR(pods.status());
    for (auto it = pods->rbegin(); it != pods->rend(); ++it) {
      const auto& pod = (*it)->As<corev1::Pod>();
      SKIFF_ASSIGN_OR_RETURN(std::string container, ChooseContainer(pod, query_.container));
      if (!ContainerHasStarted(pod, container)) continue;
      query_.pod = pod.metadata().name();
      query_.container = std::move(container);
      return Search::kFound;
    }
    pods_ = {"pods", target_.name_space, PodSelectorOf(*owner), ""};
    const bool ended =
        type == batchv1::Job::descriptor() && EndConditionOf(owner->As<batchv1::Job>()) != nullptr;
    return ended ? Search::kNever : Search::kNotYet;
  }

  absl::StatusOr<Result> BeginLog() {
    watch_.reset();
    ResumingLog::Source source;
    source.open = [this](int64_t offset, const std::shared_ptr<Inbox<std::string>>& inbox) {
      query_.offset_bytes = offset;
      return cluster_->FollowLogs(
          query_, [inbox](std::string data) { inbox->Push(std::move(data)); },
          [inbox](absl::Status why) { inbox->End(std::move(why)); });
    };
    source.may_resume = [this] { return cluster_->Traits().ok(); };
    return log_.emplace(std::move(source), query_.offset_bytes, wakeup()).Step();
  }

  ClusterAccess* const cluster_;
  LogQuery query_;
  const WaitDeadline deadline_;
  ObjectRef target_;
  ListQuery pods_;
  const std::shared_ptr<Inbox<bool>> changes_ = std::make_shared<Inbox<bool>>(wakeup());
  std::unique_ptr<Subscription> watch_;
  std::optional<ResumingLog> log_;
};

}  // namespace

absl::StatusOr<StepResult<std::string>> ResumingLog::Step() {
  using Result = StepResult<std::string>;
  if (stream_ == nullptr) {
    if (!resume_at_.passed()) return Result::Pending(resume_at_.left());
    pieces_ = std::make_shared<Inbox<std::string>>(wakeup_);
    auto opened = source_.open(offset_, pieces_);
    if (!opened.ok()) return OnFailure(opened.status());
    stream_ = *std::move(opened);
    opened_at_ = offset_;
    ReportLogProgress(stream_.get(), 0);
  }
  constexpr size_t kEnoughBytes = 1 << 20;
  std::string data;
  while (data.size() < kEnoughBytes) {
    const std::optional<std::string> piece = pieces_->Take();
    if (!piece.has_value()) break;
    data += *piece;
  }
  if (!data.empty()) {
    failures_ = 0;
    offset_ += static_cast<int64_t>(data.size());
    ReportLogProgress(stream_.get(), offset_ - opened_at_);
    return Result::Of(std::move(data));
  }
  const std::optional<absl::Status> end = pieces_->end();
  if (!end.has_value()) return Result::Pending(absl::InfiniteDuration());
  if (end->ok()) return Result::Done();
  return OnFailure(*end);
}

absl::StatusOr<StepResult<std::string>> ResumingLog::OnFailure(const absl::Status& why) {
  stream_.reset();
  if (!absl::IsUnavailable(why) || ++failures_ > kMaxResumes || !source_.may_resume()) return why;
  resume_at_ = WaitDeadline(source_.pause * failures_);
  return StepResult<std::string>::Pending(resume_at_.left());
}

std::unique_ptr<Operation<std::string>> FollowLog(ClusterAccess* cluster, LogQuery query,
                                                  absl::Duration start_timeout) {
  return std::make_unique<LogFollow>(cluster, std::move(query), start_timeout);
}

}  // namespace skiff::sdk

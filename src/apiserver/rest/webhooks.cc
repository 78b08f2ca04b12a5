// Server's webhooks: asks them what plans wait for, and plans again.
#include <algorithm>

#include "api/custom_kind.h"
#include "api/errors.h"
#include "api/type_names.h"
#include "apiserver/admission/webhook_review.h"
#include "apiserver/rest/server.h"

namespace skiff::apiserver {
namespace {

// All webhooks of one write have so much together, as Kubernetes' requests have.
constexpr absl::Duration kTimeForWebhooks = absl::Seconds(34);
// And each call of one that converts.
constexpr absl::Duration kTimeForConversion = absl::Seconds(30);

}  // namespace

bool HasWebhooks(const store::Snapshot& snapshot) {
  static const std::string* const kPrefixes[] = {
      new std::string(
          store::Prefix(api::ResourceOf<admissionregistrationv1::MutatingWebhookConfiguration>())),
      new std::string(store::Prefix(
          api::ResourceOf<admissionregistrationv1::ValidatingWebhookConfiguration>())),
  };
  return std::any_of(std::begin(kPrefixes), std::end(kPrefixes),
                     [&](const std::string* prefix) { return snapshot.Count(*prefix) > 0; });
}

bool Server::HaveConverter(const std::vector<client::Write>& writes,
                           const store::Snapshot& snapshot) const {
  const bool written = std::any_of(writes.begin(), writes.end(), [&](const client::Write& write) {
    if (write.resource == nullptr || !api::IsCustom(*write.resource)) return false;
    const CustomDefinitionPtr definition =
        catalogue_.Find(snapshot, write.resource->group, write.resource->resource);
    return definition != nullptr && definition->converter;
  });
  return written || MayHaveConvertedParams(snapshot);
}

bool Server::MayHaveConvertedParams(const store::Snapshot& snapshot) const {
  static const auto* const bindings = new std::string(
      store::Prefix(api::ResourceOf<admissionregistrationv1::ValidatingAdmissionPolicyBinding>()));
  static const auto* const mutating_bindings = new std::string(
      store::Prefix(api::ResourceOf<admissionregistrationv1::MutatingAdmissionPolicyBinding>()));
  if (snapshot.Count(*bindings) == 0 && snapshot.Count(*mutating_bindings) == 0) return false;
  const std::vector<CustomDefinitionPtr> all = catalogue_.All(snapshot);
  return std::any_of(all.begin(), all.end(),
                     [](const CustomDefinitionPtr& one) { return one->converter.has_value(); });
}

HookedPtr Server::HookedFor(const CustomVersionPtr& custom) {
  const bool converts = custom != nullptr && custom->definition->converter;
  return converts ? std::make_shared<Hooked>() : nullptr;
}

void Server::Ask(const HookedPtr& hooked, Executor* reply_on,
                 absl::AnyInvocable<void(absl::Status) &&> then) {
  const auto shared = std::make_shared<absl::AnyInvocable<void(absl::Status) &&>>(std::move(then));
  AskWebhooks(hooked, [reply_on, shared](absl::Status asked) {
    reply_on->Post(
        [shared, asked = std::move(asked)]() mutable { std::move (*shared)(std::move(asked)); });
  });
}

// Questions that are asked at the same time.
struct Server::Round {
  explicit Round(size_t questions, std::function<void(absl::Status)> then)
      : left_(questions), then_(std::move(then)) {}

  // One is answered, or will never be. The first error is everybody's.
  void Count(const absl::Status& status) {
    {
      const MutexLock lock(&mutex_);
      if (status_.ok()) status_ = status;
      if (--left_ > 0) return;
    }
    then_(absl::IsCancelled(status_) ? api::ServiceUnavailable("the server is shutting down")
                                     : status_);
  }

 private:
  Mutex mutex_;
  size_t left_;
  absl::Status status_;
  const std::function<void(absl::Status)> then_;
};

void Server::AskWebhooks(const HookedPtr& hooked, std::function<void(absl::Status)> then) {
  const absl::Duration now = clock_->Monotonic();
  if (!hooked->until) hooked->until = std::min(now + kTimeForWebhooks, hooked->latest);
  std::vector<WebhookQuestion> admission = hooked->calls.TakeOpen();
  std::vector<ConversionQuestion> conversion = hooked->conversions->TakeOpen();
  if (now >= *hooked->until) {
    return then(api::ServerTimeout("request did not complete within requested timeout"));
  }
  const auto round =
      std::make_shared<Round>(admission.size() + conversion.size(),
                              [this, hooked, then = std::move(then)](const absl::Status& asked) {
                                // There may be more to convert than is asked about at once.
                                if (asked.ok() && hooked->open()) return AskWebhooks(hooked, then);
                                then(asked);
                              });
  for (WebhookQuestion& question : admission) {
    AskToAdmit(hooked, std::move(question), NewUid(), round);
  }
  for (ConversionQuestion& question : conversion) {
    AskToConvert(hooked, std::move(question), NewUid(), round);
  }
  webhooks_.Settle();
}

void Server::Call(const Hooked& hooked, const WebhookTarget& target, absl::Duration timeout,
                  std::string review,
                  absl::AnyInvocable<void(absl::StatusOr<std::string>) &&> done) {
  uint64_t draw = 0;
  {
    const MutexLock lock(&mutex_);
    draw = rng_.Next();
  }
  const absl::Duration left =
      std::max(*hooked.until - clock_->Monotonic(), absl::Milliseconds(1));  // None is for ever.
  webhooks_.Call(target, std::move(review), std::min(timeout, left), *store_->snapshot(), draw,
                 std::move(done));
}

void Server::AskToAdmit(const HookedPtr& hooked, WebhookQuestion question, const std::string& uid,
                        const std::shared_ptr<Round>& round) {
  const std::shared_ptr<const AdmissionWebhook> webhook = question.webhook;
  std::string review = ReviewOf(question, uid);
  Call(*hooked, webhook->target, webhook->timeout, std::move(review),
       [hooked, round, uid, question = std::move(question)](absl::StatusOr<std::string> body) {
         hooked->calls.Tell(question, ReadReview(*question.webhook, uid, body));
         round->Count(absl::IsCancelled(body.status()) ? body.status() : absl::OkStatus());
       });
}

void Server::AskToConvert(const HookedPtr& hooked, ConversionQuestion question,
                          const std::string& uid, const std::shared_ptr<Round>& round) {
  const CustomVersionPtr to = question.to;
  std::string review = ReviewOf(question, uid);
  Call(*hooked, to->definition->converter->target, kTimeForConversion, std::move(review),
       [hooked, round, uid, question = std::move(question)](absl::StatusOr<std::string> body) {
         if (absl::IsCancelled(body.status())) return round->Count(body.status());
         auto converted = ReadConversion(question, uid, body);
         if (converted.ok()) hooked->conversions->Tell(question, *std::move(converted));
         round->Count(converted.status());
       });
}

// One stream on its way to being opened.
struct Server::Connecting {
  ConnectRequest request;
  Executor* reply_on;
  absl::AnyInvocable<void(absl::Status) &&> done;
  std::shared_ptr<Hooked> hooked;  // Null: there are no webhooks.
  bool asked = false;

  void Answer(absl::Status status) {
    if (!asked) return std::move(done)(std::move(status));
    reply_on->Post([done = std::move(done), status = std::move(status)]() mutable {
      std::move(done)(std::move(status));
    });
  }
};

void Server::AdmitConnect(ConnectRequest request, Executor* reply_on,
                          absl::AnyInvocable<void(absl::Status) &&> done) {
  auto connecting = std::make_shared<Connecting>();
  connecting->request = std::move(request);
  connecting->reply_on = reply_on;
  connecting->done = std::move(done);
  TryConnect(connecting);
}

void Server::TryConnect(const std::shared_ptr<Connecting>& connecting) {
  const ConnectRequest& request = connecting->request;
  const auto snapshot = store_->snapshot();
  std::vector<std::string> warnings;  // There is no place for them in a stream.
  Env env = MakeEnv();
  env.user = request.user.get();
  env.warnings = &warnings;
  if (connecting->hooked == nullptr &&
      (HasWebhooks(*snapshot) || MayHaveConvertedParams(*snapshot))) {
    connecting->hooked = std::make_shared<Hooked>();
  }
  if (connecting->hooked != nullptr) {
    env.webhooks = &connecting->hooked->calls;
    env.conversions = connecting->hooked->conversions.get();
  }
  absl::Status status = Planner(std::move(env), snapshot, /*previews=*/false)
                            .Connect(*request.object, request.subresource, request.options.get());
  if (connecting->hooked == nullptr || !connecting->hooked->open()) {
    return connecting->Answer(std::move(status));
  }
  connecting->asked = true;
  AskWebhooks(connecting->hooked, [this, connecting](absl::Status asked) {
    if (!asked.ok()) return connecting->Answer(std::move(asked));
    TryConnect(connecting);
  });
}

}  // namespace skiff::apiserver

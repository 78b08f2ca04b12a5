// MutatingAdmissionWebhook and ValidatingAdmissionWebhook: which webhooks a request is shown to,
// and what becomes of their answers. The calls themselves are the server's (webhook_calls.h).
#include <algorithm>
#include <vector>

#include "absl/strings/str_cat.h"
#include "api/codec.h"
#include "api/errors.h"
#include "api/patch.h"
#include "api/same.h"
#include "apiserver/admission/compiled_objects.h"
#include "apiserver/admission/mutated_object.h"
#include "apiserver/admission/request_match.h"
#include "apiserver/admission/webhook_review.h"
#include "base/status.h"

namespace skiff::apiserver {
namespace {

using google::protobuf::Message;
using WebhookCache = CompiledObjects<WebhookConfiguration>;
using WebhookPtr = std::shared_ptr<const AdmissionWebhook>;

// No webhook is asked about what says who is asked: who shuts himself out must be able to come in
// again.
bool IsExempt(const AdmissionRequest& request) {
  return request.resource->group == "admissionregistration.k8s.io";
}

// In the order in which they are asked.
std::vector<WebhookPtr> WebhooksFor(const AdmissionRequest& request,
                                    const api::ResourceInfo& configurations, WebhookCache* cache) {
  std::vector<WebhookPtr> out;
  request.list(configurations, "", [&](const api::ObjectPtr& one) {
    const auto configuration = cache->Find(one);
    out.insert(out.end(), configuration->webhooks.begin(), configuration->webhooks.end());
  });
  return out;
}

// As which resource the webhook is to see the request; null: not at all.
absl::StatusOr<const api::ResourceInfo*> MeantAs(const AdmissionWebhook& webhook,
                                                 const AdmissionRequest& request,
                                                 const Message* object) {
  if (webhook.match.resource_rules().empty()) return nullptr;
  const auto meant = MatchRequest(webhook.match, request, object);
  if (!meant.ok()) return api::InternalError(meant.status().message());
  if (*meant == nullptr || webhook.conditions.empty()) return *meant;
  SeenRequest seen(request, object, **meant);
  if (AwaitsConversion(request)) return AwaitWebhooks();
  const auto holds = AllHold(webhook.conditions, &seen.values());
  if (holds.ok()) return *holds ? *meant : nullptr;
  if (webhook.ignores_failures) return nullptr;
  return api::Forbidden(*request.resource, request.name, holds.status().message());
}

// OK if failures of the webhook let the request pass.
absl::Status FailureOf(const AdmissionWebhook& webhook, absl::string_view why) {
  if (webhook.ignores_failures) return absl::OkStatus();
  return api::InternalError(absl::StrCat("failed calling webhook \"", webhook.name, "\": ", why));
}

absl::Status RefusalOf(const AdmissionWebhook& webhook, const WebhookAnswer& answer) {
  metav1::Status status = answer.refusal.value_or(metav1::Status());
  if (status.code() < 400 || status.code() > 599) status.set_code(400);
  if (status.status().empty() || status.status() == "Success") status.set_status("Failure");
  const std::string denied =
      absl::StrCat("admission webhook \"", webhook.name, "\" denied the request");
  const std::string& why = status.message().empty() ? status.reason() : status.message();
  status.set_message(why.empty() ? absl::StrCat(denied, " without explanation")
                                 : absl::StrCat(denied, ": ", why));
  return api::FromMetaStatus(status);
}

// Whether it may be asked at all.
absl::Status CheckAskable(const AdmissionWebhook& webhook, const AdmissionRequest& request) {
  if (!request.dry_run || webhook.knows_dry_runs) return absl::OkStatus();
  return api::BadRequest(
      absl::StrCat("admission webhook \"", webhook.name, "\" does not support dry run"));
}

// What was said is told once, whoever says it.
void Warn(const std::vector<std::string>& warnings, const AdmissionRequest& request) {
  constexpr size_t kMostTold = 1000;  // Headers have room for fewer.
  for (const std::string& warning : warnings) {
    std::vector<std::string>& told = *request.warnings;
    if (told.size() >= kMostTold) return;
    if (std::find(told.begin(), told.end(), warning) == told.end()) told.push_back(warning);
  }
}

// Whether the patch changed anything.
absl::StatusOr<bool> ApplyAnswer(const AdmissionWebhook& webhook, const AdmissionRequest& request,
                                 const SeenRequest& seen, const std::string& patch,
                                 Message* object) {
  if (patch.empty()) return false;
  if (object == nullptr || request.operation == AdmissionRequest::Operation::kConnect) {
    return api::InternalError(absl::StrCat("admission webhook \"", webhook.name,
                                           "\" attempted to modify the object, which is not "
                                           "supported for this operation"));
  }
  const auto patched = api::JsonPatch(SeenJson(request, seen, *seen.object()), patch);
  if (!patched.ok()) return api::InternalError(patched.status().message());
  api::MessagePtr now(seen.object()->New());
  const absl::Status decoded = api::DecodeJson(*patched, now.get());
  if (!decoded.ok()) return api::InternalError(decoded.message());
  return TakeMutated(request, seen, std::move(now), object);
}

// Null: the answer is not there yet.
const WebhookAnswer* AnswerOf(const WebhookPtr& webhook, const AdmissionRequest& request,
                              const SeenRequest& seen) {
  if (AwaitsConversion(request)) return nullptr;
  const WebhookAnswer* const answer =
      request.webhooks->Find({webhook, ReviewedRequest(request, seen)});
  if (answer != nullptr) Warn(answer->warnings, request);
  return answer;
}

// Whether the webhook changed the object.
absl::StatusOr<bool> AskMutating(const WebhookPtr& webhook, const AdmissionRequest& request,
                                 const api::ResourceInfo& resource, Message* object) {
  SKIFF_RETURN_IF_ERROR(CheckAskable(*webhook, request));
  const SeenRequest seen(request, object, resource);
  const WebhookAnswer* const answer = AnswerOf(webhook, request, seen);
  if (answer == nullptr) return AwaitWebhooks();
  if (!answer->failure.ok()) {
    SKIFF_RETURN_IF_ERROR(FailureOf(*webhook, answer->failure.message()));
    return false;
  }
  if (!answer->allowed) return RefusalOf(*webhook, *answer);
  return ApplyAnswer(*webhook, request, seen, answer->patch, object);
}

absl::Status MutateByWebhooks(const AdmissionRequest& request, Message* object,
                              WebhookCache* cache) {
  static const api::ResourceInfo& configurations =
      api::ResourceOf<admissionregistrationv1::MutatingWebhookConfiguration>();
  AdmissionRound& round = *request.round;
  if (round.second && round.last != nullptr && !api::LooksSame(*round.last, *object)) {
    round.AskAgain();
  }
  for (const WebhookPtr& webhook : WebhooksFor(request, configurations, cache)) {
    SKIFF_ASSIGN_OR_RETURN(const api::ResourceInfo* resource, MeantAs(*webhook, request, object));
    if (resource == nullptr || (round.second && !round.again.contains(webhook->id))) continue;
    SKIFF_ASSIGN_OR_RETURN(const bool changed, AskMutating(webhook, request, *resource, object));
    if (changed) {
      round.AskAgain();
      round.changed = true;
    }
    if (webhook->reinvoked) round.asked.insert(webhook->id);
  }
  if (object != nullptr && !round.second && !round.asked.empty()) {
    round.last.reset(object->New());
    round.last->CopyFrom(*object);
  }
  return absl::OkStatus();
}

// All of them at once; of those that refuse, the first is answered.
absl::Status CheckByWebhooks(const AdmissionRequest& request, const Message* object,
                             WebhookCache* cache) {
  static const api::ResourceInfo& configurations =
      api::ResourceOf<admissionregistrationv1::ValidatingWebhookConfiguration>();
  std::vector<std::pair<WebhookPtr, const api::ResourceInfo*>> relevant;
  for (const WebhookPtr& webhook : WebhooksFor(request, configurations, cache)) {
    SKIFF_ASSIGN_OR_RETURN(const api::ResourceInfo* resource, MeantAs(*webhook, request, object));
    if (resource != nullptr) relevant.emplace_back(webhook, resource);
  }
  absl::Status verdict;
  bool waits = false;
  for (const auto& [webhook, resource] : relevant) {
    absl::Status said = CheckAskable(*webhook, request);
    if (said.ok()) {
      const WebhookAnswer* const answer =
          AnswerOf(webhook, request, SeenRequest(request, object, *resource));
      if (answer == nullptr) {
        waits = true;
      } else if (!answer->failure.ok()) {
        said = FailureOf(*webhook, answer->failure.message());
      } else if (!answer->allowed) {
        said = RefusalOf(*webhook, *answer);
      }
    }
    if (verdict.ok()) verdict = std::move(said);
  }
  return waits ? AwaitWebhooks() : verdict;
}

}  // namespace

AdmissionPlugin MutatingWebhooks() {
  const auto cache = std::make_shared<WebhookCache>(CompileWebhooks);
  const auto mutate = [cache](const AdmissionRequest& request, Message* object) {
    if (request.webhooks == nullptr || IsExempt(request)) return absl::OkStatus();
    return MutateByWebhooks(request, object, cache.get());
  };
  return {"MutatingAdmissionWebhook", mutate, nullptr, /*all_paths=*/true};
}

AdmissionPlugin ValidatingWebhooks() {
  const auto cache = std::make_shared<WebhookCache>(CompileWebhooks);
  const auto check = [cache](const AdmissionRequest& request, const Message* object) {
    if (request.webhooks == nullptr || IsExempt(request)) return absl::OkStatus();
    return CheckByWebhooks(request, object, cache.get());
  };
  return {"ValidatingAdmissionWebhook", nullptr, check, /*all_paths=*/true};
}

}  // namespace skiff::apiserver

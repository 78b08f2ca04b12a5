// Webhooks that a test plays itself, and what they were asked.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "api/json_value.h"
#include "http/https_client.h"
#include "k8s.io/api/admissionregistration/v1/generated.pb.h"
#include "tests/api/from_json.h"

namespace skiff::apiserver {

using MutatingHooks = admissionregistrationv1::MutatingWebhookConfiguration;
using ValidatingHooks = admissionregistrationv1::ValidatingWebhookConfiguration;

constexpr char kAllowed[] = R"("allowed": true)";

// A response that changes the object; `patch`: a list of operations.
inline std::string Patching(absl::string_view patch) {
  return absl::StrCat(kAllowed, R"(, "patchType": "JSONPatch", "patch": ")",
                      absl::Base64Escape(patch), "\"");
}

// The text there, or JSON of anything else; "-" where there is nothing. `path`: "object.kind".
inline std::string At(const api::JsonValue& document, absl::string_view path) {
  const api::JsonValue* at = &document;
  while (at != nullptr && !path.empty()) {
    const size_t dot = path.find('.');
    at = at->Find(path.substr(0, dot));
    path = dot == absl::string_view::npos ? "" : path.substr(dot + 1);
  }
  if (at == nullptr) return "-";
  return at->is_string() ? at->text() : at->ToString();
}

class Webhooks {
 public:
  struct Call {
    HttpsRequest http;
    std::string hook;        // The last part of its URL's path.
    api::JsonValue request;  // Of the review.
  };
  // The members of the response besides uid.
  std::function<std::string(const Call&)> answer = [](const Call&) { return kAllowed; };
  std::optional<absl::StatusOr<HttpsReply>> reply;  // Instead.
  std::vector<Call> calls;
  // Answers wait for Release.
  bool holding = false;
  int settled = 0;  // How often somebody was ready to wait for answers.

  std::unique_ptr<HttpsPort> Port() { return std::make_unique<Played>(this); }
  void Release() {
    holding = false;
    for (auto& one : std::exchange(held_, {})) std::move(one)();
  }
  size_t held() const { return held_.size(); }

  // Who was asked since, in order.
  std::string TakeNames() {
    std::string out;
    for (const Call& call : std::exchange(calls, {})) {
      absl::StrAppend(&out, out.empty() ? "" : " ", call.hook);
    }
    return out;
  }

 private:
  class Played final : public HttpsPort {
   public:
    explicit Played(Webhooks* owner) : owner_(*owner) {}
    void Post(HttpsRequest request, Done done) override {
      Call call;
      call.hook = request.url.substr(0, request.url.find('?'));
      call.hook = call.hook.substr(call.hook.rfind('/') + 1);
      const api::JsonValue review = api::Json(request.body);
      CHECK(At(review, "kind") == "AdmissionReview");
      call.request = *review.Find("request");
      call.http = std::move(request);
      owner_.calls.push_back(call);
      const std::string response =
          absl::StrCat(R"({"kind": "AdmissionReview", "apiVersion": ")", At(review, "apiVersion"),
                       R"(", "response": {"uid": ")", At(call.request, "uid"), "\", ",
                       owner_.answer(call), "}}");
      absl::StatusOr<HttpsReply> reply = owner_.reply.value_or(HttpsReply{200, response});
      if (!owner_.holding) return std::move(done)(std::move(reply));
      owner_.held_.push_back([done = std::move(done), reply = std::move(reply)]() mutable {
        std::move(done)(std::move(reply));
      });
    }
    void Settle() override { ++owner_.settled; }
    void Cancel() override {}
    void Stop() override {}

   private:
    Webhooks& owner_;
  };

  std::vector<absl::AnyInvocable<void() &&>> held_;
};

// One webhook at https://hooks.test/NAME that is asked about creates and updates of what
// `resources` names. `more`: further members, after a comma.
inline std::string WebhookJson(absl::string_view name, absl::string_view resources,
                               absl::string_view more = "") {
  const bool own_rules = resources.find("operations") != absl::string_view::npos;
  return absl::StrCat(
      R"({"name": ")", name, R"(.hooks.test", "clientConfig": {"url": "https://hooks.test/)", name,
      R"("}, "admissionReviewVersions": ["v1"], "sideEffects": "None", "rules": [{)", resources,
      own_rules ? "" : R"(, "operations": ["CREATE", "UPDATE"])", "}]", more, "}");
}

template <typename T>
std::unique_ptr<T> MakeHooks(absl::string_view name, absl::string_view webhooks) {
  return std::make_unique<T>(api::FromJson<T>(
      absl::StrCat(R"({"metadata": {"name": ")", name, R"("}, "webhooks": [)", webhooks, "]}")));
}

}  // namespace skiff::apiserver

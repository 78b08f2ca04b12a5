// A webhook that a test plays itself, which converts widgets: what is the size in v1 is the width
// in v2, and each version knows colors by another name.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "api/json_value.h"
#include "base/mutex.h"
#include "http/https_client.h"
#include "tests/widgets.h"

namespace skiff::apiserver {

// Widgets in two versions, one of them stored, by `https://hooks.test/convert`.
inline std::string ConvertedWidgets(absl::string_view stored = "v1") {
  constexpr char kSecond[] = R"("conversion": {"strategy": "Webhook", "webhook": {
        "conversionReviewVersions": ["v1"], "clientConfig": {"url": "https://hooks.test/convert"}}},
      "versions": [{"name": "v2", "served": true, "storage": STORED2,
      "subresources": {"status": {}, "scale": {"specReplicasPath": ".spec.copies",
                                               "statusReplicasPath": ".status.copies"}},
      "additionalPrinterColumns": [{"name": "Width", "type": "integer", "jsonPath": ".spec.width"}],
      "selectableFields": [{"jsonPath": ".spec.width"}],
      "schema": {"openAPIV3Schema": {"type": "object", "properties": {
        "spec": {"type": "object", "required": ["width"], "properties": {
          "width": {"type": "integer"}, "colour": {"type": "string", "default": "green"},
          "copies": {"type": "integer"}}},
        "status": {"type": "object", "properties": {"copies": {"type": "integer"},
                                                    "state": {"type": "string"}}}}}}}, {)";
  const bool second = stored == "v2";
  return absl::StrReplaceAll(
      WidgetDefinition(),
      {{R"("versions": [{)",
        absl::StrReplaceAll(kSecond, {{"STORED2", second ? "true" : "false"}})},
       {R"("storage": true)", second ? R"("storage": false)" : R"("storage": true)"}});
}

class Converter {
 public:
  // What it answers instead: the response's members besides uid. Empty: the converted objects.
  std::string answer;
  absl::Status failure;  // Of calls.
  // Whether calls wait for Release.
  void Hold() {
    const MutexLock lock(&mutex_);
    holding_ = true;
  }
  void Release() {
    std::vector<absl::AnyInvocable<void() &&>> held;
    {
      const MutexLock lock(&mutex_);
      holding_ = false;
      held.swap(held_);
    }
    for (auto& one : held) std::move(one)();
  }

  std::unique_ptr<HttpsPort> Port() { return std::make_unique<Played>(this); }

  // What it was asked since: "v2: a b, v1: c".
  std::string TakeAsked() {
    const MutexLock lock(&mutex_);
    return absl::StrJoin(std::exchange(asked_, {}), ", ");
  }
  std::string last() {
    const MutexLock lock(&mutex_);
    return last_;
  }

 private:
  class Played final : public HttpsPort {
   public:
    explicit Played(Converter* owner) : owner_(*owner) {}
    void Post(HttpsRequest request, Done done) override { owner_.Take(request, std::move(done)); }
    void Cancel() override {}
    void Stop() override {}

   private:
    Converter& owner_;
  };

  void Take(const HttpsRequest& request, HttpsPort::Done done) {
    absl::StatusOr<HttpsReply> reply = HttpsReply{200, ""};
    if (failure.ok()) {
      reply->body = Answer(request.body);
    } else {
      reply = failure;
    }
    {
      const MutexLock lock(&mutex_);
      last_ = absl::StrCat(request.url, " ", request.body);
      if (holding_) {
        return held_.push_back([done = std::move(done), reply = std::move(reply)]() mutable {
          std::move(done)(std::move(reply));
        });
      }
    }
    std::move(done)(std::move(reply));
  }

  std::string Answer(const std::string& body) {
    const api::JsonValue review = *api::JsonValue::Parse(body);
    const api::JsonValue& asked = *review.Find("request");
    const std::string wanted = asked.Find("desiredAPIVersion")->text();
    std::vector<std::string> names;
    std::vector<std::string> objects;
    for (api::JsonValue object : asked.Find("objects")->items()) {
      names.push_back(object.Find("metadata")->Find("name")->text());
      Convert(wanted, &object);
      objects.push_back(object.ToString());
    }
    {
      const MutexLock lock(&mutex_);
      asked_.push_back(
          absl::StrCat(wanted.substr(wanted.find('/') + 1), ": ", absl::StrJoin(names, " ")));
    }
    const std::string usual =
        absl::StrCat(R"("result": {"status": "Success"}, "convertedObjects": [)",
                     absl::StrJoin(objects, ","), "]");
    return absl::StrCat(R"({"kind": "ConversionReview", "apiVersion": "apiextensions.k8s.io/v1",
                            "response": {"uid": ")",
                        asked.Find("uid")->text(), "\", ", answer.empty() ? usual : answer, "}}");
  }

  static void Convert(const std::string& wanted, api::JsonValue* object) {
    static const std::pair<const char*, const char*> kNames[] = {
        {"size", "width"}, {"color", "colour"}, {"replicas", "copies"}, {"phase", "state"}};
    object->Member("apiVersion") = api::JsonValue::String(wanted);
    for (const char* part : {"spec", "status"}) {
      api::JsonValue* const at = object->Find(part);
      if (at == nullptr) continue;
      for (auto& [name, value] : at->entries()) {
        for (const auto& [first, second] : kNames) {
          const bool up = wanted == "example.com/v2";
          if (name == (up ? first : second)) name = up ? second : first;
        }
      }
    }
  }

  Mutex mutex_;
  bool holding_ ABSL_GUARDED_BY(mutex_) = false;
  std::vector<absl::AnyInvocable<void() &&>> held_ ABSL_GUARDED_BY(mutex_);
  std::vector<std::string> asked_ ABSL_GUARDED_BY(mutex_);
  std::string last_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace skiff::apiserver

// ObjectClient's calls over Objects, for those who let them in first: `Self` has
//
//   // What `call(Objects&)` returns, or why it may not. Once that has begun, `Self` may be freed.
//   template <typename Call> auto WithObjects(Call call);
//
// and `Face` is ObjectClient, or what adds to it.
//
// Threads: any.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "sdk/objects/objects.h"
#include "skiff/objects.h"

namespace skiff::sdk {

template <typename Self, typename Face = ObjectClient>
class ObjectCalls : public Face {
 public:
  absl::StatusOr<std::vector<Applied>> Apply(const std::string& manifest,
                                             const std::string& name_space) override {
    return self().WithObjects(
        [&](Objects& objects) { return objects.Apply(manifest, name_space); });
  }
  absl::StatusOr<std::string> Create(const std::string& manifest,
                                     const std::string& name_space) override {
    return self().WithObjects(
        [&](Objects& objects) { return objects.Create(manifest, name_space); });
  }
  absl::StatusOr<std::string> Update(const std::string& manifest,
                                     const std::string& name_space) override {
    return self().WithObjects(
        [&](Objects& objects) { return objects.Update(manifest, name_space, ""); });
  }
  absl::StatusOr<std::string> UpdateStatus(const std::string& manifest,
                                           const std::string& name_space) override {
    return self().WithObjects(
        [&](Objects& objects) { return objects.Update(manifest, name_space, "status"); });
  }
  absl::StatusOr<std::string> Get(const ObjectRef& object) override {
    return self().WithObjects([&](Objects& objects) { return objects.GetJson(object); });
  }
  absl::StatusOr<std::string> List(const ListQuery& query) override {
    return self().WithObjects([&](Objects& objects) { return objects.ListJson(query); });
  }
  absl::Status Delete(const ObjectRef& object, std::optional<int64_t> grace) override {
    return self().WithObjects([&](Objects& objects) { return objects.Delete(object, grace); });
  }

 private:
  Self& self() { return static_cast<Self&>(*this); }
};

}  // namespace skiff::sdk

// The routes of the test control API. One table serves routing, the checks of request bodies and
// the OpenAPI document, so the three cannot disagree.
//
// Threads: any.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "api/json_value.h"

namespace skiff::harness {

inline constexpr absl::string_view kTestApiPrefix = "/skiff/test/v1";

enum class TestOperation {
  kOpenApi,
  kAdvance,
  kSettle,
  kAssertIdle,
  kSave,
  kRestore,
  kDeleteSaved,
  kInspect,
  kInjectFault,
  kPutClient,
  kGetClient,
  kDeleteClient,
  kGetRecord,
  kArmFault,
  kAwaitCrash,
  kRestartClient,
  kStartExploration,
  kGetExploration,
  kEndExploration,
  kNextRun,
  kFinishRun,
};

// A request whose body has the fields and types of its route.
struct TestCall {
  TestOperation operation = TestOperation::kOpenApi;
  std::string name;  // The path's {name}.
  api::JsonValue body;

  absl::Duration Seconds(absl::string_view field, absl::Duration otherwise = {}) const;
  std::vector<std::string> Strings(absl::string_view field) const;
};

// `path` is without kTestApiPrefix. kNotFound: no route has the path. kInvalidArgument: the method
// or the body is wrong.
absl::StatusOr<TestCall> ParseTestCall(absl::string_view method, absl::string_view path,
                                       absl::string_view body);

api::JsonValue TestApiOpenApi();

api::JsonValue JsonStringArray(const std::vector<std::string>& strings);

}  // namespace skiff::harness

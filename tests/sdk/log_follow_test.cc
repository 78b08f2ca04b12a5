#include "sdk/pods/log_follow.h"

#include <catch2/catch.hpp>
#include <vector>

#include "absl/strings/str_cat.h"

namespace skiff::sdk {
namespace {

// Each stream gives its data and then ends with its status. The last one repeats.
struct ScriptedStream {
  std::string data;
  absl::Status end;
};

struct ScriptedLog {
  std::string text;  // The data, and then the code with which the log has ended.
  std::vector<int64_t> offsets;
};

ScriptedLog ReadScriptedLog(const std::vector<ScriptedStream>& streams, bool may_resume = true) {
  ScriptedLog out;
  ResumingLog::Source source;
  source.open = [&](int64_t offset, const std::shared_ptr<Inbox<std::string>>& inbox) {
    const ScriptedStream& stream = streams[std::min(out.offsets.size(), streams.size() - 1)];
    out.offsets.push_back(offset);
    inbox->Push(stream.data);
    inbox->End(stream.end);
    return std::make_unique<Subscription>();
  };
  source.may_resume = [may_resume] { return may_resume; };
  source.pause = absl::ZeroDuration();
  ResumingLog log(std::move(source), 10, std::make_shared<Wakeup>());
  absl::StatusOr<StepResult<std::string>> step;
  while ((step = log.Step()).ok() && step->state != StepState::kDone) {
    out.text += step->item.value_or("");
  }
  absl::StrAppend(&out.text, " ", absl::StatusCodeToString(step.status().code()));
  return out;
}

TEST_CASE("ABrokenLogResumesAtTheSameByte") {
  const absl::Status broken = absl::UnavailableError("broken");
  const ScriptedLog log = ReadScriptedLog({{"ab", broken}, {"", broken}, {"c", absl::OkStatus()}});
  CHECK(log.text == "abc OK");
  CHECK(log.offsets == std::vector<int64_t>{10, 12, 12});

  std::vector<ScriptedStream> flaky(3 * ResumingLog::kMaxResumes, {"a", broken});
  flaky.push_back({"", absl::OkStatus()});
  CHECK(ReadScriptedLog(flaky).text == std::string(flaky.size() - 1, 'a') + " OK");
}

TEST_CASE("ALogThatCannotResumeFails") {
  const absl::Status broken = absl::UnavailableError("broken");
  const ScriptedLog silent = ReadScriptedLog({{"", broken}});
  CHECK(silent.text == " UNAVAILABLE");
  CHECK(silent.offsets.size() == ResumingLog::kMaxResumes + 1);
  CHECK(ReadScriptedLog({{"a", broken}}, /*may_resume=*/false).text == "a UNAVAILABLE");
  CHECK(ReadScriptedLog({{"a", absl::NotFoundError("gone")}}).text == "a NOT_FOUND");
}

}  // namespace
}  // namespace skiff::sdk

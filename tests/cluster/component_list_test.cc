#include "cluster/component_list.h"

#include <catch2/catch.hpp>
#include <stdexcept>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace skiff::cluster {
namespace {

struct ComponentTrace {
  std::vector<std::string> calls;
  std::vector<StopRequest> requests;

  std::string Take() { return absl::StrJoin(std::exchange(calls, {}), " "); }
};

// `faults` has a letter for each fault: 's' fails Start, 't' throws from it, 'x' fails Stop.
class TracedComponent final : public Component {
 public:
  TracedComponent(ComponentTrace* trace, int number, std::string faults)
      : trace_(trace), number_(number), faults_(std::move(faults)) {}
  ~TracedComponent() override { Record("destroy"); }

  absl::Status Start() override {
    if (Has('t')) throw std::runtime_error("thrown");
    const std::string call = Record("start");
    return Has('s') ? absl::InternalError(call) : absl::OkStatus();
  }
  void Interrupt(const absl::Status& why) override {
    Record(absl::IsUnavailable(why) ? "interrupt" : "wrong-reason");
  }
  absl::Status Stop(const StopRequest& request) override {
    trace_->requests.push_back(request);
    const std::string call = Record("stop");
    return Has('x') ? absl::InternalError(call) : absl::OkStatus();
  }
  void Release() override { Record("release"); }

 private:
  bool Has(char fault) const { return faults_.find(fault) != std::string::npos; }
  std::string Record(const char* call) {
    return trace_->calls.emplace_back(absl::StrCat(call, number_));
  }

  ComponentTrace* const trace_;
  const int number_;
  const std::string faults_;
};

void AddTraced(ComponentList* list, ComponentTrace* trace, const std::vector<std::string>& faults) {
  int number = 0;
  for (const std::string& one : faults) list->Add<TracedComponent>(trace, ++number, one);
}

TEST_CASE("ComponentsStartInOrderAndCloseInReverse") {
  struct Row {
    std::vector<std::string> faults;
    std::string start_calls, start_error, stop_calls, stop_error;
  };
  const std::string two = "interrupt2 interrupt1 stop2 stop1 release2 release1";
  const std::string three =
      "interrupt3 interrupt2 interrupt1 stop3 stop2 stop1 release3 release2 release1";
  const std::vector<Row> rows = {
      {{}, "", "", "", ""},
      {{"", "", ""}, "start1 start2 start3", "", three, ""},
      {{"s", "", ""}, "start1 interrupt1 stop1 release1", "start1", "", ""},
      {{"", "s", ""}, "start1 start2 " + two, "start2", "", ""},
      {{"", "", "s"}, "start1 start2 start3 " + three, "start3", "", ""},
      {{"x", "sx", "s"}, "start1 start2 " + two, "start2", "", ""},
      {{"x", "x", ""}, "start1 start2 start3", "", three, "stop2"},
  };
  for (const Row& row : rows) {
    CAPTURE(row.faults);
    ComponentTrace trace;
    ComponentList list;
    AddTraced(&list, &trace, row.faults);
    CHECK(std::string(list.Start(false, absl::InfiniteDuration()).message()) == row.start_error);
    CHECK(trace.Take() == row.start_calls);
    CHECK(std::string(list.Stop(false, absl::InfiniteDuration()).message()) == row.stop_error);
    CHECK(trace.Take() == row.stop_calls);
    CHECK(list.Stop(false, absl::InfiniteDuration()).ok());
    CHECK(trace.Take().empty());
  }
}

TEST_CASE("AComponentThatThrowsIsClosedAndAllAreDestroyedInReverse") {
  ComponentTrace trace;
  {
    ComponentList list;
    AddTraced(&list, &trace, {"", "t", ""});
    CHECK_THROWS_AS(list.Start(false, absl::InfiniteDuration()), std::runtime_error);
    CHECK(list.Stop(false, absl::InfiniteDuration()).ok());
    CHECK(trace.Take() == "start1 interrupt2 interrupt1 stop2 stop1 release2 release1");
  }
  CHECK(trace.Take() == "destroy3 destroy2 destroy1");
}

TEST_CASE("ComponentsShareOneStopRequest") {
  ComponentTrace trace;
  ComponentList list;
  AddTraced(&list, &trace, {"", "s"});
  CHECK_FALSE(list.Start(/*stop_pods=*/true, absl::ZeroDuration()).ok());
  REQUIRE(trace.requests.size() == 2);
  CHECK(trace.requests[0].deadline == trace.requests[1].deadline);
  for (const StopRequest& request : trace.requests) {
    CHECK(request.stop_pods);
    CHECK(request.TimeLeft() == absl::ZeroDuration());
  }
}

TEST_CASE("AStepRunsAtItsPlaceInTheList") {
  ComponentTrace trace;
  ComponentList list;
  list.Add({.interrupt = [&] { trace.calls.emplace_back("first"); }});
  AddTraced(&list, &trace, {""});
  list.Add({.start = [] { return absl::NotFoundError("step"); },
            .stop = [&] { trace.calls.emplace_back("last"); }});
  CHECK(absl::IsNotFound(list.Start(false, absl::InfiniteDuration())));
  CHECK(trace.Take() == "start1 interrupt1 first last stop1 release1");
}

}  // namespace
}  // namespace skiff::cluster

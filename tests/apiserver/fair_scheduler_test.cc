// Whose turn it is, where requests take long.
#include <catch2/catch.hpp>
#include <string>
#include <vector>

#include "apiserver/http/long_work.h"
#include "base/sim_executor.h"

namespace skiff::apiserver::http {
namespace {

// A request whose client can go.
class Asked final : public Exchange {
 public:
  void Go() { std::exchange(on_close_, nullptr)(); }

  const Request& request() const override { return request_; }
  const TlsSession* tls() const override { return nullptr; }
  void ReadBody(BodySink) override {}
  void PauseBody(bool) override {}
  void Send(Response) override {}
  void Start(Response) override {}
  bool Write(std::vector<Piece>) override { return true; }
  void Finish() override {}
  size_t queued_bytes() const override { return 0; }
  void OnTaken(std::function<void()>) override {}
  std::shared_ptr<Duplex> Upgrade(Response) override { return nullptr; }
  void OnClose(std::function<void()> callback) override { on_close_ = std::move(callback); }

 private:
  Request request_;
  std::function<void()> on_close_;
};

struct Shift {
  Simulation simulation{1};
  std::unique_ptr<Executor> loop = simulation.NewLoop();
  LongWork long_work{loop.get()};
  std::string done;

  void Ask(const std::string& user, Asked& asked, absl::Duration takes) {
    long_work.Do(user, asked, [this, user, takes] {
      done += user;
      simulation.Skip(takes, {});
    });
  }
};

TEST_CASE("EachUserHasATurn") {
  Shift shift;
  Asked asked;
  for (int i = 0; i < 4; ++i) shift.Ask("a", asked, absl::Milliseconds(100));
  for (int i = 0; i < 2; ++i) shift.Ask("b", asked, absl::Milliseconds(100));
  CHECK(shift.done == "a");
  shift.simulation.RunFor(absl::Seconds(1));
  CHECK(shift.done == "aababa");
}

TEST_CASE("BetweenLongTurnsOthersHaveTime") {
  Shift shift;
  Asked asked;
  for (int i = 0; i < 3; ++i) shift.Ask("a", asked, absl::Milliseconds(100));
  shift.loop->PostAfter(absl::Milliseconds(10), [&] { shift.done += "-"; });
  shift.simulation.RunFor(absl::Seconds(1));
  CHECK(shift.done == "a-aa");
}

TEST_CASE("WhatIsShortIsDoneAtOnce") {
  Shift shift;
  Asked asked;
  for (int i = 0; i < 5; ++i) shift.Ask("a", asked, absl::Milliseconds(1));
  CHECK(shift.done == "aaaaa");
}

TEST_CASE("NothingIsDoneForWhoHasGone") {
  Shift shift;
  Asked stays;
  Asked goes;
  shift.Ask("a", stays, absl::Milliseconds(100));
  shift.Ask("b", goes, absl::Milliseconds(100));
  shift.Ask("c", stays, absl::Milliseconds(100));
  goes.Go();
  shift.simulation.RunFor(absl::Seconds(1));
  CHECK(shift.done == "ac");
}

}  // namespace
}  // namespace skiff::apiserver::http

// Who has to go, when too many are connected or have the server hold too much.
#include <catch2/catch.hpp>
#include <map>
#include <string>

#include "apiserver/http/transport.h"
#include "base/sim_executor.h"
#include "http/guests.h"

namespace skiff::apiserver::http {
namespace {

constexpr size_t kMost = 3;
constexpr size_t kMostHeld = 1'000'000;

struct Party {
  explicit Party(size_t most = kMost) : guests(loop.get(), most, kMostHeld) {}

  Simulation simulation{1};
  std::unique_ptr<Executor> loop = simulation.NewLoop();
  Guests guests;
  std::map<std::string, std::unique_ptr<Guest>> here;

  Guest& Come(const std::string& name, bool waits = false) {
    guests.MakeRoom();
    here[name] = std::make_unique<Guest>(
        &guests, [this, name] { here.erase(name); }, [waits] { return waits; });
    return *here[name];
  }
  std::string Names() const {
    std::string out;
    for (const auto& [name, guest] : here) out += name;
    return out;
  }
};

TEST_CASE("WhoHasAskedForNothingForLongestMakesRoom") {
  Party party;
  party.Come("a").SetServed(true);
  party.Come("b");
  party.Come("c");
  party.Come("d");
  CHECK(party.Names() == "acd");
  party.here["a"]->SetServed(false);  // And is idle since just now.
  party.Come("e");
  CHECK(party.Names() == "ade");
}

TEST_CASE("WhereAllAreServedTheOldestRequestMakesRoom") {
  Party party;
  for (const char* name : {"a", "b", "c"}) party.Come(name).SetServed(true);
  party.here["a"]->SetServed(true);  // Asks for more.
  party.Come("d");
  CHECK(party.Names() == "acd");
  party.here.erase("c");
  party.Come("e");
  CHECK(party.Names() == "ade");
}

TEST_CASE("AFewMayBeIdleAmongManyWhoAreServed") {
  Party party(8);
  for (const char* name : {"a", "b", "c", "d", "e", "f", "g"}) party.Come(name).SetServed(true);
  party.here["g"]->SetServed(false);
  party.Come("h");
  party.Come("i");
  CHECK(party.Names() == "bcdefghi");
  party.Come("j");  // The third who is idle is one too many.
  CHECK(party.Names() == "bcdefhij");
}

TEST_CASE("WhoTakesNothingOfTooMuchHasToGo") {
  Party party;
  party.Come("a").SetHeld(400'000);
  party.Come("b").SetHeld(400'000);
  party.Come("c").SetHeld(100);  // Little makes no room.
  party.here["a"]->SetHeld(300'000);
  party.here["a"]->Act();
  party.here["c"]->SetHeld(kMostHeld / 2);
  CHECK(party.Names() == "abc");  // Whoever holds more is in the middle of a call.
  party.simulation.RunDue();
  CHECK(party.Names() == "ac");
  party.here["c"]->SetHeld(kMostHeld);
  party.here["c"]->SetHeld(0);
  party.simulation.RunDue();
  CHECK(party.Names() == "ac");
}

TEST_CASE("WhoIsStillSendingGoesAfterThoseWhoHaveLongTakenNothing") {
  Party party;
  party.Come("a");
  party.Come("b");
  party.here["a"]->Act();
  party.here["a"]->SetHeld(400'000);
  party.here["b"]->SetHeld(700'000);  // Without any doing of theirs.
  party.simulation.RunDue();
  CHECK(party.Names() == "a");
}

TEST_CASE("WhoWaitsForAnAnswerGoesAfterThoseWhoTakeNone") {
  Party party;
  party.Come("a", /*waits=*/true).SetHeld(400'000);
  party.Come("b", /*waits=*/true).SetHeld(400'000);
  party.Come("c").SetHeld(400'000);
  party.simulation.RunDue();
  CHECK(party.Names() == "ab");
  party.here["b"]->SetHeld(kMostHeld);
  party.simulation.RunDue();
  CHECK(party.Names() == "b");
}

}  // namespace
}  // namespace skiff::apiserver::http

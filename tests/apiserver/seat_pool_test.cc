// Borrowing between priority levels, and wide requests. tests/admission covers the queues.
#include "apiserver/flow/seat_pool.h"

#include <algorithm>
#include <catch2/catch.hpp>
#include <list>

namespace skiff::apiserver {
namespace {

// Two levels of 300 seats each.
struct TwoLevels {
  Metrics metrics;
  SeatPool pool{&metrics};
  std::list<SeatPool::Ticket> tickets;

  explicit TwoLevels(std::optional<int64_t> borrowing_percent = std::nullopt) {
    pool.Configure([&] {
      return std::vector<LevelLimits>{{"busy", false, 1, 0, borrowing_percent, 1000, 1000},
                                      {"lender", false, 1, 50, std::nullopt, 1000, 1000}};
    });
  }
  ~TwoLevels() {
    for (SeatPool::Ticket& ticket : tickets) pool.Release(&ticket);
  }

  void Request(const char* level, int count, int second, int64_t seats = 1) {
    for (int i = 0; i < count; ++i) {
      tickets.emplace_back().on_granted = [] {};
      tickets.back().seats = seats;
      pool.Acquire(level, absl::Seconds(second), &tickets.back());
    }
  }
  int64_t Granted() const {
    return std::count_if(tickets.begin(), tickets.end(),
                         [](const SeatPool::Ticket& ticket) { return ticket.granted; });
  }
};

TEST_CASE("ABusyLevelBorrowsLendableSeatsAfterAPeriod") {
  TwoLevels test;
  test.Request("busy", 500, 0);
  CHECK(test.Granted() == 300);
  test.Request("busy", 1, 10);
  CHECK(test.Granted() == 450);
  test.Request("lender", 300, 11);
  CHECK(test.Granted() == 750);
}

TEST_CASE("BorrowingIsLimitedByTheBorrowerAndByTheLendersDemand") {
  TwoLevels limited(10);
  limited.Request("busy", 500, 0);
  limited.Request("busy", 1, 10);
  CHECK(limited.Granted() == 330);

  TwoLevels needed;
  needed.Request("lender", 280, 0);
  needed.Request("busy", 500, 0);
  needed.Request("busy", 1, 10);
  CHECK(needed.Granted() == 280 + 320);
}

TEST_CASE("ARequestOccupiesAtMostAQuarterOfItsLevel") {
  TwoLevels test;
  test.Request("busy", 5, 0, /*seats=*/1000);
  CHECK(test.Granted() == 4);
  test.pool.Release(&test.tickets.front());
  CHECK(test.tickets.back().granted);
}

}  // namespace
}  // namespace skiff::apiserver

// Who is connected to a server, and who has to go when they are too many, or have it hold too much:
// who has asked for nothing, or taken nothing, for the longest; where few are idle, whose last
// request is the oldest. Whoever comes, asks, reads the answer and leaves is never that one, even
// if all that the others do not take is of his making.
//
// Threads: the loop's.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>

#include "base/executor.h"

namespace skiff::http {

class Guest;

class Guests {
 public:
  // When they have the server hold more than `most_held` bytes, some go within a turn of the loop.
  Guests(Executor* loop, size_t most, size_t most_held);
  ~Guests();

  // Has some go until one more may come.
  void MakeRoom();

 private:
  friend class Guest;
  using List = std::list<Guest*>;
  void Dismiss(Guest* guest);
  Guest* WhoHoldsUp() const;
  void LetGoSoon();

  Executor* const loop_;
  const size_t most_;
  const size_t most_held_;
  // Who has to go first is at the front.
  List idle_;
  List served_;
  List holding_;  // Some of both, in any order.
  size_t held_ = 0;
  uint64_t acts_ = 0;
  bool posted_ = false;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

// One of them, as long as this lives.
class Guest {
 public:
  // `leave` is called at most once, and ends the connection. `waits`: whether they have asked for
  // all that the server holds, and wait for it, not it for them.
  Guest(Guests* all, std::function<void()> leave, std::function<bool()> waits);
  ~Guest();

  // They have sent something, or taken some of what waited for them.
  void Act();
  // A request has come, or (`served` is false) none is being answered any more.
  void SetServed(bool served);
  // What the server keeps for this one alone: requests that are not whole yet, answers that are not
  // taken.
  void SetHeld(size_t bytes);

 private:
  friend class Guests;
  void Forget();

  Guests* const all_;
  std::function<void()> leave_;  // Null when they have to go.
  const std::function<bool()> waits_;
  bool is_served_ = false;
  uint64_t acted_ = 0;  // The last time, as all acts are numbered.
  size_t held_ = 0;     // 0 if it is too little to count.
  Guests::List::iterator place_;
  Guests::List::iterator holding_;  // If there is anything.
};

}  // namespace skiff::http

#include "http/guests.h"

#include <algorithm>
#include <utility>

namespace skiff::http {
namespace {

// Nobody goes for less, which would make no room.
constexpr size_t kLeastHeld = 16 << 10;
// Of all places, what is for those who ask for nothing just now.
constexpr size_t kPartOfIdle = 4;

}  // namespace

Guests::Guests(Executor* loop, size_t most, size_t most_held)
    : loop_(loop), most_(most), most_held_(most_held) {}

Guests::~Guests() { *alive_ = false; }

void Guests::MakeRoom() {
  while (idle_.size() + served_.size() >= most_) {
    // Neither can drive out the other altogether.
    const bool many_idle = idle_.size() > most_ / kPartOfIdle || served_.empty();
    Dismiss(many_idle ? idle_.front() : served_.front());
  }
}

void Guests::Dismiss(Guest* guest) {
  guest->Forget();
  std::exchange(guest->leave_, nullptr)();
}

// Not inline: whoever holds something more is in the middle of a call.
void Guests::LetGoSoon() {
  if (std::exchange(posted_, true)) return;
  loop_->Post([this, alive = alive_] {
    if (!*alive) return;
    posted_ = false;
    while (held_ > most_held_) Dismiss(WhoHoldsUp());
  });
}

Guest* Guests::WhoHoldsUp() const {
  const auto patience = [](const Guest* guest) {
    return std::make_pair(guest->waits_(), guest->acted_);
  };
  return *std::min_element(holding_.begin(), holding_.end(), [&](const Guest* a, const Guest* b) {
    return patience(a) < patience(b);
  });
}

Guest::Guest(Guests* all, std::function<void()> leave, std::function<bool()> waits)
    : all_(all), leave_(std::move(leave)), waits_(std::move(waits)) {
  place_ = all_->idle_.insert(all_->idle_.end(), this);
  Act();
}

Guest::~Guest() {
  if (leave_ != nullptr) Forget();
}

void Guest::Forget() {
  SetHeld(0);
  (is_served_ ? all_->served_ : all_->idle_).erase(place_);
}

void Guest::SetServed(bool served) {
  if (leave_ == nullptr || (!served && !is_served_)) return;
  Guests::List& from = is_served_ ? all_->served_ : all_->idle_;
  Guests::List& to = served ? all_->served_ : all_->idle_;
  to.splice(to.end(), from, place_);
  is_served_ = served;
}

void Guest::Act() { acted_ = ++all_->acts_; }

void Guest::SetHeld(size_t bytes) {
  if (bytes < kLeastHeld) bytes = 0;
  if (leave_ == nullptr || bytes == held_) return;
  Guests::List& holding = all_->holding_;
  if (held_ == 0) {
    holding_ = holding.insert(holding.end(), this);
  } else if (bytes == 0) {
    holding.erase(holding_);
  }
  all_->held_ = all_->held_ - held_ + bytes;
  held_ = bytes;
  if (all_->held_ > all_->most_held_) all_->LetGoSoon();
}

}  // namespace skiff::http

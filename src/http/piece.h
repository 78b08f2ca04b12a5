// A part of what is sent: text that somebody owns already, all of it or some.
//
// Threads: a plain value.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "absl/strings/string_view.h"

namespace skiff::http {

class Piece {
 public:
  // NOLINTNEXTLINE(google-explicit-constructor): all of `owner`, which it keeps alive.
  Piece(std::shared_ptr<const std::string> owner) : owner_(std::move(owner)), text_(*owner_) {}
  // `part` is in `owner`; text that lives for ever has none.
  Piece(std::shared_ptr<const std::string> owner, absl::string_view part)
      : owner_(std::move(owner)), text_(part) {}

  const absl::string_view& operator*() const { return text_; }
  const absl::string_view* operator->() const { return &text_; }
  // What goes away with this: little, as long as others keep the text too. But a reader who takes
  // nothing has a piece kept of each event.
  size_t own_bytes() const {
    return 2 * sizeof(Piece) + (owner_.use_count() == 1 ? owner_->size() : 0);
  }

 private:
  std::shared_ptr<const std::string> owner_;
  absl::string_view text_;
};

}  // namespace skiff::http

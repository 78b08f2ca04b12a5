// Work that may take long, such as reading a large body or making a large list, on a loop that
// serves everybody: so much of it a turn, each user's in turn, and then a while for whoever asks
// for little. However many such requests there are, a small one waits for about one of them.
//
// Threads: the loop's.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "absl/time/time.h"
#include "apiserver/http/transport.h"
#include "base/executor.h"
#include "http/message.h"

namespace skiff::apiserver::http {

class LongWork {
 public:
  using Work = std::function<void()>;

  explicit LongWork(Executor* loop) : loop_(loop) {}
  ~LongWork() { *alive_ = false; }

  // Answers the request by `work`: at once, if there has been little in this turn, or later; never,
  // if the client has gone by then.
  void Do(const std::string& user, Exchange& exchange, Work work);

 private:
  void Run(const Work& work);
  void RunNext();
  void ContinueAfter(absl::Duration pause);
  void Continue();

  Executor* const loop_;
  // Of each user who waits. Null: the client has gone.
  std::map<std::string, std::deque<std::shared_ptr<Work>>> waiting_;
  std::deque<std::string> order_;  // Whose turn is next.
  absl::Duration spent_;           // In this turn.
  bool posted_ = false;
  bool paused_ = false;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace skiff::apiserver::http

// What every answer has in common, whichever way it travels: it is given once, and whoever gives it
// learns when nobody can take it any more.
//
// Threads: the server's loop.
#pragma once

#include <functional>
#include <memory>
#include <utility>

#include "base/executor.h"
#include "http/gzip.h"
#include "http/message.h"

namespace skiff::http {

class ReplyBase : public Exchange, public std::enable_shared_from_this<ReplyBase> {
 public:
  const Request& request() const final { return request_; }

  void Send(Response response) final {
    if (over()) return;
    NotifyObserver(response.status);
    if (!WantsGzip(request_, response)) return Deliver(std::move(response));
    Gzip(executor_, std::move(response), [self = shared_from_this()](Response compressed) {
      self->Deliver(std::move(compressed));
    });
  }

  void OnClose(std::function<void()> callback) final {
    if (gone_) {
      callback();
    } else if (!done_) {
      on_close_ = std::move(callback);
    }
  }

  void ReadBody(BodySink sink) final {
    sink_ = std::make_shared<const BodySink>(std::move(sink));
    executor_->Post([self = shared_from_this()] {
      if (!self->request_.body.empty()) self->PassBody(self->request_.body);
      self->reading_ = true;
      self->request_.whole ? self->EndBody() : self->ResumeBody();
    });
  }

  void PauseBody(bool paused) final {
    if (std::exchange(body_paused_, paused) && !paused && reading_) ResumeBody();
  }

  void OnTaken(std::function<void()> callback) final { on_taken_ = std::move(callback); }

  void Observe(const std::shared_ptr<AnswerObserver>& observer) final { observer_ = observer; }

  bool streaming() const { return started_ && !over(); }

  // The client is.
  void Gone() {
    const auto dropped = std::exchange(on_taken_, nullptr);  // It may hold this.
    if (!std::exchange(gone_, true) && !done_) TellGiver();
  }

  // Whether the transport is to hand over what comes of the body now.
  bool takes_body() const { return reading_ && !body_paused_; }
  void PassBody(std::string data) {
    if (const auto sink = sink_; sink != nullptr && !over()) sink->on_data(std::move(data));
  }
  void EndBody() {
    if (const auto sink = std::exchange(sink_, nullptr); sink != nullptr && !over()) sink->on_end();
  }
  // The client took some of the answer.
  void Taken() {
    if (on_taken_) executor_->Post(std::exchange(on_taken_, nullptr));
  }

 protected:
  ReplyBase(Executor* executor, Request request)
      : request_(std::move(request)),
        executor_(executor),
        arrived_(executor->clock().Monotonic()) {}

  // Sends the whole answer, unless the client has gone.
  virtual void Deliver(Response response) = 0;
  // takes_body() is true again: what came meanwhile is to be handed over, a turn later.
  virtual void ResumeBody() = 0;

  void NotifyObserver(int status) {
    if (observer_ == nullptr) return;
    std::exchange(observer_, nullptr)->OnAnswer(status, executor_->clock().Monotonic() - arrived_);
  }
  bool over() const { return done_ || gone_; }
  void TellGiver() {
    sink_ = nullptr;
    if (on_close_) std::exchange(on_close_, nullptr)();
  }

  const Request request_;
  size_t queued_limit_ = 0;  // Of a streamed answer.
  bool started_ = false;     // A streamed answer's head is on its way.
  bool done_ = false;        // All of it was given.

 private:
  Executor* const executor_;
  const absl::Duration arrived_;
  std::shared_ptr<AnswerObserver> observer_;
  std::function<void()> on_close_;
  std::function<void()> on_taken_;
  std::shared_ptr<const BodySink> sink_;  // Until the end of the body.
  bool reading_ = false;
  bool body_paused_ = false;
  bool gone_ = false;
};

}  // namespace skiff::http

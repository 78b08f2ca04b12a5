// Events: what happened to an object, for people. Best effort: an event that cannot be written is
// dropped.
//
//   recorder.Record(*pod, "Normal", "Started", "Started container web");
//
// Threads: its executor's.
#pragma once

#include <deque>
#include <memory>
#include <string>

#include "client/client.h"

namespace skiff::client {

class EventRecorder {
 public:
  // `manager` writes them (client::Write), `component` is the part of it that speaks, `host` its
  // node.
  EventRecorder(Client* client, Executor* executor, std::string manager, std::string component,
                std::string host = "");
  ~EventRecorder();

  // The same event again within ten minutes counts up the one that is there. Of events that differ
  // by their message alone, from the tenth on all are one, with the latest message.
  void Record(const api::Object& about, absl::string_view type, absl::string_view reason,
              std::string message, std::string field_path = "");

 private:
  struct Recent {
    std::string key;    // Object, reason and message.
    std::string group;  // Without the message.
    std::string message;
    absl::Time last;
    api::ObjectPtr stored;  // Null until the API has it.
    int pending = 0;        // Repeats since.
    bool in_flight = false;
  };
  void Send(const std::shared_ptr<Recent>& recent, std::unique_ptr<corev1::Event> event,
            bool create);
  void CountUp(const std::shared_ptr<Recent>& recent);

  Client* const client_;
  Executor* const executor_;
  const std::string manager_;
  const std::string component_;
  const std::string host_;
  // Each with the hash of its group, so that a search reads only the entries that may match.
  std::deque<std::pair<size_t, std::shared_ptr<Recent>>> recent_;
  uint64_t last_number_ = 0;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace skiff::client

// Follows a cluster's keys in etcd: loads them, watches them without a gap, and moves to the next
// endpoint when the connection fails.
//
// Revisions are etcd's here. Threads: the loop's.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/types/span.h"
#include "base/log.h"
#include "store/etcd/location.h"
#include "store/etcd/messages.h"

namespace skiff::store::etcd {

class Mirror {
 public:
  // Keys are those of the store, without the prefix. An error makes the mirror start again.
  class Listener {
   public:
    virtual ~Listener() = default;
    // The objects of a full load, in key order. It may start over before it is complete.
    virtual absl::Status OnPage(bool first, absl::Span<const KeyValue> objects) = 0;
    virtual void OnLoaded(uint64_t revision) = 0;
    // One transaction, and the value that it has given to the head key.
    virtual absl::Status OnTransaction(uint64_t revision, absl::string_view head,
                                       absl::Span<const KeyValue> changes) = 0;
    // Called after some transactions, and when the mirror has become ready.
    virtual void OnProgress() = 0;
    // The calls on the connection get no reply.
    virtual void OnDisconnected() = 0;
  };

  Mirror(UvExecutor* loop, Location where, Logger logger, Listener* listener);
  ~Mirror();
  Mirror(const Mirror&) = delete;
  Mirror& operator=(const Mirror&) = delete;

  void Connect();
  // Drops the connection, and connects to the next endpoint.
  void Disconnect(const absl::Status& why);

  // Null unless the watch is running.
  grpc::Connection* connection() const { return ready_ ? connection_.get() : nullptr; }
  // Why the last connection has failed.
  const absl::Status& error() const { return error_; }
  // The last revision that wrote the head key, and the value.
  uint64_t head_revision() const { return head_revision_; }
  const std::string& head() const { return head_; }

 private:
  absl::Status OnHead(absl::string_view reply);
  void LoadPage(const std::string& from, uint64_t revision);
  absl::Status OnPage(absl::string_view reply, uint64_t revision);
  void StartWatch();
  absl::Status OnWatchResponse(absl::string_view reply);
  absl::Status OnRevision(absl::Span<const KeyValue> events);
  void Check(const absl::Status& status);

  UvExecutor* const loop_;
  const Location where_;
  const std::string head_key_;
  const std::string object_prefix_;
  const Logger logger_;
  Listener* const listener_;
  std::unique_ptr<grpc::Connection> connection_;
  size_t endpoint_ = 0;
  Executor::TimerId retry_ = 0;
  absl::Status error_;
  bool ready_ = false;
  uint64_t watched_ = 0;  // The watch continues after this revision; 0 if a load is needed.
  uint64_t newest_ = 0;   // The highest revision of an object in the current load.
  uint64_t head_revision_ = 0;
  std::string head_;
};

}  // namespace skiff::store::etcd

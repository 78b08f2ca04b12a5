// Writes a pod's api::EgressReport: at once when a client has asked for it, and otherwise with a
// delay, so that a pod cannot cause many writes.
//
// Threads: the loop's.
#pragma once

#include <functional>
#include <memory>
#include <utility>

#include "client/client.h"
#include "network/egress/filtered_pod.h"

namespace skiff::network::egress {

class ReportWriter {
 public:
  // `collect` brings the pod's refusals up to date.
  ReportWriter(client::Client* client, Executor* loop, std::function<void(FilteredPod*)> collect)
      : client_(client), loop_(loop), collect_(std::move(collect)) {}
  ~ReportWriter() { *alive_ = false; }

  // Writes if a report is due and the pod's rules are settled. Call it after each change of the
  // pod.
  void Sync(const FilteredPodPtr& pod);
  // Makes a report due after `delay`, unless one is scheduled already.
  void Schedule(const FilteredPodPtr& pod, absl::Duration delay);

 private:
  void OnWritten(const FilteredPodPtr& pod, const api::Object& base,
                 const absl::StatusOr<client::WriteResult>& result);

  client::Client* const client_;
  Executor* const loop_;
  const std::function<void(FilteredPod*)> collect_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace skiff::network::egress

// Reaches the nodes of a cluster through its API server: the subresources log and exec of a pod.
//
// Threads: as client::NodeApi.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "client/node_api.h"
#include "sdk/transport/api_connection.h"
#include "sdk/transport/task_threads.h"

namespace skiff::sdk {

class ExecSession;

class HttpsNodes final : public client::NodeDirectory, private client::NodeApi {
 public:
  explicit HttpsNodes(ApiConnection* connection) : connection_(connection) {}

  // Returns the same object for every name, because the API server finds the node.
  client::NodeApi* Find(absl::string_view /*node_name*/) override { return this; }

  // Ends the exec sessions and joins their threads. Call it after the connection's Close, and
  // before the loops that the sessions report to are destroyed.
  void Stop();

 private:
  void StreamLogs(const std::string& pod_namespace, const std::string& pod_name,
                  client::LogOptions options, Executor* reply_on, client::LogSink sink,
                  absl::AnyInvocable<void(absl::StatusOr<std::unique_ptr<client::LogStream>>) &&>
                      started) override;
  // A command that cannot start ends its stream with kInvalidArgument. Attaching is kUnimplemented.
  void OpenProcess(const std::string& pod_namespace, const std::string& pod_name,
                   const std::string& container, ProcessRequest request, Executor* reply_on,
                   ProcessSink sink, ProcessStarted started) override;
  // kUnimplemented. A sandbox reaches its ports through a session.
  void OpenPort(const std::string& pod_namespace, const std::string& pod_name, uint16_t port,
                client::PortSide side, Executor* reply_on, ProcessSink sink,
                ProcessStarted started) override;

  absl::Status StartSession(const std::shared_ptr<ExecSession>& session);

  ApiConnection* const connection_;
  Mutex mutex_;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  std::vector<std::weak_ptr<ExecSession>> sessions_ ABSL_GUARDED_BY(mutex_);
  TaskThreads threads_;
};

}  // namespace skiff::sdk

// What the API server asks of the node that runs a pod: what Kubernetes calls the kubelet's API.
// The node agent implements it; the composition root tells the API server where each node is.
//
// Threads: any. Sinks run on the executor that the caller names.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "base/executor.h"
#include "base/process_stream.h"
#include "client/node_stats.h"

namespace skiff {
struct ContainerCall;
}

namespace skiff::client {

struct LogOptions {
  std::string container;
  bool follow = false;
  bool previous = false;    // The attempt before the latest.
  bool timestamps = false;  // Each line begins with its RFC 3339 time.
  std::optional<absl::Time> since;
  std::optional<int64_t> tail_lines;
  std::optional<int64_t> limit_bytes;
  int64_t offset_bytes = 0;  // Skip that much of what would be sent: resumes a broken stream.
  bool omit_stdout = false;
  bool omit_stderr = false;
  bool records = false;  // Sends the lines of the CRI log format, with their time and stream.
};

struct LogSink {
  std::function<void(std::string data)> on_data;
  // OK: the log is complete (not following, or the container ended). The last call.
  std::function<void(absl::Status status)> on_end;
};

// Destroying it ends the stream; on the sink's executor nothing is called after that.
class LogStream {
 public:
  virtual ~LogStream() = default;
  // While it is paused little more comes, and little of the log is read. On the sink's executor.
  virtual void Pause(bool paused) = 0;
};

using skiff::ProcessStarted;

// Which way into a pod: as its own processes reach a port on localhost, or as others do, at the
// address that its node has given it.
enum class PortSide { kLocalhost, kAddress };

using StatsCallback = std::function<void(absl::StatusOr<NodeStats>)>;
using ReportCallback = std::function<void(absl::StatusOr<std::string>)>;

class NodeApi {
 public:
  virtual ~NodeApi() = default;
  // kNotFound: no such pod or container here; kInvalidArgument: the container has no log yet, with
  // Kubernetes' words ("container \"x\" in pod \"y\" is waiting to start: ContainerCreating").
  virtual void StreamLogs(
      const std::string& pod_namespace, const std::string& pod_name, LogOptions options,
      Executor* reply_on, LogSink sink,
      absl::AnyInvocable<void(absl::StatusOr<std::unique_ptr<LogStream>>) &&> started) = 0;

  // Runs a command in a container, or attaches to what runs there. `started` is called on
  // `reply_on` before anything of the sink is. kNotFound: no such pod or container here;
  // kInvalidArgument: it does not run, or has no terminal or stdin to attach to;
  // kFailedPrecondition: the command did not start, and why (no such program); kUnimplemented: the
  // pod's runtime cannot do that.
  virtual void OpenProcess(const std::string& pod_namespace, const std::string& pod_name,
                           const std::string& container, ProcessRequest request, Executor* reply_on,
                           ProcessSink sink, ProcessStarted started) = 0;

  // Connects to a TCP port of the pod. kNotFound: no such pod here; kInvalidArgument: it has no
  // address that others could reach; kUnavailable: nobody listens there.
  virtual void OpenPort(const std::string& pod_namespace, const std::string& pod_name,
                        uint16_t port, PortSide side, Executor* reply_on, ProcessSink sink,
                        ProcessStarted started) = 0;

  // Streams the files of a container. With an empty `layer`: the length of its image's config in
  // decimal, a newline, the config, and the tar of what the container has changed. Otherwise: the
  // tar of the image's layer with that diff id. The errors of runtime::Runtime::FilesOf end the
  // stream. kNotFound: no such pod here.
  virtual void ExportContainer(const std::string& /*pod_namespace*/,
                               const std::string& /*pod_name*/, const std::string& /*container*/,
                               const std::string& /*layer*/, Executor* reply_on,
                               ProcessSink /*sink*/, ProcessStarted started) {
    reply_on->Post([started = std::move(started)]() mutable {
      std::move(started)(absl::UnimplementedError("this node exports no containers"));
    });
  }

  // Reports the resource usage of the node and its pods. A node that stops may never answer.
  virtual void ReadStats(Executor* reply_on, StatsCallback done) {
    reply_on->Post([done = std::move(done)] {
      done(absl::UnimplementedError("this node reports no resource usage"));
    });
  }

  // Returns the body of one of the kubelet's read-only paths (node_reports.h). kNotFound: the node
  // has no such path. A node that stops may never answer.
  virtual void ReadReport(const std::string& /*path*/, Executor* reply_on, ReportCallback done) {
    reply_on->Post([done = std::move(done)] { done(absl::NotFoundError("404 page not found")); });
  }

  // Makes one of the calls of base/container_call.h. The errors are those of OpenProcess.
  virtual void OpenContainerCall(const std::string& /*pod_namespace*/,
                                 const std::string& /*pod_name*/, const std::string& /*container*/,
                                 const ContainerCall& /*call*/, Executor* reply_on,
                                 ProcessSink /*sink*/, ProcessStarted started) {
    reply_on->Post([started = std::move(started)]() mutable {
      std::move(started)(absl::UnimplementedError("this node serves no container calls"));
    });
  }
};

class NodeDirectory {
 public:
  virtual ~NodeDirectory() = default;
  // Null if that node cannot be reached. The pointer is good while the node runs.
  virtual NodeApi* Find(absl::string_view node_name) = 0;
};

}  // namespace skiff::client

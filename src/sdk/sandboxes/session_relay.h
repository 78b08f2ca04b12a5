// Opens sandbox sessions on the nodes of a cluster. A node in this process serves the returned
// socket directly. For a node elsewhere, a loop moves the bytes between the socket and the node's
// stream.
//
// Threads: any but the loops'.
#pragma once

#include <memory>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "api/types.h"
#include "base/mutex.h"
#include "base/sandbox_words.h"
#include "base/unique_fd.h"
#include "client/node_api.h"
#include "k8s.io/api/core/v1/generated.pb.h"

namespace skiff::sdk {

class SessionRelay {
 public:
  SessionRelay();
  ~SessionRelay();

  // Blocks until the session is open. With `plain`, the node is asked only for plain exec
  // (plain_session.h). `word` is the reserved command.
  absl::StatusOr<UniqueFd> Open(client::NodeApi* node, const corev1::Pod& pod,
                                const std::string& container, bool plain,
                                const char* word = kSandboxSessionWord);
  // Connects to a TCP port of any pod, with the errors of NodeApi::OpenPort.
  absl::StatusOr<UniqueFd> OpenPort(client::NodeApi* node, const corev1::Pod& pod, uint16_t port,
                                    client::PortSide side);
  // Ends the relayed sessions and joins the loop. No call of Open may be under way or follow.
  void Stop();

 private:
  struct RelayLoop;
  struct Relayed;

  RelayLoop* Loop();

  Mutex mutex_;
  std::unique_ptr<RelayLoop> loop_ ABSL_GUARDED_BY(mutex_);  // Null until the first session.
};

}  // namespace skiff::sdk

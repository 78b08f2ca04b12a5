// POST /containers/{name}/attach and /resize.
//
// Clients attach before they start a container. The node therefore takes a stream for the output of
// the next run before the client gets its response. Input goes through a second stream, which is
// opened once the container runs; until then it waits in the client's connection.
//
// Threads: as Part.
#pragma once

#include <list>
#include <memory>
#include <optional>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/mutex.h"
#include "docker/containers/containers.h"
#include "docker/core/context.h"
#include "docker/streams/node_stream.h"
#include "docker/streams/relay.h"
#include "docker/streams/stream_format.h"

namespace skiff::docker {

class AttachRoutes final : public Part, private ContainerHooks {
 public:
  AttachRoutes(const Context& context, Containers* containers);

  void AddRoutes(Router* router) override;

 private:
  struct Attachment {
    std::string container_id;
    int run = 0;
    std::shared_ptr<NodeStream> output;
  };

  void AfterStart(const Container& container) override;
  void AfterExit(const Container& container) override;
  void BeforeRemove(const Container& container) override;

  absl::Status Attach(Exchange& exchange);
  absl::Status Resize(Exchange& exchange);
  absl::Status ResizeTerminal(const Container& container, TerminalSize size);
  // Returns null if the container was running and has ended since.
  absl::StatusOr<std::shared_ptr<NodeStream>> OpenOutput(Exchange& exchange,
                                                         const Container& container);
  absl::Status Relay(Exchange& exchange, const Container& container, const Attachment& attachment,
                     const DetachKeys& keys);
  // Returns whether the attachment is over although the container goes on.
  bool FeedInput(Exchange& exchange, const Container& container, const DetachKeys& keys);

  const Context& context_;
  Containers* const containers_;
  Mutex mutex_;
  std::list<Attachment> attachments_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace skiff::docker

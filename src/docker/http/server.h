// Serves a Router on a Unix socket that only its owner can open.
//
// Threads: one thread accepts connections and notices their hang-ups, and each connection has a
// thread. Call the methods from one other thread.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "base/elastic_pool.h"
#include "base/log.h"
#include "base/mutex.h"
#include "base/thread.h"
#include "base/unique_fd.h"
#include "docker/http/connection.h"
#include "docker/http/router.h"

namespace skiff::docker {

class Server {
 public:
  // `router` outlives the server.
  Server(const Router* router, Logger log) : router_(router), log_(std::move(log)) {}
  ~Server() { Stop(); }

  // Creates the socket, and replaces one on which no process listens. Clients wait until Start.
  // kAlreadyExists: another process listens there, or the path is not a socket.
  absl::Status Listen(const std::string& path);
  absl::Status Start();
  // Removes the socket and closes all connections. Idempotent.
  void Interrupt();
  // The same, and waits for the handlers.
  void Stop();

 private:
  void Poll();
  void Accept();
  void Serve(Connection* connection);
  std::shared_ptr<Connection> Take(uint64_t key);

  const Router* const router_;
  const Logger log_;
  std::string path_;
  ino_t inode_ = 0;
  UniqueFd listener_;
  UniqueFd epoll_;
  http::Cancellation interrupted_;
  std::unique_ptr<TaskThread> poller_;
  std::unique_ptr<ElasticPool> pool_;

  Mutex mutex_;
  uint64_t last_key_ ABSL_GUARDED_BY(mutex_) = 0;
  std::map<uint64_t, std::shared_ptr<Connection>> connections_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace skiff::docker

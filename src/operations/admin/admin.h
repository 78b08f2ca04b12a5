// What the operator of one member may ask it: HTTP with JSON on a socket in its data directory,
// which only the user of the process may open.
//
//   GET    /members                    [{"id":…,"name":…,"address":…,"voter":…,…}]
//   POST   /members {"name","address"} {"token":…}
//   DELETE /members/NAME               {}
//   POST   /members/NAME/promote       {}
//   POST   /members/NAME/lead          {}
//   POST   /snapshot {"path"}          {"revision":…,"objects":…,"bytes":…}
//   GET    /backups                    {"config":…,"lastBackup":…,"lastFailure":…}
//   POST   /backups                    the new backup's manifest
//
// Errors are metav1.Status.
//
// Threads: Listen and the destructor from any but its loop.
#pragma once

#include <memory>
#include <string>

#include "apiserver/http/transport.h"
#include "base/elastic_pool.h"
#include "http/http_server.h"
#include "server/membership/members.h"

namespace skiff::operations {

class Backups;

class Admin {
 public:
  // All outlive it; `backups` may be null. Work that blocks has a thread of its own: an answer may
  // take as long as a majority does.
  Admin(server::Members* members, UvExecutor* loop, Backups* backups = nullptr);
  // Waits for the requests under way.
  ~Admin();

  // At DIR/admin.sock.
  absl::Status Listen(const std::string& dir);

 private:
  void Handle(std::shared_ptr<apiserver::http::Exchange> exchange);

  server::Members* const members_;
  UvExecutor* const loop_;
  Backups* const backups_;
  apiserver::http::HttpServer server_;
  std::string socket_;  // Empty until Listen has succeeded.
  ThreadPool worker_{1};
  ElasticPool backup_workers_{4};  // A backup may take hours.
};

std::string AdminSocket(const std::string& dir);

}  // namespace skiff::operations

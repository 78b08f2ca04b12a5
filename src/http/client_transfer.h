// One request as a libcurl easy handle. Internal to Client and AsyncClient.
//
// Threads: the one that drives the multi handle. The options outlive the transfer.
#pragma once

#include <curl/curl.h>

#include <functional>
#include <string>

#include "base/clock.h"
#include "http/client.h"

namespace skiff::http {

// Returns a multi handle; initializes libcurl on first use.
CURLM* NewMulti();

class ClientTransfer {
 public:
  ClientTransfer(const ClientOptions& options, ClientRequest request, BodyStream stream);
  ~ClientTransfer();
  ClientTransfer(const ClientTransfer&) = delete;
  ClientTransfer& operator=(const ClientTransfer&) = delete;

  // Creates the handle. kInvalidArgument: the URL or a header is malformed.
  absl::Status Prepare();
  CURL* handle() const { return curl_; }

  // While `full` returns true the transfer pauses instead of calling on_data.
  void PauseWhile(std::function<bool()> full) { full_ = std::move(full); }
  // Continues a paused transfer if its consumer has caught up.
  void Resume();

  // kDeadlineExceeded if the request's stall timeout has expired.
  absl::Status CheckStall() const;
  // How long the caller may sleep before it must call CheckStall again.
  int PollTimeoutMs() const;

  absl::StatusOr<ClientResponse> Finish(CURLcode code);

 private:
  static size_t OnHeader(char* data, size_t size, size_t count, void* self);
  static size_t OnBody(char* data, size_t size, size_t count, void* self);
  absl::Status SetHeaders();
  void SetMethod();
  void SetConnection(const UrlOrigin& origin);
  void SetTls();
  absl::Duration UntilStall() const;
  absl::Status ErrorOf(CURLcode code) const;

  const ClientOptions& options_;
  ClientRequest request_;
  BodyStream stream_;
  std::function<bool()> full_;
  ClientResponse response_;
  CURL* curl_ = nullptr;
  curl_slist* headers_ = nullptr;
  curl_slist* connect_to_ = nullptr;
  const SystemClock clock_;  // Sockets are real, so their timeouts are too.
  absl::Duration last_progress_;
  bool head_complete_ = false;
  bool streaming_ = false;
  bool paused_ = false;
  bool ended_early_ = false;
  bool too_long_ = false;
  char error_[CURL_ERROR_SIZE] = "";
};

}  // namespace skiff::http

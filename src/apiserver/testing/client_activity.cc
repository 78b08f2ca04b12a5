#include "apiserver/testing/client_activity.h"

#include <algorithm>
#include <utility>

namespace skiff::apiserver {

void ClientActivity::Restart(absl::Duration now) {
  ClientActivity fresh;
  fresh.startup_watches_ = std::move(startup_watches_);
  fresh.started_at_ = now;
  *this = std::move(fresh);
}

void ClientActivity::BeginRequest(absl::Duration now, bool background) {
  last_request_ = now;
  if (background) return;
  ++in_flight_;
  failed_at_.reset();
}

void ClientActivity::EndRequest(absl::Duration now) {
  --in_flight_;
  Touch(now);
}

void ClientActivity::OpenWatch(absl::Duration now, const std::string& resource) {
  watches_.insert(resource);
  if (resource == expired_resource_) expired_at_.reset();
  last_request_ = now;
  Touch(now);
}

void ClientActivity::ExpectWatch(absl::Duration now, std::string resource) {
  expired_at_ = now;
  expired_resource_ = std::move(resource);
}

// A program that waits for the Lease of its predecessor opens no watch, but keeps making requests.
bool ClientActivity::Starting(absl::Duration now, const ClientSettings& settings) const {
  if (!started_at_ || now >= *started_at_ + settings.start) return false;
  if (!last_request_) return true;
  const bool watching =
      startup_watches_ ? std::ranges::includes(watches_, *startup_watches_) : !watches_.empty();
  return !watching && now < *last_request_ + settings.retry;
}

std::string ClientActivity::Busy(absl::Duration now, const ClientSettings& settings) const {
  if (in_flight_ > 0) return "has a request in flight";
  if (Starting(now, settings)) return "is starting";
  if (failed_at_ && now < *failed_at_ + settings.retry) return "has not retried a failed write";
  if (expired_at_ && now < *expired_at_ + settings.retry) return "has not renewed an expired watch";
  return now < last_active_ + settings.quiet ? "keeps making requests or receiving events" : "";
}

void ClientActivity::MarkIdle() {
  if (started_at_ && last_request_ && !startup_watches_) startup_watches_ = watches_;
  started_at_.reset();
}

}  // namespace skiff::apiserver

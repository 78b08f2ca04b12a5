#include "node/csi/csi_calls.h"

#include <optional>

#include "absl/strings/str_cat.h"
#include "grpc/status.h"
#include "node/csi/csi.pb.h"

namespace skiff::node {
namespace {

constexpr absl::Duration kCsiCallTimeout = absl::Minutes(2);  // As a kubelet's.

}  // namespace

absl::StatusOr<api::ObjectPtr> CsiCalls::Await(std::function<void(Done)> begin) {
  const auto result = std::make_shared<std::optional<absl::StatusOr<api::ObjectPtr>>>();
  loop_->Post([self = shared_from_this(), result, begin = std::move(begin)] {
    if (self->cancelled_) return;
    begin([self, result](absl::StatusOr<api::ObjectPtr> outcome) {
      const MutexLock lock(&self->mutex_);
      result->emplace(std::move(outcome));
      self->changed_.NotifyAll();
    });
  });
  const MutexLock lock(&mutex_);
  changed_.Await(&mutex_, [&] { return cancelled_ || result->has_value(); });
  if (!result->has_value()) return absl::CancelledError("the node is stopping");
  return **result;
}

absl::StatusOr<api::ObjectPtr> CsiCalls::Get(const api::ResourceInfo& resource,
                                             const std::string& name_space,
                                             const std::string& name) {
  return Await(
      [&](Done done) { client_->Get(resource, name_space, name, loop_, std::move(done)); });
}

absl::StatusOr<api::ObjectPtr> CsiCalls::Commit(client::Write write) {
  return Await([&](Done done) {
    std::vector<client::Write> writes;
    writes.push_back(std::move(write));
    client_->Commit(client::By("kubelet", std::move(writes)), loop_,
                    [done = std::move(done)](const absl::StatusOr<client::WriteResult>& result) {
                      if (!result.ok()) return done(result.status());
                      done(result->objects[0]);
                    });
  });
}

absl::Status CsiCalls::CallDriver(const std::string& socket, const std::string& method,
                                  const google::protobuf::MessageLite& request) {
  const absl::Status status =
      Await([&](Done done) {
        grpc::UnixClient& driver = drivers_.try_emplace(socket, loop_, socket).first->second;
        driver.Call<csi::Empty>(
            "/csi.v1.Node/" + method, request, kCsiCallTimeout,
            [done = std::move(done)](const absl::StatusOr<csi::Empty>& response) {
              if (!response.ok()) return done(response.status());
              done(api::ObjectPtr());
            });
      }).status();
  if (status.ok()) return status;
  return absl::Status(status.code(), absl::StrCat(method, ": ", grpc::DescribeError(status)));
}

void CsiCalls::Cancel() {
  drivers_.clear();
  const MutexLock lock(&mutex_);
  cancelled_ = true;
  changed_.NotifyAll();
}

}  // namespace skiff::node

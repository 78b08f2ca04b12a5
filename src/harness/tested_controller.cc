#include "harness/tested_controller.h"

#include <type_traits>
#include <utility>

#include "absl/strings/str_cat.h"
#include "api/errors.h"
#include "apiserver/testing/test_hooks.h"
#include "apiserver/testing/test_watch.h"

namespace skiff::harness {
namespace {

using apiserver::RecordEntry;

absl::Status InjectedCrash() {
  return absl::UnavailableError("the controller has crashed, because a fault was injected");
}

template <typename T>
void ReplyLater(Executor* reply_on, client::Callback<T> done, absl::StatusOr<T> result) {
  reply_on->Post([done = std::move(done), result = std::move(result)]() mutable {
    std::move(done)(std::move(result));
  });
}

RecordEntry EntryOfWrite(const client::Write& write) {
  constexpr const char* kVerbs[] = {"create", "update", "delete"};
  return {.type = RecordEntry::Type::kWrite,
          .verb = absl::StrCat(kVerbs[static_cast<size_t>(write.verb)],
                               write.subresource.empty() ? "" : " ", write.subresource),
          .resource = write.resource->qualified(),
          .name_space = write.name_space,
          .name = write.name};
}

}  // namespace

bool TestedController::TakeCrash() {
  if (!tested_->state().crashed) return false;
  tested_->Restart();
  return true;
}

template <typename T>
client::Callback<T> TestedController::Begin(RecordEntry entry, Executor* reply_on,
                                            client::Callback<T> done) {
  const auto ticket = tested_->BeginRequest(entry);
  if (!ticket) {
    ReplyLater<T>(reply_on, std::move(done), InjectedCrash());
    return nullptr;
  }
  return [tested = tested_, ticket = *ticket, entry = std::move(entry),
          done = std::move(done)](absl::StatusOr<T> result) mutable {
    entry.code = !result.ok()             ? api::ToMetaStatus(result.status()).code()
                 : entry.verb == "create" ? 201
                                          : 200;
    if constexpr (std::is_same_v<T, client::WriteResult>) {
      if (result.ok() && !result->objects.empty() && result->objects.front() != nullptr) {
        entry.name = result->objects.front()->meta().name();
        entry.revision = result->objects.front()->revision();
      }
    }
    const auto reply = tested->EndRequest(ticket, std::move(entry));
    if (reply == apiserver::TestClient::Reply::kNone) result = InjectedCrash();
    if (reply == apiserver::TestClient::Reply::kTimeout) result = apiserver::LostReplyError();
    std::move(done)(std::move(result));
  };
}

void TestedController::Get(const api::ResourceInfo& resource, std::string name_space,
                           std::string name, Executor* reply_on,
                           client::Callback<api::ObjectPtr> done) {
  done = Begin<api::ObjectPtr>(
      {.verb = "get", .resource = resource.qualified(), .name_space = name_space, .name = name},
      reply_on, std::move(done));
  if (done == nullptr) return;
  if (auto stale = tested_->StaleState(resource.qualified(), /*from_cache=*/false)) {
    apiserver::Hooked old;
    old.snapshot = std::move(stale);
    auto found = server_->GetNow(resource, name_space, name, &old);
    if (!old.open()) return ReplyLater(reply_on, std::move(done), std::move(found));
  }
  inner_->Get(resource, std::move(name_space), std::move(name), reply_on, std::move(done));
}

void TestedController::List(const api::ResourceInfo& resource, client::ListOptions options,
                            Executor* reply_on, client::Callback<client::ListResult> done) {
  done = Begin<client::ListResult>(
      {.verb = "list", .resource = resource.qualified(), .name_space = options.name_space},
      reply_on, std::move(done));
  if (done == nullptr) return;
  if (auto stale = tested_->StaleState(resource.qualified(), /*from_cache=*/false)) {
    apiserver::Hooked old;
    old.snapshot = std::move(stale);
    auto found = server_->ListNow(resource, options, /*exact=*/false, &old);
    if (!old.open()) return ReplyLater(reply_on, std::move(done), std::move(found));
  }
  inner_->List(resource, std::move(options), reply_on, std::move(done));
}

std::unique_ptr<client::Watch> TestedController::StartWatch(const api::ResourceInfo& resource,
                                                            client::WatchOptions options,
                                                            Executor* reply_on,
                                                            client::WatchSink sink) {
  if (apiserver::IsBackgroundResource(resource.qualified())) {
    return inner_->StartWatch(resource, std::move(options), reply_on, std::move(sink));
  }
  return apiserver::StartTestWatch(tested_, server_, resource, {std::move(options)}, reply_on,
                                   std::move(sink));
}

// A controller's calls have one write each.
void TestedController::Commit(std::vector<client::Write> writes, Executor* reply_on,
                              client::Callback<client::WriteResult> done) {
  done = Begin<client::WriteResult>(EntryOfWrite(writes.front()), reply_on, std::move(done));
  if (done != nullptr) inner_->Commit(std::move(writes), reply_on, std::move(done));
}

}  // namespace skiff::harness

#include "docker/containers/container_routes.h"

#include <signal.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "docker/containers/container_replies.h"
#include "docker/http/errors.h"
#include "docker/images/image_lookup.h"
#include "runtime/signals.h"

namespace skiff::docker {
namespace {

absl::StatusOr<std::optional<int>> SignalOf(const Exchange& exchange) {
  const std::string text = exchange.Query("signal");
  const std::optional<int> signal = runtime::ParseSignal(text);
  if (text.empty() || signal) return signal;
  return absl::InvalidArgumentError(absl::StrCat("invalid signal: ", text));
}

absl::StatusOr<std::optional<absl::Duration>> TimeoutOf(const Exchange& exchange) {
  if (exchange.Query("t").empty()) return std::nullopt;
  SKIFF_ASSIGN_OR_RETURN(const int64_t seconds, exchange.QueryInt("t", 0));
  return seconds < 0 ? absl::InfiniteDuration() : absl::Seconds(seconds);
}

bool IsUp(const Container& container) {
  return container.running() || container.status == ContainerStatus::kRestarting;
}

// Whether the image is `ancestor`, or was built on it.
bool DescendsFrom(const runtime::Image& image, const runtime::Image& ancestor) {
  const std::vector<std::string>& base = ancestor.layer_dirs;
  return image.id == ancestor.id ||
         (!base.empty() && base.size() < image.layer_dirs.size() &&
          std::equal(base.begin(), base.end(), image.layer_dirs.begin()));
}

}  // namespace

void ContainerRoutes::AddRoutes(Router* router) {
  router->Add("POST", "/containers/create", this, &ContainerRoutes::Create);
  router->Add("GET", "/containers/json", this, &ContainerRoutes::List);
  router->Add("POST", "/containers/prune", this, &ContainerRoutes::Prune);
  const auto add = [&](const char* method, const char* suffix, auto member) {
    router->Add(method, absl::StrCat("/containers/{name}", suffix),
                [this, member](Exchange& exchange) -> absl::Status {
                  SKIFF_ASSIGN_OR_RETURN(const EntryPtr entry, table_.Find(exchange.name()));
                  return (this->*member)(exchange, entry);
                });
  };
  add("GET", "/json", &ContainerRoutes::Inspect);
  add("POST", "/start", &ContainerRoutes::StartContainer);
  add("POST", "/stop", &ContainerRoutes::StopContainer);
  add("POST", "/restart", &ContainerRoutes::Restart);
  add("POST", "/kill", &ContainerRoutes::Kill);
  add("POST", "/wait", &ContainerRoutes::Wait);
  add("POST", "/rename", &ContainerRoutes::Rename);
  add("POST", "/update", &ContainerRoutes::Update);
  router->Add("DELETE", "/containers/{name...}", this, &ContainerRoutes::Remove);
}

absl::Status ContainerRoutes::Start() {
  life_cycle_.Adopt();
  return absl::OkStatus();
}

absl::Status ContainerRoutes::Create(Exchange& exchange) {
  SKIFF_ASSIGN_OR_RETURN(const Json request, exchange.ReadJson());
  std::vector<std::string> warnings;
  SKIFF_ASSIGN_OR_RETURN(
      const ContainerPtr container,
      engine_->Create(request, exchange.Query("name"), exchange.Query("platform"), &warnings));
  return exchange.SendJson(JsonObject({{"Id", container->id}, {"Warnings", warnings}}), 201);
}

void ContainerRoutes::AddSizes(const Container& container, Json* reply) const {
  const int64_t written = engine_->WrittenBytes(container);
  const auto image = context_.store()->Find(container.image_id);
  reply->Member("SizeRw") = ToJson(written);
  reply->Member("SizeRootFs") =
      ToJson(std::max<int64_t>(written, 0) + (image.ok() ? image->size_bytes : 0));
}

absl::Status ContainerRoutes::Inspect(Exchange& exchange, const EntryPtr& entry) {
  const ContainerPtr container = table_.Snapshot(entry);
  Json reply = InspectReply(*container);
  for (ContainerHooks* hooks : engine_->hooks()) hooks->Inspect(*container, &reply);
  if (exchange.QueryBool("size")) AddSizes(*container, &reply);
  return exchange.SendJson(reply);
}

Json ContainerRoutes::Summarize(const Container& container, bool with_size) const {
  Json entry = ListEntry(container, Now());
  for (ContainerHooks* hooks : engine_->hooks()) hooks->Summarize(container, &entry);
  if (with_size) AddSizes(container, &entry);
  return entry;
}

bool ContainerRoutes::MatchesHooks(const Container& container, const Filters& filters) const {
  for (const char* key : {"network", "volume", "publish", "expose"}) {
    const auto matches = [&](const std::string& value) {
      return absl::c_any_of(engine_->hooks(), [&](ContainerHooks* hooks) {
        return hooks->Matches(container, key, value).value_or(false);
      });
    };
    if (!filters.MatchAny(key, matches)) return false;
  }
  return true;
}

absl::StatusOr<std::vector<ContainerPtr>> ContainerRoutes::Select(const Filters& filters) {
  SKIFF_RETURN_IF_ERROR(CheckListFilters(filters));
  absl::Time before = absl::InfiniteFuture();
  absl::Time since = absl::InfinitePast();
  for (const auto& [key, bound] : {std::pair("before", &before), std::pair("since", &since)}) {
    for (const std::string& name : filters.Values(key)) {
      SKIFF_ASSIGN_OR_RETURN(const ContainerPtr other, engine_->Find(name));
      *bound = other->created;
    }
  }
  SKIFF_ASSIGN_OR_RETURN(const std::optional<bool> is_task, filters.Bool("is-task"));
  std::vector<ContainerPtr> out = engine_->List();
  std::erase_if(out, [&](const ContainerPtr& container) {
    const auto has_ancestor = [&](const std::string& name) {
      const auto ancestor = FindImage(*context_.store(), name);
      const auto image = context_.store()->Find(container->image_id);
      return ancestor.ok() && image.ok() && DescendsFrom(*image, *ancestor);
    };
    return is_task.value_or(false) || container->created >= before || container->created <= since ||
           !MatchesListFilters(*container, filters) || !MatchesHooks(*container, filters) ||
           !filters.MatchAny("ancestor", has_ancestor);
  });
  return out;
}

absl::Status ContainerRoutes::List(Exchange& exchange) {
  SKIFF_ASSIGN_OR_RETURN(
      const Filters filters,
      exchange.QueryFilters({"ancestor", "before", "exited", "expose", "health", "id", "is-task",
                             "label", "name", "network", "publish", "since", "status", "volume"}));
  for (const char* old : {"before", "since"}) {
    if (!exchange.Query(old).empty()) return Unsupported(old, "use the filter of that name");
  }
  SKIFF_ASSIGN_OR_RETURN(const int64_t limit, exchange.QueryInt("limit", 0));
  const bool all = exchange.QueryBool("all") || limit > 0 || filters.Has("status");
  SKIFF_ASSIGN_OR_RETURN(const std::vector<ContainerPtr> containers, Select(filters));
  std::vector<Json> entries;
  for (const ContainerPtr& container : containers) {
    if (limit > 0 && static_cast<int64_t>(entries.size()) == limit) break;
    if (all || IsUp(*container))
      entries.push_back(Summarize(*container, exchange.QueryBool("size")));
  }
  return exchange.SendJson(ToJson(std::move(entries)));
}

absl::Status ContainerRoutes::AddDiskUsage(Json* reply) {
  std::vector<Json> entries;
  for (const ContainerPtr& container : engine_->List()) {
    entries.push_back(Summarize(*container, /*with_size=*/true));
  }
  reply->Member("Containers") = ToJson(std::move(entries));
  return absl::OkStatus();
}

absl::Status ContainerRoutes::Prune(Exchange& exchange) {
  SKIFF_ASSIGN_OR_RETURN(const Filters filters,
                         exchange.QueryFilters({"label", "label!", "until"}));
  SKIFF_ASSIGN_OR_RETURN(const absl::Time until, filters.Until(Now()));
  std::vector<std::string> deleted;
  int64_t bytes = 0;
  for (const EntryPtr& entry : table_.Entries()) {
    const ContainerPtr container = table_.Snapshot(entry);
    if (exchange.closed()) break;
    if (IsUp(*container) || container->created > until || !filters.MatchLabels(container->labels)) {
      continue;
    }
    const int64_t written = engine_->WrittenBytes(*container);
    const absl::Status removed =
        life_cycle_.Remove(entry, /*force=*/false, /*remove_volumes=*/false);
    if (absl::IsFailedPrecondition(removed)) continue;  // It has been started since.
    SKIFF_RETURN_IF_ERROR(removed);
    deleted.push_back(container->id);
    bytes += std::max<int64_t>(written, 0);
  }
  context_.events->Publish({"container", "prune", "", {{"reclaimed", absl::StrCat(bytes)}}});
  return exchange.SendJson(
      JsonObject({{"ContainersDeleted", deleted.empty() ? Json() : ToJson(deleted)},
                  {"SpaceReclaimed", bytes}}));
}

absl::Status ContainerRoutes::StartContainer(Exchange& exchange, const EntryPtr& entry) {
  if (!exchange.Query("checkpoint").empty()) return Unsupported("checkpoint");
  SKIFF_ASSIGN_OR_RETURN(const Json body, exchange.ReadJson());
  SKIFF_RETURN_IF_ERROR(Settings(body).Finish());
  SKIFF_ASSIGN_OR_RETURN(const bool started,
                         life_cycle_.StartContainer(entry, [&] { return exchange.closed(); }));
  return exchange.Send(started ? 204 : 304);
}

absl::Status ContainerRoutes::StopContainer(Exchange& exchange, const EntryPtr& entry) {
  SKIFF_ASSIGN_OR_RETURN(const auto signal, SignalOf(exchange));
  SKIFF_ASSIGN_OR_RETURN(const auto timeout, TimeoutOf(exchange));
  SKIFF_ASSIGN_OR_RETURN(const bool stopped, life_cycle_.StopContainer(entry, signal, timeout));
  return exchange.Send(stopped ? 204 : 304);
}

absl::Status ContainerRoutes::Restart(Exchange& exchange, const EntryPtr& entry) {
  SKIFF_ASSIGN_OR_RETURN(const auto signal, SignalOf(exchange));
  SKIFF_ASSIGN_OR_RETURN(const auto timeout, TimeoutOf(exchange));
  SKIFF_RETURN_IF_ERROR(life_cycle_.Restart(entry, signal, timeout));
  return exchange.Send(204);
}

absl::Status ContainerRoutes::Kill(Exchange& exchange, const EntryPtr& entry) {
  SKIFF_ASSIGN_OR_RETURN(const auto signal, SignalOf(exchange));
  SKIFF_RETURN_IF_ERROR(life_cycle_.Kill(entry, signal.value_or(SIGKILL)));
  return exchange.Send(204);
}

absl::Status ContainerRoutes::Wait(Exchange& exchange, const EntryPtr& entry) {
  std::string condition = exchange.Query("condition");
  if (condition.empty()) condition = "not-running";
  if (condition != "not-running" && condition != "next-exit" && condition != "removed") {
    return absl::InvalidArgumentError(absl::StrCat("invalid condition: \"", condition, "\""));
  }
  const ContainerPtr first = table_.Snapshot(entry);
  // Clients start the container once they have the headers, so `first` is older than that.
  SKIFF_RETURN_IF_ERROR(exchange.StartStream(kJsonType));
  const auto is_met = [&](const Container& container) {
    if (condition == "removed") return false;
    return container.runs_ended > first->runs_ended ||
           (condition == "not-running" && !IsUp(container));
  };
  const absl::StatusOr<ContainerPtr> last = table_.Await(entry, is_met, absl::InfiniteDuration(),
                                                         [&exchange] { return exchange.closed(); });
  if (!last.ok()) {
    const Json error = JsonObject({{"Message", last.status().message()}});
    return exchange.WriteJson(JsonObject({{"StatusCode", -1}, {"Error", error}}));
  }
  if (!(*last)->auto_remove) life_cycle_.Settle(entry);
  return exchange.WriteJson(JsonObject({{"StatusCode", (*last)->exit_code}}));
}

absl::Status ContainerRoutes::Rename(Exchange& exchange, const EntryPtr& entry) {
  SKIFF_RETURN_IF_ERROR(engine_->Rename(entry, exchange.Query("name")));
  return exchange.Send(204);
}

absl::Status ContainerRoutes::Update(Exchange& exchange, const EntryPtr& entry) {
  SKIFF_ASSIGN_OR_RETURN(const Json request, exchange.ReadJson());
  std::vector<std::string> warnings;
  SKIFF_RETURN_IF_ERROR(engine_->UpdateSettings(entry, request, &warnings));
  return exchange.SendJson(JsonObject({{"Warnings", warnings}}));
}

absl::Status ContainerRoutes::Remove(Exchange& exchange) {
  if (exchange.QueryBool("link"))
    return Unsupported("link", "a link lasts as long as its container");
  SKIFF_ASSIGN_OR_RETURN(const EntryPtr entry, table_.Find(exchange.name()));
  SKIFF_RETURN_IF_ERROR(
      life_cycle_.Remove(entry, exchange.QueryBool("force"), exchange.QueryBool("v")));
  return exchange.Send(204);
}

}  // namespace skiff::docker

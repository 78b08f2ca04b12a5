#include "apiserver/http/health.h"

#include <algorithm>
#include <functional>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "api/json_value.h"
#include "apiserver/http/answer.h"

namespace skiff::apiserver::http {
namespace {

constexpr absl::string_view kProbes[] = {"livez", "readyz", "healthz"};
constexpr absl::string_view kStore = "etcd";  // So probes call it that leave it out.
constexpr absl::string_view kChecks[] = {"ping", kStore};
constexpr absl::Duration kPatience = absl::Seconds(2);  // Whoever probes has little more.

// "readyz" and "etcd" of "/readyz/etcd".
std::pair<absl::string_view, absl::string_view> HealthPathParts(absl::string_view path) {
  return absl::StrSplit(absl::StripPrefix(path, "/"), absl::MaxSplits('/', 1));
}

std::set<absl::string_view> Excluded(const Request& request) {
  std::set<absl::string_view> out;
  for (const auto& [name, value] : request.query) {
    if (name == "exclude") out.insert(value);
  }
  return out;
}

// Why the store fails is told only to those who ask for that check by name.
void SendAll(Exchange& exchange, absl::string_view probe, const absl::Status& store) {
  std::set<absl::string_view> excluded = Excluded(exchange.request());
  std::string text;
  for (const absl::string_view check : kChecks) {
    const bool fails = check == kStore && !store.ok();
    absl::StrAppend(&text, fails ? "[-]" : "[+]", check,
                    excluded.erase(check) > 0 ? " excluded: ok\n"
                    : fails                   ? " failed: reason withheld\n"
                                              : " ok\n");
  }
  if (!excluded.empty()) {
    const auto quoted = [](std::string* out, absl::string_view name) {
      *out += api::JsonString(name);
    };
    absl::StrAppend(&text, "warn: some health checks cannot be excluded: no matches for ",
                    absl::StrJoin(excluded, ",", quoted), "\n");
  }
  if (!store.ok()) return SendText(exchange, 500, absl::StrCat(text, probe, " check failed\n"));
  if (!exchange.request().HasQuery("verbose")) return SendText(exchange, 200, "ok");
  SendText(exchange, 200, absl::StrCat(text, probe, " check passed\n"));
}

// Whether it answers, and in time.
void AskStore(Server* server, Executor* loop, std::function<void(const absl::Status&)> answer) {
  const auto once = [answer = std::move(answer),
                     answered = std::make_shared<bool>()](const absl::Status& store) {
    if (!std::exchange(*answered, true)) answer(store);
  };
  const Executor::TimerId timer = loop->PostAfter(kPatience, [once] {
    once(absl::DeadlineExceededError("the store does not answer in time"));
  });
  server->Fresh(loop, [once, loop, timer](const absl::Status& store) {
    loop->Cancel(timer);
    once(store);
  });
}

}  // namespace

bool IsHealth(absl::string_view path) {
  const auto [probe, check] = HealthPathParts(path);
  return std::find(std::begin(kProbes), std::end(kProbes), probe) != std::end(kProbes) &&
         (check.empty() ||
          std::find(std::begin(kChecks), std::end(kChecks), check) != std::end(kChecks));
}

void SendHealth(const std::shared_ptr<Exchange>& exchange, Server* server, Executor* loop) {
  const auto answer = [exchange](const absl::Status& store) {
    const auto [probe, check] = HealthPathParts(exchange->request().path);
    if (check.empty()) return SendAll(*exchange, probe, store);
    if (store.ok()) return SendText(*exchange, 200, "ok");
    SendText(*exchange, 500, absl::StrCat("internal server error: ", store.message(), "\n"));
  };
  const absl::string_view check = HealthPathParts(exchange->request().path).second;
  const bool asks_store =
      check.empty() ? !Excluded(exchange->request()).contains(kStore) : check == kStore;
  if (!asks_store) return answer(absl::OkStatus());
  AskStore(server, loop, answer);
}

void SendHealthMetrics(const std::shared_ptr<Exchange>& exchange, Server* server, Executor* loop) {
  AskStore(server, loop, [exchange](const absl::Status& store) {
    std::string text =
        "# HELP kubernetes_healthcheck Whether a health check passes: 1, or 0.\n"
        "# TYPE kubernetes_healthcheck gauge\n";
    for (const absl::string_view check : kChecks) {
      for (const absl::string_view probe : kProbes) {
        absl::StrAppend(&text, "kubernetes_healthcheck{name=\"", check, "\",type=\"", probe, "\"} ",
                        check == kStore && !store.ok() ? 0 : 1, "\n");
      }
    }
    exchange->Send(Response::Text(200, std::move(text), "text/plain; version=0.0.4"));
  });
}

}  // namespace skiff::apiserver::http

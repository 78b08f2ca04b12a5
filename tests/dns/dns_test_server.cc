// Runs ClusterDns over an in-memory API server, on sockets that the test has bound.
//
//   dns_test_server UDP_FD TCP_FD RESOLV_CONF [UPSTREAM...]
//
// Each input line is "create JSON", "update JSON" or "delete JSON". The program prints the status
// of each write, and exits at the end of its input.
#include <future>
#include <iostream>
#include <string>

#include "absl/strings/str_split.h"
#include "api/codec.h"
#include "apiserver/rest/server.h"
#include "base/metrics.h"
#include "base/run_on_loop.h"
#include "base/status.h"
#include "network/dns/cluster_dns.h"

namespace skiff {
namespace {

absl::Status RunCommand(const std::string& line, apiserver::Server* server, Executor* loop) {
  const std::pair<std::string, std::string> words = absl::StrSplit(line, absl::MaxSplits(' ', 1));
  SKIFF_ASSIGN_OR_RETURN(api::MessagePtr object, api::DecodeAnyJson(words.second));
  std::vector<client::Write> writes;
  writes.push_back(words.first == "create" ? client::Write::Create(std::move(object))
                                           : client::Write::Update(std::move(object)));
  if (words.first == "delete") {
    writes[0].verb = client::Write::Verb::kDelete;
    writes[0].object = nullptr;
  }
  std::promise<absl::Status> result;
  server->Commit(std::move(writes), loop,
                 [&](const auto& written) { result.set_value(written.status()); });
  return result.get_future().get();
}

absl::Status RunServer(const std::vector<std::string>& arguments) {
  if (arguments.size() < 3) return absl::InvalidArgumentError("too few arguments");
  Metrics metrics;
  UvExecutor loop("dns-test");
  ThreadPool pool(1);
  SKIFF_ASSIGN_OR_RETURN(auto store, store::Store::Open({}, &loop, &pool, Logger(), &metrics));
  apiserver::Server server(store.get(), &loop.clock(), Rng::FromSystem());
  std::promise<absl::Status> bootstrapped;
  server.Bootstrap(&loop, [&](const auto& made) { bootstrapped.set_value(made.status()); });
  absl::Status status = bootstrapped.get_future().get();
  network::dns::ClusterDns dns(
      {.resolv_conf = arguments[2], .upstreams = {arguments.begin() + 3, arguments.end()}}, &server,
      &loop, Logger(StderrSink(LogLevel::kWarning), "dns"));
  RunOnLoop(&loop, [&] {
    status.Update(dns.Serve(UniqueFd(std::stoi(arguments[0])), UniqueFd(std::stoi(arguments[1]))));
  });
  for (std::string line; status.ok() && std::getline(std::cin, line);) {
    std::cout << RunCommand(line, &server, &loop) << "\n" << std::flush;
  }
  RunOnLoop(&loop, [&] { dns.Stop(); });
  store->Close();
  loop.Stop();
  return status;
}

}  // namespace
}  // namespace skiff

int main(int argc, char** argv) {
  const absl::Status status = skiff::RunServer({argv + 1, argv + argc});
  if (!status.ok()) std::cerr << status << "\n";
  return status.ok() ? 0 : 1;
}

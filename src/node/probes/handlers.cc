#include "node/probes/handlers.h"

#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <sys/socket.h>

#include <algorithm>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "api/kubernetes_version.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "base/user_namespace.h"
#include "node/containers/pod_env.h"
#include "node/pods/pod_addresses.h"
#include "node/probes/dial.h"
#include "node/probes/grpc_health.h"
#include "node/probes/http_get.h"
#include "runtime/signals.h"

namespace skiff::node {
namespace {

using IntOrString = ::k8s::io::apimachinery::pkg::util::intstr::IntOrString;

int PortOf(const IntOrString& port, const corev1::Container& container) {
  if (port.type() == 0) return port.int_val();
  for (const corev1::ContainerPort& known : container.ports()) {
    if (known.name() == port.str_val()) return known.container_port();
  }
  int number = 0;
  return absl::SimpleAtoi(port.str_val(), &number) ? number : 0;
}

absl::StatusOr<HttpAnswer> Get(const corev1::HTTPGetAction& action, const HandlerTarget& target,
                               absl::string_view agent, absl::Duration timeout) {
  HttpPlace place;
  place.tls = action.scheme() == "HTTPS";
  place.host = action.host().empty() ? target.pod_ip : action.host();
  place.port = PortOf(action.port(), target.container);
  place.path = absl::StrCat(absl::StartsWith(action.path(), "/") ? "" : "/", action.path());
  HttpHeaders headers;
  for (const corev1::HTTPHeader& header : action.http_headers()) {
    headers.emplace_back(header.name(), header.value());
  }
  return HttpGet(std::move(place), std::move(headers), agent, Deadline(target.clock, timeout));
}

absl::StatusOr<std::string> ProbeHttp(const corev1::HTTPGetAction& action,
                                      const HandlerTarget& target, absl::Duration timeout) {
  SKIFF_ASSIGN_OR_RETURN(const HttpAnswer answer,
                         Get(action, target, api::kProbeUserAgent, timeout));
  if (answer.status < 200 || answer.status >= 400) {
    return absl::UnavailableError(
        absl::StrCat("HTTP probe failed with statuscode: ", answer.status));
  }
  if (answer.status < 300) return "";
  return absl::StrCat("Probe terminated redirects, Response body: ", answer.body);
}

absl::Status ProbePort(const corev1::TCPSocketAction& action, const HandlerTarget& target,
                       absl::Duration timeout) {
  return Dial(action.host().empty() ? target.pod_ip : action.host(),
              PortOf(action.port(), target.container), Deadline(target.clock, timeout))
      .status();
}

absl::Status GrpcCheck(const corev1::GRPCAction& action, const HandlerTarget& target,
                       absl::Duration timeout) {
  const Deadline deadline(target.clock, timeout);
  SKIFF_ASSIGN_OR_RETURN(const UniqueFd fd, Dial(target.pod_ip, action.port(), deadline));
  HealthCall call(AddressWithPort(target.pod_ip, action.port()), action.service());
  char buffer[1024];
  while (!call.done()) {
    SKIFF_RETURN_IF_ERROR(Send(fd.get(), call.TakeBytes(), deadline));
    if (!deadline.Await(fd.get(), POLLIN)) {
      return absl::DeadlineExceededError(absl::StrCat(
          "timeout: health rpc did not complete within ", absl::FormatDuration(timeout)));
    }
    const ssize_t n = recv(fd.get(), buffer, sizeof buffer, 0);
    if (n <= 0) break;
    call.Feed(absl::string_view(buffer, static_cast<size_t>(n)));
  }
  return call.Verdict();
}

absl::Status ExecIn(const std::vector<std::string>& argv, const HandlerTarget& target,
                    absl::Duration timeout) {
  const auto result = target.runtime->Exec(target.pod_uid, target.container.name(), argv, timeout);
  if (!result.ok()) {
    return absl::IsDeadlineExceeded(result.status())
               ? result.status()
               : absl::FailedPreconditionError(result.status().message());
  }
  if (result->exit_code == 0) return absl::OkStatus();
  return absl::UnavailableError(absl::StripAsciiWhitespace(result->output).empty()
                                    ? absl::StrCat("command exited with ", result->exit_code)
                                    : result->output);
}

// $(NAME) in it sees the variables that the container says itself.
std::vector<std::string> CommandOf(const corev1::ExecAction& action,
                                   const corev1::Container& container) {
  Variables own;
  for (const corev1::EnvVar& variable : container.env()) {
    if (!variable.has_value_from()) own.emplace_back(variable.name(), variable.value());
  }
  std::vector<std::string> out;
  for (const std::string& word : action.command()) out.push_back(Expand(word, own));
  return out;
}

// Returns the result of a handler of a simulated container, or nothing if the handler must run:
// the container is real, the handler is a command, or its `host` names a server outside the pod.
std::optional<absl::Status> SimulatedResult(const HandlerTarget& target, bool is_request,
                                            const std::string& host) {
  auto result =
      target.runtime->SimulateHandler(target.pod_uid, target.container.name(), target.handler);
  if (!result || !result->ok()) return result;
  return is_request && (host.empty() || target.host_network) ? result : std::nullopt;
}

// Requests start inside a pod that the host has no route to: one without a network, and any pod of
// an ordinary user.
bool MustEnterPod(const HandlerTarget& target) {
  return target.no_network || (target.shim_pid > 0 && Rootless() && !InUserNamespace());
}

absl::Status FromInsidePod(HandlerTarget target,
                           absl::FunctionRef<absl::Status(const HandlerTarget&)> request) {
  const std::string path = absl::StrCat("/proc/", std::exchange(target.shim_pid, 0), "/ns/net");
  const UniqueFd network(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!network.valid()) return ErrnoStatus(errno, "enter the pod's network");
  target.no_network = false;
  if (Rootless()) return RunInOwnedNetwork(network.get(), [&] { return request(target); });
  const UniqueFd own(open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC));
  if (!own.valid() || setns(network.get(), CLONE_NEWNET) != 0) {
    return ErrnoStatus(errno, "enter the pod's network");
  }
  const absl::Cleanup leave = [&own] { SKIFF_CHECK(setns(own.get(), CLONE_NEWNET) == 0); };
  return request(target);
}

}  // namespace

absl::StatusOr<std::string> RunProbe(const corev1::Probe& probe, const HandlerTarget& target) {
  const absl::Duration timeout = absl::Seconds(std::max(probe.timeout_seconds(), 1));
  const corev1::ProbeHandler& handler = probe.handler();
  const std::string& host =
      handler.has_http_get() ? handler.http_get().host() : handler.tcp_socket().host();
  if (const auto simulated = SimulatedResult(target, !handler.has_exec(), host)) {
    SKIFF_RETURN_IF_ERROR(*simulated);
    return "";
  }
  if (!handler.has_exec() && MustEnterPod(target)) {
    absl::StatusOr<std::string> result;
    SKIFF_RETURN_IF_ERROR(FromInsidePod(target, [&](const HandlerTarget& inside) {
      return (result = RunProbe(probe, inside)).status();
    }));
    return result;
  }
  if (handler.has_http_get()) return ProbeHttp(handler.http_get(), target, timeout);
  SKIFF_RETURN_IF_ERROR(handler.has_tcp_socket() ? ProbePort(handler.tcp_socket(), target, timeout)
                        : handler.has_grpc()
                            ? GrpcCheck(handler.grpc(), target, timeout)
                            : ExecIn(CommandOf(handler.exec(), target.container), target, timeout));
  return "";
}

absl::Status RunHook(const corev1::LifecycleHandler& hook, const HandlerTarget& target,
                     absl::Duration timeout) {
  if (auto simulated = SimulatedResult(target, hook.has_http_get(), hook.http_get().host())) {
    return *std::move(simulated);
  }
  if (hook.has_exec()) {
    return ExecIn({hook.exec().command().begin(), hook.exec().command().end()}, target, timeout);
  }
  if (hook.has_http_get() && MustEnterPod(target)) {
    return FromInsidePod(
        target, [&](const HandlerTarget& inside) { return RunHook(hook, inside, timeout); });
  }
  if (hook.has_http_get()) {
    // Whatever it answers: the hook was told.
    return Get(hook.http_get(), target, api::kLifecycleUserAgent, timeout).status();
  }
  if (hook.has_tcp_socket()) {
    return absl::UnimplementedError(
        "tcpSocket is no lifecycle handler any more: use exec, httpGet or sleep");
  }
  return absl::OkStatus();
}

absl::Duration SleepOf(const corev1::LifecycleHandler& hook) {
  return hook.has_sleep() ? absl::Seconds(hook.sleep().seconds()) : absl::ZeroDuration();
}

absl::Status SendStopSignal(runtime::Runtime* runtime, const std::string& pod_uid,
                            const std::string& container, const std::string& stop_signal) {
  std::optional<int> number = runtime::ParseSignal(stop_signal);
  if (!number) number = runtime->ImageStopSignal(pod_uid, container);
  return runtime->SignalContainer(pod_uid, container, number.value_or(SIGTERM));
}

}  // namespace skiff::node

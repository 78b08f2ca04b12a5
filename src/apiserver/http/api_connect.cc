// ApiHandler's answers that leave HTTP behind: exec, attach and port-forward.
#include <optional>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "api/containers.h"
#include "api/errors.h"
#include "apiserver/http/answer.h"
#include "apiserver/http/api_handler.h"
#include "apiserver/http/pod_host.h"
#include "apiserver/http/port_channels.h"
#include "apiserver/http/port_streams.h"
#include "apiserver/http/process_channels.h"
#include "apiserver/http/process_streams.h"
#include "base/status.h"
#include "http/websocket_tunnel.h"

namespace skiff::apiserver::http {
namespace {

absl::StatusOr<ProcessRequest> ReadProcessRequest(const Request& request, bool attach) {
  ProcessRequest out;
  for (const auto& [key, value] : request.query) {
    if (key == "command" && !attach) out.command.push_back(value);
  }
  out.stdin = request.Flag("stdin");
  out.stdout = request.Flag("stdout");
  out.tty = request.Flag("tty");
  out.stderr = request.Flag("stderr") && !out.tty;
  if (!attach && out.command.empty()) {
    return api::BadRequest("you must specify at least one command for the container");
  }
  if (!out.stdin && !out.stdout && !out.stderr) {
    return api::BadRequest("you must specify at least 1 of stdin, stdout, stderr");
  }
  return out;
}

bool HasNotBegunOrHasEnded(const corev1::Pod& pod, const std::string& container) {
  const corev1::ContainerStatus* said = api::FindContainerStatus(pod, container);
  return said != nullptr && !said->state().has_running();
}

std::optional<corev1::Container> FindContainer(const corev1::PodSpec& spec,
                                               const std::string& name) {
  for (const auto* list : {&spec.containers(), &spec.init_containers()}) {
    for (const corev1::Container& container : *list) {
      if (container.name() == name) return container;
    }
  }
  for (const corev1::EphemeralContainer& added : spec.ephemeral_containers()) {
    if (added.ephemeral_container_common().name() == name) return api::AsContainer(added);
  }
  return std::nullopt;
}

// What is asked of the process, as admission sees it: PodExecOptions, PodAttachOptions.
template <typename T>
T ReadOptions(const Request& request) {
  T out;
  if (request.Flag("stdin")) out.set_stdin(true);
  if (request.Flag("stdout")) out.set_stdout(true);
  if (request.Flag("stderr")) out.set_stderr(true);
  if (request.Flag("tty")) out.set_tty(true);
  if (request.HasQuery("container")) out.set_container(std::string(request.Query("container")));
  return out;
}

api::MessagePtr OptionsOf(const Request& request, const std::string& subresource) {
  if (subresource == "portforward") {
    auto options = std::make_unique<corev1::PodPortForwardOptions>();
    for (const auto& [key, value] : request.query) {
      int32_t port = 0;
      if (key == "ports" && absl::SimpleAtoi(value, &port)) options->add_ports(port);
    }
    return options;
  }
  if (subresource == "attach") {
    return std::make_unique<corev1::PodAttachOptions>(
        ReadOptions<corev1::PodAttachOptions>(request));
  }
  auto options =
      std::make_unique<corev1::PodExecOptions>(ReadOptions<corev1::PodExecOptions>(request));
  for (const auto& [key, value] : request.query) {
    if (key == "command") options->add_command(value);
  }
  return options;
}

}  // namespace

bool ApiHandler::IsConnect(absl::string_view subresource) {
  return subresource == "exec" || subresource == "attach" || subresource == "portforward";
}

void ApiHandler::Connect(const ExchangePtr& exchange, const Target& target) {
  const Request& request = exchange->request();
  // WebSocket clients can only GET, which must not let those in who may only look.
  RequestInfo info = InfoOf(request);
  info.verb = "create";
  const absl::Status permitted = access_->Permit(AttributesOf(*target.user, info, request.path));
  if (!permitted.ok()) return SendError(*exchange, permitted);
  const auto found = server_->GetNow(*target.resource, target.name_space, target.name);
  if (!found.ok()) return SendError(*exchange, found.status());
  ConnectRequest asked{*found, target.subresource, OptionsOf(request, target.subresource),
                       target.user};
  server_->AdmitConnect(
      std::move(asked), loop_,
      [this, alive = alive_, exchange, target, object = *found](const absl::Status& admitted) {
        if (!*alive) return;
        const absl::Status served =
            admitted.ok() ? ServeStream(exchange, target, object->As<corev1::Pod>()) : admitted;
        if (!served.ok()) SendError(*exchange, served);
      });
}

// This and the next two: if not OK, nothing was answered yet.
absl::Status ApiHandler::ServeStream(const ExchangePtr& exchange, const Target& target,
                                     const corev1::Pod& pod) {
  const Request& request = exchange->request();
  if (!WebSocket::IsAsked(request) && !Spdy::IsAsked(request)) {
    return api::BadRequest("Upgrade request required");
  }
  return target.subresource == "portforward" ? ServePorts(exchange, target, pod)
                                             : ServeProcess(exchange, target, pod);
}

absl::Status ApiHandler::ServeProcess(const ExchangePtr& exchange, const Target& target,
                                      const corev1::Pod& pod) {
  const Request& request = exchange->request();
  ProcessPlace place;
  SKIFF_ASSIGN_OR_RETURN(place.container, ContainerOf(pod, request.Query("container")));
  SKIFF_ASSIGN_OR_RETURN(place.node, HostOf(pod, nodes_));
  SKIFF_ASSIGN_OR_RETURN(place.request,
                         ReadProcessRequest(request, target.subresource == "attach"));
  place.pod_namespace = target.name_space;
  place.pod = target.name;
  const auto container = FindContainer(pod.spec(), place.container);
  place.request.ends_with_input = target.subresource == "attach" && place.request.stdin &&
                                  container.has_value() &&
                                  (container->tty() || !container->stdin_once());
  // Since version 5 a client looks for that where the process would say how it went.
  const bool hears_later =
      absl::StrContains(request.Header("sec-websocket-protocol"), "v5.channel.k8s.io");
  if (!hears_later && HasNotBegunOrHasEnded(pod, place.container)) {
    return api::InternalError(absl::StrCat("container not found (\"", place.container, "\")"));
  }
  if (Spdy::IsAsked(request)) {
    ServeProcessStreams(*exchange, loop_, std::move(place));
  } else {
    ServeProcessChannels(*exchange, loop_, std::move(place));
  }
  return absl::OkStatus();
}

absl::Status ApiHandler::ServePorts(const ExchangePtr& exchange, const Target& target,
                                    const corev1::Pod& pod) {
  const Request& request = exchange->request();
  PortPlace place;
  SKIFF_ASSIGN_OR_RETURN(place.node, HostOf(pod, nodes_));
  place.pod_namespace = target.name_space;
  place.pod = target.name;
  place.pod_uid = pod.metadata().uid();
  if (Spdy::IsAsked(request)) {
    auto spdy = Spdy::Accept(*exchange, kPortStreamProtocols);
    if (spdy != nullptr) ServePortStreams(std::move(spdy), loop_, std::move(place));
  } else if (request.HeaderHas("sec-websocket-protocol", kPortTunnelProtocols[0])) {
    auto socket = WebSocket::Accept(*exchange, kPortTunnelProtocols);
    if (socket == nullptr) return absl::OkStatus();
    auto tunnel = std::make_shared<WebSocketTunnel>(std::move(socket));
    ServePortStreams(std::make_shared<Spdy>(std::move(tunnel)), loop_, std::move(place));
  } else {
    SKIFF_ASSIGN_OR_RETURN(const std::vector<uint16_t> ports, PortsOf(request));
    auto socket = WebSocket::Accept(*exchange, kPortChannelProtocols);
    if (socket != nullptr) ServePortChannels(std::move(socket), loop_, std::move(place), ports);
  }
  return absl::OkStatus();
}

}  // namespace skiff::apiserver::http

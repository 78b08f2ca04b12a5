#include "node/probes/listening_ports.h"

#include <cstdio>
#include <fstream>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "api/service_sleep.h"
#include "api/storage.h"

namespace skiff::node {
namespace {

constexpr absl::Duration kFurtherPortsPatience = absl::Seconds(1);
constexpr absl::Duration kFirstPortPatience = absl::Minutes(1);

struct WakePorts {
  std::set<uint32_t> tcp;
  std::set<uint32_t> udp;
  size_t size() const { return tcp.size() + udp.size(); }
};

WakePorts WakePortsOf(const corev1::Pod& pod) {
  WakePorts out;
  const std::string list = api::AnnotationValue(pod.metadata(), api::kWakePortsAnnotation);
  for (const absl::string_view entry : absl::StrSplit(list, ',', absl::SkipEmpty())) {
    const std::pair<std::string, std::string> parts = absl::StrSplit(entry, '/');
    std::set<uint32_t>& ports = parts.second == "UDP" ? out.udp : out.tcp;
    if (uint32_t number = 0; absl::SimpleAtoi(parts.first, &number)) ports.insert(number);
    for (const auto* containers : {&pod.spec().init_containers(), &pod.spec().containers()}) {
      for (const corev1::Container& container : *containers) {
        for (const corev1::ContainerPort& port : container.ports()) {
          if (port.name() == parts.first) ports.insert(port.container_port());
        }
      }
    }
  }
  return out;
}

// Removes the ports that have a socket in that state (proc_net_tcp(5)).
void RemoveBoundPorts(int64_t pid, const char* table, unsigned state, std::set<uint32_t>* ports) {
  // Most servers that listen on IPv6 do so for both families.
  for (const char* suffix : {"", "6"}) {
    if (ports->empty()) return;
    std::ifstream file(absl::StrCat("/proc/", pid, "/net/", table, suffix));
    for (std::string line; !ports->empty() && std::getline(file, line);) {
      unsigned port = 0;
      unsigned found = 0;
      if (std::sscanf(line.c_str(), "%*u: %*[0-9A-F]:%x %*s %x", &port, &found) == 2 &&
          found == state) {
        ports->erase(port);
      }
    }
  }
}

}  // namespace

bool WakesOnConnection(const corev1::Pod& pod) {
  const auto& annotations = pod.metadata().annotations();
  return !annotations.empty() && annotations.contains(api::kWakePortsAnnotation);
}

const corev1::Container* ContainerOfListeningCheck(const corev1::Pod& pod) {
  if (!WakesOnConnection(pod)) return nullptr;
  for (const corev1::Container& container : pod.spec().containers()) {
    if (!container.has_readiness_probe()) return &container;
  }
  return nullptr;
}

std::function<absl::Status()> MakeListeningCheck(const corev1::Pod& pod, int64_t pid,
                                                 absl::Time started_at, const Clock* clock) {
  return [wanted = WakePortsOf(pod), pid, started_at, clock,
          first = std::make_shared<std::optional<absl::Duration>>()] {
    constexpr unsigned kListening = 0x0A;
    constexpr unsigned kUnconnected = 0x07;
    WakePorts missing = wanted;
    RemoveBoundPorts(pid, "tcp", kListening, &missing.tcp);
    RemoveBoundPorts(pid, "udp", kUnconnected, &missing.udp);
    if (!*first && missing.size() < wanted.size()) *first = clock->Monotonic();
    const bool passes = missing.size() == 0 || clock->Now() >= started_at + kFirstPortPatience ||
                        (*first && clock->Monotonic() >= **first + kFurtherPortsPatience);
    return passes ? absl::OkStatus() : absl::UnavailableError("the pod does not listen yet");
  };
}

}  // namespace skiff::node

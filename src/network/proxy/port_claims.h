// Decides which Service or pod gets a port of the node, and reserves the port against other
// programs with a socket. It withdraws the routes that would divert somebody else's traffic, and
// records an event for each kind of problem.
//
// Threads: the loop's.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/event_recorder.h"
#include "network/host_inspection.h"
#include "network/node_namespace.h"
#include "network/proxy/port_routes.h"

namespace skiff::network {

class PortClaims {
 public:
  // The arguments outlive this. `layout` is that of the routes' family.
  PortClaims(const NodeNamespace* node, const NodeLayout* layout, client::EventRecorder* events);
  ~PortClaims();

  // Replaces the claims of `owner`, and removes from `routes` what it cannot have. `object` is null
  // only if there are no routes. Returns false if a later call may give the owner more.
  bool Update(const std::string& owner, const api::ObjectPtr& object,
              std::vector<PortRoute>* routes);

 private:
  enum class State : uint8_t {
    kNew,
    kGranted,
    kNotReserved,     // The port is published, but there is no descriptor to spare for it.
    kHeldByProgram,   // The port is served only at the node's host address.
    kHeldByObject,    // An earlier Service or pod has the port.
    kForeignAddress,  // The address is not the owner's to use.
  };
  class Socket;
  struct Claim {
    State state = State::kNew;
    bool needs_socket = false;
    std::shared_ptr<Socket> socket;
    std::string cause;  // Of a state in which the port is not published.
  };
  using Claims = std::map<Frontend, Claim>;
  struct Round;

  Claims WantedBy(const std::vector<PortRoute>& routes, std::vector<Frontend>* keys) const;
  void Decide(const Frontend& frontend, Claim* claim, Round* round);
  void Bind(const Frontend& frontend, Claim* claim, Round* round);
  bool IsOwnAddress(const Ip& address, Round* round) const;
  const std::string* HolderOf(const Frontend& frontend, const std::string& other_than) const;
  void Release(const std::string& owner, const Frontend& frontend);
  void Report(const api::Object& object, const std::vector<const Claims::value_type*>& changed);

  const NodeNamespace* const node_;
  const NodeLayout* const layout_;
  client::EventRecorder* const events_;
  std::map<std::string, Claims> claims_;  // By owner.
  // By protocol and port, and then by address, which is unspecified for all addresses.
  std::map<std::pair<uint8_t, uint16_t>, std::map<Ip, std::string>> holders_;
};

}  // namespace skiff::network

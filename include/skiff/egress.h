// Egress rules: what a sandbox, a Job or a build step may reach, and what was refused.
//
//   options.egress = skiff::Egress::Allow({"packages.example", "*.files.example"});
//
// Threads: plain values. docs/egress.md describes the rules.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"

namespace skiff {

struct Egress {
  enum class Mode {
    kNone,    // Nothing.
    kAll,     // The pod network, in both directions.
    kPublic,  // Public addresses other than the cluster's. Nothing comes in.
    kAllow,   // Only `allow`. Nothing comes in.
  };
  Mode mode = Mode::kNone;
  // Of kAllow: at most 256 of "NAME", "*.NAME", "ADDRESS" and "ADDRESS/LENGTH", each with an
  // optional ":PORT", before which IPv6 needs brackets. A name allows TLS and HTTP/1 to that site.
  std::vector<std::string> allow = {};

  static Egress None() { return {Mode::kNone}; }
  static Egress All() { return {Mode::kAll}; }
  static Egress Public() { return {Mode::kPublic}; }
  static Egress Allow(std::vector<std::string> destinations) {
    return {Mode::kAllow, std::move(destinations)};
  }
};

struct Refusal {
  // "dns": a lookup. "tls", "http": a request for a site. "tcp", "udp", "icmp", "ip": a packet.
  // "limit": a connection beyond the number that the node relays for one pod.
  std::string kind;
  // "NAME", "NAME:PORT", "ADDRESS:PORT" or "ADDRESS", in printable ASCII. The pod chose it.
  std::string destination;
  int64_t count = 0;
  absl::Time last_time;  // When the node last noticed it, to the second.
};

struct Refusals {
  std::vector<Refusal> entries = {};  // The first 100 destinations.
  int64_t unlisted = 0;               // How often others were refused.
};

}  // namespace skiff

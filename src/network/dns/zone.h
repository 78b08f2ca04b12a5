// The records that the cluster DNS server answers by itself: the cluster domain, and the reverse
// names of known addresses.
//
// Threads: one at a time.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <string>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/string_view.h"
#include "network/dns/message.h"

namespace skiff::network::dns {

struct Record {
  std::string owner;  // A wire name.
  uint16_t type = 0;
  std::string data;  // Uncompressed RDATA.

  bool operator==(const Record& other) const = default;
};

// Returns the A or AAAA record of an address. Its owner is empty if `ip` is not an address.
Record AddressRecord(std::string owner, const std::string& ip);

class Zone {
 public:
  // Starts with the SOA, NS and dns-version records. `domain` is a valid name.
  explicit Zone(const std::string& domain);

  // A record that is added several times is answered once, and stays until it is removed as often.
  void Add(const Record& record);
  void Remove(const Record& record);
  // Changes with every Add and Remove.
  uint64_t version() const { return version_; }

  // Returns whether the name is in the cluster domain or has a record here.
  bool Covers(absl::string_view name) const;

  // Appends the answer for a covered name to `response`. The answer is NODATA if the name or a name
  // below it exists, otherwise NXDOMAIN. If the name is an alias, this appends the CNAME record and
  // returns its target for the caller to follow; otherwise it returns "".
  std::string Lookup(absl::string_view name, uint16_t type, Response* response) const;

 private:
  struct Node {
    std::map<std::pair<uint16_t, std::string>, int> records;  // (type, data) -> count
    int records_at_or_below = 0;
  };

  void Count(absl::string_view owner, int change);
  void AppendRecords(absl::string_view name, uint16_t type, std::vector<Rr>* section) const;
  // Returns whether the name exists.
  bool LookupPod(absl::string_view name, uint16_t type, Response* response) const;

  const std::string apex_;
  const std::string pod_zone_;
  Rr negative_soa_;
  absl::flat_hash_map<std::string, Node> nodes_;
  uint64_t version_ = 0;
};

}  // namespace skiff::network::dns

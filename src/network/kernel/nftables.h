// Transactions on one nftables table of the `ip` or `ip6` family, and the queries that Skiff needs.
//
// Threads: an object belongs to one thread at a time.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "network/kernel/nft_rule.h"

namespace skiff::network {

// The numbers by which nft(8) knows how to print the parts of an element. kAddress stands for
// an address of the table's family.
enum class NftType : uint32_t {
  kAddress = 7,
  kProtocol = 12,
  kPort = 13,
  kMark = 19,
  kInterface = 41
};

enum class NftHook : uint32_t { kPrerouting, kInput, kForward, kOutput, kPostrouting };

// The key or the value of a set element. Each part is padded to four bytes.
class NftTuple {
 public:
  NftTuple() = default;
  explicit NftTuple(absl::string_view bytes) : bytes_(bytes) {}

  NftTuple& Address(uint32_t address);
  NftTuple& Address(const Ip& address);
  NftTuple& Protocol(uint8_t protocol);
  NftTuple& Port(uint16_t port);
  NftTuple& Mark(uint32_t mark);
  NftTuple& Interface(std::string name);

  // These read the part that starts at that four-byte word. A part that is missing reads as zero.
  Ip IpAt(size_t index, IpFamily family) const;
  uint32_t AddressAt(size_t index) const;
  uint8_t ProtocolAt(size_t index) const { return AddressAt(index) >> 24; }
  uint16_t PortAt(size_t index) const { return AddressAt(index) >> 16; }

  const std::string& bytes() const { return bytes_; }

 private:
  std::string bytes_;
};

struct NftElement {
  NftTuple key;
  NftTuple value;     // Empty in a set or a verdict map.
  std::string chain;  // In a verdict map: the chain to jump to.
  uint64_t timeout_ms = 0;
  uint64_t packets = 0;  // Listed from a set in which NftRule::CountIn counts.
};

struct NftSet {
  std::string name;
  std::vector<NftType> key;
  std::vector<NftType> value;  // Empty: a set or a verdict map.
  bool verdicts = false;
  // If not 0, rules add elements that expire, up to this many.
  uint32_t dynamic_size = 0;
};

// Changes that the kernel applies together or not at all. Elements are deleted before others are
// added, and both after all other changes.
class NftBatch {
 public:
  explicit NftBatch(std::string table, IpFamily family = IpFamily::kIpv4)
      : table_(std::move(table)), family_(family) {}

  IpFamily family() const { return family_; }
  // Starts a rule of the table's family.
  NftRule Rule() const { return NftRule(family_); }

  // Deletes the table if it exists.
  void DeleteTable();
  // Replaces the table with an empty one.
  void ResetTable();
  void AddChain(const std::string& name);
  // `type` is "nat" or "filter".
  void AddBaseChain(const std::string& name, const std::string& type, NftHook hook, int priority);
  void FlushChain(const std::string& name);
  void FlushSet(const std::string& name);
  void AddSet(const NftSet& set);
  void AddRule(const std::string& chain, const NftRule& rule);
  void AddElement(const std::string& set, NftElement element);
  void DeleteElement(const std::string& set, NftTuple key);

  // `socket` is of the family NETLINK_NETFILTER. An empty batch sends nothing.
  absl::Status Commit(NetlinkSocket* socket);

 private:
  using ElementsBySet = std::map<std::string, std::vector<NftElement>>;
  NetlinkMessage Begin(int type, uint16_t flags, size_t capacity = 4096) const;
  void Append(const NetlinkMessage& message) {
    bytes_.append(message.bytes().data(), message.bytes().size());
  }
  void AppendElements(int type, uint16_t flags, const ElementsBySet& elements);

  const std::string table_;
  const IpFamily family_;
  std::string bytes_;
  ElementsBySet added_;
  ElementsBySet deleted_;
  uint32_t sets_ = 0;
};

// The elements of a set, with the time that each has left. Empty if the set does not exist.
absl::StatusOr<std::vector<NftElement>> ListNftElements(NetlinkSocket* socket,
                                                        const std::string& table,
                                                        const std::string& set,
                                                        IpFamily family = IpFamily::kIpv4);

// Deletes the table if it exists. Unlike NftBatch::DeleteTable, it is fast if there is none.
absl::Status DeleteNftTableIfPresent(NetlinkSocket* socket, const std::string& table,
                                     IpFamily family);

struct NftChainName {
  std::string family;  // "ip", "ip6" or "inet"
  std::string table;
  std::string chain;
};

// Whether the encoded rules of the chain contain `text`, such as the name of an interface.
absl::StatusOr<bool> NftChainMentions(NetlinkSocket* socket, const NftChainName& chain,
                                      absl::string_view text);

// The base chains at that hook that see packets of `family` and whose policy is to drop them.
absl::StatusOr<std::vector<NftChainName>> ListDroppingChains(NetlinkSocket* socket, NftHook hook,
                                                             IpFamily family);

// Whether a notification of the group NFNLGRP_NFTABLES reports a change to a table of that
// name, in any family.
bool ChangesNftTable(const NetlinkReply& notification, const std::string& table);

// A request to a netfilter subsystem, such as NFNL_SUBSYS_NFTABLES.
NetlinkMessage NetfilterMessage(int subsystem, int type, uint16_t flags, uint8_t family,
                                size_t capacity = 4096);

}  // namespace skiff::network

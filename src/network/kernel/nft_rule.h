// Builds one nftables rule of the `ip` or `ip6` family from the kernel's expressions
// (linux/netfilter/nf_tables.h). Each comment gives the rule text that `nft list` shows for `ip`.
//
//   NftRule().Load({NftField::kDestinationAddress}).InSet("peers").Drop()
//
// Threads: an NftRule belongs to one thread at a time.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <string>

#include "base/ip_address.h"
#include "network/kernel/netlink_socket.h"

namespace skiff::network {

enum class NftField {
  kSourceAddress,       // ip saddr
  kDestinationAddress,  // ip daddr
  kProtocol,            // meta l4proto
  kDestinationPort,     // th dport
  kOriginalAddress,     // ct original ip daddr
  kOriginalPort,        // ct original proto-dst
  kConnectionMark,      // ct mark
  kPacketMark,          // meta mark
  kInputInterface,      // meta iifname
  kOutputInterface,     // meta oifname
};

inline constexpr uint32_t kInterfaceNameSize = 16;  // IFNAMSIZ

enum class NftMatch { kIs, kIsNot };

class NftRule {
 public:
  // The family is that of the rule's table, and of every address that the rule is given.
  explicit NftRule(IpFamily family = IpFamily::kIpv4);

  // Conditions. An interface name that ends in '*' is a prefix.
  NftRule& InputInterface(const std::string& name, NftMatch match = NftMatch::kIs);
  NftRule& OutputInterface(const std::string& name, NftMatch match = NftMatch::kIs);
  NftRule& Address(NftField field, const IpPrefix& subnet, NftMatch match = NftMatch::kIs);
  NftRule& Address(NftField field, const Ip& address, NftMatch match = NftMatch::kIs);
  // ip daddr & MASK == VALUE
  NftRule& MaskedAddress(NftField field, const Ip& mask, const Ip& value, NftMatch match);
  NftRule& Protocol(uint8_t protocol);
  NftRule& DestinationPort(uint8_t protocol, uint16_t port);
  NftRule& Icmpv6Type(uint8_t first, uint8_t last);  // icmpv6 type FIRST-LAST
  // fib saddr . iif oif missing: the route to the source does not use the input interface.
  NftRule& FailsReversePath();
  // The VNI in the VXLAN header that follows the UDP header (RFC 7348, section 5).
  NftRule& VxlanId(uint32_t vni);
  // tcp sport PORT tcp sequence 0, as in the reset that refuses a connection to a closed port.
  NftRule& IsRefusalFrom(uint16_t port);
  NftRule& DestinationIsLocal();                        // fib daddr type local
  NftRule& WasDnatted(NftMatch match = NftMatch::kIs);  // ct status dnat
  NftRule& NewConnection();                             // ct state new
  NftRule& EstablishedConnection();                     // ct state established,related
  NftRule& IsReply();                                   // ct direction reply
  NftRule& Port(NftField field, uint16_t port);         // th dport PORT, or the original one
  NftRule& PacketMark(uint32_t mark);                   // meta mark MARK

  // Starts a key: the concatenation of these fields. The next lookup uses it.
  NftRule& Load(std::initializer_list<NftField> fields);
  NftRule& LoadMasked(NftField address, const Ip& mask);    // Starts a key: ip daddr & MASK
  NftRule& AppendRandom(uint32_t modulus);                  // . numgen random mod MODULUS
  NftRule& AppendMasked(NftField field, uint32_t mask);     // . IPV4-ADDRESS-OR-PORT & MASK
  NftRule& AppendMasked(NftField address, const Ip& mask);  // . ADDRESS & MASK
  NftRule& InSet(const std::string& set, NftMatch match = NftMatch::kIs);
  NftRule& VerdictFrom(const std::string& map);         // KEY vmap @MAP
  NftRule& ConnectionMarkFrom(const std::string& map);  // ct mark set KEY map @MAP
  NftRule& PacketMarkFrom(const std::string& map);      // meta mark set KEY map @MAP
  NftRule& DnatFrom(const std::string& map);            // dnat ip to KEY map @MAP
  // update @MAP { KEY timeout SECONDS : ip daddr . th dport }
  NftRule& RememberDestination(const std::string& map, uint32_t timeout_seconds);
  // update @SET { KEY timeout SECONDS }
  NftRule& Renew(const std::string& set, uint32_t timeout_seconds);
  NftRule& CountIn(const std::string& set);  // update @SET { KEY counter }

  // tcp flags syn tcp option maxseg size set rt mtu. The kernel never raises the value.
  NftRule& ClampTcpMss();

  NftRule& Dnat(const Ip& address);
  NftRule& Dnat(const Ip& address, uint16_t port);
  NftRule& Snat(const Ip& address);
  NftRule& Masquerade();
  NftRule& NoTrack();
  NftRule& ClearPacketMark();
  NftRule& RejectWithTcpReset();
  NftRule& RejectWithPortUnreachable();
  NftRule& Accept();
  NftRule& Drop();
  NftRule& Goto(const std::string& chain);
  NftRule& Jump(const std::string& chain);
  NftRule& Return();

  // The encoded list of expressions.
  absl::string_view expressions() const { return message_.payload(); }
  // Returns false if the rule depends on a family other than that one.
  bool Suits(IpFamily family) const { return !uses_family_ || family == family_; }

 private:
  // These two mark the rule as dependent on its family.
  bool UsesIpv6();
  uint32_t AddressWords() { return UsesIpv6() ? 4 : 1; }
  NftRule& AppendField(NftField field);
  NftRule& Expression(const std::string& name, absl::FunctionRef<void()> fill);
  NftRule& LoadField(NftField field, uint32_t target);
  NftRule& LoadPayload(uint32_t base, uint32_t offset, uint32_t size, uint32_t target);
  NftRule& LoadMeta(uint32_t key, uint32_t target);
  NftRule& LoadConntrack(uint32_t key, bool original, uint32_t target);
  NftRule& Mask(uint32_t mask);
  NftRule& MaskRegister(uint32_t target, absl::string_view mask);
  NftRule& StorePacketMark();
  NftRule& Compare(absl::string_view value, NftMatch match);
  NftRule& Interface(uint32_t key, const std::string& name, NftMatch match);
  NftRule& Lookup(const std::string& map, uint32_t target);
  NftRule& Translate(uint32_t type, const Ip& address);
  NftRule& Verdict(int code, const std::string& chain);

  NetlinkMessage message_;
  IpFamily family_;
  bool uses_family_ = false;
  uint32_t next_register_ = 0;  // The first one after the key.
};

// Returns NFPROTO_IPV4 or NFPROTO_IPV6.
uint8_t NetfilterFamily(IpFamily family);

// Puts a verdict, as rules and the elements of verdict maps carry it.
void PutNftVerdict(NetlinkMessage* message, int code, const std::string& chain);

}  // namespace skiff::network

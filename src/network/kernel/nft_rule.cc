#include "network/kernel/nft_rule.h"

// clang-format off
#include <netinet/in.h>  // Before the kernel's headers, which would define its types again.
#include <linux/netfilter.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/rtnetlink.h>
// clang-format on

namespace skiff::network {
namespace {

constexpr uint32_t kFirstRegister = NFT_REG32_00;
constexpr uint32_t kZeroWord = 0;
constexpr uint8_t kIcmpPortUnreachable = 3;
constexpr uint8_t kIcmpv6PortUnreachable = 4;

}  // namespace

uint8_t NetfilterFamily(IpFamily family) {
  return family == IpFamily::kIpv4 ? NFPROTO_IPV4 : NFPROTO_IPV6;
}

NftRule::NftRule(IpFamily family) : message_(0, 0, {}), family_(family) {}

bool NftRule::UsesIpv6() {
  uses_family_ = true;
  return family_ == IpFamily::kIpv6;
}

NftRule& NftRule::Expression(const std::string& name, absl::FunctionRef<void()> fill) {
  message_.Nest(NFTA_LIST_ELEM,
                [&] { message_.PutString(NFTA_EXPR_NAME, name).Nest(NFTA_EXPR_DATA, fill); });
  return *this;
}

NftRule& NftRule::LoadPayload(uint32_t base, uint32_t offset, uint32_t size, uint32_t target) {
  return Expression("payload", [&] {
    message_.PutBe32(NFTA_PAYLOAD_DREG, target).PutBe32(NFTA_PAYLOAD_BASE, base);
    message_.PutBe32(NFTA_PAYLOAD_OFFSET, offset).PutBe32(NFTA_PAYLOAD_LEN, size);
  });
}

NftRule& NftRule::LoadMeta(uint32_t key, uint32_t target) {
  return Expression("meta",
                    [&] { message_.PutBe32(NFTA_META_KEY, key).PutBe32(NFTA_META_DREG, target); });
}

NftRule& NftRule::LoadConntrack(uint32_t key, bool original, uint32_t target) {
  return Expression("ct", [&] {
    message_.PutBe32(NFTA_CT_KEY, key).PutBe32(NFTA_CT_DREG, target);
    if (original) message_.PutU8(NFTA_CT_DIRECTION, 0);
  });
}

NftRule& NftRule::LoadField(NftField field, uint32_t target) {
  switch (field) {
    case NftField::kSourceAddress:
      return LoadPayload(NFT_PAYLOAD_NETWORK_HEADER, UsesIpv6() ? 8 : 12, 4 * AddressWords(),
                         target);
    case NftField::kDestinationAddress:
      return LoadPayload(NFT_PAYLOAD_NETWORK_HEADER, UsesIpv6() ? 24 : 16, 4 * AddressWords(),
                         target);
    case NftField::kProtocol:
      return LoadMeta(NFT_META_L4PROTO, target);
    case NftField::kDestinationPort:
      return LoadPayload(NFT_PAYLOAD_TRANSPORT_HEADER, 2, 2, target);
    case NftField::kOriginalAddress:
      return LoadConntrack(UsesIpv6() ? NFT_CT_DST_IP6 : NFT_CT_DST_IP, /*original=*/true, target);
    case NftField::kOriginalPort:
      return LoadConntrack(NFT_CT_PROTO_DST, /*original=*/true, target);
    case NftField::kConnectionMark:
      return LoadConntrack(NFT_CT_MARK, /*original=*/false, target);
    case NftField::kPacketMark:
      return LoadMeta(NFT_META_MARK, target);
    case NftField::kInputInterface:
      return LoadMeta(NFT_META_IIFNAME, target);
    case NftField::kOutputInterface:
      return LoadMeta(NFT_META_OIFNAME, target);
  }
  return *this;
}

NftRule& NftRule::Mask(uint32_t mask) { return MaskRegister(kFirstRegister, BytesOf(mask)); }

NftRule& NftRule::MaskRegister(uint32_t target, absl::string_view mask) {
  return Expression("bitwise", [&] {
    message_.PutBe32(NFTA_BITWISE_SREG, target).PutBe32(NFTA_BITWISE_DREG, target);
    message_.PutBe32(NFTA_BITWISE_LEN, mask.size());
    message_.Nest(NFTA_BITWISE_MASK, [&] { message_.Put(NFTA_DATA_VALUE, mask); });
    message_.Nest(NFTA_BITWISE_XOR,
                  [&] { message_.Put(NFTA_DATA_VALUE, std::string(mask.size(), '\0')); });
  });
}

NftRule& NftRule::Compare(absl::string_view value, NftMatch match) {
  return Expression("cmp", [&] {
    message_.PutBe32(NFTA_CMP_SREG, kFirstRegister);
    message_.PutBe32(NFTA_CMP_OP, match == NftMatch::kIs ? NFT_CMP_EQ : NFT_CMP_NEQ);
    message_.Nest(NFTA_CMP_DATA, [&] { message_.Put(NFTA_DATA_VALUE, value); });
  });
}

NftRule& NftRule::Interface(uint32_t key, const std::string& name, NftMatch match) {
  std::string value = name;
  if (value.back() == '*') {
    value.pop_back();
  } else {
    value.resize(kInterfaceNameSize);
  }
  return LoadMeta(key, kFirstRegister).Compare(value, match);
}

NftRule& NftRule::InputInterface(const std::string& name, NftMatch match) {
  return Interface(NFT_META_IIFNAME, name, match);
}

NftRule& NftRule::OutputInterface(const std::string& name, NftMatch match) {
  return Interface(NFT_META_OIFNAME, name, match);
}

NftRule& NftRule::Address(NftField field, const IpPrefix& subnet, NftMatch match) {
  return MaskedAddress(field, subnet.mask(), subnet.base, match);
}

NftRule& NftRule::Address(NftField field, const Ip& address, NftMatch match) {
  return Address(field, IpPrefix::Of(address), match);
}

NftRule& NftRule::MaskedAddress(NftField field, const Ip& mask, const Ip& value, NftMatch match) {
  return LoadMasked(field, mask).Compare(value.Bytes(), match);
}

NftRule& NftRule::Icmpv6Type(uint8_t first, uint8_t last) {
  Protocol(IPPROTO_ICMPV6).LoadPayload(NFT_PAYLOAD_TRANSPORT_HEADER, 0, 1, kFirstRegister);
  return Expression("range", [&] {
    message_.PutBe32(NFTA_RANGE_SREG, kFirstRegister).PutBe32(NFTA_RANGE_OP, NFT_RANGE_EQ);
    message_.Nest(NFTA_RANGE_FROM_DATA, [&] { message_.PutU8(NFTA_DATA_VALUE, first); });
    message_.Nest(NFTA_RANGE_TO_DATA, [&] { message_.PutU8(NFTA_DATA_VALUE, last); });
  });
}

NftRule& NftRule::FailsReversePath() {
  Expression("fib", [&] {
    message_.PutBe32(NFTA_FIB_DREG, kFirstRegister).PutBe32(NFTA_FIB_RESULT, NFT_FIB_RESULT_OIF);
    message_.PutBe32(NFTA_FIB_FLAGS, NFTA_FIB_F_SADDR | NFTA_FIB_F_IIF);
  });
  return Compare(BytesOf(kZeroWord), NftMatch::kIs);
}

NftRule& NftRule::Protocol(uint8_t protocol) {
  return LoadField(NftField::kProtocol, kFirstRegister).Compare(BytesOf(protocol), NftMatch::kIs);
}

NftRule& NftRule::DestinationPort(uint8_t protocol, uint16_t port) {
  const uint16_t big = htons(port);
  Protocol(protocol).LoadField(NftField::kDestinationPort, kFirstRegister);
  return Compare(BytesOf(big), NftMatch::kIs);
}

NftRule& NftRule::VxlanId(uint32_t vni) {
  const uint32_t big = htonl(vni);
  LoadPayload(NFT_PAYLOAD_TRANSPORT_HEADER, 12, 3, kFirstRegister);
  return Compare(BytesOf(big).substr(1), NftMatch::kIs);
}

NftRule& NftRule::IsRefusalFrom(uint16_t port) {
  const uint16_t big = htons(port);
  Protocol(IPPROTO_TCP).LoadPayload(NFT_PAYLOAD_TRANSPORT_HEADER, 0, 2, kFirstRegister);
  Compare(BytesOf(big), NftMatch::kIs);
  LoadPayload(NFT_PAYLOAD_TRANSPORT_HEADER, 4, 4, kFirstRegister);
  return Compare(BytesOf(uint32_t{0}), NftMatch::kIs);
}

NftRule& NftRule::DestinationIsLocal() {
  Expression("fib", [&] {
    message_.PutBe32(NFTA_FIB_DREG, kFirstRegister).PutBe32(NFTA_FIB_FLAGS, NFTA_FIB_F_DADDR);
    message_.PutBe32(NFTA_FIB_RESULT, NFT_FIB_RESULT_ADDRTYPE);
  });
  const uint32_t local = RTN_LOCAL;
  return Compare(BytesOf(local), NftMatch::kIs);
}

NftRule& NftRule::WasDnatted(NftMatch match) {
  LoadConntrack(NFT_CT_STATUS, /*original=*/false, kFirstRegister).Mask(IPS_DST_NAT);
  return Compare(BytesOf(kZeroWord), match == NftMatch::kIs ? NftMatch::kIsNot : NftMatch::kIs);
}

NftRule& NftRule::NewConnection() {
  LoadConntrack(NFT_CT_STATE, /*original=*/false, kFirstRegister).Mask(NF_CT_STATE_BIT(IP_CT_NEW));
  return Compare(BytesOf(kZeroWord), NftMatch::kIsNot);
}

NftRule& NftRule::EstablishedConnection() {
  LoadConntrack(NFT_CT_STATE, /*original=*/false, kFirstRegister)
      .Mask(NF_CT_STATE_BIT(IP_CT_ESTABLISHED) | NF_CT_STATE_BIT(IP_CT_RELATED));
  return Compare(BytesOf(kZeroWord), NftMatch::kIsNot);
}

NftRule& NftRule::IsReply() {
  const uint8_t reply = 1;  // IP_CT_DIR_REPLY
  return LoadConntrack(NFT_CT_DIRECTION, /*original=*/false, kFirstRegister)
      .Compare(BytesOf(reply), NftMatch::kIs);
}

NftRule& NftRule::Port(NftField field, uint16_t port) {
  const uint16_t big = htons(port);
  return LoadField(field, kFirstRegister).Compare(BytesOf(big), NftMatch::kIs);
}

NftRule& NftRule::PacketMark(uint32_t mark) {
  return LoadField(NftField::kPacketMark, kFirstRegister).Compare(BytesOf(mark), NftMatch::kIs);
}

NftRule& NftRule::AppendField(NftField field) {
  const bool address = field == NftField::kSourceAddress ||
                       field == NftField::kDestinationAddress ||
                       field == NftField::kOriginalAddress;
  LoadField(field, next_register_);
  if (field == NftField::kInputInterface || field == NftField::kOutputInterface) {
    next_register_ += kInterfaceNameSize / 4;
  } else {
    next_register_ += address ? AddressWords() : 1;
  }
  return *this;
}

NftRule& NftRule::Load(std::initializer_list<NftField> fields) {
  next_register_ = kFirstRegister;
  for (const NftField field : fields) AppendField(field);
  return *this;
}

NftRule& NftRule::LoadMasked(NftField address, const Ip& mask) {
  return Load({}).AppendMasked(address, mask);
}

NftRule& NftRule::AppendMasked(NftField address, const Ip& mask) {
  const uint32_t target = next_register_;
  AppendField(address);
  return mask == Ip(family_, absl::Uint128Max()) ? *this : MaskRegister(target, mask.Bytes());
}

NftRule& NftRule::AppendRandom(uint32_t modulus) {
  return Expression("numgen", [&] {
    message_.PutBe32(NFTA_NG_DREG, next_register_++).PutBe32(NFTA_NG_MODULUS, modulus);
    message_.PutBe32(NFTA_NG_TYPE, NFT_NG_RANDOM);
  });
}

NftRule& NftRule::AppendMasked(NftField field, uint32_t mask) {
  const uint32_t target = next_register_++;
  LoadField(field, target);
  if (mask == ~0U) return *this;
  const uint32_t big = htonl(mask);
  return MaskRegister(target, BytesOf(big).substr(field == NftField::kDestinationPort ? 2 : 0));
}

NftRule& NftRule::InSet(const std::string& set, NftMatch match) {
  return Expression("lookup", [&] {
    message_.PutString(NFTA_LOOKUP_SET, set).PutBe32(NFTA_LOOKUP_SREG, kFirstRegister);
    if (match == NftMatch::kIsNot) message_.PutBe32(NFTA_LOOKUP_FLAGS, NFT_LOOKUP_F_INV);
  });
}

NftRule& NftRule::Lookup(const std::string& map, uint32_t target) {
  return Expression("lookup", [&] {
    message_.PutString(NFTA_LOOKUP_SET, map).PutBe32(NFTA_LOOKUP_SREG, kFirstRegister);
    message_.PutBe32(NFTA_LOOKUP_DREG, target);
  });
}

NftRule& NftRule::VerdictFrom(const std::string& map) { return Lookup(map, NFT_REG_VERDICT); }

NftRule& NftRule::ConnectionMarkFrom(const std::string& map) {
  return Lookup(map, kFirstRegister).Expression("ct", [&] {
    message_.PutBe32(NFTA_CT_KEY, NFT_CT_MARK).PutBe32(NFTA_CT_SREG, kFirstRegister);
  });
}

NftRule& NftRule::StorePacketMark() {
  return Expression("meta", [&] {
    message_.PutBe32(NFTA_META_KEY, NFT_META_MARK).PutBe32(NFTA_META_SREG, kFirstRegister);
  });
}

NftRule& NftRule::PacketMarkFrom(const std::string& map) {
  return Lookup(map, kFirstRegister).StorePacketMark();
}

NftRule& NftRule::ClearPacketMark() {
  Expression("immediate", [&] {
    message_.PutBe32(NFTA_IMMEDIATE_DREG, kFirstRegister);
    message_.Nest(NFTA_IMMEDIATE_DATA, [&] { message_.PutU32(NFTA_DATA_VALUE, 0); });
  });
  return StorePacketMark();
}

NftRule& NftRule::DnatFrom(const std::string& map) {
  return Lookup(map, kFirstRegister).Expression("nat", [&] {
    message_.PutBe32(NFTA_NAT_TYPE, NFT_NAT_DNAT)
        .PutBe32(NFTA_NAT_FAMILY, NetfilterFamily(family_));
    message_.PutBe32(NFTA_NAT_REG_ADDR_MIN, kFirstRegister);
    message_.PutBe32(NFTA_NAT_REG_PROTO_MIN, kFirstRegister + AddressWords());
  });
}

NftRule& NftRule::RememberDestination(const std::string& map, uint32_t timeout_seconds) {
  const uint32_t value = next_register_;
  AppendField(NftField::kDestinationAddress).AppendField(NftField::kDestinationPort);
  return Expression("dynset", [&] {
    message_.PutString(NFTA_DYNSET_SET_NAME, map).PutBe32(NFTA_DYNSET_OP, NFT_DYNSET_OP_UPDATE);
    message_.PutBe32(NFTA_DYNSET_SREG_KEY, kFirstRegister).PutBe32(NFTA_DYNSET_SREG_DATA, value);
    message_.PutBe64(NFTA_DYNSET_TIMEOUT, uint64_t{timeout_seconds} * 1000);
  });
}

NftRule& NftRule::Renew(const std::string& set, uint32_t timeout_seconds) {
  return Expression("dynset", [&] {
    message_.PutString(NFTA_DYNSET_SET_NAME, set).PutBe32(NFTA_DYNSET_OP, NFT_DYNSET_OP_UPDATE);
    message_.PutBe32(NFTA_DYNSET_SREG_KEY, kFirstRegister);
    message_.PutBe64(NFTA_DYNSET_TIMEOUT, uint64_t{timeout_seconds} * 1000);
  });
}

NftRule& NftRule::CountIn(const std::string& set) {
  return Expression("dynset", [&] {
    message_.PutString(NFTA_DYNSET_SET_NAME, set).PutBe32(NFTA_DYNSET_OP, NFT_DYNSET_OP_UPDATE);
    message_.PutBe32(NFTA_DYNSET_SREG_KEY, kFirstRegister);
    message_.Nest(NFTA_DYNSET_EXPR, [&] { message_.PutString(NFTA_EXPR_NAME, "counter"); });
  });
}

NftRule& NftRule::Dnat(const Ip& address, uint16_t port) {
  const uint32_t port_register = kFirstRegister + AddressWords();
  const auto load = [this](uint32_t target, absl::string_view value) {
    Expression("immediate", [&] {
      message_.PutBe32(NFTA_IMMEDIATE_DREG, target);
      message_.Nest(NFTA_IMMEDIATE_DATA, [&] { message_.Put(NFTA_DATA_VALUE, value); });
    });
  };
  const uint16_t big = htons(port);
  load(kFirstRegister, address.Bytes());
  load(port_register, BytesOf(big));
  return Expression("nat", [&] {
    message_.PutBe32(NFTA_NAT_TYPE, NFT_NAT_DNAT)
        .PutBe32(NFTA_NAT_FAMILY, NetfilterFamily(family_));
    message_.PutBe32(NFTA_NAT_REG_ADDR_MIN, kFirstRegister);
    message_.PutBe32(NFTA_NAT_REG_PROTO_MIN, port_register);
  });
}

NftRule& NftRule::Translate(uint32_t type, const Ip& address) {
  uses_family_ = true;
  Expression("immediate", [&] {
    message_.PutBe32(NFTA_IMMEDIATE_DREG, kFirstRegister);
    message_.Nest(NFTA_IMMEDIATE_DATA, [&] { message_.Put(NFTA_DATA_VALUE, address.Bytes()); });
  });
  return Expression("nat", [&] {
    message_.PutBe32(NFTA_NAT_TYPE, type).PutBe32(NFTA_NAT_FAMILY, NetfilterFamily(family_));
    message_.PutBe32(NFTA_NAT_REG_ADDR_MIN, kFirstRegister);
  });
}

NftRule& NftRule::Dnat(const Ip& address) { return Translate(NFT_NAT_DNAT, address); }
NftRule& NftRule::Snat(const Ip& address) { return Translate(NFT_NAT_SNAT, address); }

NftRule& NftRule::Masquerade() {
  return Expression("masq", [&] { message_.PutBe32(NFTA_MASQ_FLAGS, 0); });
}

NftRule& NftRule::ClampTcpMss() {
  constexpr uint32_t kFlagsOffset = 13;
  constexpr uint8_t kSyn = 2;
  constexpr uint8_t kMssOption = 2;  // Its value follows its kind and its length (RFC 9293, 3.2).
  Protocol(IPPROTO_TCP).LoadPayload(NFT_PAYLOAD_TRANSPORT_HEADER, kFlagsOffset, 1, kFirstRegister);
  MaskRegister(kFirstRegister, BytesOf(kSyn)).Compare(BytesOf(kSyn), NftMatch::kIs);
  Expression("rt", [&] {
    message_.PutBe32(NFTA_RT_KEY, NFT_RT_TCPMSS).PutBe32(NFTA_RT_DREG, kFirstRegister);
  });
  Expression("byteorder", [&] {
    message_.PutBe32(NFTA_BYTEORDER_SREG, kFirstRegister);
    message_.PutBe32(NFTA_BYTEORDER_DREG, kFirstRegister);
    message_.PutBe32(NFTA_BYTEORDER_OP, NFT_BYTEORDER_HTON);
    message_.PutBe32(NFTA_BYTEORDER_LEN, 2).PutBe32(NFTA_BYTEORDER_SIZE, 2);
  });
  return Expression("exthdr", [&] {
    message_.PutBe32(NFTA_EXTHDR_SREG, kFirstRegister).PutU8(NFTA_EXTHDR_TYPE, kMssOption);
    message_.PutBe32(NFTA_EXTHDR_OFFSET, 2).PutBe32(NFTA_EXTHDR_LEN, 2);
    message_.PutBe32(NFTA_EXTHDR_OP, NFT_EXTHDR_OP_TCPOPT);
  });
}

NftRule& NftRule::NoTrack() {
  message_.Nest(NFTA_LIST_ELEM, [&] { message_.PutString(NFTA_EXPR_NAME, "notrack"); });
  return *this;
}

NftRule& NftRule::RejectWithTcpReset() {
  return Expression("reject", [&] { message_.PutBe32(NFTA_REJECT_TYPE, NFT_REJECT_TCP_RST); });
}

NftRule& NftRule::RejectWithPortUnreachable() {
  return Expression("reject", [&] {
    message_.PutBe32(NFTA_REJECT_TYPE, NFT_REJECT_ICMP_UNREACH);
    message_.PutU8(NFTA_REJECT_ICMP_CODE,
                   UsesIpv6() ? kIcmpv6PortUnreachable : kIcmpPortUnreachable);
  });
}

NftRule& NftRule::Verdict(int code, const std::string& chain) {
  return Expression("immediate", [&] {
    message_.PutBe32(NFTA_IMMEDIATE_DREG, NFT_REG_VERDICT);
    message_.Nest(NFTA_IMMEDIATE_DATA, [&] { PutNftVerdict(&message_, code, chain); });
  });
}

NftRule& NftRule::Accept() { return Verdict(NF_ACCEPT, ""); }
NftRule& NftRule::Drop() { return Verdict(NF_DROP, ""); }
NftRule& NftRule::Goto(const std::string& chain) { return Verdict(NFT_GOTO, chain); }
NftRule& NftRule::Jump(const std::string& chain) { return Verdict(NFT_JUMP, chain); }
NftRule& NftRule::Return() { return Verdict(NFT_RETURN, ""); }

void PutNftVerdict(NetlinkMessage* message, int code, const std::string& chain) {
  message->Nest(NFTA_DATA_VERDICT, [&] {
    message->PutBe32(NFTA_VERDICT_CODE, static_cast<uint32_t>(code));
    if (!chain.empty()) message->PutString(NFTA_VERDICT_CHAIN, chain);
  });
}

}  // namespace skiff::network

#include "network/kernel/nftables.h"

// clang-format off
#include <netinet/in.h>  // Before the kernel's headers, which would define its types again.
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
// clang-format on

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"

namespace skiff::network {
namespace {

// An attribute holds at most 64 KiB, so a long list of elements takes several messages.
constexpr size_t kElementsPerMessage = 256;
constexpr size_t kMaxElementBytes = 192;

bool IsIpv6Part(NftType part, IpFamily family) {
  return part == NftType::kAddress && family == IpFamily::kIpv6;
}

uint32_t ConcatenatedType(const std::vector<NftType>& parts, IpFamily family) {
  constexpr uint32_t kIpv6AddressType = 8;
  uint32_t type = 0;
  for (const NftType part : parts) {
    type = type << 6 | (IsIpv6Part(part, family) ? kIpv6AddressType : static_cast<uint32_t>(part));
  }
  return type;
}

uint32_t ConcatenatedSize(const std::vector<NftType>& parts, IpFamily family) {
  uint32_t size = 0;
  for (const NftType part : parts) {
    size += IsIpv6Part(part, family) || part == NftType::kInterface ? 16 : 4;
  }
  return size;
}

void PutElement(NetlinkMessage* message, const NftElement& element) {
  message->Nest(NFTA_SET_ELEM_KEY, [&] { message->Put(NFTA_DATA_VALUE, element.key.bytes()); });
  if (!element.chain.empty()) {
    message->Nest(NFTA_SET_ELEM_DATA, [&] { PutNftVerdict(message, NFT_JUMP, element.chain); });
  } else if (!element.value.bytes().empty()) {
    message->Nest(NFTA_SET_ELEM_DATA,
                  [&] { message->Put(NFTA_DATA_VALUE, element.value.bytes()); });
  }
  if (element.timeout_ms != 0) message->PutBe64(NFTA_SET_ELEM_TIMEOUT, element.timeout_ms);
}

std::string BatchDelimiter(uint16_t type) {
  const nfgenmsg header{AF_UNSPEC, NFNETLINK_V0, htons(NFNL_SUBSYS_NFTABLES)};
  return std::string(NetlinkMessage(type, 0, BytesOf(header), 64).bytes());
}

}  // namespace

NetlinkMessage NetfilterMessage(int subsystem, int type, uint16_t flags, uint8_t family,
                                size_t capacity) {
  const nfgenmsg header{family, NFNETLINK_V0, 0};
  return {static_cast<uint16_t>(subsystem << 8 | type), flags, BytesOf(header), capacity};
}

NftTuple& NftTuple::Address(uint32_t address) { return Mark(htonl(address)); }
NftTuple& NftTuple::Protocol(uint8_t protocol) { return Address(uint32_t{protocol} << 24); }
NftTuple& NftTuple::Port(uint16_t port) { return Address(uint32_t{port} << 16); }

NftTuple& NftTuple::Address(const Ip& address) {
  bytes_ += address.Bytes();
  return *this;
}

NftTuple& NftTuple::Interface(std::string name) {
  name.resize(kInterfaceNameSize);
  bytes_ += name;
  return *this;
}

Ip NftTuple::IpAt(size_t index, IpFamily family) const {
  const size_t size = AddressBits(family) / 8;
  if (bytes_.size() < 4 * index + size) return Ip::Any(family);
  return Ip::FromBytes(absl::string_view(bytes_).substr(4 * index, size));
}

NftTuple& NftTuple::Mark(uint32_t mark) {
  bytes_.append(BytesOf(mark).data(), sizeof mark);
  return *this;
}

uint32_t NftTuple::AddressAt(size_t index) const {
  uint32_t word = 0;
  if (bytes_.size() >= (index + 1) * sizeof word) {
    std::memcpy(&word, bytes_.data() + index * sizeof word, sizeof word);
  }
  return ntohl(word);
}

// The table's name is attribute 1 of every message that has one.
NetlinkMessage NftBatch::Begin(int type, uint16_t flags, size_t capacity) const {
  NetlinkMessage message =
      NetfilterMessage(NFNL_SUBSYS_NFTABLES, type, flags, NetfilterFamily(family_), capacity);
  message.PutString(NFTA_TABLE_NAME, table_);
  return message;
}

void NftBatch::DeleteTable() {
  Append(Begin(NFT_MSG_NEWTABLE, NLM_F_CREATE));  // Deleting a missing table would fail the batch.
  Append(Begin(NFT_MSG_DELTABLE, 0));
}

void NftBatch::ResetTable() {
  DeleteTable();
  Append(Begin(NFT_MSG_NEWTABLE, NLM_F_CREATE));
}

void NftBatch::AddChain(const std::string& name) {
  Append(Begin(NFT_MSG_NEWCHAIN, NLM_F_CREATE).PutString(NFTA_CHAIN_NAME, name));
}

void NftBatch::AddBaseChain(const std::string& name, const std::string& type, NftHook hook,
                            int priority) {
  NetlinkMessage message = Begin(NFT_MSG_NEWCHAIN, NLM_F_CREATE);
  message.PutString(NFTA_CHAIN_NAME, name).PutString(NFTA_CHAIN_TYPE, type);
  message.Nest(NFTA_CHAIN_HOOK, [&] {
    message.PutBe32(NFTA_HOOK_HOOKNUM, static_cast<uint32_t>(hook));
    message.PutBe32(NFTA_HOOK_PRIORITY, static_cast<uint32_t>(priority));
  });
  Append(message);
}

void NftBatch::FlushChain(const std::string& name) {
  Append(Begin(NFT_MSG_DELRULE, 0).PutString(NFTA_RULE_CHAIN, name));
}

void NftBatch::FlushSet(const std::string& name) {
  Append(Begin(NFT_MSG_DELSETELEM, 0).PutString(NFTA_SET_ELEM_LIST_SET, name));
}

void NftBatch::AddSet(const NftSet& set) {
  NetlinkMessage message = Begin(NFT_MSG_NEWSET, NLM_F_CREATE);
  message.PutString(NFTA_SET_NAME, set.name).PutBe32(NFTA_SET_ID, ++sets_);
  message.PutBe32(NFTA_SET_KEY_TYPE, ConcatenatedType(set.key, family_));
  message.PutBe32(NFTA_SET_KEY_LEN, ConcatenatedSize(set.key, family_));
  uint32_t flags = set.verdicts || !set.value.empty() ? NFT_SET_MAP : 0;
  if (set.verdicts) message.PutBe32(NFTA_SET_DATA_TYPE, NFT_DATA_VERDICT);
  if (!set.value.empty()) {
    message.PutBe32(NFTA_SET_DATA_TYPE, ConcatenatedType(set.value, family_));
    message.PutBe32(NFTA_SET_DATA_LEN, ConcatenatedSize(set.value, family_));
  }
  if (set.dynamic_size != 0) {
    flags |= NFT_SET_EVAL | NFT_SET_TIMEOUT;
    message.Nest(NFTA_SET_DESC, [&] { message.PutBe32(NFTA_SET_DESC_SIZE, set.dynamic_size); });
  }
  Append(message.PutBe32(NFTA_SET_FLAGS, flags));
}

void NftBatch::AddRule(const std::string& chain, const NftRule& rule) {
  SKIFF_CHECK(rule.Suits(family_));
  Append(Begin(NFT_MSG_NEWRULE, NLM_F_CREATE | NLM_F_APPEND, 8192)
             .PutString(NFTA_RULE_CHAIN, chain)
             .Put(NFTA_RULE_EXPRESSIONS | NLA_F_NESTED, rule.expressions()));
}

void NftBatch::AddElement(const std::string& set, NftElement element) {
  added_[set].push_back(std::move(element));
}

void NftBatch::DeleteElement(const std::string& set, NftTuple key) {
  deleted_[set].push_back({.key = std::move(key)});
}

void NftBatch::AppendElements(int type, uint16_t flags, const ElementsBySet& elements) {
  for (const auto& entry : elements) {
    const std::vector<NftElement>& list = entry.second;
    for (size_t first = 0; first < list.size(); first += kElementsPerMessage) {
      const size_t count = std::min(kElementsPerMessage, list.size() - first);
      NetlinkMessage message = Begin(type, flags, 1024 + count * kMaxElementBytes);
      message.PutString(NFTA_SET_ELEM_LIST_SET, entry.first).Nest(NFTA_SET_ELEM_LIST_ELEMENTS, [&] {
        for (size_t i = first; i < first + count; ++i) {
          message.Nest(NFTA_LIST_ELEM, [&] { PutElement(&message, list[i]); });
        }
      });
      Append(message);
    }
  }
}

absl::Status NftBatch::Commit(NetlinkSocket* socket) {
  AppendElements(NFT_MSG_DELSETELEM, 0, std::exchange(deleted_, {}));
  AppendElements(NFT_MSG_NEWSETELEM, NLM_F_CREATE, std::exchange(added_, {}));
  if (bytes_.empty()) return absl::OkStatus();
  return socket->SendBatch(
      absl::StrCat(BatchDelimiter(NFNL_MSG_BATCH_BEGIN), std::exchange(bytes_, {}),
                   BatchDelimiter(NFNL_MSG_BATCH_END)),
      absl::StrCat("update nftables table ", table_));
}

absl::StatusOr<std::vector<NftElement>> ListNftElements(NetlinkSocket* socket,
                                                        const std::string& table,
                                                        const std::string& set, IpFamily family) {
  NetlinkMessage request = NetfilterMessage(NFNL_SUBSYS_NFTABLES, NFT_MSG_GETSETELEM, NLM_F_DUMP,
                                            NetfilterFamily(family));
  request.PutString(NFTA_SET_ELEM_LIST_TABLE, table).PutString(NFTA_SET_ELEM_LIST_SET, set);
  std::vector<NftElement> elements;
  const auto collect = [&](const NetlinkAttributes& found) {
    elements.push_back({.key = NftTuple(found.Nested(NFTA_SET_ELEM_KEY).Get(NFTA_DATA_VALUE)),
                        .value = NftTuple(found.Nested(NFTA_SET_ELEM_DATA).Get(NFTA_DATA_VALUE)),
                        .timeout_ms = found.BigEndian(NFTA_SET_ELEM_EXPIRATION),
                        .packets = found.Nested(NFTA_SET_ELEM_EXPR)
                                       .Nested(NFTA_EXPR_DATA)
                                       .BigEndian(NFTA_COUNTER_PACKETS)});
  };
  SKIFF_RETURN_IF_ERROR(IgnoreMissing(
      socket->Request(request, absl::StrCat("list nftables set ", set), [&](const auto& reply) {
        reply.template After<nfgenmsg>().Nested(NFTA_SET_ELEM_LIST_ELEMENTS).ForEach(collect);
      })));
  return elements;
}

absl::Status DeleteNftTableIfPresent(NetlinkSocket* socket, const std::string& table,
                                     IpFamily family) {
  NetlinkMessage request =
      NetfilterMessage(NFNL_SUBSYS_NFTABLES, NFT_MSG_GETTABLE, 0, NetfilterFamily(family));
  const absl::Status found = socket->Request(request.PutString(NFTA_TABLE_NAME, table),
                                             absl::StrCat("find nftables table ", table));
  if (!found.ok()) return IgnoreMissing(found);
  NftBatch batch(table, family);
  batch.DeleteTable();
  return batch.Commit(socket);
}

absl::StatusOr<std::vector<NftChainName>> ListDroppingChains(NetlinkSocket* socket, NftHook hook,
                                                             IpFamily family) {
  const char* const family_name = family == IpFamily::kIpv4 ? "ip" : "ip6";
  std::vector<NftChainName> chains;
  SKIFF_RETURN_IF_ERROR(socket->Request(
      NetfilterMessage(NFNL_SUBSYS_NFTABLES, NFT_MSG_GETCHAIN, NLM_F_DUMP, NFPROTO_UNSPEC),
      "list nftables chains", [&](const NetlinkReply& reply) {
        const uint8_t found = reply.Fixed<nfgenmsg>().nfgen_family;
        const NetlinkAttributes chain = reply.After<nfgenmsg>();
        if ((found != NetfilterFamily(family) && found != NFPROTO_INET) ||
            chain.Get(NFTA_CHAIN_POLICY).empty() || chain.BigEndian(NFTA_CHAIN_POLICY) != NF_DROP ||
            chain.Nested(NFTA_CHAIN_HOOK).BigEndian(NFTA_HOOK_HOOKNUM) !=
                static_cast<uint32_t>(hook)) {
          return;
        }
        chains.push_back({found == NFPROTO_INET ? "inet" : family_name,
                          chain.String(NFTA_CHAIN_TABLE), chain.String(NFTA_CHAIN_NAME)});
      }));
  return chains;
}

absl::StatusOr<bool> NftChainMentions(NetlinkSocket* socket, const NftChainName& chain,
                                      absl::string_view text) {
  NetlinkMessage request = NetfilterMessage(NFNL_SUBSYS_NFTABLES, NFT_MSG_GETRULE, NLM_F_DUMP,
                                            chain.family == "ip"    ? NFPROTO_IPV4
                                            : chain.family == "ip6" ? NFPROTO_IPV6
                                                                    : NFPROTO_INET);
  request.PutString(NFTA_RULE_TABLE, chain.table).PutString(NFTA_RULE_CHAIN, chain.chain);
  bool found = false;
  SKIFF_RETURN_IF_ERROR(
      socket->Request(request, "list nftables rules", [&](const NetlinkReply& reply) {
        found =
            found || absl::StrContains(reply.After<nfgenmsg>().Get(NFTA_RULE_EXPRESSIONS), text);
      }));
  return found;
}

bool ChangesNftTable(const NetlinkReply& notification, const std::string& table) {
  return NFNL_MSG_TYPE(notification.type) != NFT_MSG_NEWGEN &&
         notification.After<nfgenmsg>().String(NFTA_TABLE_NAME) == table;
}

}  // namespace skiff::network

#include "network/dns/message.h"

// Without this header first, ldns defines `bool` as a macro.
#include <stdbool.h>
// The comment keeps clang-format from sorting the two.
#include <ldns/ldns.h>

#include <algorithm>
#include <cstdlib>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace skiff::network::dns {
namespace {

constexpr size_t kHeaderBytes = LDNS_HEADER_SIZE;
constexpr size_t kSmallestRrBytes = 11;
// The largest UDP payload that is advertised and sent. It avoids IP fragmentation.
constexpr uint16_t kEdnsPayloadBytes = 1232;

struct PacketDeleter {
  void operator()(ldns_pkt* packet) const { ldns_pkt_free(packet); }
};
using Packet = std::unique_ptr<ldns_pkt, PacketDeleter>;

const uint8_t* BytesOf(absl::string_view text) {
  return reinterpret_cast<const uint8_t*>(text.data());
}

Packet ParsePacket(absl::string_view wire) {
  ldns_pkt* packet = nullptr;
  if (ldns_wire2pkt(&packet, BytesOf(wire), wire.size()) != LDNS_STATUS_OK) return nullptr;
  return Packet(packet);
}

// Returns "" if a record cannot be encoded.
std::string EncodePacket(const ldns_pkt& packet) {
  uint8_t* wire = nullptr;
  size_t size = 0;
  if (ldns_pkt2wire(&wire, &packet, &size) != LDNS_STATUS_OK) return "";
  std::string out(reinterpret_cast<const char*>(wire), size);
  std::free(wire);
  return out;
}

std::string OwnerOf(const ldns_rr* rr) {
  const ldns_rdf* owner = ldns_rr_owner(rr);
  return {reinterpret_cast<const char*>(ldns_rdf_data(owner)), ldns_rdf_size(owner)};
}

void PushQuestion(ldns_pkt* packet, absl::string_view name, uint16_t type, uint16_t klass) {
  ldns_rr* rr = ldns_rr_new();
  ldns_rr_set_owner(rr, ldns_dname_new_frm_data(name.size(), name.data()));
  ldns_rr_set_type(rr, static_cast<ldns_rr_type>(type));
  ldns_rr_set_class(rr, static_cast<ldns_rr_class>(klass));
  ldns_rr_set_question(rr, true);
  ldns_pkt_push_rr(packet, LDNS_SECTION_QUESTION, rr);
}

// How many records of each section are encoded.
struct SectionCounts {
  size_t answer = 0;
  size_t authority = 0;
  size_t additional = 0;
};

std::string EncodeSections(const Query& query, const Response& response, SectionCounts counts) {
  const Packet packet(ldns_pkt_new());
  const auto rcode = static_cast<uint16_t>(response.rcode);
  ldns_pkt_set_id(packet.get(), query.id);
  ldns_pkt_set_qr(packet.get(), true);
  ldns_pkt_set_opcode(packet.get(), static_cast<ldns_pkt_opcode>(query.opcode));
  ldns_pkt_set_aa(packet.get(), response.authoritative);
  ldns_pkt_set_tc(packet.get(), counts.answer < response.answer.size() ||
                                    counts.authority < response.authority.size());
  ldns_pkt_set_rd(packet.get(), query.recursion_desired);
  ldns_pkt_set_ra(packet.get(), true);
  ldns_pkt_set_cd(packet.get(), query.question.checking_disabled);
  ldns_pkt_set_rcode(packet.get(), rcode & 0xf);
  if (query.edns) {
    ldns_pkt_set_edns_udp_size(packet.get(), kEdnsPayloadBytes);
    ldns_pkt_set_edns_extended_rcode(packet.get(), rcode >> 4);
    ldns_pkt_set_edns_do(packet.get(), query.question.dnssec_ok);
  }
  if (!query.name_as_sent.empty()) {
    PushQuestion(packet.get(), query.name_as_sent, query.question.type, query.klass);
  }
  const auto push = [&](ldns_pkt_section section, const std::vector<Rr>& records, size_t count) {
    for (size_t i = 0; i < count; ++i) {
      ldns_rr* copy = ldns_rr_clone(records[i].get());
      ldns_rr_set_ttl(copy, std::min(ldns_rr_ttl(copy), response.max_ttl_seconds));
      ldns_pkt_push_rr(packet.get(), section, copy);
    }
  };
  push(LDNS_SECTION_ANSWER, response.answer, counts.answer);
  push(LDNS_SECTION_AUTHORITY, response.authority, counts.authority);
  push(LDNS_SECTION_ADDITIONAL, response.additional, counts.additional);
  return EncodePacket(*packet);
}

Rcode ReadQuestion(absl::string_view wire, Transport transport, Query* query) {
  if (query->opcode != LDNS_PACKET_QUERY) return Rcode::kNotImp;
  const uint8_t* header = BytesOf(wire);
  // A query has one question and at most an OPT record. This check also bounds the work of parsing.
  if (LDNS_QDCOUNT(header) != 1 || LDNS_ANCOUNT(header) != 0 || LDNS_NSCOUNT(header) != 0 ||
      LDNS_ARCOUNT(header) > 1) {
    return Rcode::kFormErr;
  }
  const Packet packet = ParsePacket(wire);
  if (packet == nullptr) return Rcode::kFormErr;
  const ldns_rr* question = ldns_rr_list_rr(ldns_pkt_question(packet.get()), 0);
  query->name_as_sent = OwnerOf(question);
  query->klass = ldns_rr_get_class(question);
  // Length bytes are at most 63, which is below 'A'.
  query->question.name = absl::AsciiStrToLower(query->name_as_sent);
  query->question.type = ldns_rr_get_type(question);
  query->question.checking_disabled = ldns_pkt_cd(packet.get());
  query->question.dnssec_ok = ldns_pkt_edns_do(packet.get());
  query->edns = ldns_pkt_edns(packet.get());
  query->max_response_bytes =
      transport == Transport::kTcp
          ? kMaxMessageBytes
          : std::clamp<uint16_t>(ldns_pkt_edns_udp_size(packet.get()), 512, kEdnsPayloadBytes);
  if (ldns_pkt_edns_version(packet.get()) != 0) return Rcode::kBadVers;
  const bool transfer =
      query->question.type == LDNS_RR_TYPE_AXFR || query->question.type == LDNS_RR_TYPE_IXFR;
  return transfer || query->klass != LDNS_RR_CLASS_IN ? Rcode::kRefused : Rcode::kNoError;
}

// Copies a section, and lowers `ttl_seconds` to the shortest TTL in it.
std::vector<Rr> CopySection(const ldns_rr_list* section, uint32_t* ttl_seconds) {
  std::vector<Rr> out;
  for (size_t i = 0; i < ldns_rr_list_rr_count(section); ++i) {
    const ldns_rr* rr = ldns_rr_list_rr(section, i);
    *ttl_seconds = std::min(*ttl_seconds, ldns_rr_ttl(rr));
    out.emplace_back(ldns_rr_clone(rr), ldns_rr_free);
  }
  return out;
}

// Returns how long a negative answer may be cached: the SOA's minimum field, or 0 without an SOA.
uint32_t NegativeTtl(const std::vector<Rr>& authority) {
  constexpr size_t kMinimumField = 6;
  for (const Rr& rr : authority) {
    if (ldns_rr_get_type(rr.get()) == LDNS_RR_TYPE_SOA &&
        ldns_rr_rd_count(rr.get()) > kMinimumField) {
      return ldns_rdf2native_int32(ldns_rr_rdf(rr.get(), kMinimumField));
    }
  }
  return 0;
}

}  // namespace

std::string WireName(absl::string_view text) {
  std::string out;
  for (const absl::string_view label : absl::StrSplit(absl::StripSuffix(text, "."), '.')) {
    if (label.empty() || label.size() > LDNS_MAX_LABELLEN) return "";
    out.push_back(static_cast<char>(label.size()));
    out.append(label.data(), label.size());
  }
  out.push_back('\0');
  return out.size() > LDNS_MAX_DOMAINLEN ? "" : absl::AsciiStrToLower(out);
}

absl::string_view ParentName(absl::string_view name) { return name.substr(1 + BytesOf(name)[0]); }

absl::string_view FirstLabel(absl::string_view name) { return name.substr(1, BytesOf(name)[0]); }

bool IsWithin(absl::string_view name, absl::string_view zone) {
  while (name.size() > zone.size()) name = ParentName(name);
  return name == zone;
}

Rr MakeRr(absl::string_view owner, uint16_t type, uint32_t ttl_seconds, absl::string_view data) {
  uint8_t fields[10];
  ldns_write_uint16(fields, type);
  ldns_write_uint16(fields + 2, LDNS_RR_CLASS_IN);
  ldns_write_uint32(fields + 4, ttl_seconds);
  ldns_write_uint16(fields + 8, data.size());
  const std::string wire =
      absl::StrCat(owner, absl::string_view(reinterpret_cast<char*>(fields), sizeof fields), data);
  ldns_rr* rr = nullptr;
  size_t position = 0;
  if (ldns_wire2rr(&rr, BytesOf(wire), wire.size(), &position, LDNS_SECTION_ANSWER) !=
      LDNS_STATUS_OK) {
    return nullptr;
  }
  return {rr, ldns_rr_free};
}

std::string AddressBytesOf(const Rr& record) {
  const ldns_rr_type type = ldns_rr_get_type(record.get());
  const ldns_rdf* data = ldns_rr_rdf(record.get(), 0);
  if ((type != LDNS_RR_TYPE_A && type != LDNS_RR_TYPE_AAAA) || data == nullptr) return "";
  return {reinterpret_cast<const char*>(ldns_rdf_data(data)), ldns_rdf_size(data)};
}

std::optional<Query> ParseQuery(absl::string_view packet, Transport transport) {
  const uint8_t* header = BytesOf(packet);
  if (packet.size() < kHeaderBytes || LDNS_QR_WIRE(header) != 0) return std::nullopt;
  Query query;
  query.id = LDNS_ID_WIRE(header);
  query.opcode = LDNS_OPCODE_WIRE(header);
  query.recursion_desired = LDNS_RD_WIRE(header) != 0;
  query.error = ReadQuestion(packet, transport, &query);
  return query;
}

std::string EncodeResponse(const Query& query, const Response& response) {
  const size_t limit = query.max_response_bytes;
  const size_t most_records = limit / kSmallestRrBytes;
  SectionCounts counts = {response.answer.size(), response.authority.size(), 0};
  for (const size_t additional : {response.additional.size(), size_t{0}}) {
    counts.additional = additional;
    if (counts.answer + counts.authority + additional > most_records) continue;
    std::string out = EncodeSections(query, response, counts);
    if (out.size() <= limit) return out;
  }
  // Some resolvers never retry over TCP, so a truncated response has as many answers as fit.
  size_t fits = 0;
  size_t too_many = std::min(counts.answer, most_records) + 1;
  while (too_many - fits > 1) {
    const size_t middle = (fits + too_many) / 2;
    (EncodeSections(query, response, {middle}).size() <= limit ? fits : too_many) = middle;
  }
  return EncodeSections(query, response, {fits});
}

std::string EncodeUpstreamQuery(const Question& question, bool edns) {
  const Packet packet(ldns_pkt_new());
  ldns_pkt_set_random_id(packet.get());
  ldns_pkt_set_rd(packet.get(), true);
  ldns_pkt_set_cd(packet.get(), question.checking_disabled);
  if (edns) {
    ldns_pkt_set_edns_udp_size(packet.get(), kEdnsPayloadBytes);
    ldns_pkt_set_edns_do(packet.get(), question.dnssec_ok);
  }
  PushQuestion(packet.get(), question.name, question.type, LDNS_RR_CLASS_IN);
  return EncodePacket(*packet);
}

UpstreamReply ParseUpstreamReply(absl::string_view packet, absl::string_view sent,
                                 const Question& question) {
  UpstreamReply reply;
  const uint8_t* header = BytesOf(packet);
  if (packet.size() < kHeaderBytes || LDNS_QR_WIRE(header) == 0 ||
      packet.substr(0, 2) != sent.substr(0, 2)) {
    return reply;
  }
  const Packet parsed = LDNS_TC_WIRE(header) != 0 ? nullptr : ParsePacket(packet);
  if (parsed == nullptr) return {.kind = UpstreamReply::Kind::kIncomplete};
  Response& response = reply.response;
  response.rcode = static_cast<Rcode>(ldns_pkt_get_rcode(parsed.get()) |
                                      ldns_pkt_edns_extended_rcode(parsed.get()) << 4);
  if (response.rcode != Rcode::kNoError && response.rcode != Rcode::kNxDomain) {
    reply.kind = UpstreamReply::Kind::kComplete;  // An error need not repeat the question.
    return reply;
  }
  const ldns_rr* asked = ldns_rr_list_rr(ldns_pkt_question(parsed.get()), 0);
  if (asked == nullptr || ldns_rr_get_type(asked) != question.type ||
      absl::AsciiStrToLower(OwnerOf(asked)) != question.name) {
    return reply;
  }
  reply.kind = UpstreamReply::Kind::kComplete;
  reply.ttl_seconds = UINT32_MAX;
  response.answer = CopySection(ldns_pkt_answer(parsed.get()), &reply.ttl_seconds);
  response.authority = CopySection(ldns_pkt_authority(parsed.get()), &reply.ttl_seconds);
  response.additional = CopySection(ldns_pkt_additional(parsed.get()), &reply.ttl_seconds);
  if (response.rcode == Rcode::kNxDomain || response.answer.empty()) {
    reply.ttl_seconds = std::min(reply.ttl_seconds, NegativeTtl(response.authority));
  }
  return reply;
}

}  // namespace skiff::network::dns

// DNS messages (RFC 1035, EDNS by RFC 6891), parsed and encoded by ldns.
//
// Names are kept in uncompressed wire format, "\3www\7example\0", in which a label may contain any
// byte.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"

struct ldns_struct_rr;

namespace skiff::network::dns {

inline constexpr uint16_t kTypeA = 1;
inline constexpr uint16_t kTypeNs = 2;
inline constexpr uint16_t kTypeCname = 5;
inline constexpr uint16_t kTypeSoa = 6;
inline constexpr uint16_t kTypePtr = 12;
inline constexpr uint16_t kTypeTxt = 16;
inline constexpr uint16_t kTypeAaaa = 28;
inline constexpr uint16_t kTypeSrv = 33;
inline constexpr uint16_t kTypeAny = 255;

inline constexpr size_t kMaxMessageBytes = 65535;

enum class Rcode : uint16_t {
  kNoError = 0,
  kFormErr = 1,
  kServFail = 2,
  kNxDomain = 3,
  kNotImp = 4,
  kRefused = 5,
  kBadVers = 16,
};

enum class Transport { kUdp, kTcp };

// Converts "www.example" to a lower-case wire name. Returns "" if a label or the name is too long,
// or a label is empty.
std::string WireName(absl::string_view text);
// Returns the name without its first label. `name` is not the root.
absl::string_view ParentName(absl::string_view name);
absl::string_view FirstLabel(absl::string_view name);
// Returns whether `name` is `zone` or lies below it.
bool IsWithin(absl::string_view name, absl::string_view zone);

// An immutable resource record of class IN, or of an upstream's choice.
using Rr = std::shared_ptr<const ldns_struct_rr>;
// `data` is the uncompressed RDATA. Returns null if it does not fit the type.
Rr MakeRr(absl::string_view owner, uint16_t type, uint32_t ttl_seconds, absl::string_view data);
// Returns the RDATA of an A or AAAA record, and "" for any other.
std::string AddressBytesOf(const Rr& record);

struct Question {
  std::string name;  // In lower case.
  uint16_t type = 0;
  bool dnssec_ok = false;
  bool checking_disabled = false;
};

struct Query {
  uint16_t id = 0;
  uint8_t opcode = 0;
  bool recursion_desired = false;
  Question question;
  std::string name_as_sent;  // Empty if the question could not be parsed.
  uint16_t klass = 0;
  bool edns = false;
  size_t max_response_bytes = 512;
  Rcode error = Rcode::kNoError;  // Otherwise the query gets this code and no records.
};

struct Response {
  Rcode rcode = Rcode::kNoError;
  bool authoritative = false;
  std::vector<Rr> answer;
  std::vector<Rr> authority;
  std::vector<Rr> additional;
  uint32_t max_ttl_seconds = UINT32_MAX;  // No record is sent with a longer TTL.
};

// Returns nothing if the packet must not be answered: it has no whole header, or is a response.
std::optional<Query> ParseQuery(absl::string_view packet, Transport transport);
// Encodes with name compression. If the response exceeds the query's limit, it loses first its
// additional section, and then as many answers as necessary, which sets the TC bit.
std::string EncodeResponse(const Query& query, const Response& response);

// Encodes a recursive query with an unpredictable ID.
std::string EncodeUpstreamQuery(const Question& question, bool edns);

struct UpstreamReply {
  enum class Kind {
    kUnrelated,   // It does not answer this query; keep waiting.
    kIncomplete,  // It is truncated or malformed.
    kComplete,
  };
  Kind kind = Kind::kUnrelated;
  Response response;
  uint32_t ttl_seconds = 0;  // How long it may be cached (RFC 2308); 0: not at all.
};
// `sent` is what EncodeUpstreamQuery returned for `question`.
UpstreamReply ParseUpstreamReply(absl::string_view packet, absl::string_view sent,
                                 const Question& question);

}  // namespace skiff::network::dns

#include "network/dns/resolver.h"

#include <optional>
#include <utility>

#include "network/dns/peer_zone.h"

namespace skiff::network::dns {
namespace {

constexpr size_t kIdBytes = 2;
constexpr int kMostAliases = 8;
constexpr size_t kMostEncodedBytes = 4 << 20;
constexpr size_t kEncodedEntryOverhead = 96;

}  // namespace

bool Resolver::AnswerRepeated(absl::string_view packet, std::string* out) {
  if (packet.size() <= kIdBytes || encoded_version_ != zone_->version()) return false;
  const auto found = encoded_.find(packet.substr(kIdBytes));
  if (found == encoded_.end()) return false;
  out->assign(found->second);
  packet.copy(out->data(), kIdBytes);
  return true;
}

void Resolver::Remember(absl::string_view query, const std::string& response) {
  if (encoded_version_ != zone_->version() || encoded_bytes_ > kMostEncodedBytes) {
    encoded_.clear();
    encoded_bytes_ = 0;
    encoded_version_ = zone_->version();
  }
  encoded_.emplace(query.substr(kIdBytes), response);
  encoded_bytes_ += query.size() + response.size() + kEncodedEntryOverhead;
}

void Resolver::Answer(absl::string_view packet, Transport transport, Reply reply) {
  std::optional<Query> query = ParseQuery(packet, transport);
  if (!query) return reply("");
  if (query->error != Rcode::kNoError) return reply(EncodeResponse(*query, {query->error}));
  std::string name = query->question.name;
  if (peers_ != nullptr && peers_->Covers(name)) {
    return peers_->Resolve(query->question,
                           [query = *query, reply = std::move(reply)](const Response& response) {
                             reply(EncodeResponse(query, response));
                           });
  }
  if (!synced_ && (zone_->Covers(name) || query->question.type == kTypePtr)) {
    return reply(EncodeResponse(*query, {Rcode::kServFail}));
  }
  Response response;
  size_t aliases = 0;
  while (!name.empty() && zone_->Covers(name)) {
    aliases = response.answer.size();
    if (aliases > kMostAliases) return reply(EncodeResponse(*query, {Rcode::kServFail}));
    response.authoritative = true;
    name = zone_->Lookup(name, query->question.type, &response);
  }
  if (!name.empty()) {
    return Forward(*std::move(query), std::move(name), std::move(response), std::move(reply));
  }
  // Clients take the first address, so the endpoints of a headless Service come in random order.
  const size_t records = response.answer.size() - aliases;
  for (size_t left = records; left > 1; --left) {
    std::swap(response.answer[aliases + left - 1], response.answer[aliases + rng_->Below(left)]);
  }
  std::string encoded = EncodeResponse(*query, response);
  if (records <= 1 && transport == Transport::kUdp) Remember(packet, encoded);
  reply(std::move(encoded));
}

void Resolver::Forward(Query query, std::string name, Response aliases, Reply reply) {
  Question question = query.question;
  question.name = std::move(name);
  forwarder_->Resolve(question, [query = std::move(query), aliases = std::move(aliases),
                                 reply = std::move(reply)](Response response) {
    response.answer.insert(response.answer.begin(), aliases.answer.begin(), aliases.answer.end());
    response.authoritative = aliases.authoritative;
    reply(EncodeResponse(query, response));
  });
}

}  // namespace skiff::network::dns

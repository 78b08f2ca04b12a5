#include "http/spdy_headers.h"

#include <zlib.h>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/big_endian.h"
#include "base/status.h"

namespace skiff::http {
namespace {

constexpr size_t kMaxBlockBytes = 64 << 10;

// What both sides know from the start: these, each after its length, and then a text.
constexpr absl::string_view kDictionaryWords =
    "options|head|post|put|delete|trace|accept|accept-charset|accept-encoding|"
    "accept-language|accept-ranges|age|allow|authorization|cache-control|connection|"
    "content-base|content-encoding|content-language|content-length|content-location|"
    "content-md5|content-range|content-type|date|etag|expect|expires|from|host|if-match|"
    "if-modified-since|if-none-match|if-range|if-unmodified-since|last-modified|location|"
    "max-forwards|pragma|proxy-authenticate|proxy-authorization|range|referer|retry-after|"
    "server|te|trailer|transfer-encoding|upgrade|user-agent|vary|via|warning|"
    "www-authenticate|method|get|status|200 OK|version|HTTP/1.1|url|public|set-cookie|"
    "keep-alive|origin";
constexpr absl::string_view kDictionaryText =
    "1001012012022052063003023033043053063074024054064074084094104114124134144154164175025045"
    "05203 Non-Authoritative Information204 No Content301 Moved Permanently400 Bad "
    "Request401 Unauthorized403 Forbidden404 Not Found500 Internal Server Error501 Not "
    "Implemented503 Service UnavailableJan Feb Mar Apr May Jun Jul Aug Sept Oct Nov Dec "
    "00:00:00 Mon, Tue, Wed, Thu, Fri, Sat, Sun, GMTchunked,text/html,image/png,image/jpg,"
    "image/gif,application/xml,application/xhtml+xml,text/plain,text/javascript,"
    "publicprivatemax-age=gzip,deflate,sdchcharset=utf-8charset=iso-8859-1,utf-,*,enq=0.";

const std::string& Dictionary() {
  static const auto* const kDictionary = [] {
    auto* out = new std::string;
    for (const absl::string_view word : absl::StrSplit(kDictionaryWords, '|')) {
      PutBigEndian(static_cast<uint32_t>(word.size()), out);
      absl::StrAppend(out, word);
    }
    absl::StrAppend(out, kDictionaryText);
    return out;
  }();
  return *kDictionary;
}

// The string at the front of `*text`, after its length; false if there is none.
bool TakeText(absl::string_view* text, absl::string_view* out) {
  if (text->size() < sizeof(uint32_t)) return false;
  const auto size = TakeBigEndian<uint32_t>(text);
  if (text->size() < size) return false;
  *out = text->substr(0, size);
  text->remove_prefix(size);
  return true;
}

}  // namespace

struct SpdyHeaderReader::Inflater {
  z_stream zlib{};
  Inflater() { SKIFF_CHECK(inflateInit(&zlib) == Z_OK); }
  ~Inflater() { inflateEnd(&zlib); }

  // All that `block` is the compressed form of; false if it is none, or too large.
  bool Inflate(absl::string_view block, std::string* out) {
    zlib.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(block.data()));
    zlib.avail_in = static_cast<uInt>(block.size());
    out->resize(kMaxBlockBytes);
    zlib.next_out = reinterpret_cast<Bytef*>(out->data());
    zlib.avail_out = static_cast<uInt>(out->size());
    int result = inflate(&zlib, Z_SYNC_FLUSH);
    if (result == Z_NEED_DICT) {
      const std::string& known = Dictionary();
      result = inflateSetDictionary(&zlib, reinterpret_cast<const Bytef*>(known.data()),
                                    static_cast<uInt>(known.size()));
      if (result == Z_OK) result = inflate(&zlib, Z_SYNC_FLUSH);
    }
    out->resize(kMaxBlockBytes - zlib.avail_out);
    return result == Z_OK && zlib.avail_in == 0 && zlib.avail_out != 0;
  }
};

SpdyHeaderReader::SpdyHeaderReader() : inflater_(std::make_unique<Inflater>()) {}
SpdyHeaderReader::~SpdyHeaderReader() = default;

absl::StatusOr<SpdyHeaders> SpdyHeaderReader::Read(absl::string_view block) {
  const absl::Status malformed = absl::InvalidArgumentError("malformed SPDY headers");
  std::string plain;
  if (!inflater_->Inflate(block, &plain)) return malformed;
  absl::string_view rest = plain;
  if (rest.size() < sizeof(uint32_t)) return malformed;
  SpdyHeaders out;
  for (auto left = TakeBigEndian<uint32_t>(&rest); left > 0; --left) {
    absl::string_view name;
    absl::string_view value;
    if (!TakeText(&rest, &name) || !TakeText(&rest, &value)) return malformed;
    out[absl::AsciiStrToLower(name)] = std::string(value);
  }
  return out;
}

std::string EmptySpdyHeaders(bool first) {
  // Four zero bytes, in a block that is stored as it is (RFC 1951, 3.2.4): so there is nothing to
  // compress. An empty block follows, at which decoders hand out what they have. Before the first,
  // zlib's header, which names the dictionary (RFC 1950, 2.2).
  constexpr absl::string_view kHeader = "\x78\xbb\xe3\xc6\xa7\xc2";
  constexpr absl::string_view kStored("\x00\x04\x00\xfb\xff\x00\x00\x00\x00\x00\x00\x00\xff\xff",
                                      14);
  return absl::StrCat(first ? kHeader : "", kStored);
}

}  // namespace skiff::http

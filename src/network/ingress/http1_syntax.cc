#include "network/ingress/http1_syntax.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstring>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace skiff::network::ingress {
namespace {

constexpr size_t kMaxChunkLineBytes = 1024;

// RFC 9110, 5.6.2.
constexpr std::array<bool, 256> kTokenBytes = [] {
  std::array<bool, 256> table{};
  for (int c = '0'; c <= '9'; ++c) table[c] = true;
  for (int c = 'a'; c <= 'z'; ++c) table[c] = table[c - 'a' + 'A'] = true;
  for (const char* c = "!#$%&'*+-.^_`|~"; *c != 0; ++c) table[static_cast<uint8_t>(*c)] = true;
  return table;
}();

// Removes and returns the token at the start of `text`.
absl::string_view TakeToken(absl::string_view* text) {
  size_t size = 0;
  while (size < text->size() && kTokenBytes[static_cast<uint8_t>((*text)[size])]) ++size;
  const absl::string_view token(text->data(), size);
  text->remove_prefix(size);
  return token;
}

// It has no early exit, so that the compiler can vectorize it.
bool HasControlByte(absl::string_view text) {
  uint8_t found = 0;
  for (const char c : text) {
    const auto byte = static_cast<uint8_t>(c);
    found |= static_cast<uint8_t>((byte < ' ' && byte != '\t') || byte == 0x7f);
  }
  return found != 0;
}

// Removes and returns a line of a complete head, without its end.
absl::string_view TakeHeadLine(absl::string_view* text) {
  const size_t end = std::min(text->find('\n'), text->size());
  absl::string_view line(text->data(), end);
  text->remove_prefix(std::min(end + 1, text->size()));
  if (!line.empty() && line.back() == '\r') line.remove_suffix(1);
  return line;
}

// Rejects folded lines and white space before the colon (RFC 9112, 5.1 and 5.2).
bool SplitFieldLine(absl::string_view line, Field* field) {
  field->name = TakeToken(&line);
  if (field->name.empty() || line.empty() || line[0] != ':' || HasControlByte(line)) return false;
  line.remove_prefix(1);
  field->value = absl::StripAsciiWhitespace(line);
  return true;
}

template <size_t kSize>
bool FieldNameIs(absl::string_view name, const char (&lower_case)[kSize]) {
  if (name.size() != kSize - 1) return false;
  for (size_t i = 0; i < kSize - 1; ++i) {
    if ((name[i] | 0x20) != lower_case[i]) return false;
  }
  return true;
}

struct ConnectionOptions {
  bool has_host = false;
  bool close = false;
  bool keep_alive = false;
  bool upgrade = false;
  absl::InlinedVector<absl::string_view, 2> named_fields;

  void Add(absl::string_view list) {
    if (FieldNameIs(list, "keep-alive")) {
      keep_alive = true;
      return;
    }
    for (absl::string_view item : absl::StrSplit(list, ',')) {
      item = absl::StripAsciiWhitespace(item);
      close |= FieldNameIs(item, "close");
      keep_alive |= FieldNameIs(item, "keep-alive");
      upgrade |= FieldNameIs(item, "upgrade");
      if (named_fields.size() <= kMaxFields) named_fields.push_back(item);
    }
  }
};

int ReadConnectionField(const Field& field, ConnectionOptions* options, Http1Head* out) {
  Head& head = out->head;
  if (FieldNameIs(field.name, "host")) {
    if (std::exchange(options->has_host, true)) return 400;
    head.authority = field.value;
  } else if (FieldNameIs(field.name, "content-length")) {
    if (head.length) return 400;
    head.length = ParseLength(field.value);
    if (!head.length) return 400;
  } else if (FieldNameIs(field.name, "connection")) {
    options->Add(field.value);
  } else if (FieldNameIs(field.name, "transfer-encoding")) {
    if (std::exchange(out->chunked, true) || out->http10) return 400;
    if (!FieldNameIs(field.value, "chunked")) return 501;
  } else if (FieldNameIs(field.name, "upgrade")) {
    head.upgrade = field.value;
  } else if (FieldNameIs(field.name, "te")) {
    head.accepts_trailers = ListHas(field.value, "trailers");
  } else if (FieldNameIs(field.name, "expect")) {
    head.expects_continue = !out->http10 && absl::EqualsIgnoreCase(field.value, "100-continue");
  }
  return 0;
}

int ParseFieldLines(absl::string_view text, bool needs_host, Http1Head* out) {
  ConnectionOptions options;
  Fields& fields = out->head.fields;
  for (size_t count = 0;; ++count) {
    const absl::string_view line = TakeHeadLine(&text);
    if (line.empty()) break;
    if (count == kMaxFields) return 431;
    Field field;
    if (!SplitFieldLine(line, &field)) return 400;
    if (!IsConnectionField(field.name)) {
      fields.push_back(field);
    } else if (const int status = ReadConnectionField(field, &options, out); status != 0) {
      return status;
    }
  }
  if ((out->chunked && out->head.length) || (needs_host && !options.has_host)) return 400;
  if (options.named_fields.size() > kMaxFields) return 431;
  for (const absl::string_view name : options.named_fields) {
    const auto named = [&](const Field& field) { return absl::EqualsIgnoreCase(field.name, name); };
    fields.erase(std::remove_if(fields.begin(), fields.end(), named), fields.end());
  }
  out->keep_alive = !options.close && (!out->http10 || options.keep_alive);
  if (!options.upgrade || out->http10) out->head.upgrade = {};
  return 0;
}

// "http://host/path" names the host itself (RFC 9112, 3.2.2).
void SplitAbsoluteTarget(Head* head) {
  const size_t scheme = absl::StartsWithIgnoreCase(head->target, "http://")    ? 7
                        : absl::StartsWithIgnoreCase(head->target, "https://") ? 8
                                                                               : 0;
  if (scheme == 0) return;
  const absl::string_view rest = head->target.substr(scheme);
  const size_t path = rest.find('/');
  head->authority = rest.substr(0, path);
  head->target = path == absl::string_view::npos ? "/" : rest.substr(path);
}

}  // namespace

bool IsConnectionField(absl::string_view name) {
  return FieldNameIs(name, "host") || FieldNameIs(name, "content-length") ||
         FieldNameIs(name, "connection") || FieldNameIs(name, "transfer-encoding") ||
         FieldNameIs(name, "upgrade") || FieldNameIs(name, "te") || FieldNameIs(name, "expect") ||
         FieldNameIs(name, "keep-alive") || FieldNameIs(name, "proxy-connection") ||
         FieldNameIs(name, "http2-settings");
}

bool IsToken(absl::string_view text) { return !TakeToken(&text).empty() && text.empty(); }

bool ListHas(absl::string_view list, absl::string_view item) {
  for (const absl::string_view one : absl::StrSplit(list, ',')) {
    if (absl::EqualsIgnoreCase(absl::StripAsciiWhitespace(one), item)) return true;
  }
  return false;
}

std::optional<uint64_t> ParseLength(absl::string_view text) {
  uint64_t length = 0;
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, length);
  if (error != std::errc() || stop != end || length > INT64_MAX) return std::nullopt;
  return length;
}

absl::string_view ReasonPhrase(int status) {
  constexpr std::pair<int, absl::string_view> kPhrases[] = {
      {100, "Continue"},
      {103, "Early Hints"},
      {200, "OK"},
      {204, "No Content"},
      {301, "Moved Permanently"},
      {302, "Found"},
      {307, "Temporary Redirect"},
      {308, "Permanent Redirect"},
      {400, "Bad Request"},
      {401, "Unauthorized"},
      {403, "Forbidden"},
      {404, "Not Found"},
      {408, "Request Timeout"},
      {413, "Content Too Large"},
      {431, "Request Header Fields Too Large"},
      {500, "Internal Server Error"},
      {501, "Not Implemented"},
      {502, "Bad Gateway"},
      {503, "Service Unavailable"},
      {504, "Gateway Timeout"},
      {505, "HTTP Version Not Supported"},
      {508, "Loop Detected"},
  };
  for (const auto& [code, phrase] : kPhrases) {
    if (code == status) return phrase;
  }
  return "";
}

size_t FindHeadEnd(absl::string_view input, size_t searched) {
  for (size_t at = input.find('\n', searched < 2 ? 0 : searched - 2); at != absl::string_view::npos;
       at = input.find('\n', at + 1)) {
    const size_t rest = input.size() - at - 1;
    if (rest >= 1 && input[at + 1] == '\n') return at + 2;
    if (rest >= 2 && input[at + 1] == '\r' && input[at + 2] == '\n') return at + 3;
  }
  return 0;
}

int ParseRequestHead(absl::string_view text, Http1Head* out) {
  Head& head = out->head;
  absl::string_view line = TakeHeadLine(&text);
  head.method = TakeToken(&line);
  if (head.method.empty() || !absl::ConsumePrefix(&line, " ")) return 400;
  const size_t space = line.find(' ');
  if (space == absl::string_view::npos) return 400;
  head.target = line.substr(0, space);
  line.remove_prefix(space + 1);
  out->http10 = line == "HTTP/1.0";
  if (!out->http10 && line != "HTTP/1.1") return absl::StartsWith(line, "HTTP/") ? 505 : 400;
  if (const int status = ParseFieldLines(text, !out->http10, out); status != 0) return status;
  if (!absl::StartsWith(head.target, "/")) SplitAbsoluteTarget(&head);
  return 0;
}

int ParseResponseHead(absl::string_view text, Http1Head* out) {
  absl::string_view line = TakeHeadLine(&text);
  out->http10 = absl::ConsumePrefix(&line, "HTTP/1.0 ");
  if (!out->http10 && !absl::ConsumePrefix(&line, "HTTP/1.1 ")) return 502;
  const uint64_t status = ParseLength(line.substr(0, 3)).value_or(0);
  if (status < 100 || (line.size() > 3 && line[3] != ' ') || HasControlByte(line)) return 502;
  out->head.status = static_cast<int>(status);
  if (line.size() > 3) out->head.reason = line.substr(4);
  return ParseFieldLines(text, /*needs_host=*/false, out) == 0 ? 0 : 502;
}

void AppendFields(const Fields& fields, std::string* out) {
  size_t size = 0;
  for (const Field& field : fields) size += field.name.size() + field.value.size() + 4;
  out->resize(out->size() + size);
  char* at = out->data() + out->size() - size;
  for (const Field& field : fields) {
    at = std::copy(field.name.begin(), field.name.end(), at);
    *at++ = ':';
    *at++ = ' ';
    at = std::copy(field.value.begin(), field.value.end(), at);
    *at++ = '\r';
    *at++ = '\n';
  }
}

void BodyDecoder::ExpectLength(uint64_t length) {
  state_ = State::kLength;
  remaining_ = length;
}

BodyDecoder::Step BodyDecoder::Next(absl::string_view* input, absl::string_view* data,
                                    Fields* trailers) {
  if (state_ == State::kLength && remaining_ == 0) return Step::kEnd;
  if (state_ == State::kChunkEnd) {
    if (input->size() < 2) return Step::kNeedInput;
    if (!absl::ConsumePrefix(input, "\r\n")) return Step::kMalformed;
    state_ = State::kChunkSize;
  }
  if (state_ == State::kChunkSize) {
    if (const std::optional<Step> stop = ReadChunkSize(input)) return *stop;
  }
  if (state_ == State::kTrailers) return ReadTrailers(input, trailers);
  if (input->empty()) return Step::kNeedInput;
  *data = state_ == State::kUntilClose ? *input : input->substr(0, remaining_);
  input->remove_prefix(data->size());
  remaining_ -= data->size();
  if (state_ == State::kChunk && remaining_ == 0) state_ = State::kChunkEnd;
  return Step::kData;
}

// Returns nothing once it has consumed the line. Chunk extensions are dropped.
std::optional<BodyDecoder::Step> BodyDecoder::ReadChunkSize(absl::string_view* input) {
  const size_t end = input->substr(0, kMaxChunkLineBytes).find('\n');
  if (end == absl::string_view::npos) {
    return input->size() < kMaxChunkLineBytes ? Step::kNeedInput : Step::kMalformed;
  }
  absl::string_view line = input->substr(0, end);
  if (!absl::ConsumeSuffix(&line, "\r") || HasControlByte(line)) return Step::kMalformed;
  const auto [stop, error] =
      std::from_chars(line.data(), line.data() + line.size(), remaining_, 16);
  line = absl::StripLeadingAsciiWhitespace(line.substr(stop - line.data()));
  if (error != std::errc() || (!line.empty() && line[0] != ';')) return Step::kMalformed;
  input->remove_prefix(end + 1);
  state_ = remaining_ == 0 ? State::kTrailers : State::kChunk;
  searched_ = 0;
  return std::nullopt;
}

BodyDecoder::Step BodyDecoder::ReadTrailers(absl::string_view* input, Fields* trailers) {
  if (absl::ConsumePrefix(input, "\r\n")) return Step::kEnd;
  if (absl::StartsWith(*input, "\n")) return Step::kMalformed;
  const size_t size = FindHeadEnd(*input, std::exchange(searched_, input->size()));
  if (size == 0) return input->size() < kMaxHeadBytes ? Step::kNeedInput : Step::kMalformed;
  absl::string_view text = input->substr(0, size);
  input->remove_prefix(size);
  for (absl::string_view line; !(line = TakeHeadLine(&text)).empty();) {
    Field field;
    if (!SplitFieldLine(line, &field) || trailers->size() == kMaxFields) return Step::kMalformed;
    if (!IsConnectionField(field.name)) trailers->push_back(field);
  }
  return Step::kEnd;
}

}  // namespace skiff::network::ingress

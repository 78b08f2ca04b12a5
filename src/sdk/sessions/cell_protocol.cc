#include "sdk/sessions/cell_protocol.h"

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"

namespace skiff::sdk {
namespace {

constexpr size_t kLongestCellRecord = 4096;
constexpr size_t kMostCellFigures = 10'000;

}  // namespace

absl::StatusOr<std::string> EncodeCellRequest(SessionOptions::Language language,
                                              const std::string& mark, absl::string_view code) {
  std::string line;
  if (language == SessionOptions::Language::kPython) {
    line = absl::Base64Escape(code);
  } else if (absl::StrContains(code, '\0')) {
    return absl::InvalidArgumentError("the code for a shell has a zero byte");
  } else {
    line = absl::StrCat(
        "'", absl::StrReplaceAll(code, {{"'", R"('\'')"}, {"\n", R"('"$__skiff_newline"')"}}), "'");
  }
  return absl::StrCat("\n\n", mark, " ", line, "\n", mark, "\n");
}

CellDecoder::CellDecoder(const std::string& mark, size_t max_bytes)
    : prefix_("\x01" + mark), max_bytes_(max_bytes), record_bytes_left_(max_bytes) {}

std::string CellDecoder::Feed(bool is_stderr, absl::string_view bytes) {
  Stream& stream = streams_[is_stderr];
  const std::string all = absl::StrCat(std::exchange(stream.pending, ""), bytes);
  std::string output;
  for (absl::string_view rest = all; !rest.empty() && !stream.ended;) {
    size_t plain = std::min(rest.find('\x01'), rest.size());
    if (plain == 0 && absl::StartsWith(prefix_, rest.substr(0, prefix_.size()))) {
      const size_t end = rest.substr(0, kLongestCellRecord).find('\n');
      if (end != absl::string_view::npos) {
        OnRecord(stream, rest.substr(prefix_.size(), end - prefix_.size()));
        rest.remove_prefix(end + 1);
        continue;
      }
      if (rest.size() < kLongestCellRecord) {
        stream.pending = std::string(rest);
        break;
      }
    }
    plain = std::max<size_t>(plain, 1);
    if (stream.begun) output.append(rest.data(), plain);
    rest.remove_prefix(plain);
  }
  std::string& kept = is_stderr ? result_.err : result_.out;
  const size_t remaining = max_bytes_ - kept.size();
  kept.append(output, 0, remaining);
  result_.truncated |= output.size() > remaining;
  return output;
}

void CellDecoder::OnRecord(Stream& stream, absl::string_view record) {
  if (record.empty()) return;
  const char kind = record.front();
  const absl::string_view payload = record.substr(1);
  if (kind == 'B') stream.begun = true;
  if (kind == 'E') stream.ended = true;
  if (&stream != &streams_[0]) return;
  if (kind == 'E') {
    const std::pair<absl::string_view, absl::string_view> fields = absl::StrSplit(payload, ' ');
    if (!absl::SimpleAtoi(fields.first, &result_.exit_code)) result_.exit_code = 1;
    interrupted_ = fields.second == "1";
  } else if (kind == 'V') {
    Append(payload, result_.value ? &*result_.value : &result_.value.emplace());
  } else if (kind == 'N' || kind == 'M' || kind == 'T') {
    CellError& error = result_.error ? *result_.error : result_.error.emplace();
    Append(payload, kind == 'N' ? &error.name : kind == 'M' ? &error.message : &error.traceback);
  } else if (kind == 'F') {
    figure_.clear();
  } else if (kind == 'P') {
    Append(payload, &figure_);
  } else if (kind == 'G') {
    // A part of a PNG file is of no use, so its bytes go back to the error that may follow.
    const bool is_kept = record_bytes_left_ > 0 && result_.figures.size() < kMostCellFigures;
    result_.truncated |= !is_kept;
    if (is_kept) result_.figures.push_back(figure_);
    if (!is_kept) record_bytes_left_ += figure_.size();
    figure_.clear();
  }
}

void CellDecoder::Append(absl::string_view base64, std::string* field) {
  std::string bytes;
  if (!absl::Base64Unescape(base64, &bytes)) return;
  result_.truncated |= bytes.size() > record_bytes_left_;
  field->append(bytes, 0, record_bytes_left_);
  record_bytes_left_ -= std::min(bytes.size(), record_bytes_left_);
}

}  // namespace skiff::sdk

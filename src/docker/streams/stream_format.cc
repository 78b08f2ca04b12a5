#include "docker/streams/stream_format.h"

#include <cstdint>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/big_endian.h"

namespace skiff::docker {

void AppendFrame(bool raw, Output from, absl::string_view data, std::string* out) {
  if (!raw) {
    out->append({from == Output::kStdout ? '\1' : '\2', '\0', '\0', '\0'});
    PutBigEndian(static_cast<uint32_t>(data.size()), out);
  }
  out->append(data.data(), data.size());
}

std::string LogFormatter::Format(absl::string_view records) {
  pending_.append(records.data(), records.size());
  std::string out;
  size_t begin = 0;
  for (size_t end = 0; !done_ && (end = pending_.find('\n', begin)) != std::string::npos;
       begin = end + 1) {
    FormatRecord(absl::string_view(pending_).substr(begin, end - begin), &out);
  }
  pending_.erase(0, begin);
  return out;
}

// "2026-01-02T15:04:05.123456789Z stdout F text"
void LogFormatter::FormatRecord(absl::string_view record, std::string* out) {
  const std::vector<absl::string_view> fields = absl::StrSplit(record, absl::MaxSplits(' ', 3));
  if (fields.size() < 3) return;
  if (absl::Time time; options_.until != absl::InfiniteFuture() &&
                       absl::ParseTime(absl::RFC3339_full, fields[0], &time, nullptr)) {
    done_ = time > options_.until;
    if (done_) return;
  }
  const bool is_stderr = fields[1] == "stderr";
  bool& in_line = in_line_[is_stderr ? 1 : 0];
  std::string text = options_.timestamps && !in_line ? absl::StrCat(fields[0], " ") : "";
  if (options_.details) text += " ";
  in_line = fields[2] != "F";
  absl::StrAppend(&text, fields.size() > 3 ? fields[3] : "", in_line ? "" : "\n");
  AppendFrame(options_.raw, is_stderr ? Output::kStderr : Output::kStdout, text, out);
}

absl::StatusOr<DetachKeys> DetachKeys::Parse(absl::string_view text) {
  constexpr absl::string_view kControlKeys = "@abcdefghijklmnopqrstuvwxyz[\\]^_";
  DetachKeys out;
  for (absl::string_view key : absl::StrSplit(text.empty() ? "ctrl-p,ctrl-q" : text, ',')) {
    if (key.size() == 1 || key == "DEL") {
      out.keys_.push_back(key.size() == 1 ? key[0] : '\x7f');
    } else if (absl::ConsumePrefix(&key, "ctrl-") && key.size() == 1 &&
               kControlKeys.find(key[0]) != absl::string_view::npos) {
      out.keys_.push_back(static_cast<char>(kControlKeys.find(key[0])));
    } else {
      return absl::InvalidArgumentError(absl::StrCat(
          "Invalid detach keys (", text, "): separate characters or ctrl-CHARACTER by commas"));
    }
  }
  return out;
}

std::string DetachKeys::Filter(absl::string_view input) {
  std::string out;
  for (size_t i = 0; i < input.size() && !detached(); ++i) {
    if (input[i] != keys_[matched_]) {
      out.append(keys_, 0, matched_);
      matched_ = 0;
    }
    if (input[i] == keys_[matched_]) {
      ++matched_;
    } else {
      out.push_back(input[i]);
    }
  }
  return out;
}

}  // namespace skiff::docker

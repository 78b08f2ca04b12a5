// Rewrites the links of an HTML document as it passes through the proxy, as kube-apiserver does, so
// that a page's absolute links lead back through the proxy. It holds at most one incomplete tag.
//
// Threads: one at a time.
#pragma once

#include <algorithm>
#include <functional>
#include <string>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace skiff::apiserver::http {

class HtmlLinkRewriter {
 public:
  explicit HtmlLinkRewriter(std::function<std::string(const std::string&)> rewrite)
      : rewrite_(std::move(rewrite)) {}

  // Returns the next part of the document. `last`: no input follows.
  std::string Feed(absl::string_view input, bool last) {
    pending_.append(input.data(), input.size());
    absl::string_view rest = pending_;
    std::string out;
    while (raw_end_.empty() ? TakeTag(&rest, &out) : TakeRawText(&rest, &out)) {
    }
    if (last || rest.size() > kLongestTag) Copy(rest.size(), &rest, &out);
    pending_.erase(0, pending_.size() - rest.size());
    return out;
  }

 private:
  static constexpr size_t kLongestTag = 64 << 10;
  static constexpr size_t kNone = absl::string_view::npos;
  static constexpr char kSpace[] = " \t\n\f\r";
  static constexpr absl::string_view kLinkAttributes[] = {"action",     "background", "cite",
                                                          "formaction", "href",       "longdesc",
                                                          "manifest",   "poster",     "src"};

  static void Copy(size_t size, absl::string_view* rest, std::string* out) {
    size = std::min(size, rest->size());
    out->append(rest->data(), size);
    rest->remove_prefix(size);
  }

  // Comments and the contents of a few elements are not markup. Returns false if input is needed.
  bool TakeRawText(absl::string_view* rest, std::string* out) {
    const auto* end = std::search(rest->begin(), rest->end(), raw_end_.begin(), raw_end_.end(),
                                  [](char a, char b) { return absl::ascii_tolower(a) == b; });
    if (end == rest->end()) {
      Copy(rest->size() - std::min(rest->size(), raw_end_.size()), rest, out);
      return false;
    }
    Copy(end - rest->begin() + raw_end_.size(), rest, out);
    raw_end_.clear();
    return true;
  }

  // Takes the text up to the next tag, and that tag. Returns false if input is needed.
  bool TakeTag(absl::string_view* rest, std::string* out) {
    Copy(rest->find('<'), rest, out);
    if (absl::StartsWith("<!-", *rest)) return false;
    if (!absl::ascii_isalpha((*rest)[1])) {
      if (absl::StartsWith(*rest, "<!--")) raw_end_ = "-->";
      Copy(1, rest, out);
      return true;
    }
    absl::string_view tag = *rest;
    std::string text;
    Copy(tag.find_first_of(" \t\n\f\r/>"), &tag, &text);
    const std::string element = absl::AsciiStrToLower(text.substr(1));
    while (!tag.empty() && tag[0] != '>') TakeAttribute(element, &tag, &text);
    if (tag.empty()) return false;
    for (const char* raw : {"script", "style", "textarea", "title"}) {
      if (element == raw) raw_end_ = absl::StrCat("</", raw);
    }
    out->append(text);
    *rest = tag;
    return true;
  }

  void TakeAttribute(const std::string& element, absl::string_view* tag, std::string* out) const {
    Copy(tag->find_first_not_of(" \t\n\f\r/"), tag, out);
    const std::string name =
        absl::AsciiStrToLower(tag->substr(0, tag->find_first_of(" \t\n\f\r/>=")));
    Copy(name.size(), tag, out);
    Copy(tag->find_first_not_of(kSpace), tag, out);
    if (!absl::StartsWith(*tag, "=")) return;
    Copy(tag->find_first_not_of(kSpace, 1), tag, out);
    const bool quoted = absl::StartsWith(*tag, "\"") || absl::StartsWith(*tag, "'");
    const size_t end = quoted ? tag->find((*tag)[0], 1) : tag->find_first_of(" \t\n\f\r>");
    if (end == kNone) return Copy(kNone, tag, out);
    if (quoted) Copy(1, tag, out);
    const std::string value(tag->substr(0, quoted ? end - 1 : end));
    const bool link =
        absl::c_linear_search(kLinkAttributes, name) || (element == "object" && name == "data");
    out->append(link ? rewrite_(value) : value);
    tag->remove_prefix(value.size());
    if (quoted) Copy(1, tag, out);
  }

  const std::function<std::string(const std::string&)> rewrite_;
  std::string pending_;
  std::string raw_end_;  // What ends the comment or raw text that the input is in; in lower case.
};

}  // namespace skiff::apiserver::http

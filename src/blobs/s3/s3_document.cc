#include "blobs/s3/s3_document.h"

#include <expat.h>

#include <algorithm>
#include <limits>
#include <memory>

#include "absl/strings/ascii.h"
#include "base/status.h"
#include "http/parser.h"

namespace skiff::blobs {

S3Document::S3Document(absl::string_view xml) {
  const std::unique_ptr<XML_ParserStruct, decltype(&XML_ParserFree)> owner(
      XML_ParserCreate(nullptr), &XML_ParserFree);
  XML_Parser parser = owner.get();
  SKIFF_CHECK(parser != nullptr);
  XML_SetUserData(parser, this);
  XML_UseParserAsHandlerArg(parser);
  static constexpr auto kDocumentOf = [](void* from) {
    return static_cast<S3Document*>(XML_GetUserData(static_cast<XML_Parser>(from)));
  };
  XML_SetElementHandler(
      parser,
      [](void* from, const char* name, const char** /*attributes*/) {
        S3Document* const self = kDocumentOf(from);
        self->open_.push_back(self->elements_.size());
        self->elements_.push_back({name, ""});
      },
      [](void* from, const char* /*name*/) { kDocumentOf(from)->open_.pop_back(); });
  XML_SetCharacterDataHandler(parser, [](void* from, const char* text, int size) {
    S3Document* const self = kDocumentOf(from);
    self->elements_[self->open_.back()].text.append(text, static_cast<size_t>(size));
  });
  // S3 uses no DTD, and its entities could expand to any size.
  XML_SetStartDoctypeDeclHandler(
      parser, [](void* from, const char*, const char*, const char*, int) {
        XML_StopParser(static_cast<XML_Parser>(from), /*resumable=*/XML_FALSE);
      });
  // A server keeps a slow response alive with white space, which may precede the declaration.
  xml = absl::StripLeadingAsciiWhitespace(xml);
  const auto size = static_cast<int>(std::min<size_t>(xml.size(), std::numeric_limits<int>::max()));
  XML_Parse(parser, xml.data(), size, /*isFinal=*/XML_TRUE);  // A fault leaves the root open.
}

bool S3Document::IsWhole(absl::string_view root) const {
  return open_.empty() && !elements_.empty() && elements_.front().name == root;
}

std::vector<std::string> S3Document::All(absl::string_view name) const {
  std::vector<std::string> out;
  for (const Element& element : elements_) {
    if (element.name == name) out.push_back(element.text);
  }
  return out;
}

std::string S3Document::First(absl::string_view name) const {
  for (const Element& element : elements_) {
    if (element.name == name) return element.text;
  }
  return "";
}

std::vector<std::string> S3Document::ListedNames(absl::string_view name) const {
  std::vector<std::string> names = All(name);
  if (First("EncodingType") != "url") return names;
  for (std::string& one : names) {
    std::string decoded;
    if (http::PercentDecode(one, /*plus_is_space=*/true, &decoded)) one = std::move(decoded);
  }
  return names;
}

}  // namespace skiff::blobs

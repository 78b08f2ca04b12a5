#include "base/image_reference.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/status.h"

namespace skiff {
namespace {

bool ConsistsOf(absl::string_view text, absl::string_view allowed) {
  return !text.empty() && text.find_first_not_of(allowed) == absl::string_view::npos;
}

bool HasUpperCase(absl::string_view text) {
  return std::any_of(text.begin(), text.end(), absl::ascii_isupper);
}

// path-component of the distribution grammar: lower-case letters and digits, with separators '.',
// '_', '__' or dashes strictly inside.
bool ValidComponent(absl::string_view part) {
  constexpr absl::string_view kAlphanumeric = "abcdefghijklmnopqrstuvwxyz0123456789";
  while (true) {
    const size_t end = part.find_first_not_of(kAlphanumeric);
    if (part.empty() || end == 0) return false;
    if (end == absl::string_view::npos) return true;
    part.remove_prefix(end);
    const absl::string_view separator = part.substr(0, part.find_first_of(kAlphanumeric));
    if (separator != "." && separator != "_" && separator != "__" && !ConsistsOf(separator, "-")) {
      return false;
    }
    part.remove_prefix(separator.size());
  }
}

bool IsRegistryHost(absl::string_view first) {
  return absl::StrContains(first, '.') || absl::StrContains(first, ':') || first == "localhost" ||
         HasUpperCase(first);
}

// A domain name or a bracketed IPv6 address, and perhaps a port. `host` is in lower case.
bool ValidHost(absl::string_view host) {
  if (const size_t colon = host.rfind(':');
      colon != absl::string_view::npos && !absl::EndsWith(host, "]")) {
    if (!ConsistsOf(host.substr(colon + 1), "0123456789")) return false;
    host = host.substr(0, colon);
  }
  if (absl::ConsumePrefix(&host, "[")) {
    return absl::ConsumeSuffix(&host, "]") && ConsistsOf(host, "0123456789abcdef:");
  }
  for (const absl::string_view label : absl::StrSplit(host, '.')) {
    if (!ConsistsOf(label, "abcdefghijklmnopqrstuvwxyz0123456789-") || label.front() == '-' ||
        label.back() == '-') {
      return false;
    }
  }
  return true;
}

}  // namespace

bool IsImageTag(absl::string_view tag) {
  if (tag.empty() || tag.size() > 128 || tag.front() == '.' || tag.front() == '-') return false;
  return std::all_of(tag.begin(), tag.end(), [](char c) {
    return absl::ascii_isalnum(c) || c == '_' || c == '.' || c == '-';
  });
}

bool IsSha256Digest(absl::string_view digest) {
  return absl::ConsumePrefix(&digest, "sha256:") && digest.size() == 64 &&
         digest.find_first_not_of("0123456789abcdef") == absl::string_view::npos;
}

std::string CanonicalRegistry(absl::string_view host) {
  const std::string lower = absl::AsciiStrToLower(host);
  return lower == "index.docker.io" || lower == "registry-1.docker.io" ? "docker.io" : lower;
}

absl::StatusOr<ImageReference> ParseReference(absl::string_view reference) {
  const auto invalid = [&] {
    return absl::InvalidArgumentError(absl::StrCat(
        "couldn't parse image name \"", reference,
        "\": invalid reference format (want [HOST/]NAME[:TAG][@sha256:DIGEST], in lower case)"));
  };
  // That is an image id.
  if (reference.size() == 64 && ConsistsOf(reference, "0123456789abcdef")) return invalid();
  ImageReference out;
  absl::string_view rest = reference;
  if (const size_t at = rest.find('@'); at != absl::string_view::npos) {
    out.digest = std::string(rest.substr(at + 1));
    rest = rest.substr(0, at);
    if (!IsSha256Digest(out.digest)) return invalid();
  }
  out.registry = "docker.io";
  if (const size_t slash = rest.find('/'); slash != absl::string_view::npos) {
    if (const absl::string_view first = rest.substr(0, slash); IsRegistryHost(first)) {
      out.registry = CanonicalRegistry(first);
      // Only its case marks such a word as a host.
      if (!IsRegistryHost(out.registry)) out.registry = std::string(first);
      rest = rest.substr(slash + 1);
    }
  }
  if (const size_t colon = rest.rfind(':'); colon != absl::string_view::npos) {
    out.tag = std::string(rest.substr(colon + 1));
    rest = rest.substr(0, colon);
    if (!IsImageTag(out.tag)) return invalid();
  }
  if (!ValidHost(absl::AsciiStrToLower(out.registry)) || rest.size() > 255) return invalid();
  for (const absl::string_view part : absl::StrSplit(rest, '/')) {
    if (!ValidComponent(part)) return invalid();
  }
  const bool official = out.registry == "docker.io" && !absl::StrContains(rest, '/');
  out.repository = absl::StrCat(official ? "library/" : "", rest);
  if (out.tag.empty() && out.digest.empty()) out.tag = "latest";
  return out;
}

absl::StatusOr<std::string> NormalizeReference(absl::string_view reference) {
  SKIFF_ASSIGN_OR_RETURN(const ImageReference parsed, ParseReference(reference));
  std::string out = parsed.Name();
  if (!parsed.tag.empty()) absl::StrAppend(&out, ":", parsed.tag);
  if (!parsed.digest.empty()) absl::StrAppend(&out, "@", parsed.digest);
  return out;
}

}  // namespace skiff

// What is fuzzed. Each takes any bytes and ends the program if what must hold does not.
#pragma once

#include <algorithm>
#include <string>

#include "absl/strings/string_view.h"
#include "api/codec.h"

namespace skiff::fuzz {

// An object is written as JSON and as protobuf that are read as the same object.
void Json(absl::string_view input);
void Protobuf(absl::string_view input);
// YAML becomes JSON that is the same when it is written as YAML and read again.
void Yaml(absl::string_view input);
// The files of a Compose project, each after a line "#file NAME". If they convert, the services are
// in dependency order, and `down` finds the same services and volumes.
void Compose(absl::string_view input);

// Two lines of JSON, an object and what is wanted of it: each kind of patch of their difference
// gives what is wanted. The second line as a patch is taken or refused.
void Patch(absl::string_view input);
// Lines of JSON, a Pod and what managers apply to it in turn: the same apply twice is as good as
// once.
void Apply(absl::string_view input);

// Selectors, quantities, times, schedules, sets of fields: as text they mean the same.
void Text(absl::string_view input);
// An expression and, on the next line, what `self` is: it ends within its budget.
void Cel(absl::string_view input);

// Bytes that a connection brings mean the same in one piece and in two.
void Http(absl::string_view input);
void WebSocket(absl::string_view input);
void Spdy(absl::string_view input);

// Takes the text up to the next line, and that line's end.
inline absl::string_view TakeLine(absl::string_view* text) {
  const absl::string_view line = text->substr(0, text->find('\n'));
  text->remove_prefix(std::min(line.size() + 1, text->size()));
  return line;
}

// As the server writes it, with kind and apiVersion.
inline std::string JsonOf(const google::protobuf::Message& message) {
  const api::ResourceInfo& resource = api::ResourceOfDescriptor(message.GetDescriptor());
  const std::string version = resource.api_version();
  std::string json;
  api::EncodeJson(message, {resource.kind, version}, &json);
  return json;
}

}  // namespace skiff::fuzz

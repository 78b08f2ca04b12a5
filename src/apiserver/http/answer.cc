#include "apiserver/http/answer.h"

#include <algorithm>

#include "absl/container/flat_hash_set.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "api/codec.h"
#include "api/errors.h"
#include "apiserver/http/options.h"
#include "apiserver/http/request_info.h"
#include "apiserver/http/table.h"
#include "base/fnv1a.h"

namespace skiff::apiserver::http {
namespace {

std::shared_ptr<const std::string> InEncoding(std::string json, Encoding encoding) {
  if (encoding == Encoding::kYaml) {
    auto yaml = api::JsonToYaml(json);
    if (yaml.ok()) return std::make_shared<const std::string>(*std::move(yaml));
  }
  return std::make_shared<const std::string>(std::move(json));
}

// In bytes: what clients can be expected to take, and how much of each warning they get then.
constexpr size_t kMostWarned = 4096;
constexpr size_t kLongestShortened = 256;

// Line ends aside, which become spaces.
bool IsForHeaders(absl::string_view text) {
  return std::none_of(text.begin(), text.end(), [](char c) {
    return absl::ascii_iscntrl(static_cast<unsigned char>(c)) && c != '\n' && c != '\r';
  });
}

// Between characters of UTF-8.
void Shorten(size_t most, std::string* text) {
  if (text->size() <= most) return;
  while (most > 0 && (static_cast<unsigned char>((*text)[most]) & 0xC0) == 0x80) --most;
  text->resize(most);
}

// `json`, which has no white space of its own, in lines; as it is if that would be far more, as of
// what is nested deeply.
std::string Indented(std::string json) {
  const size_t most = 8 * json.size() + 1000;
  std::string out;
  size_t depth = 0;
  bool in_text = false;
  const auto new_line = [&] { out.append("\n").append(2 * depth, ' '); };
  for (size_t i = 0; i < json.size(); ++i) {
    if (out.size() > most) return json;
    const char c = json[i];
    const bool opens = !in_text && (c == '{' || c == '[');
    const bool closes = !in_text && (c == '}' || c == ']');
    const bool is_empty = closes && (json[i - 1] == '{' || json[i - 1] == '[');
    if (closes) --depth;
    if (closes && !is_empty) new_line();
    out += c;
    if (opens) ++depth;
    const bool fills = opens && i + 1 < json.size() && json[i + 1] != '}' && json[i + 1] != ']';
    if (fills || (!in_text && c == ',')) new_line();
    if (!in_text && c == ':') out += ' ';
    if (in_text && c == '\\') out += json[++i];
    if (c == '"') in_text = !in_text;
  }
  return out;
}

}  // namespace

// For people: they ask for it, or use a program that shows them what it gets.
bool IsForPeople(const Request& request) {
  if (!request.Query("pretty").empty()) return request.Flag("pretty");
  const absl::string_view agent = request.Header("user-agent");
  return absl::StartsWith(agent, "curl") || absl::StartsWith(agent, "Wget") ||
         absl::StartsWith(agent, "Mozilla/5.0");
}

Response Readable(const Request& request, Response response) {
  const auto type = std::find_if(response.headers.begin(), response.headers.end(),
                                 [](const auto& header) { return header.first == "Content-Type"; });
  if (type != response.headers.end() && type->second == "application/json") {
    if (IsForPeople(request)) {
      std::string json;
      for (const Piece& piece : response.body) absl::StrAppend(&json, *piece);
      response.body = {Shared(Indented(std::move(json)))};
    } else {
      response.body.emplace_back(nullptr, "\n");  // Programs read it by lines.
    }
  }
  return response;
}

void SendReadable(Exchange& exchange, Response response) {
  exchange.Send(Readable(exchange.request(), std::move(response)));
}

void SendJson(Exchange& exchange, int status, std::string json) {
  Response response = Response::Text(status, std::move(json), "application/json");
  response.headers.emplace_back("Cache-Control", kPrivate);
  SendReadable(exchange, std::move(response));
}

Document MakeDocument(std::shared_ptr<const std::string> body, std::string content_type) {
  // The same document has the same tag in every process.
  std::string tag = absl::StrCat("\"", absl::Hex(Fnv1a(*body), absl::kZeroPad16), "\"");
  return {std::move(body), std::move(content_type), std::move(tag)};
}

void SendDocument(Exchange& exchange, const Document& document) {
  Response response;
  if (absl::StrContains(exchange.request().Header("if-none-match"), document.tag)) {
    response.status = 304;
  } else {
    response.headers.emplace_back("Content-Type", document.content_type);
    response.body.push_back(document.body);
  }
  response.headers.emplace_back("Cache-Control", "public");
  response.headers.emplace_back("ETag", document.tag);
  response.headers.emplace_back("Vary", "Accept");
  exchange.Send(std::move(response));
}

void AddWarnings(const std::vector<std::string>& warnings, Response* response) {
  std::vector<std::string> told;
  absl::flat_hash_set<absl::string_view> known;
  size_t total = 0;
  for (const std::string& warning : warnings) {
    if (!known.insert(warning).second || !IsForHeaders(warning)) continue;
    told.push_back(warning);
    total += warning.size();
  }
  const bool shorten = total > kMostWarned;
  total = 0;
  for (std::string& warning : told) {
    if (total >= kMostWarned) return;
    if (shorten) Shorten(kLongestShortened, &warning);
    total += warning.size();
    // A quoted-string (RFC 9110 section 5.6.4): quotes and backslashes escaped, no line ends.
    const std::string quoted =
        absl::StrReplaceAll(warning, {{"\\", "\\\\"}, {"\"", "\\\""}, {"\n", " "}, {"\r", " "}});
    response->headers.emplace_back("Warning", absl::StrCat("299 - \"", quoted, "\""));
  }
}

void AddDeprecation(const Format& format, const api::ResourceInfo& resource, Response* response) {
  const absl::string_view warning =
      format.custom != nullptr ? absl::string_view(format.custom->warning) : resource.deprecation();
  if (!warning.empty()) AddWarnings({std::string(warning)}, response);
}

namespace {

Response OfMessage(int status, const google::protobuf::Message& message,
                   absl::string_view api_version, absl::string_view kind, const Format& format,
                   const std::vector<std::string>& warnings) {
  Response response;
  response.status = status;
  response.headers.emplace_back("Content-Type", ContentType(format.encoding, false));
  response.headers.emplace_back("Cache-Control", kPrivate);
  AddWarnings(warnings, &response);
  if (format.encoding == Encoding::kProtobuf) {
    response.body.push_back(
        std::make_shared<const std::string>(api::EncodeProtobuf(message, api_version, kind)));
  } else {
    std::string json;
    api::JsonOptions options;
    options.kind = kind;
    options.api_version = api_version;
    api::EncodeJson(message, options, &json);
    response.body.push_back(InEncoding(std::move(json), format.encoding));
  }
  return response;
}

}  // namespace

Response Refusal(int status, const std::string& text) {
  if (status != 413) return Response::Text(status, text + "\n");
  // Clients of the API expect its own form.
  return OfMessage(status, api::ToMetaStatus(api::RequestEntityTooLarge(text)), "v1", "Status",
                   Format(), {});
}

void SendMessage(Exchange& exchange, int status, const google::protobuf::Message& message,
                 absl::string_view api_version, absl::string_view kind, const Format& format,
                 const std::vector<std::string>& warnings) {
  SendReadable(exchange, OfMessage(status, message, api_version, kind, format, warnings));
}

void SendError(Exchange& exchange, const absl::Status& error,
               const std::vector<std::string>& warnings) {
  const metav1::Status status = api::ToMetaStatus(error);
  auto format = Negotiate(exchange.request().Header("accept"), Offer());
  if (!format.ok()) format = Format{};
  Response response = OfMessage(status.code(), status, "v1", "Status", *format, warnings);
  if (status.code() != 401 && status.code() != 403) {  // Who may not ask is told no more.
    const RequestInfo info = InfoOf(exchange.request());
    const auto* resource = api::FindResource(info.group, info.version, info.resource);
    // Nothing that is deprecated has subresources.
    if (resource != nullptr && info.subresource.empty()) {
      AddDeprecation(Format{}, *resource, &response);
    }
  }
  // Clients try again by themselves where this header is.
  if (const int seconds = status.details().retry_after_seconds(); seconds > 0) {
    response.headers.emplace_back("Retry-After", absl::StrCat(seconds));
  }
  SendReadable(exchange, std::move(response));
}

void SendObject(Exchange& exchange, int status, const api::ObjectPtr& object, const Format& format,
                absl::Time now, const std::vector<std::string>& warnings) {
  Response response;
  response.status = status;
  response.headers.emplace_back("Content-Type", ContentType(format.encoding, false));
  AddDeprecation(format, object->resource(), &response);
  AddWarnings(warnings, &response);
  if (format.as == "Table") {
    TableOptions options;
    options.version = format.version;
    options.custom = format.custom;
    options.resource_version = object->meta().resource_version();
    options.include = ReadIncludeObject(exchange.request());
    response.body.push_back(
        InEncoding(TableJson(object->resource(), {object}, options, now), format.encoding));
  } else if (format.encoding == Encoding::kProtobuf) {
    response.body.push_back(format.partial() ? object->PartialProtobuf() : object->Protobuf());
  } else {
    // The result of a write is seldom read again, so its text is not kept.
    const auto json = format.partial()                     ? object->PartialJson()
                      : exchange.request().method == "GET" ? object->Json()
                                                           : object->JsonOnce();
    const bool yaml = format.encoding == Encoding::kYaml;
    response.body.push_back(yaml ? InEncoding(*json, format.encoding) : json);
  }
  response.headers.emplace_back("Cache-Control", kPrivate);
  SendReadable(exchange, std::move(response));
}

void SendScale(Exchange& exchange, const autoscalingv1::Scale& scale, const Format& format,
               absl::Time now, const std::vector<std::string>& warnings) {
  if (format.as.empty()) {
    return SendMessage(exchange, 200, scale, "autoscaling/v1", "Scale", format, warnings);
  }
  TableOptions options;
  options.version = format.version;
  options.resource_version = scale.metadata().resource_version();
  options.include = ReadIncludeObject(exchange.request());
  Response response;
  response.headers.emplace_back("Content-Type", ContentType(format.encoding, false));
  response.headers.emplace_back("Cache-Control", kPrivate);
  AddWarnings(warnings, &response);
  if (format.encoding == Encoding::kProtobuf) {
    response.body.push_back(Shared(api::EncodePartialProtobuf(scale.metadata())));
  } else {
    response.body.push_back(InEncoding(format.partial() ? api::EncodePartialJson(scale.metadata())
                                                        : ScaleTableJson(scale, options, now),
                                       format.encoding));
  }
  SendReadable(exchange, std::move(response));
}

metav1::Status SuccessStatus(const api::Object& object) {
  metav1::Status out;
  out.mutable_metadata();
  out.set_status("Success");
  metav1::StatusDetails* details = out.mutable_details();
  details->set_name(object.meta().name());
  details->set_group(std::string(object.resource().group));
  details->set_kind(std::string(object.resource().resource));
  details->set_uid(object.meta().uid());
  return out;
}

}  // namespace skiff::apiserver::http

// The largest object of every served kind, with every field that its schema has, goes through JSON,
// YAML and protobuf, and the bytes of its protobuf are the same after each. (What Kubernetes itself
// wrote: fixtures_test.cc.)
#include "api/codec.h"

#include <algorithm>
#include <catch2/catch.hpp>
#include <iterator>

#include "absl/strings/str_cat.h"
#include "api/custom_kind.h"
#include "api/json_value.h"
#include "api/schema.h"
#include "k8s.io/apiextensions_apiserver/pkg/apis/apiextensions/v1/generated.pb.h"
#include "tests/api/from_json.h"

namespace skiff::api {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using google::protobuf::Reflection;

// What YAML would take for something else if it stood there without quotes.
constexpr const char* kStrings[] = {"plain",    "yes",        "0x1f",         "~",
                                    "a: b # c", " led",       "1e3",          "two\nlines\n",
                                    "- x",      "2026-01-01", "\xc3\xa9\t\"'"};

// Sets every field of a message that has a name in JSON.
class Filler {
 public:
  void Fill(Message* message) {
    const Plan& plan = PlanOf(message->GetDescriptor());
    if (plan.form != JsonForm::kObject) return FillForm(plan.form, message);
    open_.push_back(plan.descriptor);
    for (const FieldPlan& field : plan.fields) {
      if (field.message == nullptr || !IsOpen(*field.message)) FillField(field, message);
    }
    open_.pop_back();
  }

 private:
  // Whether it is being filled already, twice: schemas hold schemas. What holds nothing but a
  // schema is as open as that.
  bool IsOpen(const Plan& plan) const {
    const FieldDescriptor* schema = plan.descriptor->FindFieldByName("schema");
    const bool wraps = plan.form != JsonForm::kObject && schema != nullptr;
    const Descriptor* type = wraps ? schema->message_type() : plan.descriptor;
    return std::count(open_.begin(), open_.end(), type) > 1;
  }

  void FillField(const FieldPlan& field, Message* message) {
    const Reflection& reflection = *message->GetReflection();
    if (field.is_map) {
      Message* entry = reflection.AddMessage(message, field.field);
      FillScalar(field.field->message_type()->map_key(), entry);
      if (field.map_value->message_type() == nullptr) return FillScalar(field.map_value, entry);
      return Fill(entry->GetReflection()->MutableMessage(entry, field.map_value));
    }
    if (field.message == nullptr) return FillScalar(field.field, message);
    if (field.is_list) return Fill(reflection.AddMessage(message, field.field));
    Fill(reflection.MutableMessage(message, field.field));
  }

  void FillScalar(const FieldDescriptor* field, Message* message) {
    const Reflection& reflection = *message->GetReflection();
    const bool list = field->is_repeated();
    const int number = ++count_;
    switch (field->cpp_type()) {
      case FieldDescriptor::CPPTYPE_INT32:
        return list ? reflection.AddInt32(message, field, number)
                    : reflection.SetInt32(message, field, number);
      case FieldDescriptor::CPPTYPE_INT64:
        return list ? reflection.AddInt64(message, field, number)
                    : reflection.SetInt64(message, field, number + (int64_t{1} << 53));
      case FieldDescriptor::CPPTYPE_BOOL:
        return list ? reflection.AddBool(message, field, true)
                    : reflection.SetBool(message, field, true);
      case FieldDescriptor::CPPTYPE_DOUBLE:
        return reflection.SetDouble(message, field, number + 0.5);
      case FieldDescriptor::CPPTYPE_STRING: {
        const std::string text = kStrings[number % std::size(kStrings)];
        return list ? reflection.AddString(message, field, text)
                    : reflection.SetString(message, field, text);
      }
      default:
        FAIL(field->full_name() << " has a type that no other field has");
    }
  }

  void FillForm(JsonForm form, Message* message) {
    const Descriptor& type = *message->GetDescriptor();
    const Reflection& reflection = *message->GetReflection();
    const FieldDescriptor* first = type.field(0);
    switch (form) {
      case JsonForm::kMicroTime:
        reflection.SetInt32(message, type.FindFieldByName("nanos"), 123456000);
        [[fallthrough]];
      case JsonForm::kTime:
        return reflection.SetInt64(message, type.FindFieldByName("seconds"), 1'700'000'000);
      case JsonForm::kDuration:
        return reflection.SetInt64(message, first, 90'500'000'000);
      case JsonForm::kQuantity:
        return reflection.SetString(message, first, "1500m");
      case JsonForm::kIntOrString:
        if (++count_ % 2 == 0) {
          return reflection.SetInt32(message, type.FindFieldByNumber(2), count_);
        }
        reflection.SetInt64(message, first, 1);
        return reflection.SetString(message, type.FindFieldByNumber(3), "50%");
      case JsonForm::kRaw:
        return reflection.SetString(message, first, R"({"f:a":{}})");
      case JsonForm::kStringList:
        return reflection.AddString(message, first, "one");
      case JsonForm::kSchemaOrBool:
        reflection.SetBool(message, type.FindFieldByName("allows"), true);
        [[fallthrough]];
      default:
        return Fill(reflection.MutableMessage(message, type.FindFieldByName("schema")));
    }
  }

  std::vector<const Descriptor*> open_;
  int count_ = 0;
};

TEST_CASE("TheLargestObjectOfEveryKindRoundTripsInEveryEncoding") {
  for (const ResourceInfo& resource : Resources()) {
    INFO(resource.qualified());
    const MessagePtr message(resource.prototype->New());
    Filler().Fill(message.get());
    const std::string version = resource.api_version();
    const std::string protobuf = EncodeProtobuf(*message, version, resource.kind);
    std::string json;
    EncodeJson(*message, {resource.kind, version}, &json);

    DecodeNotes notes;
    const auto from_json = DecodeAnyJson(json, &notes);
    REQUIRE(from_json.status() == absl::OkStatus());
    CHECK(notes.unknown_or_duplicate.empty());
    CHECK(EncodeProtobuf(**from_json, version, resource.kind) == protobuf);

    const auto envelope = OpenEnvelope(protobuf);
    REQUIRE(envelope.ok());
    const MessagePtr from_protobuf(resource.prototype->New());
    REQUIRE(DecodeProtobuf(envelope->raw, from_protobuf.get()).ok());
    CHECK(EncodeProtobuf(*from_protobuf, version, resource.kind) == protobuf);
    std::string again;
    EncodeJson(*from_protobuf, {resource.kind, version}, &again);
    CHECK(again == json);

    const auto yaml = JsonToYaml(json);
    REQUIRE(yaml.ok());
    const auto from_yaml = YamlToJson(*yaml);
    REQUIRE(from_yaml.status() == absl::OkStatus());
    REQUIRE(from_yaml->size() == 1);
    const auto decoded = DecodeAnyJson(from_yaml->front());
    REQUIRE(decoded.status() == absl::OkStatus());
    CHECK(EncodeProtobuf(**decoded, version, resource.kind) == protobuf);
  }
}

// It would be in every list that clients read as JSON.
// kubectl sends a uint64's maximum like that.
TEST_CASE("AnIntegerThatNo64BitsHoldIsAFloatingPointNumber") {
  const auto schema = FromJson<
      k8s::io::apiextensions_apiserver::pkg::apis::apiextensions::v1::JSONSchemaProps>(
      R"({"title": "a \"18446744073709552000", "maximum": 18446744073709552000, "maxItems": 7})");
  CHECK(schema.maximum() == 18446744073709552000.0);
  CHECK(schema.max_items() == 7);
  CHECK(schema.title() == "a \"18446744073709552000");
}

TEST_CASE("BytesAreWholeBase64") {
  const auto read = [](const std::string& text) {
    corev1::Secret out;
    const bool ok = DecodeJson(absl::StrCat(R"({"data": {"k": ")", text, R"("}})"), &out).ok();
    return ok ? out.data().at("k") : "refused";
  };
  CHECK(read("e30=") == "{}");
  CHECK(read("e3\\n0=") == "{}");
  CHECK(read("e30") == "refused");
  CHECK(read("e3 0=") == "refused");
}

TEST_CASE("ProtobufCannotSayWhatJsonRefuses") {
  const auto decoded = [](const corev1::Pod& pod) {
    corev1::Pod out;
    return DecodeProtobuf(pod.SerializeAsString(), &out);
  };
  corev1::Pod pod;
  pod.mutable_metadata()->set_name("a");
  CHECK(decoded(pod) == absl::OkStatus());

  auto* fields = pod.mutable_metadata()->add_managed_fields()->mutable_fields_v1();
  fields->set_raw("{}");
  CHECK(decoded(pod) == absl::OkStatus());
  fields->set_raw("{");
  CHECK(absl::IsInvalidArgument(decoded(pod)));

  pod.clear_metadata();
  (*pod.mutable_spec()->mutable_overhead())["cpu"].set_string("much");
  CHECK(absl::IsInvalidArgument(decoded(pod)));
}

// Go's marshaller writes every field that is no pointer, said or not.
TEST_CASE("ProtobufSaysNoMoreThanJsonWould") {
  corev1::Pod pod;
  pod.mutable_metadata()->set_name("a");
  pod.mutable_metadata()->set_uid("");
  pod.mutable_metadata()->set_generation(0);
  pod.mutable_metadata()->mutable_creation_timestamp();
  pod.mutable_metadata()->mutable_deletion_timestamp()->set_seconds(1);
  pod.mutable_metadata()->mutable_deletion_timestamp()->set_nanos(5);
  pod.mutable_spec()->set_restart_policy("");
  pod.mutable_spec()->set_host_network(false);
  auto* container = pod.mutable_spec()->add_containers();
  (*container->mutable_resources()->mutable_limits())["cpu"].set_string("1000m");
  container->mutable_liveness_probe()->mutable_handler();
  corev1::Pod read;
  REQUIRE(DecodeProtobuf(pod.SerializeAsString(), &read).ok());
  std::string said;
  EncodeJson(pod, {}, &said);
  corev1::Pod from_json;
  REQUIRE(DecodeJson(said, &from_json).ok());
  std::string json, again;
  EncodeJson(from_json, {}, &json);
  EncodeJson(read, {}, &again);
  CHECK_FALSE(read.metadata().has_uid());
  CHECK_FALSE(read.metadata().has_creation_timestamp());
  CHECK_FALSE(read.spec().has_restart_policy());
  CHECK(read.metadata().deletion_timestamp().nanos() == 0);
  CHECK(read.spec().containers(0).resources().limits().at("cpu").string() == "1");
  CHECK(again == json);
}

// Looked for by its bytes, this content would take minutes to be found.
TEST_CASE("TheContentOfAnEnvelopeIsWhereItSays") {
  const auto field = [](char tag, const std::string& bytes) {
    std::string out(1, tag);
    for (size_t size = bytes.size(); size > 0; size >>= 7) {
      out.push_back(static_cast<char>((size & 0x7f) | (size > 0x7f ? 0x80 : 0)));
    }
    return out + bytes;
  };
  const std::string content = std::string(1'400'000, 'a') + "b";
  const std::string bytes = std::string("k8s\0", 4) + field('\x7a', std::string(1'500'000, 'a')) +
                            field('\x12', content) + field('\x1a', "x");
  const auto envelope = OpenEnvelope(bytes);
  REQUIRE(envelope.ok());
  CHECK((envelope->raw == content));
}

// Each part is within bounds, the whole is not.
TEST_CASE("ProtobufNestsNoDeeperThanJson") {
  using Schema = apiextensionsv1::JSONSchemaProps;
  const auto decoded = [](int levels, int below) {
    apiextensionsv1::CustomResourceDefinition definition;
    auto* version = definition.mutable_spec()->add_versions();
    Schema* schema = version->mutable_schema()->mutable_open_apiv3_schema();
    for (int i = 0; i < levels; ++i) schema = &(*schema->mutable_properties())["a"];
    std::string json = "1";
    for (int i = 0; i < below; ++i) json = "{\"a\":" + json + "}";
    schema->mutable_default_()->set_raw(json);
    const std::string bytes =
        EncodeProtobuf(definition, "apiextensions.k8s.io/v1", "CustomResourceDefinition");
    apiextensionsv1::CustomResourceDefinition again;
    return DecodeProtobuf(OpenEnvelope(bytes)->raw, &again).ok();
  };
  CHECK(decoded(20, 80));
  CHECK(decoded(2, 120));
  CHECK_FALSE(decoded(20, 179));
}

}  // namespace
}  // namespace skiff::api

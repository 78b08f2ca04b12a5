#include "blobs/s3/s3_document.h"

#include <catch2/catch.hpp>

#include "absl/strings/str_join.h"
#include "blobs/s3/s3_response.h"

namespace skiff::blobs {
namespace {

TEST_CASE("the keys of an S3 listing are read as XML") {
  struct Row {
    const char* xml;
    const char* keys;
    bool whole = true;
  };
  const Row rows[] = {
      {"<R/>", ""},
      {"\n <?xml version='1.0' encoding='UTF-8'?>\n <R xmlns='s3'><Key>a</Key></R>\n", "a"},
      {"<R><C><Key>a</Key></C><Key/><Key id='1'>b</Key ><KeyCount>2</KeyCount></R>", "a||b"},
      {"<R><Key>&amp;lt;&#39;&#x2B;&#228;</Key></R>", "&lt;'+\xC3\xA4"},
      {"<R><Key><![CDATA[<a>]]></Key><!-- <Key>b</Key> --></R>", "<a>"},
      {"<R><Key>a+b%2Fc</Key></R>", "a+b%2Fc"},
      {"<R><Key>a+b%2Fc</Key><EncodingType>url</EncodingType></R>", "a b/c"},
      {"", "", false},
      {"<R><Key>a</Key>", "a", false},
      {"<R><Key>a</Wrong></R>", "a", false},
      {"<Error><R></R></Error>", "", false},
      {"<!DOCTYPE R [<!ENTITY e 'x'>]><R><Key>&e;</Key></R>", "", false},
  };
  for (const Row& row : rows) {
    CAPTURE(row.xml);
    const S3Document document(row.xml);
    CHECK(absl::StrJoin(document.ListedNames("Key"), "|") == row.keys);
    CHECK(document.IsWhole("R") == row.whole);
  }
}

TEST_CASE("an S3 error says whether to repeat the request") {
  struct Row {
    int status;
    const char* body;
    const char* error;
  };
  const Row rows[] = {
      {200, "<html>", "UNAVAILABLE: the response is incomplete, or is not from an S3 server"},
      {200, "<Error><Code>SlowDown</Code><Message>a</Message></Error>",
       "UNAVAILABLE: status 200 SlowDown: a"},
      {404, "<Error><Code>NoSuchKey</Code></Error>", "NOT_FOUND: status 404 NoSuchKey: "},
      {404, "<Error><Code>NoSuchBucket</Code><Message>cut sho",
       "FAILED_PRECONDITION: status 404 NoSuchBucket: cut sho"},
      {416, "", "OUT_OF_RANGE: status 416 : "},
      {502, "Bad Gateway", "UNAVAILABLE: status 502 : "},
      {507, "", "FAILED_PRECONDITION: status 507 : "},
      {301, "<Error><Code>Moved</Code><Region>eu-1</Region></Error>",
       "FAILED_PRECONDITION: status 301 Moved:  (set s3.endpoint and s3.region for the bucket's "
       "region, eu-1)"},
  };
  for (const Row& row : rows) {
    http::ClientResponse response;
    response.status = row.status;
    response.body = row.body;
    CHECK(S3Error(response).ToString() == row.error);
  }
}

}  // namespace
}  // namespace skiff::blobs

// Which links of a page the proxy rewrites, however the page is cut into pieces.
#include "apiserver/http/html_links.h"

#include <catch2/catch.hpp>

namespace skiff::apiserver::http {
namespace {

std::string Rewritten(absl::string_view page, size_t piece) {
  HtmlLinkRewriter rewriter([](const std::string& link) { return "/p" + link; });
  std::string out;
  for (size_t at = 0; at < page.size(); at += piece) {
    out += rewriter.Feed(page.substr(at, piece), /*last=*/false);
  }
  return out + rewriter.Feed("", /*last=*/true);
}

TEST_CASE("OnlyLinkAttributesOfTagsAreRewritten") {
  const std::pair<std::string, std::string> cases[] = {
      {R"(<a href="/x">/x</a>)", R"(<a href="/p/x">/x</a>)"},
      {"<IMG alt='a > b' SRC = /x hidden><br/>", "<IMG alt='a > b' SRC = /p/x hidden><br/>"},
      {R"(<a title='href="/x"' href='/y'>)", R"(<a title='href="/x"' href='/p/y'>)"},
      {"<!-- <a href=/x> --><a href=/y>", "<!-- <a href=/x> --><a href=/p/y>"},
      {"<script src=/x>'<a href=/y>'</SCRIPT><a href=/z>",
       "<script src=/p/x>'<a href=/y>'</SCRIPT><a href=/p/z>"},
      {"1 < 2 <!doctype html> <a =b href=\"/cut", "1 < 2 <!doctype html> <a =b href=\"/cut"},
      {"<", "<"},
  };
  for (const auto& [page, wanted] : cases) {
    for (const size_t piece : {1, 3, 1000}) CHECK(Rewritten(page, piece) == wanted);
  }
}

TEST_CASE("ATagWithoutAnEndIsNotHeldBack") {
  HtmlLinkRewriter rewriter([](const std::string& link) { return link; });
  const std::string endless = "<a href=\"" + std::string(100'000, 'x');
  CHECK(rewriter.Feed(endless, /*last=*/false) == endless);
}

}  // namespace
}  // namespace skiff::apiserver::http

#include <doctest/doctest.h>

#include <fstream>
#include <iterator>
#include <string>

namespace {

std::string content(const std::string& path) {
  std::ifstream in(std::string(COTERIE_SOURCE_ROOT) + "/" + path, std::ios::binary);
  return {std::istreambuf_iterator<char>(in), std::istreambuf_iterator<char>()};
}

}  // namespace

TEST_CASE("the parts of docs/guides/coordination.md are the program that is compiled and run") {
  const std::string page = content("docs/guides/coordination.md");
  const std::string begin = "```cpp\n";
  std::string parts;
  for (std::size_t at = page.find(begin); at != std::string::npos; at = page.find(begin, at)) {
    at += begin.size();
    if (!parts.empty()) parts += '\n';
    parts += page.substr(at, page.find("```\n", at) - at);
  }
  REQUIRE(parts.size() > 1000);
  CHECK(parts == content("client/examples/coordination_example.cc"));
}

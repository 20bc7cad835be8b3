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

// tests/process/coordination_test.py runs the program.
TEST_CASE("the C++ in docs/guides/coordination.md is a part of the example program") {
  const std::string page = content("docs/guides/coordination.md");
  const std::string program = content("client/examples/coordination_example.cc");
  const std::string begin = "```cpp\n";
  REQUIRE(page.contains(begin));
  for (std::size_t at = page.find(begin); at != std::string::npos; at = page.find(begin, at)) {
    at += begin.size();
    const std::string excerpt = page.substr(at, page.find("```\n", at) - at);
    REQUIRE_FALSE(excerpt.empty());
    CHECK_MESSAGE(program.contains("\n" + excerpt), excerpt);
  }
}

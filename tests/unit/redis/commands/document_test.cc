#include <doctest/doctest.h>

#include <cctype>
#include <cstdlib>
#include <fstream>
#include <set>

#include "node/ports/redis/commands/command.h"

namespace coterie::redis::document_test {
namespace {

constexpr BytesView table_head = "| group | commands |\n|---|---|";

Bytes command_table() {
  Bytes table(table_head);
  for (const Group& group : all_groups()) {
    std::set<BytesView> names;
    for (const Command& command : group.commands) names.insert(command.name);
    table.append("\n| ").append(group.name).append(" |");
    for (const BytesView name : names) {
      table += " `";
      for (const char each : name) table += static_cast<char>(std::toupper(each));
      table += '`';
    }
    table += " |";
  }
  return table;
}

}  // namespace

TEST_CASE("docs/reference/redis.md lists the commands of the table") {
  Bytes text;
  std::getline(std::ifstream(COTERIE_REDIS_DOCUMENT), text, '\0');
  const std::size_t begin = text.find(table_head);
  REQUIRE(begin != Bytes::npos);
  const std::size_t length = text.find("\n\n", begin) - begin;
  if (std::getenv("COTERIE_WRITE_DOCS") != nullptr) {
    std::ofstream(COTERIE_REDIS_DOCUMENT) << text.replace(begin, length, command_table());
    return;
  }
  INFO("Run this test with COTERIE_WRITE_DOCS=1 to write the list again.");
  CHECK(text.substr(begin, length) == command_table());
}

}  // namespace coterie::redis::document_test

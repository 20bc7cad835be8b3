#include <doctest/doctest.h>

#include <initializer_list>
#include <string>
#include <variant>
#include <vector>

#include "tools/cli/seed_list.h"
#include "tools/coterie/arguments.h"
#include "tools/coterie/exit_codes.h"

using namespace coterie;
using namespace coterie::tool;

namespace {

std::variant<Arguments, int> parse(std::initializer_list<const char*> words) {
  std::vector<const char*> all = {"coterie"};
  all.insert(all.end(), words);
  return parse_arguments(static_cast<int>(all.size()), all.data());
}

}  // namespace

TEST_CASE("an empty context covers nothing, which is not the same as none") {
  for (const auto& given :
       {parse({"put", "--context", "", "k", "v"}), parse({"put", "--context=", "k", "v"}),
        parse({"delete", "--context", "", "k"})}) {
    REQUIRE(std::holds_alternative<Arguments>(given));
    CHECK(std::get<Arguments>(given).context == Bytes());
  }
  const auto without = parse({"put", "k", "v"});
  REQUIRE(std::holds_alternative<Arguments>(without));
  CHECK_FALSE(std::get<Arguments>(without).context);
}

TEST_CASE("a time to live has a unit, without one it is milliseconds") {
  for (const auto& given : {parse({"put", "--time-to-live", "5s", "k", "v"}),
                            parse({"put", "--time-to-live", "5000", "k", "v"})}) {
    REQUIRE(std::holds_alternative<Arguments>(given));
    CHECK(std::get<Arguments>(given).time_to_live_ms == 5000);
  }
}

TEST_CASE("seeds are separated by commas and blanks") {
  using Seeds = std::vector<std::string>;
  CHECK(split_seeds("a:1,b:2") == Seeds{"a:1", "b:2"});
  CHECK(split_seeds(" a:1 , b:2\tc:3,\n") == Seeds{"a:1", "b:2", "c:3"});
  CHECK(split_seeds(" , ").empty());
  const auto given = parse({"get", "--seed", "a:1, b:2", "-s", "c:3", "k"});
  REQUIRE(std::holds_alternative<Arguments>(given));
  CHECK(std::get<Arguments>(given).seeds == Seeds{"a:1", "b:2", "c:3"});
}

TEST_CASE("the words of a program arrive as they were typed") {
  const std::vector<std::string> words = {"[",    "[0-9]", "[a,b]", "[]",     "",
                                          "a,b",  "{}",    "%%",    "++",     "--",
                                          "--x=", "-h",    "get",   "--json", "\xff"};
  for (const char* command : {"lock", "elect"}) {
    std::vector<const char*> line = {"coterie", "-s", "[::1]:7000,[::2]:1", command, "[k]", "--"};
    for (const auto& word : words) line.push_back(word.c_str());
    const auto given = parse_arguments(static_cast<int>(line.size()), line.data());
    REQUIRE(std::holds_alternative<Arguments>(given));
    CHECK(std::get<Arguments>(given).coordination.program == words);
    CHECK(std::get<Arguments>(given).coordination.name == "[k]");
    CHECK(std::get<Arguments>(given).seeds == std::vector<std::string>{"[::1]:7000", "[::2]:1"});
  }
  for (const auto& given : {parse({"lock", "job", "ls", "[ab]", "--wait", "1s"}),
                            parse({"lock", "--", "job", "ls", "[ab]"})}) {
    REQUIRE(std::holds_alternative<Arguments>(given));
    CHECK(std::get<Arguments>(given).coordination.program ==
          std::vector<std::string>{"ls", "[ab]"});
  }
  CHECK(std::holds_alternative<int>(parse({"lock", "job", "--"})));
}

TEST_CASE("options that exclude each other are refused") {
  for (const auto& given : {parse({"put", "--blind", "--context", "AQI=", "k", "v"}),
                            parse({"put", "--blind", "--context", "", "k", "v"}),
                            parse({"put", "--sloppy", "--strict", "k", "v"})}) {
    REQUIRE(std::holds_alternative<int>(given));
    CHECK(std::get<int>(given) == static_cast<int>(Exit::usage));
  }
}

TEST_CASE("the values of find arrive as they were typed") {
  using Word = client::QueryValue;
  const auto given = parse({"find", "-b", "shop", "by_tag", "-7", "[a,b]", "--from", "-5",
                            "--prefix=", "--key", "k", "--keys-only", "--", "-x", "get"});
  REQUIRE(std::holds_alternative<Arguments>(given));
  const auto& arguments = std::get<Arguments>(given);
  CHECK(arguments.command == Command::find);
  CHECK(arguments.query.index == "by_tag");
  CHECK(arguments.query.equal ==
        std::vector{Word::word("-7"), Word::word("[a,b]"), Word::word("-x"), Word::word("get")});
  CHECK(arguments.query.from == Word::word("-5"));
  CHECK(arguments.query.prefix == Word::word(""));
  CHECK_FALSE(arguments.query.to.has_value());
  CHECK(arguments.key == "k");
  CHECK(arguments.shape == client::RangeShape::keys);
  for (const auto& wrong : {parse({"find"}), parse({"find", "by_tag", "--key", ""}),
                            parse({"find", "by_tag", "--count", "--limit", "3"})}) {
    CHECK(std::holds_alternative<int>(wrong));
  }
}

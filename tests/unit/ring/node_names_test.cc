#include "ring/node_names.h"

#include <doctest/doctest.h>

namespace coterie::node_names_test {
namespace {

std::string id(const std::string& digits) {
  return digits + std::string(32 - digits.size(), '0');
}

NodeNames sample() {
  return NodeNames({{.id = id("11111111"), .name = "db-east"},
                    {.id = id("22222222"), .name = "twin", .address = "h:2"},
                    {.id = id("23333333"), .name = "twin", .address = "h:3"},
                    {.id = id("44444444"), .name = "db-east", .is_member = false},
                    {.id = id("55555555"), .name = "db6"},
                    {.id = id("db666666")},
                    {.id = id("77777777"), .name = "newcomer", .is_member = false}});
}

std::string found(const std::string& text) {
  const auto node = sample().find(text);
  return node ? node->id.substr(0, 8) : node.error().message;
}

}  // namespace

TEST_CASE("a node is found by its name or its first digits, and a member before others") {
  CHECK(found("db-east") == "11111111");
  CHECK(found("newcomer") == "77777777");
  CHECK(found("23") == "23333333");
  CHECK(found(id("44444444")) == "44444444");
  CHECK(found("db-").starts_with("no node has the id or the name \"db-\""));
  CHECK(found("").starts_with("no node has"));
}

TEST_CASE("a word that fits several nodes is refused with the candidates") {
  CHECK(found("twin").ends_with(": 22222222 (twin) at h:2, 23333333 (twin) at h:3"));
  CHECK(found("2").contains("give more digits"));
  CHECK(found("db6").ends_with(": db666666, 55555555 (db6)"));
}

TEST_CASE("the label of a node always finds that node") {
  const NodeNames names = sample();
  CHECK(names.label(id("11111111")) == "db-east");
  for (const auto& entry : names.all())
    CHECK(found(names.label(entry.first)) == entry.first.substr(0, 8));
}

TEST_CASE("messages get names, but their commands and quotations do not") {
  const NodeNames names = sample();
  const std::string dead = names.added_to("node 11111111 (zone a) is dead, 77777777 too");
  CHECK(dead == "node 11111111 (db-east, zone a) is dead, 77777777 (newcomer) too");
  CHECK(names.added_to(dead) == dead);
  CHECK(names.added_to("run `cluster-admin plan` at 11111111").ends_with("(db-east)"));
  for (const char* same :
       {"run `cluster-admin leave 11111111`", "run: cluster-admin leave 11111111",
        "the key \"11111111\"", "node 22222222", "111111110", "x11111111"}) {
    CHECK(names.added_to(same) == same);
  }
}

TEST_CASE("a name is one word that is no address and no option") {
  CHECK(is_node_name("db-2.example_org"));
  for (const char* wrong : {"", "-a", "a b", "a:1", "\xc3\xa4"}) CHECK_FALSE(is_node_name(wrong));
  CHECK_FALSE(is_node_name(std::string(node_name_bytes + 1, 'a')));
}

}  // namespace coterie::node_names_test

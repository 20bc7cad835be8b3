#include "tools/cluster_admin/views/name_views.h"

#include <doctest/doctest.h>

#include <nlohmann/json.hpp>

#include "node/ports/admin/api/documents.h"
#include "tests/unit/admin/samples.h"
#include "tools/cluster_admin/views/views.h"

namespace coterie::name_views_test {

using namespace coterie::admin;
using namespace coterie::admin_samples;
using namespace coterie::admin_tool;

namespace {

NodeStatus named_status() {
  NodeStatus status = status_of();
  status.names = NodeNames({{.id = to_hex(node_id(1)), .name = "twin"},
                            {.id = to_hex(node_id(2)), .name = "a-rather-long-name"},
                            {.id = to_hex(node_id(3)), .name = "twin"}});
  return status;
}

std::string shown(const std::string& document, decltype(status_view) view) {
  return view(with_names(document, names_in(document)), false).value().text;
}

}  // namespace

TEST_CASE("the status shows names beside the ids, and its JSON keeps the short ids") {
  NodeStatus status = named_status();
  see(status, 2, wire::Liveness::dead);
  const std::string document = status_document(status, judge(facts_of(status)), {});
  const auto second = nlohmann::ordered_json::parse(document).at("nodes").at(1);
  CHECK(second.at("name") == "22222222");
  CHECK(second.at("node_name") == "a-rather-long-name");
  const std::string text = shown(document, status_view);
  CHECK(text.starts_with("degraded: node 22222222 (a-rather-long-name, zone b) is dead"));
  CHECK(text.contains(
      "missing owners: a-rather-long-name; owners that are left: 11111111, 33333333"));
  CHECK(text.contains("\n11111111*  twin                a "));
  CHECK(text.contains("\n22222222   a-rather-long-name  b "));
}

TEST_CASE("the owners in the ring have their names, unless these are ambiguous") {
  const std::string text = shown(ring_document(named_status(), PartitionId{0}), ring_view);
  const std::string owners = text.substr(text.find("first token"));
  for (const char* owner : {"11111111", "a-rather-long-name", "33333333"}) {
    CHECK(owners.contains(owner));
  }
}

TEST_CASE("a key that looks like the id of a node stays as it is") {
  const std::string id = to_hex(node_id(2));
  const nlohmann::ordered_json document = {{"key", id}, {"other", id}};
  const auto named =
      nlohmann::ordered_json::parse(with_names(document.dump(), named_status().names));
  CHECK(named.at("key") == id);
  CHECK(named.at("other") == "a-rather-long-name");
}

}  // namespace coterie::name_views_test

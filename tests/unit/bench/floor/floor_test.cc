#include <map>
#include <string>

#include <doctest/doctest.h>

#include "bench/floor/floor_replica.h"
#include "bench/floor/floor_table.h"

namespace coterie::bench {
namespace {

using FloorSent = std::map<FloorReplica::Link, std::string>;

constexpr const char* floor_set = "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$10\r\n0123\r\n6789\r\n";
constexpr const char* floor_copy = "*3\r\n$4\r\nCOPY\r\n$1\r\nk\r\n$10\r\n0123\r\n6789\r\n";
constexpr const char* floor_copied = "*1\r\n$6\r\nCOPIED\r\n";
constexpr const char* floor_get = "*2\r\n$3\r\nGET\r\n$1\r\nk\r\n";
constexpr const char* floor_check = "*2\r\n$5\r\nCHECK\r\n$1\r\nk\r\n";
constexpr const char* floor_checked = "*2\r\n$7\r\nCHECKED\r\n$8\r\n0123\r\n67\r\n";

FloorSent sent_by(FloorReplica& replica) {
  FloorSent sent;
  CHECK_FALSE(replica.flush([&sent](FloorReplica::Link link, std::string_view bytes) {
    sent[link] += bytes;
    return bytes.size();
  }));
  return sent;
}

/// Gives the message to the replica byte by byte, and returns what the replica sends.
FloorSent sent_after(FloorReplica& replica, FloorReplica::Link from, std::string_view message) {
  for (const char byte : message) REQUIRE(replica.receive(from, {&byte, 1}));
  return sent_by(replica);
}

}  // namespace

TEST_CASE("the floor answers a SET once, when two nodes have synced it") {
  FloorReplica replica;
  const auto client = replica.add_link();
  CHECK(sent_after(replica, client, floor_set) == FloorSent{{0, floor_copy}, {1, floor_copy}});
  CHECK(replica.take_batch() == floor_set);
  CHECK(sent_after(replica, 1, floor_copied).empty());
  SUBCASE("this node and another one") {
    replica.on_synced();
    CHECK(sent_by(replica) == FloorSent{{client, "+OK\r\n"}});
    // The third copy of the first SET does not count for the second SET.
    sent_after(replica, client, floor_set);
    CHECK(sent_after(replica, 1, floor_copied).empty());
    CHECK(sent_after(replica, 0, floor_copied).empty());
    CHECK(sent_after(replica, 0, floor_copied) == FloorSent{{client, "+OK\r\n"}});
  }
  SUBCASE("both other nodes") {
    CHECK(sent_after(replica, 0, floor_copied) == FloorSent{{client, "+OK\r\n"}});
    replica.on_synced();
    CHECK(sent_by(replica).empty());
  }
}

TEST_CASE("the floor confirms a copy only after the sync of its batch") {
  FloorReplica replica;
  const auto node = replica.add_link();
  CHECK(sent_after(replica, node, floor_copy).empty());
  CHECK(replica.take_batch() == floor_copy);
  CHECK(sent_after(replica, node, floor_copy).empty());
  for (int batch = 0; batch < 2; ++batch) {
    replica.on_synced();
    CHECK(sent_by(replica) == FloorSent{{node, floor_copied}});
    CHECK(replica.take_batch().empty() == (batch == 1));
  }
  CHECK(sent_after(replica, node, floor_check) == FloorSent{{node, floor_checked}});
}

TEST_CASE("the floor asks a second node for a GET, and answers in the order of the requests") {
  FloorReplica replica;
  const auto client = replica.add_link();
  CHECK(sent_after(replica, client, floor_get) == FloorSent{{0, floor_check}});
  CHECK(sent_after(replica, 0, floor_checked) == FloorSent{{client, "$-1\r\n"}});
  sent_after(replica, client, std::string(floor_set) + floor_get);
  CHECK(sent_after(replica, 0, floor_checked).empty());
  sent_after(replica, 0, floor_copied);
  CHECK(sent_after(replica, 1, floor_copied) ==
        FloorSent{{client, "+OK\r\n$10\r\n0123\r\n6789\r\n"}});
}

TEST_CASE("the floor keeps the bytes that a socket has not taken") {
  FloorReplica replica;
  REQUIRE(replica.receive(replica.add_link(), floor_get));
  CHECK(replica.flush([](FloorReplica::Link, std::string_view) { return std::size_t{4}; }));
  CHECK(sent_by(replica) == FloorSent{{0, floor_check + 4}});
}

TEST_CASE("the floor refuses other messages, and replies without a request") {
  for (const char* bytes : {"PING\r\n", "\r\n", "*4\r\n", "*0\r\n", "*1\r\n$-1\r\n",
                            "*1\r\n$4\r\nPING\r\n", floor_copied, floor_checked}) {
    CAPTURE(bytes);
    FloorReplica replica;
    CHECK_FALSE(replica.receive(0, bytes));
    CHECK_FALSE(replica.receive(replica.add_link(), bytes));
  }
}

TEST_CASE("the floor's table keeps the last value of each key while it grows") {
  FloorTable table;
  for (std::size_t i = 0; i < 200; ++i) {
    table.put(std::to_string(i), "old");
    table.put(std::to_string(i), std::string(i, 'v'));
  }
  for (std::size_t i = 0; i < 200; ++i) CHECK(table.get(std::to_string(i)) == std::string(i, 'v'));
  CHECK_FALSE(table.get("200"));
}

}  // namespace coterie::bench

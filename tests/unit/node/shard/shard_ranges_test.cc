#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/lifeline.h"
#include "base/wire/exact_context.h"
#include "base/wire/stretched.h"
#include "node/replica/purge.h"
#include "node/service/record_writes.h"
#include "storage/records/versions.h"
#include "tests/unit/node/shard/shard_world.h"

using namespace coterie;
using namespace std::chrono_literals;

namespace {

struct RangeWorld : ShardWorld {
  using ShardWorld::ShardWorld;

  /// Lets the disk and the shard work until nothing is left to do.
  void run() {
    for (int i = 0; i < 20; ++i) {
      store.sync();
      timers.advance({});
    }
  }
  /// Returns the only frame that was sent over the connection. It is valid until the next call.
  template <class Message>
  Message only(ConnectionId connection) {
    const std::vector<Bytes> frames = take(connection);
    REQUIRE(frames.size() == 1);
    header = *wire::decode_header(frames[0]);
    body = frames[0].substr(wire::header_bytes);
    REQUIRE(!error(frames[0]));
    return wire::decode<Message>(body).value();
  }
  void write(BytesView sort_key, BytesView value = "old") {
    wire::Put request = put("k", value, ++puts);
    request.key.sort_key = sort_key;
    request.w = {1};
    hear(client, request);
    store.sync();
    take(client);
  }
  [[nodiscard]] Bytes key_of(BytesView sort_key) const {
    return encode_key({epoch->token(BucketId{1}, "k"), BucketId{1}, "k", sort_key}).value();
  }
  /// Stores a record that another owner has sent.
  void store_record(BytesView sort_key, const Record& record) {
    const Bytes stored_key = key_of(sort_key);
    const Bytes encoded = encode_record(stored_key, record);
    hear(peer,
         wire::ReplicaWrite{.scope = scope(stored_key), .key = stored_key, .record = encoded});
    store.sync();
    take(peer);
  }
  [[nodiscard]] std::vector<Bytes> sent(wire::Kind wanted) const {
    std::vector<Bytes> bodies;
    for (const auto& [to, frame] : transport.sent) {
      if (kind(frame) == wanted) bodies.push_back(frame.substr(wire::header_bytes));
    }
    return bodies;
  }
  static wire::Scan scan() { return {.bucket = BucketId{1}, .partition_key = "k"}; }
  /// Returns the page as text, such as "a=1 b=2 ".
  std::string page() {
    std::string text;
    for (const auto& entry : only<wire::ScanReply>(client).entries) {
      for (const auto& each : entry.siblings)
        text += Bytes(entry.sort_key) + "=" + Bytes(each.value) + " ";
    }
    return text;
  }
  std::string read(const wire::Scan& asked = scan()) {
    hear(client, asked);
    run();
    return page();
  }
  void use(Resolver resolver) {
    EpochContents contents = epoch->contents();
    contents.buckets[0].resolver = resolver;
    epoch = std::make_shared<const Epoch>(*Epoch::make(std::move(contents)));
    shard.set_view(view());
  }
  /// Returns the link over which the shard has just sent a request for a page.
  ConnectionId asked_owner() {
    std::erase_if(transport.sent,
                  [](const auto& each) { return kind(each.second) != wire::Kind::replica_scan; });
    REQUIRE(transport.sent.size() == 1);
    return transport.sent[0].first;
  }

  /// Answers the oldest open request for a page.
  void answer_scan(const wire::ReplicaScanReply& reply) {
    const auto found = std::ranges::find_if(transport.sent, [](const auto& each) {
      return kind(each.second) == wire::Kind::replica_scan;
    });
    REQUIRE(found != transport.sent.end());
    const ConnectionId owner = found->first;
    const auto id = wire::decode_header(found->second)->request_id;
    transport.sent.erase(found);
    hear(owner, reply, id);
  }

  wire::FrameHeader header;
  Bytes body;
  std::uint64_t puts = 0;
};

}  // namespace

TEST_CASE("a range descends, returns only keys, or only counts") {
  RangeWorld world(1);
  for (const char* each : {"a", "b", "c"}) world.write(each, each);
  wire::Scan scan = RangeWorld::scan();
  scan.descends = true;
  scan.limit_records = 2;
  CHECK(world.read(scan) == "c=c b=b ");
  const Bytes cursor(wire::decode<wire::ScanReply>(world.body)->cursor);
  scan.cursor = cursor;
  CHECK(world.read(scan) == "a=a ");
  scan.descends = false;
  world.hear(world.client, scan);
  CHECK(ShardWorld::error(world.take(world.client).at(0)) == ErrorCode::invalid_argument);

  scan = RangeWorld::scan();
  scan.shape = wire::RangeShape::keys;
  CHECK(world.read(scan) == "a= b= c= ");
  scan.shape = wire::RangeShape::count;
  CHECK(world.read(scan).empty());
  CHECK(wire::decode<wire::ScanReply>(world.body)->count == 3);
}

TEST_CASE("a shaped range is refused while a member would ignore its shape") {
  RangeWorld world(3);
  wire::Scan scan = RangeWorld::scan();
  scan.descends = true;
  world.hear(world.client, scan);
  CHECK(ShardWorld::error(world.take(world.client).at(0)) == ErrorCode::refused);
}

TEST_CASE("a value stays deleted although the owner with its tombstone leaves dead records out") {
  RangeWorld world(3);
  world.write("a");
  world.hear(world.client, RangeWorld::scan());
  const ConnectionId owner = world.asked_owner();
  CHECK(world.only<wire::ReplicaScan>(owner).dead_at_ms != 0);
  world.hear(owner, wire::ReplicaScanReply{.lacks_dead = true}, world.header.request_id);
  REQUIRE(world.take(world.client).empty());

  const auto again = world.only<wire::ReplicaScan>(world.asked_owner());
  CHECK(again.dead_at_ms == 0);
  const Bytes key(again.from);
  const Bytes stored = *world.store.get(Space::records, key).value();
  const Bytes tombstone = encode_record(key, {.context = decode_record(key, stored)->context});
  world.hear(owner, wire::ReplicaScanReply{.entries = {{key, tombstone}}}, world.header.request_id);
  CHECK(world.page().empty());
}

TEST_CASE("a range delete removes what it has read, and a write in between survives") {
  for (const Resolver resolver : {Resolver::siblings, Resolver::lww}) {
    RangeWorld world(1);
    world.use(resolver);
    for (const char* each : {"a", "b", "c", "d"}) world.write(each);
    // The node reads the keys at once, and deletes them in a later event.
    world.hear(world.client,
               wire::RemoveRange{.bucket = BucketId{1}, .partition_key = "k", .sort_key_to = "d"});
    world.write("b", "new");
    world.run();
    const auto reply = world.only<wire::RemoveRangeReply>(world.client);
    CHECK(reply.removed == (resolver == Resolver::lww ? 2 : 3));
    CHECK(!reply.has_more);
    CHECK(world.read() == "b=new d=old ");
  }
}

TEST_CASE("the scan of a range delete names a record that only one owner has deleted") {
  RangeWorld world(3);
  world.write("a");
  wire::Scan scan = RangeWorld::scan();
  scan.for_removal = true;
  world.hear(world.client, scan);
  const ConnectionId owner = world.asked_owner();
  world.only<wire::ReplicaScan>(owner);
  const Bytes key = *encode_key({world.epoch->token(BucketId{1}, "k"), BucketId{1}, "k", "a"});
  const Bytes stored = *world.store.get(Space::records, key).value();
  const Bytes tombstone = encode_record(key, {.context = decode_record(key, stored)->context});
  world.hear(owner, wire::ReplicaScanReply{.entries = {{key, tombstone}}}, world.header.request_id);
  const auto page = world.only<wire::ScanReply>(world.client);
  REQUIRE(page.entries.size() == 1);
  CHECK(page.entries[0].siblings.empty());
  CHECK(!page.entries[0].context.empty());
}

TEST_CASE("the scan of a range delete skips a tombstone only if the other owner has it, too") {
  Record tombstone;
  tombstone.context.add({.actor = ActorId{5}, .sequence = 2});
  for (const std::string other : {"has the same", "has nothing", "has another", "is older"}) {
    CAPTURE(other);
    RangeWorld world(3);
    world.store_record("a", tombstone);
    wire::Scan scan = RangeWorld::scan();
    scan.for_removal = true;
    world.hear(world.client, scan);
    const ConnectionId owner = world.asked_owner();
    CHECK(world.only<wire::ReplicaScan>(owner).hashes_dead);
    wire::ReplicaScanReply reply{.lacks_dead = other != "has nothing"};
    if (other == "has the same") reply.dead_hash = leaf_hash(world.key_of("a"), digest(tombstone));
    if (other == "has another") reply.dead_hash = 1;
    world.hear(owner, reply, world.header.request_id);
    if (other == "has the same") {
      CHECK(world.only<wire::ScanReply>(world.client).entries.empty());
      continue;
    }
    CHECK(world.only<wire::ReplicaScan>(world.asked_owner()).dead_at_ms == 0);
    world.hear(owner, wire::ReplicaScanReply{}, world.header.request_id);
    const auto page = world.only<wire::ScanReply>(world.client);
    REQUIRE(page.entries.size() == 1);
    CHECK(page.entries[0].siblings.empty());
  }
}

TEST_CASE("the scan of a range delete asks W owners, whatever its R is") {
  for (const std::uint8_t w : std::to_array<std::uint8_t>({1, 2, 3})) {
    RangeWorld world(3);
    wire::Scan scan = RangeWorld::scan();
    scan.for_removal = true;
    scan.r = {1};
    scan.w = {w};
    world.hear(world.client, scan);
    CHECK(world.sent(wire::Kind::replica_scan).size() == w - 1U);
  }
}

TEST_CASE("under last write wins, a range delete beats an earlier put that it has not seen") {
  const auto value_at = [](std::uint64_t actor, std::uint64_t time_ms) {
    const Sibling value{.dot = {.actor = ActorId{actor}, .sequence = 1},
                        .timestamp = {time_ms << 16},
                        .value = "v"};
    return put({}, {}, value, Resolver::lww);
  };
  RangeWorld world(3);
  world.use(Resolver::lww);
  const auto now_ms = static_cast<std::uint64_t>(world.clock.wall_now().time_since_epoch().count());
  world.store_record("a", value_at(5, 1000));
  wire::Scan scan = RangeWorld::scan();
  scan.for_removal = true;
  scan.r = {1};
  world.hear(world.client, scan);
  world.answer_scan({});
  world.answer_scan({});
  const Bytes context = Bytes(wire::exact_context_mark)
                            .append(world.only<wire::ScanReply>(world.client).entries[0].context);
  world.hear(world.client, wire::Put{.id = {.high = 1, .low = 1},
                                     .key = {BucketId{1}, "k", "a"},
                                     .context = context,
                                     .is_delete = true,
                                     .w = {1}});
  world.run();
  world.only<wire::PutReply>(world.client);
  scan.for_removal = false;
  world.store_record("a", value_at(6, now_ms - 1));
  CHECK(world.read(scan).empty());
  world.store_record("a", value_at(7, now_ms));
  CHECK(world.read(scan) == "a=v ");
}

TEST_CASE("under last write wins, a range delete finds a key that only the last owner has") {
  RangeWorld world(3);
  world.use(Resolver::lww);
  wire::Scan scan = RangeWorld::scan();
  scan.for_removal = true;
  scan.w = {2};
  world.hear(world.client, scan);
  world.answer_scan({});
  REQUIRE(world.take(world.client).empty());
  SUBCASE("that owner answers") {
    const Sibling value{.dot = {.actor = ActorId{5}, .sequence = 1}, .value = "v"};
    const Bytes key = world.key_of("a");
    const Bytes record = encode_record(key, put({}, {}, value, Resolver::lww));
    world.answer_scan({.entries = {{.key = key, .record = record}}});
    CHECK(world.page() == "a=v ");
  }
  SUBCASE("that owner is frozen") {
    world.timers.advance(100ms);
    CHECK(world.take(world.client).empty());
    world.timers.advance(stretched(500ms));
    CHECK(world.page().empty());
  }
}

TEST_CASE("a range delete that meets a newer value can store that value at W owners") {
  RangeWorld world(3);
  world.use(Resolver::lww);
  const Bytes value(100'000, 'n');
  world.write("a", value);
  world.transport.sent.clear();
  wire::Put removal{.id = {.high = 2, .low = 1},
                    .key = {BucketId{1}, "k", "a"},
                    .context = wire::exact_context_mark,
                    .is_delete = true};
  world.hear(world.client, removal);
  CHECK(ShardWorld::error(world.take(world.client).at(0)) == ErrorCode::refused);
  removal.context = wire::spreading_context_mark;
  world.hear(world.client, removal);
  world.run();
  CHECK(world.take(world.client).empty());
  const std::vector<Bytes> writes = world.sent(wire::Kind::replica_write);
  CHECK(writes.size() == 2);
  for (const Bytes& each : writes) {
    const auto write = wire::decode<wire::ReplicaWrite>(each).value();
    CHECK(decode_record(write.key, write.record).value().siblings[0].value == value);
  }
}

TEST_CASE("the delete of an absent key writes a tombstone, which a purge may erase") {
  for (const Resolver resolver : {Resolver::siblings, Resolver::lww, Resolver::merge}) {
    RangeWorld world(1);
    world.use(resolver);
    const auto local = world.shard.make_local_client("test", 77);
    const Lifeline lifeline;
    const service::RecordWrites writes{*local, *world.epoch->bucket(BucketId{1}), lifeline};
    std::optional<std::uint16_t> siblings;
    writes.without_context(
        {.key = {BucketId{1}, "k", "a"}, .is_delete = true},
        [&siblings](const Result<wire::PutReply>& reply) { siblings = reply.value().siblings; });
    world.run();
    CHECK(siblings == 0);
    const Bytes key = world.key_of("a");
    const std::optional<Bytes> stored = world.store.get(Space::records, key).value();
    REQUIRE(stored);
    CHECK(replica::purgeable(decode_record(key, *stored).value(), resolver,
                             world.clock.wall_now()) == wire::Purging::erase);
    CHECK(world.read().empty());
  }
}

TEST_CASE("a range delete spares a bucket with Redis keys, also one without a database number") {
  RangeWorld world(1);
  EpochContents contents = world.epoch->contents();
  contents.buckets[0].kind = BucketKind::linearizable;
  contents.buckets[0].key_layout = KeyLayout::atomic;
  world.epoch = std::make_shared<const Epoch>(Epoch::make(std::move(contents)).value());
  world.shard.set_view(world.view());
  wire::RemoveRange removal{.bucket = BucketId{1}, .partition_key = "k"};
  world.hear(world.client, removal);
  CHECK(ShardWorld::error(world.take(world.client).at(0)) == ErrorCode::invalid_argument);
  removal.is_raw = true;
  world.hear(world.client, removal);
  world.run();
  CHECK(!world.only<wire::RemoveRangeReply>(world.client).has_more);
}

TEST_CASE("a range delete says how far it came, and goes on from there") {
  RangeWorld world(1);
  for (int i = 0; i < 200; ++i) world.write(std::to_string(1000 + i));
  wire::RemoveRange removal{.bucket = BucketId{1}, .partition_key = "k"};
  world.hear(world.client, removal);
  world.clock.time += 1100ms;
  world.run();
  const auto first = world.only<wire::RemoveRangeReply>(world.client);
  REQUIRE(first.has_more);
  const Bytes next(first.next_sort_key);
  removal.sort_key_from = next;
  world.hear(world.client, removal);
  world.run();
  CHECK(first.removed + world.only<wire::RemoveRangeReply>(world.client).removed == 200);
  CHECK(world.read().empty());
}

TEST_CASE("a range delete that comes too late deletes nothing") {
  RangeWorld world(1);
  world.write("a");
  world.hear(world.client,
             wire::RemoveRange{.bucket = BucketId{1}, .partition_key = "k", .not_after_ms = 1});
  CHECK(ShardWorld::error(world.take(world.client).at(0)) == ErrorCode::expired);
  CHECK(world.read() == "a=old ");
}

TEST_CASE("a range delete makes progress although its read uses up the bucket's rate limit") {
  RangeWorld world(1);
  for (int i = 0; i < 100; ++i) world.write(std::to_string(i));
  EpochContents contents = world.epoch->contents();
  contents.buckets[0].max_requests_per_second = 1;
  contents.buckets[0].max_bytes_per_second = 100;
  world.epoch = std::make_shared<const Epoch>(*Epoch::make(std::move(contents)));
  world.shard.set_view(world.view());
  world.hear(world.client, wire::RemoveRange{.bucket = BucketId{1}, .partition_key = "k"});
  world.run();
  CHECK(world.only<wire::RemoveRangeReply>(world.client).removed == 100);
}

TEST_CASE("a cold store fetches the records behind a dead stretch, not the stretch") {
  RangeWorld world(1);
  for (int i = 10; i < 60; ++i) world.write(std::to_string(i));
  world.hear(world.client,
             wire::RemoveRange{.bucket = BucketId{1}, .partition_key = "k", .sort_key_to = "59"});
  world.run();
  world.take(world.client);
  CHECK(world.read() == "59=old ");
  world.store.set_cold(true);
  world.hear(world.client, RangeWorld::scan());
  CHECK(decode_key(world.store.wanted().at(0).key)->sort_key.starts_with("58"));
}

#include <doctest/doctest.h>

#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/wire/feature_bits.h"
#include "node/common/features.h"
#include "node/shard/queries/plain_entries.h"
#include "storage/fakes/memory_table.h"
#include "tests/unit/index/rig.h"
#include "tests/unit/node/shard/shard_world.h"

namespace coterie::shard_queries_test {

namespace rig = index::rig;

/// Node 1 is a real shard. The test answers for the other nodes, from stores with real indexes.
struct QueryWorld : ShardWorld {
  explicit QueryWorld(const rig::SharedEpoch& before = sample_epoch())
      : ShardWorld(rig::with_index(before, {"."})) {
    mesh.takes_tasks = true;
    for (std::uint64_t node = 2; node <= epoch->contents().members.size(); ++node) {
      others.try_emplace(node, epoch).first->second.finish();
    }
    run(100);
  }

  /// Gives a new version of a record to some of the nodes.
  void write(const char* name, const Bytes& value, const std::vector<std::uint64_t>& nodes) {
    const Bytes stored = key(name);
    Bytes& last = versions[stored];
    last = rig::version_of(stored, ++writes, {value}, rig::context_in(last));
    for (const std::uint64_t node : nodes) {
      if (node == 1) {
        hear(peer, wire::ReplicaWrite{.scope = scope(stored), .key = stored, .record = last});
      } else {
        others.at(node).merge(stored, last);
      }
    }
    run(1);
    take(peer);
  }

  void answer(ConnectionId link, rig::Copy& copy, const wire::FrameHeader& head,
              const Bytes& body) {
    if (head.kind == wire::Kind::index_scan) {
      index::KeptIndex::Page page;
      const auto scan = wire::decode<wire::IndexScan>(body).value();
      REQUIRE(copy.indexes().read(scan, page));
      CHECK_FALSE(scan.for_session);
      scans += scan.asks_for_marks ? "mark " : "entry ";
      page.reply.incarnation = incarnations.front();
      if (incarnations.size() > 1) incarnations.erase(incarnations.begin());
      hear(link, page.reply, head.request_id);
    } else if (head.kind == wire::Kind::replica_read) {
      const auto read = wire::decode<wire::ReplicaRead>(body).value();
      const Bytes record = copy.record_at(read.key);
      const wire::ReplicaReadReply reply{
          .digest = record.empty() ? 0 : digest_of_encoded(record),
          .record = read.digest_only ? BytesView() : BytesView(record)};
      hear(link, reply, head.request_id);
    } else if (head.kind == wire::Kind::replica_write) {
      const auto repair = wire::decode<wire::ReplicaWrite>(body).value();
      copy.merge(Bytes(repair.key), repair.record);
      hear(link, wire::ReplicaWriteReply{}, head.request_id);
    }
  }

  static bool asks_for_marks(const wire::FrameHeader& head, BytesView frame) {
    const Bytes body(frame.substr(wire::header_bytes));
    return head.kind == wire::Kind::index_scan &&
           wire::decode<wire::IndexScan>(body).value().asks_for_marks;
  }

  void serve_links() {
    for (std::size_t i = 0; i < transport.dialled.size(); ++i) {
      const ConnectionId link = NotingTransport::link(i + 1);
      const std::uint64_t node = transport.dialled[i].first.port - 7000U;
      if (opened.insert(i).second) {
        shard.on_open(link, wire::Hello{.role = wire::Role::peer, .node = node_id(node)});
      }
      for (const Bytes& frame : take(link)) {
        const wire::FrameHeader head = *wire::decode_header(frame);
        if (away.contains(node)) {
          const Error busy{.code = ErrorCode::unavailable, .message = "it is stopping"};
          hear(link, wire::to_reply(busy), head.request_id);
        } else if (node != frozen || asks_for_marks(head, frame)) {
          answer(link, others.at(node), head, frame.substr(wire::header_bytes));
          if (!scans.empty() && std::exchange(freezes_after_marks, false)) frozen = node;
        }
      }
    }
  }

  void run(int milliseconds) {
    for (int i = 0; i < milliseconds; ++i) {
      store.sync();
      for (const auto& task : std::exchange(mesh.tasks, {})) task(shard.shard_calls());
      serve_links();
      timers.advance(std::chrono::milliseconds(1));
    }
  }

  /// Returns the keys of the first page, one after the other, or says that the query failed.
  std::string find(const char* from = "0") {
    hear(client, wire::Find{.bucket = BucketId{1},
                            .index = "by",
                            .from = wire::QueryValue{wire::TermType::number, from}});
    std::vector<Bytes> frames;
    for (int i = 0; i < 5000 && frames.empty(); ++i) {
      run(1);
      frames = take(client);
    }
    REQUIRE(frames.size() == 1);
    if (const auto code = error(frames[0])) {
      return *code == ErrorCode::unavailable ? "unavailable" : "another error";
    }
    const Bytes body = frames[0].substr(wire::header_bytes);
    const wire::FindReply page = wire::decode<wire::FindReply>(body).value();
    CHECK(page.cursor.empty());
    std::string keys;
    for (const wire::ScanEntry& entry : page.entries) keys += entry.partition_key;
    return keys;
  }

  std::map<std::uint64_t, rig::Copy> others;
  std::set<std::uint64_t> away;
  std::set<std::size_t> opened;
  std::map<Bytes, Bytes> versions;
  std::uint64_t writes = 0;
  bool freezes_after_marks = false;  ///< the first node that answers a scan
  std::uint64_t frozen = 0;
  std::string scans;                              ///< what the other nodes were asked for
  std::vector<std::uint64_t> incarnations = {0};  ///< of the next replies; the last one stays
};

TEST_CASE("a query finds each acknowledged write with one owner away, and fails with two") {
  for (const std::uint64_t node : {2U, 3U}) {
    QueryWorld world;
    world.write("a", "1", {2, 3});
    world.write("b", "2", {1, 3});
    world.write("c", "3", {1, 2});
    world.away = {node};
    CHECK(world.find() == "abc");
    world.away = {2, 3};
    CHECK(world.find() == "unavailable");
  }
}

TEST_CASE("an owner that missed an overwrite does not bring the old value into the result") {
  QueryWorld world;
  world.write("a", "7", {1, 2, 3});
  world.write("a", "1", {2, 3});
  world.write("b", "8", {1, 2, 3});
  CHECK(world.find("5") == "b");
}

TEST_CASE("a copy that may have lost records does not count for a query") {
  for (const std::uint64_t node : {2U, 3U}) {
    QueryWorld world;
    // Node 1 has acknowledged this write, and has then lost it.
    world.write("a", "1", {node});
    const PartitionId partition = world.scope(world.key("a")).partition;
    world.shard.copies().find(partition)->set_state(replica::CopyState::unsure);
    CHECK(world.find() == "a");
  }
}

/// The index lies in a linearizable bucket, which is empty.
struct GreetingWorld : QueryWorld {
  explicit GreetingWorld(const rig::SharedEpoch& before = sample_epoch())
      : QueryWorld(with_registers(before)) {}
  static rig::SharedEpoch with_registers(const rig::SharedEpoch& before) {
    EpochContents contents = before->contents();
    contents.buckets[0].kind = BucketKind::linearizable;
    return rig::shared(std::move(contents));
  }
};

TEST_CASE(
    "a shard counts for a linearizable query only as long as it is the one that has greeted") {
  GreetingWorld world;
  CHECK(world.find().empty());
  CHECK(world.scans == "mark entry ");

  // The other owner builds the index anew after its first answer.
  world.scans.clear();
  world.incarnations = {1, 2};
  CHECK(world.find().empty());
  CHECK(world.scans == "mark entry mark mark entry ");
}

TEST_CASE("a linearizable query greets other owners if one answers only greetings") {
  GreetingWorld world;
  world.freezes_after_marks = true;
  CHECK(world.find().empty());
  CHECK(world.scans == "mark mark mark entry ");
}

TEST_CASE("a second greeting also asks the owners in other sites") {
  GreetingWorld world(epoch_of_two_sites());
  world.freezes_after_marks = true;
  CHECK(world.find().empty());
}

TEST_CASE("a copy without votes does not count for a linearizable query") {
  GreetingWorld world;
  world.away = {3};
  CHECK(world.find().empty());
  replica::PartitionCopy& copy = *world.shard.copies().find(PartitionId{0});
  copy.set_lost_votes(copy.configuration());
  CHECK(world.find() == "unavailable");
}

TEST_CASE("a node without indexes cannot join a cluster that has one") {
  const auto older = wire::own_features & ~wire::indexes_feature;
  CHECK(check_newcomer_knows(*sample_epoch(), older, "new:1"));
  CHECK(!check_newcomer_knows(*rig::with_index(sample_epoch(), {"."}), older, "new:1"));
  const auto registers = GreetingWorld::with_registers(sample_epoch());
  const auto last = wire::own_features & ~wire::conditions_feature;
  CHECK(check_newcomer_knows(*registers, last, "new:1"));
  CHECK(!check_newcomer_knows(*rig::with_index(registers, {"."}), last, "new:1"));
}

TEST_CASE("encryption begins only after readable terms are allowed or erased") {
  MemoryTable table;
  for (const std::uint64_t id : {1U, 2U}) {
    const Bytes entry = index::prefix_of(id, index::Section::entries) + "a term";
    const Bytes progress = index::progress_key(id);
    // The progress is damaged, which must not keep the entries of a dropped index.
    const Table::Entry entries[] = {{Space::hints, entry, "key"}, {Space::meta, progress, "?"}};
    REQUIRE(table.commit(entries, std::nullopt));
  }
  std::vector<Bucket> buckets(1);
  buckets[0].name = "shop";
  buckets[0].indexes.push_back({.id = 2, .name = "by", .fields = {"a"}});
  const auto refused = queries::clear_plain_entries(table, buckets);
  REQUIRE(!refused);
  CHECK(refused.error().message.contains("the index by of the bucket shop"));
  CHECK(table.entries(Space::hints) == 2);

  buckets[0].indexes[0].form = TermForm::shown;
  REQUIRE(queries::clear_plain_entries(table, buckets));
  CHECK(table.entries(Space::hints) == 1);
  const Bytes kept = index::prefix_of(2, index::Section::entries) + "a term";
  CHECK(table.get(Space::hints, kept).value().has_value());
}

}  // namespace coterie::shard_queries_test

#include <doctest/doctest.h>

#include "node/transfer/stream/known_leaves.h"
#include "tests/unit/transfer/stream/stream_world.h"

namespace coterie::transfer::further_sources_test {
namespace {

using namespace std::chrono_literals;

/// A partition whose displaced owner is dead, so that the two other owners are its sources.
struct Replacement : StreamWorld {
  /// All keys begin with version 1 on both sources.
  explicit Replacement(std::size_t records) {
    for (std::size_t i = 0; i < records; ++i) {
      keys.push_back(put(sources[0], partition, 1));
      put(sources[1], keys.back(), 1);
    }
    std::ranges::sort(keys);
  }
  void begin() {
    auto contents = transition::following(*before);
    std::vector<NodeId> to{self, sources[0], sources[1]};
    REQUIRE(transition::open_change(contents, {{.partition = partition, .new_owners = to}}, {}));
    contents.changes[0].removed = {displaced(partition)};
    open = std::make_shared<const Epoch>(Epoch::make(contents).value());
    tell(open);
  }
  [[nodiscard]] std::uint64_t version_of(BytesView key) const {
    const auto stored = store.get(Space::records, key).value();
    return stored ? decode_record(key, *stored)->siblings.front().dot.sequence : 0;
  }

  const PartitionId partition = moving.front();
  const std::span<const NodeId> sources = before->owners(partition).subspan(1);
  std::vector<Bytes> keys;
};

/// What happens between two answers of the stream.
enum class Event : std::uint8_t { restart, write_to_first, write_to_second, write_to_receiver };

/// Bit 2k of `holders` says that the first source has the acknowledged version 2 of key k, and the
/// next bit says so of the second. Returns false if the stream has ended before `event_at`.
bool explore(unsigned holders, Event event, int event_at) {
  Replacement world(limits::tree_leaf_records + 6);
  const std::array keys{world.keys[0], world.keys[1], world.keys.back()};
  for (unsigned bit = 0; bit < 2 * keys.size(); ++bit) {
    if ((holders >> bit & 1) != 0) world.put(world.sources[bit % 2], keys.at(bit / 2), 2);
  }
  world.begin();
  int step = 0;
  for (; !world.port->asked.empty(); ++step) {
    if (step == event_at && event == Event::restart) {
      world.start();
      world.streams->on_view(world.open);
    } else if (step == event_at && event == Event::write_to_receiver) {
      REQUIRE(world.port->keep(world.partition, {}, keys[0], StreamWorld::record(keys[0], 3)));
    } else if (step == event_at) {
      world.put(world.sources[event == Event::write_to_first ? 0 : 1], keys[0], 3);
    }
    world.deliver();
  }
  REQUIRE(world.port->full.contains(world.partition));
  for (unsigned k = 0; k < keys.size(); ++k) {
    REQUIRE(world.version_of(keys.at(k)) >= ((holders >> 2 * k & 3) != 0 ? 2 : 1));
  }
  REQUIRE(world.store.tree(world.partition)->root().records == world.keys.size());
  return step > event_at;
}

}  // namespace

TEST_CASE("a second source sends only the leaves that differ") {
  Replacement world(2000);
  world.put(world.sources[0], world.keys[100], 2);
  world.put(world.sources[1], world.keys[1900], 2);
  world.begin();
  world.run();
  CHECK(world.streams->covered(world.partition).size() == 2);
  CHECK(world.has(world.keys[100], 2));
  CHECK(world.has(world.keys[1900], 2));
  CHECK(world.port->kept < 2050);
}

TEST_CASE("two sources miss no acknowledged write, wherever it lies and whatever happens") {
  for (unsigned holders = 0; holders < 64; ++holders) {
    for (const Event event : {Event::restart, Event::write_to_first, Event::write_to_second,
                              Event::write_to_receiver}) {
      CAPTURE(holders);
      CAPTURE(event);
      int at = 0;
      while (explore(holders, event, at)) ++at;
      CHECK(at >= 4);
    }
  }
}

TEST_CASE("trees of any two depths leave out no token at which they differ") {
  constexpr PartitionId partition{15};
  const KeyRange whole = range_of(partition, 16);
  Random random(1);
  for (int round = 0; round < 200; ++round) {
    PartitionTree theirs(partition, 16, static_cast<unsigned>(random.below(5)));
    PartitionTree ours(partition, 16, static_cast<unsigned>(random.below(5)));
    std::set<Bytes> missing;
    for (int i = 0; i < 300; ++i) {
      const Token token{std::uint64_t{15} << 60 | random.next() >> 4};
      const std::uint64_t hash = random.next();
      ours.change(token, 0, hash);
      if (random.chance(0.99)) {
        theirs.change(token, 0, hash);
      } else {
        missing.insert(*encode_key({token, BucketId{1}, "k", {}}));
      }
    }
    for (Bytes from = whole.from; !from.empty();) {
      wire::StreamBatch request{.from = from, .takes_reach = true};
      add_known_leaves(theirs, request);
      const UnknownRanges unknown = unknown_ranges(&ours, {from, whole.to}, request);
      for (const KeyRange& range : unknown.ranges) {
        missing.erase(missing.lower_bound(range.from),
                      range.to.empty() ? missing.end() : missing.lower_bound(range.to));
      }
      REQUIRE((unknown.reach.empty() || unknown.reach > from));
      from = unknown.reach;
    }
    REQUIRE(missing.empty());
  }
}

TEST_CASE("a source reads a leaf whose recount has met a damaged record") {
  Replacement world(10);
  const Bytes key = world.put(world.sources[1], world.partition, 2);
  OldOwner& owner = *world.owners.at(world.sources[1]);
  for (const Bytes& damaged : {key, world.keys[0]}) {
    Write write{.key = damaged, .value = owner.store.get(Space::records, damaged).value()};
    write.value->back() ^= 1;
    REQUIRE(owner.store.append({&write, 1}));
  }
  const Bytes& mended = world.keys[0];
  REQUIRE(owner.local.keep(world.partition, {}, mended, StreamWorld::record(mended, 1), true));
  world.port->unreachable = {world.sources[1]};
  world.begin();
  world.run(1s);
  world.port->unreachable.clear();
  world.run();
  CHECK_FALSE(world.port->full.contains(world.partition));
}

TEST_CASE("a key that is shorter than a token does no harm") {
  const PartitionTree tree(PartitionId{3}, 16, 1);
  wire::StreamBatch request{.from = "\x40", .takes_reach = true};
  add_known_leaves(tree, request);
  const KeyRange rest{"\x40", range_of(PartitionId{3}, 16).to};
  CHECK(unknown_ranges(&tree, rest, request).ranges.empty());
}

TEST_CASE("a copy that has lost its data is streamed once, and not reported as complete") {
  StreamWorld world;
  PartitionId partition;
  while (!world.before->owns(world.self, partition)) ++partition.value;
  std::vector<NodeId> others;
  for (const NodeId owner : world.before->owners(partition)) {
    if (owner != world.self) others.push_back(owner);
  }
  std::vector<Bytes> keys;
  for (int i = 0; i < 600; ++i) {
    keys.push_back(world.put(others[0], partition, 1));
    world.put(others[1], keys.back(), 1);
  }
  std::size_t expected = keys.size();
  SUBCASE("from any owner") {}
  SUBCASE("from the first owner") {
    world.port->unreachable = {others[1]};
  }
  SUBCASE("from the second owner") {
    world.port->unreachable = {others[0]};
  }
  SUBCASE("or not at all, if no owner answers") {
    world.port->unreachable = {others[0], others[1]};
    expected = 0;
  }
  SUBCASE("or not at all, if its disk is full") {
    world.port->trouble = Error{.code = ErrorCode::read_only, .message = "full"};
    expected = 0;
  }
  SUBCASE("or not at all, if it still has most records") {
    for (const Bytes& key : std::span(keys).first(400)) {
      REQUIRE(world.port->keep(partition, {}, key, StreamWorld::record(key, 1)));
    }
    expected = 400;
  }
  world.streams->on_view(world.before);
  world.port->lost = {partition};
  world.streams->refill(partition);
  CHECK(world.streams->refills(partition));
  world.run();
  CHECK_FALSE(world.streams->refills(partition));
  CHECK(world.port->kept == expected);
  CHECK(world.port->full.empty());
  CHECK(world.told == 0);
}

}  // namespace coterie::transfer::further_sources_test

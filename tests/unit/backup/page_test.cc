#include <doctest/doctest.h>

#include "node/coordinator/reads/backup_page.h"
#include "node/replica/mint.h"
#include "node/replica/register_votes.h"
#include "redis_formats/record_roles.h"
#include "storage/records/key.h"
#include "storage/records/versions.h"

namespace coterie::coordinator::page_test {
namespace {

using Entries = std::vector<LocalScan::Entry>;

Bytes key_of(BytesView name) {
  return *encode_key({.bucket = BucketId{1}, .partition_key = name});
}

/// Returns a record whose value has replaced all earlier ones. An empty value makes a tombstone.
LocalScan::Entry version(BytesView name, std::uint64_t sequence, BytesView value) {
  const Dot dot{ActorId{1}, sequence};
  const Record record = value.empty()
                            ? remove({}, {}, dot)
                            : put({}, {}, {.dot = dot, .value = value}, Resolver::siblings);
  return {key_of(name), encode_record(key_of(name), record)};
}

LocalScan::Entry accepted(BytesView name, std::uint64_t counter) {
  const Register contents{.accepted = {ConfigurationNumber{1}, counter, RunId{1}},
                          .revision = 1,
                          .entries = {{.revision = 1, .value = "v"}}};
  return {key_of(name), encode_register(key_of(name), contents)};
}

}  // namespace

TEST_CASE("a backup's page has the newest of all owners, and ends with the shortest page") {
  const Entries stale = {version("a", 1, "old"), version("b", 1, "deleted"), accepted("c", 1),
                         version("d", 1, "beyond")};
  const Entries fresh = {version("a", 2, "new"), version("b", 2, ""), accepted("c", 2)};
  const std::vector<OwnerPage> pages = {{.entries = stale},
                                        {.entries = fresh, .is_truncated = true}};
  wire::BackupScan scan{.buckets = {{.id = BucketId{1}}}};
  const Bytes first = *backup_page(redis::record_roles, scan, pages, {});
  const auto page = *wire::decode_backup_page(first);
  CHECK(Bytes(page.next) == key_of("c") + '\0');
  ByteReader steps(page.added);
  const auto newest = wire::read_step(steps);
  CHECK(Bytes(wire::decode_siblings(newest.value)->front().value) == "new");
  const auto undecided = wire::read_step(steps);
  CHECK((undecided.key == key_of("c") && undecided.value.empty()));
  CHECK(steps.finished());

  scan.known = {7, wire::item_hash(newest.key, newest.value)};
  const Bytes second = *backup_page(redis::record_roles, scan, pages, {});
  CHECK(Bytes(wire::decode_backup_page(second)->confirmed) == Bytes{0, 1});
  CHECK_FALSE(second.contains("new"));
}

TEST_CASE("a repeated put of a restore adds no sibling, even at another owner") {
  Bytes stored;
  std::uint64_t actor = 100;
  for (const std::uint32_t index : {1U, 0U, 1U}) {
    replica::PartitionCopy copy({}, ActorId{++actor}, {}, {}, replica::CopyState::full);
    HybridClock clock;
    const Bytes origin = wire::encode(wire::RestoredSibling{.index = index, .timestamp = {77}});
    const auto local = stored.empty() ? std::nullopt : std::optional<BytesView>(stored);
    stored =
        replica::mint(copy, clock, "key", local, {.context = origin, .is_restore = true})->record;
    CHECK_FALSE(replica::mint(copy, clock, "key", {}, {.context = origin}));
    CHECK_FALSE(replica::mint(copy, clock, "key", {}, {.is_restore = true}));
  }
  const Record record = *decode_record("key", stored);
  CHECK(record.siblings.size() == 2);
  CHECK(greatest_timestamp(record) == Timestamp{77});
}

TEST_CASE("an empty register of a restored bucket is purged in spite of its high revision") {
  const std::uint64_t base = 1ULL << 44;
  CHECK(replica::may_erase({.revision = base + 5}, Generation{1}, {}, base));
  CHECK_FALSE(replica::may_erase({.revision = base + (1ULL << 32)}, Generation{1}, {}, base));
}

}  // namespace coterie::coordinator::page_test

#include "storage/values/value_files.h"

#include <doctest/doctest.h>

#include "storage/values/value_collector.h"
#include "tests/unit/storage/rig.h"

namespace coterie {
namespace {

struct FilesRig {
  FilesRig() { REQUIRE(files.open(std::nullopt)); }

  Result<void> put(BytesView key, BytesView value) {
    const Table::Entry entry{.key = key, .value = value};
    return files.commit({.entries = {&entry, 1}});
  }

  ForgetfulDisk disk;
  MemoryTable table;
  ValueFiles files{disk,
                   table,
                   {.directory = "values", .large_bytes = 4096, .file_bytes = 1U << 20},
                   Packer({}, {}, 4096)};
};

TEST_CASE("no hole covers a value that is added after a short write") {
  FilesRig rig;
  REQUIRE(rig.put("a", Bytes(8000, 'a')));
  rig.disk.set_reserves_nothing(true);
  REQUIRE(rig.put("b", Bytes(100'000, 'b')));
  CHECK(**rig.table.get(Space::records, "b") == Bytes(100'000, 'b'));
  rig.disk.set_reserves_nothing(false);

  ValueCollector collector(rig.disk, rig.table, rig.files);
  const auto finding = collector.inspect(value_ledger::Account::Dead::some)->finding;
  REQUIRE(finding);
  REQUIRE(rig.put("c", Bytes(20'000, 'c')));
  REQUIRE(collector.reclaim(*finding));
  const auto place = ValueReference::decode("c", **rig.table.get(Space::records, "c"));
  Bytes value;
  REQUIRE(*ValueReader(rig.disk, "values").read(*place, value));
  CHECK((value == Bytes(20'000, 'c')));
}

TEST_CASE("on a full disk, a file that refuses holes does not keep a dead file from going") {
  FilesRig rig;
  REQUIRE(rig.put("lives", Bytes(600'000, 'a')));
  REQUIRE(rig.put("dies", Bytes(600'000, 'b')));
  REQUIRE(rig.put("dies", Bytes(600'000, 'c')));
  REQUIRE(rig.put("dies", "small"));
  REQUIRE(rig.files.accounts().size() == 2);
  rig.disk.set_reserves_nothing(true);
  ValueCollector collector(rig.disk, rig.table, rig.files);
  CHECK(collector.reclaim(*collector.inspect(value_ledger::Account::Dead::some)->finding)
            .error()
            .code == ErrorCode::read_only);
  CHECK(collector.reclaim(*collector.inspect(value_ledger::Account::Dead::some)->finding));
  CHECK(rig.files.accounts().size() == 1);
}

TEST_CASE("a file with a damaged list is emptied, and its values stay") {
  FilesRig rig;
  REQUIRE(rig.put("lives", Bytes(600'000, 'a')));
  REQUIRE(rig.put("dies", Bytes(100'000, 'b')));
  REQUIRE(rig.put("dies", "small"));
  rig.files.stop_collecting(1);
  REQUIRE(rig.files.commit({.notes = {{value_ledger::list_key(1, 0), "damaged"}}}));
  ValueCollector collector(rig.disk, rig.table, rig.files);
  const auto inspection = collector.inspect(value_ledger::Account::Dead::an_eighth_of_live);
  REQUIRE(inspection);
  REQUIRE(collector.reclaim(*inspection->finding));
  CHECK_FALSE(rig.files.accounts().contains(1));
  CHECK(value_ledger::read_lists(rig.table, 1)->empty());
  const auto place = ValueReference::decode("lives", **rig.table.get(Space::records, "lives"));
  Bytes value;
  REQUIRE(*ValueReader(rig.disk, "values").read(*place, value));
  CHECK((value == Bytes(600'000, 'a')));
}

TEST_CASE("after a failed sync of a value file, no commit succeeds") {
  FilesRig rig;
  rig.disk.set_sync_fails(true);
  CHECK(rig.put("a", Bytes(8000, 'a')).error().code == ErrorCode::io);
  rig.disk.set_sync_fails(false);
  CHECK_FALSE(rig.put("b", "small"));
}

}  // namespace
}  // namespace coterie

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
  const auto finding = collector.inspect(true)->finding;
  REQUIRE(finding);
  REQUIRE(rig.put("c", Bytes(20'000, 'c')));
  REQUIRE(collector.reclaim(*finding));
  const auto place = ValueReference::decode("c", **rig.table.get(Space::records, "c"));
  Bytes value;
  REQUIRE(*ValueReader(rig.disk, "values").read(*place, value));
  CHECK((value == Bytes(20'000, 'c')));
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

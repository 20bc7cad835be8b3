// Pins the bytes of the small files in a data directory (docs/reference/storage-formats.md).

#include <doctest/doctest.h>

#include <string>

#include "base/codec.h"
#include "base/hash.h"
#include "node/common/identity.h"
#include "node/control/recovery/life_marks.h"
#include "node/control/recovery/recovery.h"
#include "node/shard/shutdown_marker.h"
#include "tests/sim/env/file.h"
#include "tests/sim/env/world.h"

namespace coterie::small_files_test {
namespace {

/// Returns the bytes that `hex` spells, followed by their checksum.
Bytes with_checksum(const std::string& hex) {
  Bytes bytes;
  for (std::size_t i = 0; i < hex.size(); i += 2) {
    bytes += static_cast<char>(std::stoi(hex.substr(i, 2), nullptr, 16));
  }
  ByteWriter(bytes).u64(hash64(bytes));
  return bytes;
}

// clang-format off
TEST_CASE("the file `identity` has the bytes it always had") {
  sim::SimWorld world(1);
  sim::SimFileSystem disk(world, world.add_node());
  REQUIRE(keep_identity(disk, {.node = {.high = 1, .low = 2}, .shards = 3, .incarnation = 4}));
  CHECK(read_file(disk, "identity") ==
        with_checksum("0100" "0100000000000000" "0200000000000000" "0300" "0400000000000000"));
}

TEST_CASE("the file `run` has the bytes it always had") {
  CHECK(encode_shutdown_marker({.boot = "ab", .has_ended = true, .doubt = 5}) ==
        with_checksum("0100" "01" "0500000000000000" "0200" "6162"));
}

TEST_CASE("the file `recovery` has the bytes it always had") {
  CHECK(encode_recovery({.life = 3, .votes = Recovery::Votes::through,
                         .through = {.lineage = 1, .number = 9}}) ==
        with_checksum("0100" "0300000000000000" "02" "01000000" "0900000000000000"));
}

TEST_CASE("the file `marks` has the bytes it always had") {
  LifeMarks marks;
  (void)marks.take({.node = {.high = 1, .low = 2}, .life = 3, .incarnation = 4, .run = RunId{5},
                    .vote_slot = {.lineage = 6, .number = 7},
                    .promised = {.round = 8, .proposer = {.high = 9, .low = 10}},
                    .accepted = {.round = 11, .proposer = {.high = 12, .low = 13}},
                    .logs = {{.log_id = 14, .synced = 15}}});
  CHECK(marks.encode() == with_checksum(
      "0100" "01000000" "0100000000000000" "0200000000000000"
      "0300000000000000" "0400000000000000" "0500000000000000" "06000000" "0700000000000000"
      "0800000000000000" "0900000000000000" "0a00000000000000"
      "0b00000000000000" "0c00000000000000" "0d00000000000000"
      "0100" "0e00000000000000" "0f00000000000000"));
}
// clang-format on

}  // namespace
}  // namespace coterie::small_files_test

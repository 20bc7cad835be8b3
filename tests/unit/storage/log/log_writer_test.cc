#include "storage/log/log_writer.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <utility>

#include "tests/unit/storage/forgetful_disk.h"

namespace coterie {

TEST_CASE("a batch that begins a page writes all of it, so that none is read to be kept") {
  constexpr std::size_t page = 4096;
  constexpr std::size_t segment = 4 * page;
  ForgetfulDisk disk;
  REQUIRE(disk.make_directory("log"));
  auto file = disk.open("log/segment-00000001", FileSystem::Mode::create);
  REQUIRE(file);
  REQUIRE((*file)->write_at(0, Bytes(segment, 'x')));
  LogEnd end{.log_id = 1, .run = 1, .last = {}, .previous = 0, .live = {}, .spares = {}};
  end.spares.push_back(
      {.name = "segment-00000001", .file = std::move(*file), .size_bytes = segment, .last = {}});
  end.next_number = 2;
  LogWriter writer(disk, {.directory = "log", .segment_bytes = segment}, std::move(end));
  REQUIRE(writer.start({}));

  const auto kept_from = [&disk] { return disk.contents().at("log/segment-00000001").find("xx"); };
  CHECK(kept_from() == page);
  const auto write = [&writer](std::size_t bytes) {
    LogBatch batch;
    batch.bytes.assign(bytes, '\0');
    batch.first = LogPosition{writer.written().value + 1};
    batch.appends = 1;
    REQUIRE(writer.write(batch));
  };
  write(1000);  // ends within the current page
  CHECK(kept_from() == page);
  write(page);
  CHECK(kept_from() == 2 * page);
  write(2 * page);  // fills the segment to its end
  CHECK(kept_from() == Bytes::npos);
  CHECK(disk.contents().at("log/segment-00000001").size() == segment);
}

}  // namespace coterie

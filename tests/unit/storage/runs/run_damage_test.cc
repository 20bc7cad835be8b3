#include "storage/fakes/plain_files.h"
#include "tests/scale.h"
#include "tests/unit/storage/forgetful_disk.h"
#include "tests/unit/storage/runs/damage_check.h"

namespace coterie::runs::damage_test {

TEST_CASE("damage to any byte of a run, at any step of a merge, uncovers no older value") {
  constexpr std::uint64_t keys = 24;
  ForgetfulDisk disk;
  PlainFiles files(disk);
  TableWorld world(disk, files);
  world.options.merges = {.file_bytes = 250, .step_bytes = 250};
  world.open();
  write_three_runs(world, keys);
  std::vector<std::map<std::string, Bytes>> stages = {disk.contents()};
  while (!test::is_small() && *world.table->compact_step() < 0.99)
    stages.push_back(disk.contents());
  std::size_t trials_with_losses = 0;
  for (const auto& stage : stages) {
    for (const auto& [name, bytes] : stage) {
      if (!name.starts_with("table/run-")) continue;
      for (std::size_t at = 0; at < bytes.size(); ++at) {
        CAPTURE(name);
        CAPTURE(at);
        world.table.reset();
        auto damaged = stage;
        damaged[name][at] = static_cast<char>(bytes[at] ^ 1 << world.random.below(8));
        disk.set_contents(damaged);
        world.options.filter_bytes = world.random.chance(0.5) ? 0 : UINT32_MAX;
        world.open();
        if (check_damaged(world, keys) > 0) ++trials_with_losses;
      }
    }
  }
  CHECK(trials_with_losses > 100);
}

TEST_CASE("a descending scan notices an entry that is missing between two good ones") {
  ForgetfulDisk disk;
  PlainFiles files(disk);
  TableWorld world(disk, files);
  world.open();
  world.commit({{{Space::records, "key1"}, "v"},
                {{Space::records, "key2"}, "v"},
                {{Space::records, "key3"}, "v"}});
  auto contents = disk.contents();
  Bytes& file = contents.at("table/run-00000002.mdb");
  // A copy of the first entry replaces the second one, so all checksums are good.
  const std::size_t entry_size = file.find("key2") - file.find("key1");
  file.replace(entry_size, entry_size, file.substr(0, entry_size));
  disk.set_contents(contents);
  world.open();
  for (const BytesView to : {"", "key3", "key2x"}) {
    CAPTURE(to);
    const auto scanned = world.table->scan_in(ScanOrder::descending, Space::records, {}, to,
                                              [](auto, auto) { return true; });
    CHECK((!scanned && scanned.error().code == ErrorCode::corrupt));
  }
}

TEST_CASE("damage to data that only this node has stops all commits") {
  ForgetfulDisk disk;
  PlainFiles files(disk);
  TableWorld world(disk, files);
  world.open();
  world.commit({{{Space::meta, "account"}, "of a value file"}});
  auto contents = disk.contents();
  Bytes& file = contents.at("table/run-00000002.mdb");
  file[file.find("value")] = 'V';
  disk.set_contents(contents);
  world.open();
  CHECK(contents_of(*world.table).error().code == ErrorCode::corrupt);
  CHECK(world.table->step().error().message.contains("only this node"));
  CHECK(world.try_commit({{{Space::records, "key"}, "value"}}).error().code == ErrorCode::corrupt);
  CHECK(disk.contents() == contents);
}

}  // namespace coterie::runs::damage_test

#include "client/backup/directory.h"

#include <doctest/doctest.h>

#include "base/base64.h"
#include "base/random.h"
#include "tests/unit/backup/memory_files.h"

namespace coterie::backup::directory_test {
namespace {

using Model = std::map<Bytes, Bytes>;

struct Backups {
  Result<Summary> write(const Model& model) {
    const auto numbers = *directory.numbers();
    return directory.write(numbers.empty() ? Chain{} : *directory.open(numbers.back()),
                           [&](Items&, const Blocks&, const ItemSink& sink) -> Result<std::string> {
                             for (const auto& [key, value] : model) {
                               if (auto fine = sink({key, value}); !fine)
                                 return std::unexpected(fine.error());
                             }
                             return "{}";
                           });
  }
  [[nodiscard]] bool has(std::uint64_t number, const Model& model) const {
    Model found;
    const auto done = patched(directory.open(number)->patches)->drain([&](const Item& item) {
      found.emplace(item.key, item.value);
      return Result<void>();
    });
    return done && found == model;
  }
  [[nodiscard]] bool is_sound(std::uint64_t number) const {
    const auto chain = directory.open(number);
    return chain && verify_items(*chain, [](double) {});
  }

  MemoryFiles files;
  Directory directory{files};
};

}  // namespace

TEST_CASE("each backup of a chain has its own items, and stores only its changes") {
  Backups backups;
  Random random(1);
  std::vector<Model> models(1);
  for (int i = 0; i < 1000; ++i) models[0][std::to_string(i)] = Bytes(200, 'v');
  REQUIRE(backups.write(models[0]));
  for (int round = 0; round < 8; ++round) {
    Model next = models.back();
    for (int i = 0; i < round; ++i) {
      next.erase(std::to_string(random.below(1000)));
      next[std::to_string(random.below(2000))] = "changed";
    }
    CHECK(backups.write(next)->file_bytes < 300);
    models.push_back(next);
  }
  REQUIRE(backups.write(models.emplace_back()));
  for (std::size_t i = 0; i < models.size(); ++i) CHECK(backups.has(i + 1, models[i]));
}

TEST_CASE("every changed bit, every cut and every missing or foreign file is found") {
  Backups backups;
  REQUIRE(backups.write({{"a", "1"}, {"b", "2"}}));
  REQUIRE(backups.write({{"b", "2"}, {"c", "3"}}));
  for (auto& [name, bytes] : backups.files.all) {
    const Bytes sound = bytes;
    for (std::size_t bit = 0; bit < 8 * sound.size(); ++bit) {
      bytes[bit / 8] = static_cast<char>(bytes[bit / 8] ^ (1 << bit % 8));
      CHECK_FALSE(backups.is_sound(2));
      bytes = sound.substr(0, bit / 8);
      CHECK_FALSE(backups.is_sound(2));
      bytes = sound;
    }
  }
  CHECK(backups.is_sound(2));
  Backups other;
  REQUIRE(other.write({{"a", "other"}, {"b", "2"}}));
  backups.files.all[file_name(1)] = other.files.all.at(file_name(1));
  CHECK_FALSE(backups.is_sound(2));
  backups.files.all.erase(file_name(1));
  CHECK_FALSE(backups.is_sound(2));
}

TEST_CASE("a failed write or sync leaves the directory as it was") {
  Backups backups;
  REQUIRE(backups.write({{"a", "1"}}));
  const auto before = backups.files.all;
  const Model large = {{"b", Bytes(100000, 'v')}, {"c", "3"}};
  int failures = 0;
  for (backups.files.operations_left = 0; !backups.write(large);) {
    CHECK((backups.files.all == before));
    backups.files.operations_left = ++failures;
  }
  CHECK(failures == 6);
  CHECK(backups.has(2, large));
}

TEST_CASE("format 1 keeps its bytes, and a later format is refused") {
  Backups backups;
  wire::SiblingViews siblings;
  siblings.push_back({.value = "v", .timestamp = {7}, .expires_ms = 9});
  REQUIRE(backups.write({{"a", wire::encode_siblings(siblings)},
                         {"b", wire::encode(wire::RegisterHead{3, 2, 1})},
                         {record_key("b", "s"), wire::encode(wire::RegisterRecord{5, "o", "v"})}}));
  Bytes& bytes = backups.files.all.at("000001.backup");
  CHECK(to_base64(bytes) ==
        "Q1RCQUNLVVABACMAAABZrtf24+UUGAABYQwBAXYHAAAAAAAAAAkAAWIEAwMCAQADYgBzBQQF"
        "AW92FQAAAJCNxbJHJhVoAAAAAAAAAAAAAv87YIF6RFLxAnt9OQAAAAAAAAA=");
  bytes[8] = 2;
  CHECK(backups.directory.open(1).error().code == ErrorCode::unsupported_version);
}

}  // namespace coterie::backup::directory_test

#include "tools/backup/directory.h"

#include <doctest/doctest.h>

#include "base/hash.h"
#include "base/random.h"
#include "base/text/base64.h"
#include "tests/unit/backup/memory_files.h"

namespace coterie::backup::directory_test {
namespace {

using Model = std::map<Bytes, Bytes>;

constexpr SecretKey first_key = {1};
constexpr SecretKey second_key = {2};

struct Backups {
  explicit Backups(std::vector<SecretKey> keys = {}) : directory(files, std::move(keys)) {}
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
  Directory directory;
};

Model sample() {
  wire::SiblingViews siblings;
  siblings.push_back({.value = "v", .timestamp = {7}, .expires_ms = 9});
  return {{"a", wire::encode_siblings(siblings)},
          {"b", wire::encode(wire::RegisterHead{3, 2, 1})},
          {record_key("b", "s"), wire::encode(wire::RegisterRecord{5, "o", "v"})}};
}

/// Returns the blocks of a file without their lengths and checksums.
std::vector<Bytes> stored_blocks(BytesView file, std::size_t head_bytes) {
  std::vector<Bytes> out;
  for (ByteReader reader(file.substr(head_bytes)); reader.left() > 8;) {
    const std::uint32_t size = reader.u32();
    static_cast<void>(reader.u64());
    out.emplace_back(reader.raw(size));
  }
  return out;
}

/// Returns a file whose checksums are right. The last block takes the place of the summary.
Bytes forged(Bytes file, const std::vector<Bytes>& blocks) {
  ByteWriter writer(file);
  std::uint64_t last = 0;
  for (const Bytes& block : blocks) {
    last = file.size();
    writer.u32(static_cast<std::uint32_t>(block.size()));
    writer.u64(hash64(block, last));
    writer.raw(block);
  }
  writer.u64(last);
  return file;
}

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
  std::vector<SecretKey> keys;
  SUBCASE("plain") {}
  SUBCASE("encrypted") {
    keys = {first_key};
  }
  Backups backups(keys);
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
  Backups other(keys);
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

TEST_CASE("format 1 opens, alone and as a base, and a later format is refused") {
  Backups backups;
  Bytes& bytes = backups.files.all[file_name(1)];
  bytes = *from_base64(
      "Q1RCQUNLVVABACMAAABZrtf24+UUGAABYQwBAXYHAAAAAAAAAAkAAWIEAwMCAQADYgBzBQQF"
      "AW92FQAAAJCNxbJHJhVoAAAAAAAAAAAAAv87YIF6RFLxAnt9OQAAAAAAAAA=");
  Model model = sample();
  CHECK(backups.is_sound(1));
  CHECK(backups.has(1, model));
  model["c"] = "new";
  CHECK(backups.write(model)->builds_on == 1);
  CHECK(backups.has(2, model));
  bytes[8] = 3;
  CHECK(backups.directory.open(1).error().code == ErrorCode::unsupported_version);
}

TEST_CASE("format 2 keeps its bytes, and its encrypted sample opens") {
  Backups plain;
  REQUIRE(plain.write(sample()));
  CHECK(to_base64(plain.files.all.at(file_name(1))) ==
        "Q1RCQUNLVVACAADNjwdDjDGwcSQAAADRVLsZd9Nb6AAAAWEMAQF2BwAAAAAAAAAJAAFiBAMDAgEAA2IA"
        "cwUEBQFvdhYAAAA20bbFS15lvwAAAAAAAAAAAAAC/ztggXpEUvECe31DAAAAAAAAAA==");
  Backups encrypted({first_key});
  Model model = sample();
  model["c"] = Bytes(1000, 'v');
  encrypted.files.all[file_name(1)] = *from_base64(
      "Q1RCQUNLVVACACABM9VRoaOkan8crEIms2/91P6K5dwYPAj4i7WQkUsuzJ3q0QpdumUpYgAAAIefNeCQ"
      "opLw29MYiAAEp/FZGm06ZLqp7Qj67Jv7YFmJGBnSet1zp/0MU8P94o8lf/i3YbKsaRLGHCiU8IZP450C"
      "E88/7v80NlAL4MormQVmMDPXVZA4zg3jQ7d9BGX1hXnXJeFej8bUOik+AAAAylce5m+S/8NJLMLTTzMr"
      "q13dM8g6Iob0hB6Rgdbj/NNTrjJllTYG59fghTtehNJo59WOwjxmiZ2BuiUDERRiXgi6/uRtFqEAAAAA"
      "AAAA");
  REQUIRE(encrypted.is_sound(1));
  CHECK(encrypted.has(1, model));
}

TEST_CASE("blocks are compressed") {
  Backups backups;
  const Model model = {{"a", Bytes(100000, 'v')}, {"b", Bytes(100000, 'w')}};
  CHECK(backups.write(model)->file_bytes < 1000);
  CHECK(backups.has(1, model));
}

TEST_CASE("an encrypted backup shows nothing, and opens only with its key") {
  Backups backups({first_key});
  const auto made = backups.write({{"secret key", "secret value"}});
  const Bytes& bytes = backups.files.all.at(file_name(1));
  CHECK(made->file_bytes == bytes.size());
  CHECK_FALSE(bytes.contains("secret"));
  CHECK_FALSE(bytes.contains(BytesView("\2{}")));
  const auto open = [&](std::vector<SecretKey> keys) {
    return Directory(backups.files, std::move(keys)).open(1);
  };
  CHECK(open({}).error().message == "000001.backup is encrypted; name its key with --key-file");
  CHECK(open({second_key}).error().message.contains("a key that is not in the key file"));
  const Directory rotated(backups.files, {second_key, first_key});
  REQUIRE(rotated.open(1));
  CHECK_FALSE(rotated.encrypts_like(rotated.open(1)->summary));
  CHECK(backups.directory.encrypts_like(*made));
  CHECK_FALSE(backups.directory.encrypts_like(Summary{}));
}

TEST_CASE("encrypted blocks cannot be changed, moved or cut off, even with new checksums") {
  const Model model = {{"a", Bytes(70000, 'v')}, {"b", Bytes(70000, 'w')}};
  Backups backups({first_key});
  Backups other({first_key});
  REQUIRE(backups.write(model));
  REQUIRE(other.write(model));
  Bytes& file = backups.files.all.at(file_name(1));
  const Bytes head = file.substr(0, backups.directory.open(1)->patches[0].begin);
  const auto blocks = stored_blocks(file, head.size());
  const auto foreign = stored_blocks(other.files.all.at(file_name(1)), head.size());
  REQUIRE(blocks.size() == 3);
  const auto opens_with = [&](const std::vector<Bytes>& chosen) {
    file = forged(head, chosen);
    const auto chain = backups.directory.open(1);
    return chain && verify_blocks(chain->patches[0], [](double) {});
  };
  CHECK(opens_with(blocks));
  CHECK_FALSE(opens_with({blocks[1], blocks[0], blocks[2]}));
  CHECK_FALSE(opens_with({blocks[0], blocks[2]}));
  CHECK_FALSE(opens_with({blocks[0], blocks[1]}));
  CHECK_FALSE(opens_with({foreign[0], blocks[1], blocks[2]}));
  Bytes changed = blocks[0];
  changed[30] = static_cast<char>(changed[30] ^ 1);
  CHECK_FALSE(opens_with({changed, blocks[1], blocks[2]}));
}

TEST_CASE("an encrypted backup does not build on a plain file") {
  Backups backups({first_key});
  Backups plain;
  REQUIRE(backups.write({{"a", "1"}}));
  REQUIRE(backups.write({{"a", "1"}}));
  REQUIRE(plain.write({{"a", "1"}}));
  backups.files.all[file_name(1)] = plain.files.all.at(file_name(1));
  CHECK_FALSE(backups.directory.open(2));
}

}  // namespace coterie::backup::directory_test

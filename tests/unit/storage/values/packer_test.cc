#include "storage/values/packer.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "base/text/text.h"
#include "storage/values/value_ledger.h"
#include "storage/values/value_reference.h"
#include "tests/unit/storage/rig.h"

namespace coterie {
namespace {

const DataKeys one_data_key = {.by_number = {{1, SecretKey{}}}, .takes_plain = false};

void fill_with_ones(std::span<unsigned char> bytes) {
  std::ranges::fill(bytes, 0xff);
}

TEST_CASE("the cipher gives the result of the GCM specification's test case 14") {
  Bytes sealed;
  Cipher(SecretKey{}, fill_with_ones).seal({}, Bytes(16, '\0'), sealed);
  CHECK(hex_of(sealed) == std::string(24, '0') + "cea7403d4d606b6e074ec5d3baf39d18" +
                              "d0d1c8a799996bf0265b98b5d48ab919");
}

TEST_CASE("stored values have exactly these bytes") {
  Bytes stored;
  REQUIRE(Packer(one_data_key, fill_with_ones, 4096).pack({.key = "k"}, "value", {}, stored));
  CHECK(hex_of(stored) ==
        "fe0401000000000000000000000000b8c62c4828ee26c7479b9585b6bf77273c5eb6420d");
  CHECK(hex_of(ValueReference{.file = 1, .offset = 300, .size = 5000, .outline = "o"}.encode(
            "k")) == "fd01ac028827016ff0cd06a732166a22");
  CHECK(hex_of(value_ledger::encode_list({{.space = Space::hints, .key = "k"}})) ==
        "010003016b69c3cda0d2b1546b");
  CHECK(hex_of(one_data_key.wrapped({.keys = {SecretKey{}}, .fill = fill_with_ones})) ==
        "0100000000000000000000000000cea6403d4d606b6e074ec5d3baf39d18726003ca37a62a74d1"
        "a2f58e7506358edd4a033ea3de0c9ed85e6f0412c8fbf19ae2b980617ad0ea0cd5");
}

TEST_CASE("an encrypted value opens only whole, and only under its own name") {
  Packer packer(one_data_key, fill_securely, 200);
  const Bytes key = record_key(1);
  const Bytes record = record_bytes(key, 1, std::string(300, 'a'));
  Bytes stored;
  Bytes again;
  Bytes buffer;
  REQUIRE(packer.pack({.key = key}, record, Compression::zstd, stored));
  REQUIRE(packer.pack({.key = key}, record, Compression::zstd, again));
  CHECK(stored != again);
  CHECK(packer.unpack({.key = key}, stored, buffer) == record);
  CHECK_FALSE(packer.unpack({.key = record_key(2)}, stored, buffer));
  CHECK_FALSE(packer.unpack({.space = Space::hints, .key = key}, stored, buffer));
  const Bytes outline(packer.stored_outline({.key = key}, stored, true, buffer));
  CHECK(packer.unpack_outline(key, outline, buffer) == record_bytes(key, 1, ""));
  CHECK_FALSE(packer.unpack({.key = key}, outline, buffer));
  for (std::size_t bit = 0; bit < stored.size() * 8; ++bit) {
    Bytes changed = stored;
    changed[bit / 8] = static_cast<char>(changed[bit / 8] ^ (1 << (bit % 8)));
    const bool is_noticed =
        !packer.unpack({.key = key}, changed, buffer) ||
        !packer.unpack_outline(key, packer.stored_outline({.key = key}, changed, true, again),
                               buffer);
    CHECK(is_noticed);
  }
}

TEST_CASE("a value stays as it is unless it shrinks or begins with a mark") {
  Packer packer({}, fill_securely, 4096);
  Bytes stored;
  Bytes buffer;
  CHECK_FALSE(packer.pack({.key = "k"}, "\1" + noise(1, 50'000), Compression::lz4, stored));
  for (const char mark : {reference_mark, packed_mark}) {
    REQUIRE(packer.pack({.key = "k"}, Bytes(3, mark), Compression::none, stored));
    CHECK(packer.unpack({.key = "k"}, stored, buffer) == Bytes(3, mark));
  }
}

TEST_CASE("a damaged record gets no outline with a good checksum") {
  const Packer packer({}, fill_securely, 200);
  const Bytes key = record_key(1);
  Bytes record = record_bytes(key, 1, std::string(300, 'a'));
  Bytes buffer;
  CHECK_FALSE(packer.stored_outline({.key = key}, record, false, buffer).empty());
  record[5] ^= 1;
  CHECK(packer.stored_outline({.key = key}, record, false, buffer).empty());
}

}  // namespace
}  // namespace coterie

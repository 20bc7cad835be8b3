#include <doctest/doctest.h>

#include "base/packing/compression.h"
#include "base/packing/key_file.h"
#include "base/random.h"

namespace coterie::packing_test {

TEST_CASE("compressed bytes come back, but not beyond the limit or from a cut") {
  for (const Compression method : {Compression::lz4, Compression::zstd}) {
    Bytes plain;
    for (int i = 0; i < 5000; ++i) plain += "line number " + std::to_string(i % 100);
    Bytes packed = "head";
    REQUIRE(compress(method, plain, packed));
    REQUIRE(packed.starts_with("head"));
    packed.erase(0, 4);
    CHECK(packed.size() < plain.size() / 4);
    Bytes out = "head";
    CHECK_FALSE(decompress(method, packed, plain.size() - 1, out));
    CHECK_FALSE(decompress(method, packed.substr(0, packed.size() - 1), plain.size(), out));
    CHECK_FALSE(decompress(Compression::none, packed, plain.size(), out));
    REQUIRE(decompress(method, packed, plain.size(), out));
    CHECK(out == "head" + plain);
  }
}

TEST_CASE("short or random bytes are not compressed") {
  Random random(1);
  Bytes noise;
  while (noise.size() < 100000) noise += static_cast<char>(random.below(256));
  Bytes out = "head";
  CHECK_FALSE(compress(Compression::none, Bytes(1000, 'v'), out));
  for (const Compression method : {Compression::lz4, Compression::zstd}) {
    CHECK_FALSE(compress(method, Bytes(100, 'v'), out));
    CHECK_FALSE(compress(method, noise.substr(0, 1000), out));
    CHECK_FALSE(compress(method, noise, out));
  }
  CHECK(out == "head");
}

TEST_CASE("a key file has keys in hexadecimal digits or Base64, and comments") {
  const auto keys = parse_key_file("# new\r\n  Ab" + std::string(62, '0') + " \r\n\nAQ" +
                                   std::string(41, 'A') + "=");
  CHECK((keys == std::vector<SecretKey>{{0xAB}, {1}}));
}

TEST_CASE("a wrong key file is refused, and the error does not show its text") {
  CHECK(parse_key_file("# nothing\n").error().message.starts_with("it holds no key"));
  for (const std::string& line : {std::string(63, '7'), std::string(63, '7') + "g",
                                  "-" + std::string(63, '7'), std::string(66, '7')}) {
    const auto keys = parse_key_file(std::string(64, '1') + "\n" + line);
    REQUIRE_FALSE(keys);
    CHECK(keys.error().message.starts_with("line 2 is not a key"));
    CHECK_FALSE(keys.error().message.contains("777"));
  }
}

}  // namespace coterie::packing_test

#include "node/ports/s3/formats/checksums.h"

#include <doctest/doctest.h>

#include <utility>

#include "node/ports/s3/formats/text.h"

namespace coterie::s3 {
namespace {

TEST_CASE("each checksum has its published value, however the bytes are cut") {
  const BytesView text = "123456789";
  const std::pair<Algorithm, std::string> vectors[] = {
      {Algorithm::crc32, "cbf43926"},
      {Algorithm::crc32c, "e3069283"},
      {Algorithm::crc64nvme, "ae8b14860a799888"},
      {Algorithm::sha1, "f7c3bc1d808e04732adf679965ccc34ca7ae3441"},
      {Algorithm::sha256, "15e2b0d3c33891ebb0f1ef609ec419420c20e320ce94c65fbc8c3312448eb225"},
      {Algorithm::md5, "25f9e794323b453885f5181f1b624d0b"},
      {Algorithm::sha512,
       "d9e6762dd1c8eaf6d61b3c6192fc408d4d6d5f1176d0c29169bc24e71c3f274a"
       "d27fcd5811b313d681f7e55ec02d73d499c95455b6b5bb503acf574fba8ffe85"},
      {Algorithm::xxhash64, "8cb841db40e6ae83"},
      {Algorithm::xxhash3, "72dcb18b67a17dff"},
      {Algorithm::xxhash128, "33119477ede5dcd5e9716427681d5860"}};
  for (const auto& [algorithm, digest] : vectors) {
    Hasher hasher(algorithm);
    for (std::size_t cut = 0; cut <= text.size(); ++cut) {
      hasher.add(text.substr(0, cut));
      hasher.add(text.substr(cut));
      CHECK(hex_of(hasher.finish()) == digest);
    }
  }
}

TEST_CASE("the CRCs of parts join to the CRC of the whole") {
  Bytes data(70'000, '\0');
  for (std::size_t i = 0; i < data.size(); ++i) data[i] = static_cast<char>(i * i / 7);
  for (const Algorithm algorithm : {Algorithm::crc32, Algorithm::crc32c, Algorithm::crc64nvme}) {
    CrcJoiner joiner(algorithm);
    std::size_t end = 0;
    for (const std::size_t bytes : {0U, 1U, 7U, 65'536U, 0U, 255U, 4'201U}) {
      joiner.add(digest_of(algorithm, data.substr(end, bytes)), bytes);
      end += bytes;
      CHECK(hex_of(joiner.finish()) == hex_of(digest_of(algorithm, data.substr(0, end))));
    }
  }
}

TEST_CASE("a part of 5 GiB joins like five parts of 1 GiB") {
  for (const Algorithm algorithm : {Algorithm::crc32, Algorithm::crc32c, Algorithm::crc64nvme}) {
    const Bytes digest = digest_of(algorithm, "any");
    CrcJoiner five(algorithm);
    for (int i = 0; i < 5; ++i) five.add(digest, 1U << 30);
    CrcJoiner two(algorithm);
    two.add(digest, 1U << 30);
    two.add(five.finish(), 5ULL << 30);
    five.add(digest, 1U << 30);
    CHECK(hex_of(two.finish()) == hex_of(five.finish()));
  }
}

}  // namespace
}  // namespace coterie::s3

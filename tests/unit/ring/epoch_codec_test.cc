#include "ring/epoch_codec.h"

#include <doctest/doctest.h>

#include <functional>

#include "base/codec.h"
#include "base/hash.h"
#include "base/text/text.h"
#include "tests/unit/ring/epoch_samples.h"

using namespace coterie;
using namespace coterie::epoch_samples;

namespace {

/// Adds a correct checksum to any bytes. An attacker could send such bytes, or they could have been
/// damaged before the checksum was computed.
Bytes sealed(BytesView body) {
  Bytes bytes(body);
  ByteWriter(bytes).u64(hash64(body));
  return bytes;
}

Bytes body_of(const Epoch& epoch) {
  Bytes bytes = encode_epoch(epoch);
  bytes.resize(bytes.size() - 8);
  return bytes;
}

/// Returns true if the bytes are refused. If they are accepted, encode_epoch() must give the same
/// bytes again.
bool refused_or_canonical(BytesView bytes) {
  const auto decoded = decode_epoch(bytes);
  return !decoded || encode_epoch(*decoded) == bytes;
}

}  // namespace

// clang-format off
TEST_CASE("an epoch's golden bytes") {
  EpochContents contents = first_epoch(birth_of(3))->contents();
  for (std::size_t i = 0; i < contents.owners.size(); ++i) {
    contents.owners[i] = contents.members[(i / 3 + i) % 3].id;
  }
  contents.configurations.back().value = 300;
  const Epoch epoch = *Epoch::make(contents);
  std::string expected =
      "0100" "01000000" "0100000000000000"                    // format, lineage, number
      "08070605040302010900000000000000" "2a00000000000000"   // cluster, hash seed
      "10000000" "03"                                         // partitions, replicas
      "03"                                                    // number of members
      "fe0f0000000000000200000000000000" "05" "7a6f6e6532" "01" "0e" "3132372e302e302e313a37303032"
      "ff0f0000000000000100000000000000" "05" "7a6f6e6531" "01" "0e" "3132372e302e302e313a37303031"
      "00100000000000000000000000000000" "05" "7a6f6e6530" "01" "0e" "3132372e302e302e313a37303030"
      "03" "000102"                                           // number of voters, voters
      "02"                                                    // number of buckets
      "01" "08" "73657373696f6e73" "00" "01" "03" "01" "01" "01" "80dddb01"
      "02" "05" "776f726473" "00" "03" "03" "00" "00" "00" "00";
  // For each partition: stage, configuration and owners. Then the checksum.
  for (int i = 0; i < 5; ++i) expected += "0001" "000102" "0001" "010200" "0001" "020001";
  expected += "00ac02" "000102" "b85294ff4d1c8bc9";
  CHECK(hex_of(encode_epoch(epoch)) == expected);
}
// clang-format on

TEST_CASE("golden bytes of buckets that have had smaller numbers") {
  EpochContents contents = first_epoch(birth_of(3))->contents();
  const Bytes before = body_of(*Epoch::make(contents));
  contents.buckets.back().least_w = 1;
  const Epoch epoch = *Epoch::make(contents);
  const Bytes after = body_of(epoch);
  CHECK(hex_of(after).starts_with("0300"));
  const std::string buckets = hex_of(after).substr(2 * before.find("sessions"));
  CHECK(
      buckets.starts_with("73657373696f6e73"
                          "00"
                          "01"
                          "03"
                          "01"
                          "01"
                          "01"
                          "80dddb01"
                          "0000"
                          "02"
                          "05"
                          "776f726473"
                          "00"
                          "03"
                          "03"
                          "00"
                          "00"
                          "00"
                          "00"
                          "0001"));
  CHECK(after.size() == before.size() + 2 * 2 + 1);
  CHECK(after.back() == 0);  // the number of changes
  CHECK(*decode_epoch(encode_epoch(epoch)) == epoch);
  // This format is only for buckets that have had a smaller R or W. Without one, the same epoch has
  // another format, so these bytes are refused.
  Bytes plain = after;
  plain[after.find("words") + 5 + 8] = 0;
  CHECK(decode_epoch(sealed(plain)).error().code == ErrorCode::corrupt);
  plain[after.find("words") + 5 + 8] = 3;
  CHECK(decode_epoch(sealed(plain)).error().code == ErrorCode::corrupt);
}

TEST_CASE("golden bytes of a bucket without and with Redis settings and compression") {
  EpochContents contents = first_epoch(birth_of(3))->contents();
  contents.buckets = {
      {.id = BucketId{1}, .name = "redis", .kind = BucketKind::linearizable, .revision_base = 7}};
  const auto has_bytes = [&contents](const char* format, const std::string& end_of_bucket) {
    const Epoch epoch = *Epoch::make(contents);
    const Bytes bytes = encode_epoch(epoch);
    CHECK(decode_epoch(bytes) == epoch);
    // The stage and the configuration of the first partition follow the bucket.
    return hex_of(bytes).starts_with(format) &&
           hex_of(bytes).contains("057265646973010202000000000000" + end_of_bucket + "0001");
  };
  CHECK(has_bytes("0400", "07"));
  contents.buckets[0].key_layout = KeyLayout::atomic;
  CHECK(has_bytes("0500", "070200"));
  contents.buckets[0].database_number = 3;
  CHECK(has_bytes("0500", "070204"));
  contents.has_transactions = true;
  CHECK(has_bytes("0600", "070204"));
  contents.buckets[0].compression = Compression::zstd;
  CHECK(has_bytes("0700", "07020402"));
  contents.has_transactions = false;
  contents.buckets[0].compression = Compression::lz4;
  CHECK(has_bytes("0700", "07020401"));
}

TEST_CASE("golden bytes of sites, of a member's site, and of local quorums") {
  EpochContents contents = first_epoch(birth_of(3))->contents();
  for (Member& member : contents.members) member.site = "east";
  contents.sites = {{"east", 3}};
  contents.buckets = {{.id = BucketId{1}, .name = "redis"}};
  contents.buckets[0].r_sites = SiteQuorum::local;
  contents.buckets[0].w_sites = SiteQuorum::each;
  const Epoch epoch = *Epoch::make(contents);
  const std::string bytes = hex_of(encode_epoch(epoch));
  const std::string east = "0465617374";
  CHECK(bytes.starts_with("0900"));
  CHECK(bytes.contains("01" + east + "030003"));      // one site, no new sites, three members
  CHECK(bytes.contains("3a37303030" + east + "00"));  // the end of an address; not a witness
  CHECK(bytes.contains("057265646973000202" + std::string(22, '0') + "01020001"));
  CHECK(decode_epoch(encode_epoch(epoch)) == epoch);
}

TEST_CASE("golden bytes of a size limit, and of rate limits") {
  EpochContents contents = first_epoch(birth_of(3))->contents();
  contents.buckets = {{.id = BucketId{1}, .name = "redis"}};
  const auto has_bytes = [&contents](const char* format, const std::string& end_of_head,
                                     const std::string& end_of_bucket) {
    const Epoch epoch = *Epoch::make(contents);
    CHECK(decode_epoch(encode_epoch(epoch)) == epoch);
    const std::string bytes = hex_of(encode_epoch(epoch));
    return bytes.starts_with(format) && bytes.contains("10000000030300000000" + end_of_head) &&
           bytes.contains("057265646973000202" + std::string(26, '0') + end_of_bucket + "0001");
  };
  Bucket& bucket = contents.buckets[0];
  bucket.max_requests_per_second = 300;
  CHECK(has_bytes("0c00", "00000003fe", "0000000000ac0200"));
  contents.has_large_changes = true;
  bucket.max_bytes = 0x81;
  bucket.eviction = Eviction::lru;
  bucket.max_bytes_per_second = 7;
  CHECK(has_bytes("0c00", "01000003fe", "810101000000ac0207"));
  const Bytes body = body_of(*Epoch::make(contents));
  for (std::size_t bit = 0; bit < body.size() * 8; ++bit) {
    Bytes flipped = body;
    flipped[bit / 8] = static_cast<char>(flipped[bit / 8] ^ (1 << (bit % 8)));
    REQUIRE(refused_or_canonical(sealed(flipped)));
  }
  bucket.max_requests_per_second = bucket.max_bytes_per_second = 0;
  CHECK(has_bytes("0b00", "000003fe", "810101000000"));
}

TEST_CASE("golden bytes of the rates, which alone need the format 14") {
  EpochContents contents = first_epoch(birth_of(3))->contents();
  contents.rates = {.stream_bytes = 1024};
  const Epoch epoch = *Epoch::make(contents);
  CHECK(decode_epoch(encode_epoch(epoch)) == epoch);
  CHECK(hex_of(body_of(epoch)).starts_with("0e00"));
  CHECK(hex_of(body_of(epoch)).ends_with("800800"));
  contents.rates.repair_bytes = 1023;
  CHECK_FALSE(Epoch::make(contents));
}

TEST_CASE("golden bytes of an index, which alone needs the format 13") {
  EpochContents contents = first_epoch(birth_of(3))->contents();
  contents.buckets = {{.id = BucketId{1}, .name = "shop", .max_bytes_per_second = 7}};
  CHECK(hex_of(body_of(*Epoch::make(contents))).starts_with("0c00"));
  contents.buckets[0].indexes = {
      {.id = 0x0102, .name = "by", .fields = {"a", "b.c"}, .form = TermForm::hashed}};
  const Epoch epoch = *Epoch::make(contents);
  CHECK(decode_epoch(encode_epoch(epoch)) == epoch);
  const Bytes body = body_of(epoch);
  CHECK(hex_of(body).starts_with("0d00"));
  // The index follows the rate limits, and the first partition follows the index.
  CHECK(hex_of(body).contains("00070102010000000000000262790202016103622e630001"));
  for (const std::size_t place : {std::size_t{0}, body.find("\2by") + 3}) {
    Bytes newer = body;
    newer[place] = static_cast<char>(newer[place] +
                                     (place == 0 ? 3 : 1));  // the format, or the form of the terms
    CHECK(decode_epoch(sealed(newer)).error().code == ErrorCode::unsupported_version);
  }
  for (std::size_t bit = 0; bit < body.size() * 8; ++bit) {
    Bytes flipped = body;
    flipped[bit / 8] = static_cast<char>(flipped[bit / 8] ^ (1 << (bit % 8)));
    REQUIRE(refused_or_canonical(sealed(flipped)));
  }
}

TEST_CASE("golden bytes of an index with exact entries, which alone needs the format 15") {
  EpochContents contents = first_epoch(birth_of(3))->contents();
  contents.buckets = {{.id = BucketId{1}, .name = "shop"}};
  contents.buckets[0].indexes = {{.id = 2,
                                  .name = "by",
                                  .fields = {"a.b", "a.c"},
                                  .types = {FieldType::time, FieldType::nocase},
                                  .same_element = "a",
                                  .has_exact_entries = true}};
  const Epoch epoch = *Epoch::make(contents);
  CHECK(decode_epoch(encode_epoch(epoch)) == epoch);
  const Bytes body = body_of(epoch);
  CHECK(hex_of(body).starts_with("0f00"));
  CHECK(
      hex_of(body).contains("026279"
                            "00"
                            "0203612e6203612e63"
                            "01"
                            "020203"
                            "0161"));
  for (std::size_t bit = 0; bit < body.size() * 8; ++bit) {
    Bytes flipped = body;
    flipped[bit / 8] = static_cast<char>(flipped[bit / 8] ^ (1 << (bit % 8)));
    REQUIRE(refused_or_canonical(sealed(flipped)));
  }
}

TEST_CASE("golden bytes of the autopilot and of a tilt") {
  using namespace std::chrono_literals;
  EpochContents contents = first_epoch(birth_of(3))->contents();
  contents.members.back().tilt = 0x81;
  contents.autopilot.policy = {.joins = true, .replace_after = 90s, .is_dry_run = true};
  contents.autopilot.record({.epoch = 7,
                             .at = WallTime(0x0102ms),
                             .kind = autopilot::ActionKind::balance,
                             .why = "ab",
                             .bytes = 3,
                             .millionths = 4,
                             .moved = {PartitionId{5}, PartitionId{6}},
                             .reordered = {PartitionId{9}}});
  const Epoch epoch = *Epoch::make(contents);
  const Bytes body = body_of(epoch);
  const std::string bytes = hex_of(body);
  CHECK(bytes.starts_with("0a00"));
  CHECK(bytes.contains("3a3730303000008101"));  // the end of an address; no site or witness; a tilt
  // The policy, and then one action.
  CHECK(bytes.ends_with(std::string("0100015a64d804") +
                        "010702010000000000000502616203040205060109"));
  CHECK(decode_epoch(encode_epoch(epoch)) == epoch);
  for (std::size_t bit = 0; bit < body.size() * 8; ++bit) {
    Bytes flipped = body;
    flipped[bit / 8] = static_cast<char>(flipped[bit / 8] ^ (1 << (bit % 8)));
    REQUIRE(refused_or_canonical(sealed(flipped)));
  }
}

TEST_CASE("an epoch comes back from its bytes") {
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    CAPTURE(seed);
    const Epoch epoch = *Epoch::make(drawn_contents(seed));
    const Bytes bytes = encode_epoch(epoch);
    const auto decoded = decode_epoch(bytes);
    REQUIRE(decoded);
    REQUIRE(*decoded == epoch);
    REQUIRE(decoded->hash() == epoch.hash());
    REQUIRE(encode_epoch(*decoded) == bytes);
  }
}

TEST_CASE("members beyond 256 have places of two bytes") {
  for (const std::size_t members : {256U, 257U}) {
    const Epoch epoch = *first_epoch(birth_of(members));
    const auto decoded = decode_epoch(encode_epoch(epoch));
    REQUIRE(decoded);
    CHECK(*decoded == epoch);
  }
}

TEST_CASE("the largest ring stays compact") {
  const Bytes bytes = encode_epoch(*first_epoch(birth_of(12, 3, 16384)));
  // There are 5 bytes for each partition: stage, configuration and three owners.
  CHECK(bytes.size() <= 16384 * 5 + 1000);
}

TEST_CASE("every truncation is refused, and so is anything after the end") {
  const Bytes bytes = encode_epoch(*first_epoch(birth_of(4)));
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    CAPTURE(size);
    REQUIRE_FALSE(decode_epoch(BytesView(bytes).substr(0, size)));
  }
  CHECK_FALSE(decode_epoch(bytes + '\0'));
  const Bytes body = body_of(*first_epoch(birth_of(4)));
  for (std::size_t size = 0; size < body.size(); ++size) {
    CAPTURE(size);
    REQUIRE_FALSE(decode_epoch(sealed(BytesView(body).substr(0, size))));
  }
  CHECK_FALSE(decode_epoch(sealed(body + '\0')));
}

TEST_CASE("every flipped bit is refused") {
  const Bytes bytes = encode_epoch(*first_epoch(birth_of(4)));
  for (std::size_t bit = 0; bit < bytes.size() * 8; ++bit) {
    CAPTURE(bit);
    Bytes flipped = bytes;
    flipped[bit / 8] = static_cast<char>(flipped[bit / 8] ^ (1 << (bit % 8)));
    REQUIRE_FALSE(decode_epoch(flipped));
  }
}

TEST_CASE("flipped bits under a right checksum are refused, or another epoch's one encoding") {
  const Bytes body = body_of(*first_epoch(birth_of(4)));
  for (std::size_t bit = 0; bit < body.size() * 8; ++bit) {
    CAPTURE(bit);
    Bytes flipped = body;
    flipped[bit / 8] = static_cast<char>(flipped[bit / 8] ^ (1 << (bit % 8)));
    REQUIRE(refused_or_canonical(sealed(flipped)));
  }
}

TEST_CASE("bytes mangled at random under a right checksum are refused or canonical") {
  std::vector<Bytes> bodies;
  while (bodies.size() < 10) bodies.push_back(body_of(*Epoch::make(drawn_contents(bodies.size()))));
  for (std::uint64_t seed = 1; seed <= 3000; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    Bytes body = bodies[seed % bodies.size()];
    for (std::uint64_t n = 1 + random.below(4); n > 0; --n) {
      const std::size_t place = random.below(random.chance(0.5) ? 80 : body.size());
      if (random.chance(0.2)) {
        body.erase(place, 1 + random.below(4));
      } else {
        body[place] = static_cast<char>(random.chance(0.3) ? 0xff : random.below(256));
      }
    }
    REQUIRE(refused_or_canonical(sealed(body)));
  }
}

TEST_CASE("what this build does not know is told from damage") {
  const Epoch epoch = *first_epoch(birth_of(4));
  const Bytes body = body_of(epoch);
  const auto code_after = [&](const std::function<void(Bytes&)>& change) {
    Bytes changed = body;
    change(changed);
    const auto decoded = decode_epoch(sealed(changed));
    REQUIRE_FALSE(decoded);
    return decoded.error().code;
  };
  // The fields kind, r, w, sloppy, ... begin here.
  const std::size_t bucket = body.find("words") + 5;
  const std::size_t partitions =
      // Each of the 16 partitions has a stage, a configuration and three owners.
      body.size() - std::size_t{16} * (1 + 1 + 3);
  CHECK(code_after([](Bytes& b) { b[0] = 4; }) == ErrorCode::unsupported_version);
  CHECK(code_after([](Bytes& b) { b[0] = 0; }) == ErrorCode::corrupt);
  CHECK(code_after([&](Bytes& b) { b[bucket] = 2; }) == ErrorCode::unsupported_version);
  CHECK(code_after([&](Bytes& b) { b[bucket + 1] = 9; }) == ErrorCode::corrupt);
  CHECK(code_after([&](Bytes& b) { b[bucket + 3] = 2; }) == ErrorCode::corrupt);
  CHECK(code_after([&](Bytes& b) { b[bucket + 4] = 2; }) == ErrorCode::unsupported_version);
  CHECK(code_after([&](Bytes& b) { b[bucket + 5] = 3; }) == ErrorCode::unsupported_version);
  CHECK(code_after([&](Bytes& b) { b[partitions] = 3; }) == ErrorCode::unsupported_version);
  CHECK(code_after([&](Bytes& b) { b[partitions] = 6; }) == ErrorCode::unsupported_version);
  CHECK(code_after([&](Bytes& b) { b[partitions + 1] = 0; }) == ErrorCode::corrupt);
  CHECK(code_after([&](Bytes& b) { b[partitions + 2] = 4; }) == ErrorCode::corrupt);
  CHECK(code_after([&](Bytes& b) { b[partitions + 2] = b[partitions + 3]; }) == ErrorCode::corrupt);
  // A number can be written with more bytes than it needs. The value is the same, but
  // encode_epoch() never does that.
  CHECK(code_after([&](Bytes& b) { b.replace(partitions + 1, 1, BytesView("\x81\x00", 2)); }) ==
        ErrorCode::corrupt);
}

#include "node/ports/s3/index/index.h"

#include <doctest/doctest.h>

#include <chrono>

#include "tests/unit/s3/paper_bucket.h"

namespace coterie::s3 {
namespace {

TEST_CASE("an object of 5 TiB in 10,000 parts keeps to the limits of a register") {
  constexpr std::uint64_t part_bytes = limits::s3_object_bytes / limits::s3_parts;
  constexpr std::uint64_t bytes = part_bytes * limits::s3_parts;
  const std::string name(limits::s3_name_bytes, 'n');
  PaperBucket bucket;
  const Checksum longest{.algorithm = Algorithm::sha512, .digest = Bytes(64, 's')};
  const Complete complete = bucket.upload_parts(name, limits::s3_parts, part_bytes, longest);
  CHECK(bucket.sizes() == Sizes{.unfinished_bytes = bytes});
  CHECK(bucket(complete).value().stamp.etag().ends_with("-10000\""));
  CHECK(bucket.sizes() == Sizes{.objects = 1, .bytes = bytes});

  const auto parts = bucket(Read{.name = name, .want = Read::Want::parts}).value().parts;
  REQUIRE(parts.size() == limits::s3_parts);
  Read read{.name = name, .want = Read::Want::bytes};
  CHECK(bucket(read).value().extents.size() == limits::s3_parts);
  read.range = Range{.first = bytes - part_bytes - 3, .last = bytes - part_bytes + 4};
  const Extents across{{parts[9998].upload, part_bytes - 3, 3}, {parts[9999].upload, 0, 5}};
  CHECK(encoded(bucket(read).value().extents) == encoded(across));

  CHECK(bucket.on_full_disks(Delete{{{name, {}}}}));
  CHECK(bucket.sizes() == Sizes{.garbage_bytes = bytes});
  CHECK(bucket.collect() == bytes);
  CHECK(bucket.is_clean());
}

TEST_CASE("parts do not join to more than 5 TiB, and the unused ones become garbage") {
  PaperBucket bucket;
  Complete complete = bucket.upload_parts("a", 1025, limits::s3_upload_bytes);
  const auto refused = bucket(complete);
  REQUIRE(!refused);
  CHECK(refused.error().fault == Fault::entity_too_large);
  complete.parts.pop_back();
  CHECK(bucket(complete).value().stamp.bytes == limits::s3_object_bytes);
  CHECK(bucket.collect() == limits::s3_upload_bytes);
}

TEST_CASE("a lifecycle rule deletes its objects at the first midnight after their days") {
  PaperBucket bucket;
  const Rule rule{
      .id = "old", .prefix = "logs/", .tags = {{"k", "v"}}, .larger_than = 9, .days = 2};
  REQUIRE(bucket(WriteSetting{Setting::lifecycle, "xml", {rule}}).has_value());
  // One call cannot expire this many objects.
  for (std::size_t i = 0; i < limits::s3_step; ++i) {
    bucket.put("logs/" + std::to_string(i), 10, rule.tags);
  }
  CHECK(!bucket.put("logs/small", 9, rule.tags).expiry);
  CHECK(!bucket.put("logs/untagged", 10).expiry);
  CHECK(!bucket.put("other", 10, rule.tags).expiry);
  CHECK(bucket(Read{"logs/0"}).value().expiry.value().time_ms == 20'003 * ms_a_day);
  bucket.stored.now = WallTime(days(20'003) - milliseconds(1));
  bucket.put("logs/new", 10, rule.tags);
  bucket.expire();
  CHECK(bucket.sizes().garbage_bytes == 0);
  bucket.stored.now += milliseconds(1);
  bucket.expire();
  CHECK(bucket.names() == "logs/new logs/small logs/untagged other ");
  CHECK(bucket.collect() == limits::s3_step * 10);
}

TEST_CASE("a lifecycle rule aborts old multipart uploads, and spares objects") {
  PaperBucket bucket;
  const Rule rule{.prefix = "tmp/", .unfinished_days = 1};
  REQUIRE(bucket(WriteSetting{Setting::lifecycle, "xml", {rule}}).has_value());
  bucket.put("tmp/object", 1);
  for (const char* name : {"other", "tmp/a", "tmp/b"}) bucket.upload_parts(name, 2, 10);
  bucket.stored.now = WallTime(days(20'002) - milliseconds(1));
  bucket.upload_parts("tmp/new", 1, 10);
  bucket.expire();
  CHECK(bucket.names(true) == "other tmp/a tmp/b tmp/new ");
  bucket.stored.now += milliseconds(1);
  bucket.expire();
  CHECK(bucket.names(true) == "other tmp/new ");
  CHECK(bucket.sizes() == Sizes{1, 1, 30, 40});
}

TEST_CASE("full disks refuse uploads, but allow all that frees space") {
  constexpr std::uint64_t bytes = limits::s3_upload_bytes;
  PaperBucket bucket;
  // The shortest names free the least room for the records of garbage.
  for (char name = '0'; name <= 'z'; ++name) bucket.put({name}, bytes);
  const Complete unfinished = bucket.upload_parts("a", 1, bytes);
  REQUIRE(bucket(bucket.upload_parts("~", 1, bytes)).has_value());
  const UploadId abandoned = bucket.open(bytes);
  const UploadId empty = bucket.open(bytes);
  bucket.open(bytes);
  bucket.stored.now += days(1);

  CHECK(!bucket.on_full_disks(Open{.bytes = 1}));
  for (char name = '0'; name <= 'z'; ++name) {
    CAPTURE(name);
    CHECK(bucket.on_full_disks(Delete{{{{name}, {}}}}));
  }
  CHECK(bucket.on_full_disks(Delete{{{"~", {}}}}));
  CHECK(bucket.on_full_disks(AbortMultipart{"a", unfinished.multipart}));
  CHECK(bucket.on_full_disks(Abandon{abandoned, bytes}));
  CHECK(bucket.on_full_disks(Abandon{empty, 0}));
  CHECK(bucket.on_full_disks(Tend{.silence_ms = ms_a_day}));
  CHECK(bucket.collect() == ('z' - '0' + 5) * bytes);
  CHECK(bucket.is_clean());
}

TEST_CASE("garbage is offered only after its wait") {
  PaperBucket bucket;
  bucket.put("a", 1);
  bucket.put("a", 2);
  REQUIRE(bucket(Abandon{bucket.open(3), 3}).has_value());
  bucket.stored.now += milliseconds(999);
  CHECK(bucket(Tend{.wait_ms = 1000}).value().garbage.empty());
  bucket.stored.now += milliseconds(1);
  CHECK(bucket(Tend{.wait_ms = 1000}).value().garbage.size() == 2);
}

TEST_CASE("garbage does not wait for the time of a clock that ran ahead") {
  PaperBucket bucket;
  bucket.stored.now += days(1000);
  bucket.put("a", 1);
  REQUIRE(bucket(Delete{{{"a", {}}}}).has_value());
  REQUIRE(bucket(Abandon{bucket.open(2), 2}).has_value());
  bucket.open(4);
  bucket.stored.now -= days(1000);
  for (int round = 0; round < 2; ++round) {
    CHECK(bucket.on_full_disks(Tend{.silence_ms = ms_a_day, .wait_ms = ms_a_day}));
    bucket.stored.now += days(1);
  }
  CHECK(bucket.collect() == 7);
  CHECK(bucket.is_clean());
}

TEST_CASE("a coordinator whose clock is ahead erases only by the collector's time") {
  PaperBucket bucket;
  const std::vector<Rule> rules = {{.days = 1, .unfinished_days = 1}};
  REQUIRE(bucket(WriteSetting{Setting::lifecycle, "rules", rules}).has_value());
  bucket.put("deleted", 1);
  REQUIRE(bucket(Delete{{{"deleted", {}}}}).has_value());
  REQUIRE(bucket(Abandon{bucket.open(2), 2}).has_value());
  const UploadId running = bucket.open(4);
  bucket.put("object", 8);
  bucket.upload_parts("unfinished", 1, 16);
  const auto written_ms = static_cast<std::uint64_t>(bucket.stored.now.time_since_epoch().count());
  const Tend tend{.silence_ms = 1000, .wait_ms = 1000};

  bucket.stored.now += days(3);
  bucket.asker = Asker{.confirmed_ms = written_ms};
  CHECK(bucket(tend).value().garbage.empty());
  CHECK(bucket(Renew{running, 4}).has_value());
  bucket.expire();
  CHECK(bucket.names() + bucket.names(true) == "object unfinished ");

  bucket.asker->confirmed_ms += 3 * ms_a_day;
  CHECK(bucket(tend).value().garbage.size() == 2);
  bucket.expire();
  CHECK((bucket.names() + bucket.names(true)).empty());
}

// Never change these records. Clusters have stored such bytes.
Pairs sample_of_format_1() {
  return {
      {"61", "020172016201016b01760101019f8d0601020001030164017000000000018080f5f9b74b00"},
      {"6301", "063c786d6c2f3e"},
      {"640000000000000008594d0a86fbf7c580", "0568656c6c6f"},
      {"6400000000000000090000000000000000",
       "010180dda9a8a532ac02106d6d6d6d6d6d6d6d6d6d6d6d6d6d6d6d0010000000000000000a00000000000000"
       "000500207373737373737373737373737373737373737373737373737373737373737373"},
      {"65", "010101000303d948900307"},
      {"6600000000000000100000000000000000", "80dda9a8a532f40300"},
      {"6600000000000000110000000000000000", "80dda9a8a532d80401"},
      {"6700000192550a6e8000000000000000040000000000000000",
       "0110000000000000000400000000000000000007"},
      {"6b00000000000000040000000000000000", ""},
      {"6b00000000000000060000000000000000", ""},
      {"6b000000000000000a0000000000000000", ""},
      {"6b000000000000000e0000000000000000", ""},
      {"6d756e66696e697368656400000000000000000d0000000000000000",
       "80dda9a8a53200000005010000000000000000"},
      {"6f626c6f636b73",
       "80dda9a8a532a846036d64350010000000000000000600000000000000000002000463726321010c636f6e74"
       "656e742d7479706503612f6201016b017601"},
      {"6f696e6c696e65",
       "80dda9a8a53205036d643500100000000000000008594d0a86fbf7c58001000000000000"},
      {"6f7061727473",
       "80dda9a8a532ac02106ecd1f1b606a74eecd1f9451923f46ff01100000000000000009000000000000000000"
       "0501208fd6a6a78f5857d7ba1cfe9033bffeec86da2ba6a4bd60a6f833209d9d3e390d000000"},
      {"70000000000000000d000000000000000000000001",
       "0180dda9a8a5329003106d6d6d6d6d6d6d6d6d6d6d6d6d6d6d6d0010000000000000000e0000000000000000"
       "0500207373737373737373737373737373737373737373737373737373737373737373"},
  };
}

TEST_CASE("an index of format 1 stays readable") {
  PaperBucket bucket;
  bucket.stored.round([](Draft& draft) {
    for (const auto& [key, value] : sample_of_format_1()) {
      draft.put(bytes_of_hex(key).value(), bytes_of_hex(value).value(), 0);
    }
  });
  constexpr std::uint64_t written_ms = 20'000 * ms_a_day + 3'600'000;
  const auto [head, document] = bucket(ReadBucket{Setting::lifecycle}).value();
  CHECK(head == Head{1, true, true, 0, 3, {3, 9305, 400, 7}});
  CHECK(document == "<xml/>");
  CHECK(bucket.names() == "blocks inline parts ");
  CHECK(bucket(Read{.name = "inline", .want = Read::Want::bytes}).value().data == "hello");

  const Found blocks = bucket(Read{.name = "blocks", .want = Read::Want::bytes}).value();
  CHECK(blocks.object.stamp.modified_ms == written_ms);
  CHECK(blocks.object.stamp.md5 == "md5");
  CHECK(blocks.object.checksum.algorithm == Algorithm::crc32c);
  CHECK(blocks.object.checksum.digest == "crc!");
  CHECK(value_in(blocks.object.attributes.headers, "content-type") == "a/b");
  CHECK(value_in(blocks.object.attributes.tags, "k") == "v");
  CHECK(blocks.object.attributes.visibility == Visibility::hidden);
  CHECK(blocks.expiry.value().time_ms == 20'003 * ms_a_day);
  CHECK(blocks.extents.at(0).bytes == 9000);

  const Found parts = bucket(Read{.name = "parts", .want = Read::Want::parts}).value();
  CHECK(parts.object.stamp.etag() == "\"6ecd1f1b606a74eecd1f9451923f46ff-1\"");
  CHECK(parts.object.checksum.is_composite);
  CHECK(parts.expiry.value().time_ms == 30'000 * ms_a_day);
  CHECK(parts.parts.at(0).stamp.bytes == 300);
  const FindOrphans ask{.uploads = {blocks.object.upload, parts.parts.at(0).upload}};
  CHECK(bucket(ask).value().empty());

  const auto unfinished = bucket(List{.is_of_multiparts = true, .most = 1}).value().entries.at(0);
  const Complete complete{"unfinished", unfinished.multipart, {}, {paper_part(1, 0)}};
  CHECK(bucket(complete).value().stamp.bytes == 400);
  CHECK(bucket.collect() == 7 + 600);             // a replaced object and an abandoned upload
  CHECK(bucket(Tend{}).value().garbage.empty());  // gives the open upload up
  CHECK(bucket.collect() == 500);
}

TEST_CASE("an index of a newer format is refused") {
  PaperBucket bucket;
  bucket.stored.round([](Draft& draft) {
    draft.put(sort_key(Kind::head, {}), encoded(Head{index_format + 1, true}), 0);
    const auto result = index_function().run(draft, arguments_of(ReadBucket{}));
    REQUIRE(!result);
    CHECK(result.error().code == ErrorCode::unsupported_version);
  });
}

Extents extents_in(PaperBucket& bucket, const std::string& name) {
  return bucket(Read{.name = name, .want = Read::Want::bytes}).value().extents;
}

TEST_CASE("restored parts get new uploads, which the collector and the sweep spare") {
  constexpr std::uint64_t part_bytes = limits::s3_part_bytes_least;
  PaperBucket bucket;
  REQUIRE(bucket(bucket.upload_parts("parts", 300, part_bytes)).has_value());
  const UploadId old = extents_in(bucket, "parts").back().upload;
  PaperRestore restore{bucket, bucket};
  restore.prepare();
  const UploadId id = restore.new_id(old);
  CHECK(id != old);
  REQUIRE(bucket(Abandon{bucket.open(5), 5}).has_value());
  CHECK(bucket.collect() == 5);
  for (int i = 0; i < 3; ++i) {
    bucket.stored.now += std::chrono::hours(20);
    CHECK(bucket.collect() == 0);
    CHECK(restore.new_id("unknown").empty());
  }
  CHECK(bucket(FindOrphans{.uploads = {id}}).value().empty());
  restore.repeat(Step::install);
  CHECK(extents_in(bucket, "parts").back().upload == id);
  CHECK(bucket.collect() == 300 * part_bytes);
  CHECK(bucket(FindOrphans{.uploads = {old, id}}).value() == std::vector{old});

  // Late duplicates of all steps change nothing.
  bucket.put("parts", 1);
  restore.prepare();
  restore.repeat(Step::install);
  CHECK(bucket.sizes().bytes == 1);
}

TEST_CASE("a coordinator whose clock is wrong gives up no restore") {
  PaperBucket backup;
  PaperBucket bucket;
  backup.put("old", 100);
  PaperRestore restore{backup, bucket};
  restore.prepare();
  const auto step_ms = static_cast<std::uint64_t>(bucket.stored.now.time_since_epoch().count());
  SUBCASE("ahead") {
    bucket.stored.now += days(3);
  }
  SUBCASE("behind") {
    bucket.stored.now -= days(3);
  }
  bucket.asker = Asker{.confirmed_ms = step_ms};
  CHECK(bucket(Tend{.silence_ms = ms_a_day}).value().garbage.empty());
  bucket.asker.reset();
  restore.repeat(Step::install);
  CHECK(bucket.sizes().bytes == 100);
}

TEST_CASE("a silent restore is given up, also on full disks") {
  PaperBucket backup;
  PaperBucket bucket;
  backup.put("old", 100);
  PaperRestore restore{backup, bucket};
  restore.prepare();
  bucket.stored.now += days(1);
  REQUIRE(bucket.on_full_disks(Tend{.silence_ms = ms_a_day}));
  CHECK(!restore(Step::begin));
  CHECK(!restore(Step::install));
  CHECK(bucket.collect() == 100);
  bucket.stored.round([](Draft& draft) { CHECK(draft.size() == 2); });
}

TEST_CASE("a restore that may not replace objects erases none") {
  PaperBucket backup;
  PaperBucket bucket;
  for (int i = 100; i < 300; ++i) backup.put(std::to_string(i), 10);
  PaperRestore first{backup, bucket, 1, false};
  first.prepare();
  SUBCASE("it is refused if a client has written before the first object") {
    bucket.put("299", 1);
    CHECK(!first(Step::install));
    CHECK(bucket.names() == "299 ");
  }
  SUBCASE("a second run does not bring back an object that a client has deleted") {
    REQUIRE(first(Step::install).value().empty());
    REQUIRE(bucket.names().starts_with("100 101 "));
    REQUIRE(bucket(Delete{{{"100", {}}}}).has_value());
    PaperRestore{backup, bucket, 2, false}.prepare();
    PaperRestore third{backup, bucket, 3, false};
    third.prepare();
    third.repeat(Step::install);
    CHECK(bucket.names().starts_with("101 "));
    CHECK(bucket.sizes().objects == 199);
    CHECK(!PaperRestore{backup, bucket, 4, false}(Step::begin));
  }
  SUBCASE("a second run completes it") {
    REQUIRE(first(Step::install).value().empty());
    bucket.put("299", 1);
    PaperRestore second{backup, bucket, 2, false};
    second.prepare();
    CHECK(!first(Step::install));
    CHECK(first(Step::end).has_value());
    second.repeat(Step::install);
    bucket.stored.now += days(1);
    CHECK(bucket.collect() == 201 * 10);
    CHECK(bucket.sizes() == Sizes{.objects = 200, .bytes = 199 * 10 + 1});
    // The last step has not arrived, but the bucket is complete.
    CHECK(!PaperRestore{backup, bucket, 3, false}(Step::begin));
  }
}

TEST_CASE("a half restored bucket is public only if both of its states are") {
  for (const bool was_public : {false, true}) {
    PaperBucket backup;
    PaperBucket bucket;
    for (int i = 0; i < 100; ++i) backup.put(std::to_string(i), 10);
    REQUIRE((was_public ? backup : bucket)(SetPublic{true}).has_value());
    PaperRestore restore{backup, bucket};
    restore.prepare();
    REQUIRE(restore(Step::install).value().empty());
    CHECK(!bucket(ReadBucket{}).value().first.is_public);
    restore.repeat(Step::install);
    CHECK(bucket(ReadBucket{}).value().first.is_public == was_public);
  }
}

}  // namespace
}  // namespace coterie::s3

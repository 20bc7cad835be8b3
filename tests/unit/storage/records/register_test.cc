#include "storage/records/register.h"

#include <doctest/doctest.h>

#include "base/codec.h"
#include "base/limits.h"
#include "storage/records/record.h"
#include "storage/records/register_skim.h"

namespace coterie::register_test {
namespace {

constexpr BytesView key = "the key";

Register example() {
  return {.promised = {ConfigurationNumber{2}, 9, RunId{8}},
          .accepted = {ConfigurationNumber{1}, 3, RunId{7}},
          .revision = 300,
          .entries = {{.sort_key = "", .revision = 299, .expires_ms = 5, .value = "one"},
                      {.sort_key = "b", .revision = 300, .value = "two"}},
          .clients = {{.id = 6,
                       .answered_through = 1,
                       .time_ms = 4,
                       .outcomes = {{.number = 2, .revision = 300, .reply = "ok"}}}}};
}

/// Returns a root that has all optional parts.
Register marked_root() {
  return {.accepted = {ConfigurationNumber{1}, 3, RunId{7}},
          .clients = {{.id = 1, .outcomes = {{.number = 1}, {.number = 2}}}, {.id = 2}},
          .height = 1,
          .links = {{.from = "k", .page = {3, 4}, .records = 5, .counts = {.records = 5}}},
          .held = {{.page = {3, 4}, .record = "p"}},
          .dropped = {{.page = {7, 8}}},
          .marks = {.lock = RegisterLock{"h", 1, 2, 3, 4, 6, 9}, .decisions = {{"k", 7, 8, "w"}}},
          .flushes = 1,
          .heads = 2,
          .is_counted = true};
}

/// Gives `body` the right checksum, and compares what the three readers make of it.
void compare_readers(Bytes body) {
  ByteWriter(body).u64(record_checksum(key, body));
  const auto decoded = decode_register(key, body);
  const auto ballots = check_register(key, body);
  REQUIRE(ballots.has_value() == decoded.has_value());
  if (!decoded) {
    CHECK(ballots.error().code == decoded.error().code);
    return;
  }
  CHECK(ballots->promised == decoded->promised);
  CHECK(ballots->accepted == decoded->accepted);
  CHECK(encode_register(key, *decoded) == body);
  CHECK(skim_register(body, [](const RegisterEntry&) {}).value().links == decoded->links);
}

}  // namespace

TEST_CASE("a register's bytes are golden, and are read back") {
  const Bytes bytes = encode_register(key, example());
  CHECK(bytes.substr(0, bytes.size() - 8) ==
        BytesView("\x01"  // format of the record
                  "\x01"  // kind of the record
                  "\x18"  // length of the accepted ballot
                  "\x01\0\0\0\0\0\0\0\x03\0\0\0\0\0\0\0\x07\0\0\0\0\0\0\0"
                  "\x18"  // length of the promised ballot
                  "\x02\0\0\0\0\0\0\0\x09\0\0\0\0\0\0\0\x08\0\0\0\0\0\0\0"
                  "\xac\x02"  // revision
                  "\x02"      // number of records
                  "\x00\xab\x02\x05\x03one\0"
                  "\x01"
                  "b\xac\x02\x00\x03two\0"
                  "\x01"  // number of clients
                  "\x06\0\0\0\0\0\0\0\x01\x04"
                  "\x01"  // number of outcomes
                  "\x02\xac\x02\x02ok"
                  "\0\0\0\0\0",  // no pages
                  97));
  CHECK(decode_register(key, bytes) == example());
  CHECK(is_register(bytes));
}

TEST_CASE("the bytes of a register with pages are golden, and are read back") {
  const Register large{.height = 2,
                       .links = {{.from = "k", .page = {3, 4}, .records = 5, .expires_ms = 6}},
                       .page_counter = 9,
                       .held = {{.page = {3, 4}, .record = "p"}},
                       .dropped = {{.page = {7, 8}, .height = 1}}};
  const Bytes bytes = encode_register(key, large);
  CHECK(bytes.substr(7, bytes.size() - 15) ==
        "\x02\x09"                   // height and page counter
        "\x01\x03\x04\x01k\x05\x06"  // links
        "\x01\x03\x04\x01p"          // held pages
        "\x01\x07\x08\x01");         // dropped pages
  CHECK(decode_register(key, bytes) == large);
  CHECK(page_key("k", 258) == BytesView("k\0\0\0\0\0\0\x01\x02", 9));
  CHECK_FALSE(decode_register(key, encode_register(key, {.height = 1})));
}

TEST_CASE("the bytes of a transaction's marks are golden, and are read back") {
  Register marked;
  marked.marks = {
      .bar = 5, .lock = RegisterLock{"h", 1, 2, 3, 4, 6}, .decisions = {{"k", 7, 8, "w"}}};
  const Bytes bytes = encode_register(key, marked);
  CHECK(bytes.substr(12, bytes.size() - 20) == BytesView("\x05\x01"  // the bar, and there is a lock
                                                         "\x01h\x01\0\0\0\0\0\0\0\x02\x03\x04\x06"
                                                         "\x01"  // number of decisions
                                                         "\x01k\x07\0\0\0\0\0\0\0\x08\x01w",
                                                         30));
  CHECK(decode_register(key, bytes) == marked);
}

TEST_CASE("damaged registers and other records are refused") {
  const Bytes good = encode_register(key, example());
  for (std::size_t i = 0; i < good.size(); ++i) {
    Bytes bad = good;
    bad[i] = static_cast<char>(bad[i] ^ 1);
    CHECK_FALSE(decode_register(key, bad));
    CHECK_FALSE(decode_register(key, good.substr(0, i)));
  }
  CHECK(decode_register("another key", good).error().code == ErrorCode::corrupt);
  CHECK(decode_record(key, good).error().code == ErrorCode::unsupported_version);
  const Bytes record = encode_record(key, {});
  CHECK(decode_register(key, record).error().code == ErrorCode::unsupported_version);
  CHECK_FALSE(is_register(record));
}

TEST_CASE("a check refuses the same registers as a decoding, and each has one encoding") {
  const Register decided{.marks = {.decisions = {{"k", 7, 8, "w"}}}};
  for (const Register& value : {example(), marked_root(), decided}) {
    Bytes good = encode_register(key, value);
    CHECK(decode_register(key, good) == value);
    CHECK_FALSE(check_register("another key", good));
    good.resize(good.size() - 8);
    compare_readers(good);
    for (std::size_t i = 0; i < good.size(); ++i) {
      compare_readers(good.substr(0, i));
      for (const char byte : {'\0', '\1', '\2', '\3', '\x80'}) {
        compare_readers(Bytes(good).replace(i, 1, 1, byte));
      }
    }
  }
}

TEST_CASE("registers whose lists are out of order, or do not fit their height, are refused") {
  for (const Register& bad :
       {Register{.entries = {{.sort_key = "a"}, {.sort_key = "a"}}},
        Register{.clients = {{.id = 2}, {.id = 2}}},
        Register{.clients = {{.id = 1, .answered_through = 2, .outcomes = {{.number = 2}}}}},
        Register{.links = {{.page = {1, 1}}}}, Register{.dropped = {{.page = {0, 1}}}},
        Register{.entries = {{.sort_key = "a"}}, .height = 1, .links = {{.page = {1, 1}}}}}) {
    CHECK_FALSE(decode_register(key, encode_register(key, bad)));
    CHECK_FALSE(check_register(key, encode_register(key, bad)));
  }
}

TEST_CASE("replacing a promise gives the same bytes as encoding the register anew") {
  for (Register value : {example(), marked_root(), Register{}}) {
    const Bytes before = encode_register(key, value);
    for (const Ballot& promised : {Ballot{}, Ballot{ConfigurationNumber{4}, 5, RunId{6}}}) {
      value.promised = promised;
      CHECK(replace_promise(key, before, promised) == encode_register(key, value));
    }
  }
}

TEST_CASE("the digest stands for the accepted contents, and not for promises") {
  Register value = example();
  const auto digest = [](const Register& of) {
    const Bytes bytes = encode_register(key, of);
    CHECK(digest_of_encoded(bytes) == *peek_digest(key, bytes));
    return digest_of_encoded(bytes);
  };
  const std::uint64_t before = digest(value);
  CHECK(before != 0);
  value.promised = {};
  CHECK(digest(value) == before);
  value.accepted.counter += 1;
  CHECK(digest(value) != before);
  CHECK(digest({.promised = value.accepted}) == 0);
}

}  // namespace coterie::register_test

// URLs, and the records of RDB files that Redis 7.0 does not write.

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "redis_formats/dump/rdb.h"
#include "tools/coterie/files/excerpt.h"
#include "tools/coterie/files/text.h"
#include "tools/coterie/moving/redis_url.h"

namespace coterie::tool::moving_test {
namespace {

using namespace std::string_literals;

/// Reads a file without a checksum that has these records.
Result<std::vector<redis::Saved>> keys_in(const Bytes& header_and_records) {
  const Bytes file = header_and_records + '\xff' + Bytes(8, 0);
  BytesView rest = file;
  redis::RdbReader reader(
      "x.rdb",
      [&rest](std::span<char> buffer) -> Result<std::size_t> {
        const std::size_t size = rest.copy(buffer.data(), buffer.size());
        rest.remove_prefix(size);
        return size;
      },
      1U << 20, excerpt);
  std::vector<redis::Saved> out;
  auto saved = reader.next();
  for (; saved && *saved; saved = reader.next()) out.push_back(**saved);
  if (!saved) return std::unexpected(saved.error());
  return out;
}

/// Reads a record of a file as a dump, which lacks the key.
auto as_dump(Bytes form_and_value, std::uint16_t version) {
  redis::seal_dump(form_and_value, version);
  return redis::read_dump(form_and_value, 1U << 20);
}

}  // namespace

TEST_CASE("a Redis URL has a host, and may have an account, a port and a database") {
  const auto plain = parse_redis_url("redis://[::1]/");
  REQUIRE(plain);
  CHECK(plain->address == Address{"::1", 6379});
  CHECK(!plain->database);
  const auto full = parse_redis_url("valkey://ann:a%2Fb@c:%zz%@old:7000/12");
  REQUIRE(full);
  CHECK(full->account.user == "ann");
  CHECK(full->account.password == "a/b@c:%zz%");
  CHECK(full->address == Address{"old", 7000});
  CHECK(full->database == 12U);
  CHECK(parse_redis_url("redis://secret@old")->account.password == "secret");
  for (const char* wrong : {"redis://:secret@", "redis://:secret@old/x", "redis://:secret@old:0x",
                            "redis://old?password=secret", "rediss://:secret@old"}) {
    const auto url = parse_redis_url(wrong);
    REQUIRE(!url);
    CHECK(!url.error().message.contains("secret"));
  }
}

TEST_CASE("a text that begins like an RDB file is still a text") {
  CHECK(!looks_like_rdb("REDIS0009\tvalue\n"));
  CHECK(looks_like_rdb("VALKEY080\xfa"));
  CHECK(may_be_mistaken("REDIS0009\xfa\tvalue\n"));
}

TEST_CASE("the keys behind a value that cannot be stored are still read") {
  struct Case {
    Bytes header;
    char code;
    Bytes value;
    Bytes problem;
  };
  const Bytes eight(8, '\xff');
  const Bytes elements = "\0\0\1x\1\1"s + eight + "\2\2" + eight + "\x40\x50\3\1y";
  const std::vector<Case> cases = {
      {"REDIS0009", 7, "\x09\2\7\3abcd\4abcdefgh\5\1x\0"s, "cannot store the value of a module"},
      {"REDIS0005", 9, "\2ab", "Redis 2.4"},
      {"REDIS0012", 22, "\1\5\1f\1v", "release candidate"},
      {"REDIS0012", 23, "\2ab", "release candidate"},
      {"REDIS0014", 28, "\4\0"s + elements, "an array"},
      {"REDIS0015", 28, "\4\1\7" + elements, "an array"},
      {"REDIS0017", 33, "\7\2ab", "bitmap"},
      {"REDIS0017", 34, eight + "\2ab", "members expire"},
      {"REDIS0017", 35, eight + "\2\0\1a\7\1b"s, "members expire"},
      {"REDIS0017", 36, "\7", "rate limiter"},
      {"VALKEY081", 23, "\2\1p\1\1f\1v\1q\2\1f\1v\1g\1w", "path hash"},
      {"VALKEY082", 24, "\2\1a" + eight + "\1b" + eight, "members expire"}};
  for (const Case& each : cases) {
    INFO(each.header, " ", int{each.code});
    const auto version = static_cast<std::uint16_t>(std::stoi(each.header.substr(6)));
    const auto keys = keys_in(each.header + each.code + "\1k" + each.value + "\0\1n\1v"s);
    REQUIRE(keys);
    REQUIRE(keys->size() == 2);
    CHECK((keys->front().key == "k" && keys->front().problem.contains(each.problem)));
    CHECK(keys->back() == redis::Saved{.key = "n", .value = {.items = {"v"}}});
    const auto dumped = as_dump(each.code + each.value, version);
    CHECK((!dumped && dumped.error().contains(each.problem)));
  }
}

TEST_CASE("the error names the key of a kind that no reader can pass") {
  // The second and third are known only in Redis, and the next two only in its later versions.
  for (const char* start : {"REDIS0015\xfe\3\x63", "VALKEY080\xfe\3\x19", "VALKEY080\xfe\3\x1c",
                            "REDIS0009\xfe\3\x1f", "REDIS0016\xfe\3\x21", "REDIS0008\xfe\3\6"}) {
    const auto keys = keys_in(start + "\3a\nb\1v"s);
    REQUIRE(!keys);
    CHECK(keys.error().message.contains("unknown kind"));
    CHECK(keys.error().message.contains("at byte 11 (key \"a\\x0ab\" of database 3)"));
  }
  CHECK(keys_in("REDIS0015\xf0\1k").error().message.contains("unknown kind 240 at byte 9. "));
  CHECK(keys_in("VALKEY081\xf2\0\0"s).error().message.contains("unknown kind 242"));
  CHECK(keys_in("VALKEY080\xf3\1j\1\2\3").error().message.contains("after the migration"));
}

TEST_CASE("an error right behind a skipped value names its key") {
  const Bytes skipped = "REDIS0017\x24\1k\7";
  for (const Bytes& rest : {"\0\1n\x3f"s, "\x63\1n"s, "\xffmore data"s}) {
    const Bytes message = keys_in(skipped + rest).error().message;
    CHECK(
        (message.contains("previous value (key \"k\" of") && message.contains("import redis://")));
  }
  CHECK(!keys_in(skipped + "\0\1n\1v\0\1o\x3f"s).error().message.contains("skipped"));
}

TEST_CASE("the hashes of Redis 8.10 get the names of their templates") {
  const Bytes names = "\x0d\x0d\0\0\0\2\0\x81"s + "f\2\x81g\2\xff";
  const Bytes values = "\x0f\x0f\0\0\0\3\0\7\1\x81v\2\x81w\2\xff"s;  // behind the id 7
  const redis::Dumped hash{.type = redis::Type::hash, .items = {"f", "v", "g", "w"}};
  const Bytes start = "REDIS0015\xf2\7\2\1f\1g\xf2\1\1\1x";
  const auto keys = keys_in(start + "\x1e\1a" + values + "\x20\1b\7\1v\1w");
  REQUIRE(keys);
  CHECK(*keys ==
        std::vector<redis::Saved>{{.key = "a", .value = hash}, {.key = "b", .value = hash}});
  CHECK(as_dump("\x1d\0"s + names + values, 15) == hash);
  CHECK(as_dump("\x1f\1\2\1f\1g\1v\1w", 15) == hash);
  CHECK(!as_dump("\x1e" + values, 15));
  CHECK(!as_dump("\x1d\1\1\1f" + values, 15));
  CHECK(keys_in(start + "\x20\1b\2\1v").error().message.contains("damaged at byte 21 (key \"b\""));
}

TEST_CASE("a key is read without what modules and Redis Enterprise have attached to it") {
  const Bytes metadata = "\xf3\2abcd\2\5\0efgh\5\1x\0"s;
  const redis::Dumped value{.items = {"v"}};
  const auto keys = keys_in("REDIS0017\x79\5\xfd\2\0\0\0\x6b\7\xf1"s + metadata + "\0\1k\1v"s);
  REQUIRE(keys);
  CHECK(*keys == std::vector<redis::Saved>{{.key = "k", .expires_ms = 2000, .value = value}});
  CHECK(as_dump(metadata + "\0\1v"s, 14) == value);
}

TEST_CASE("the expiry of fields is read in both forms of Redis, and in that of Valkey") {
  const Bytes time = "\x64\0\0\0\0\0\0\0"s;
  const Bytes listpack = "\x17\0\0\0\6\0\x81"s + "f\2\x81v\2\x64\1\x81g\2\x81w\2\0\1\xff"s;
  const redis::Dumped hash{
      .type = redis::Type::hash, .items = {"f", "v", "g", "w"}, .field_expiries_ms = {100, 0}};
  const std::vector<Bytes> files = {
      "REDIS0012\x18\1k" + time + "\2\1\1f\1v\0\1g\1w"s,
      "REDIS0012\x19\1k" + time + '\x17' + listpack,
      "VALKEY080\x16\1k\2\1f\1v" + time + "\1g\1w" + Bytes(8, '\xff')};
  for (const Bytes& file : files) {
    const auto keys = keys_in(file);
    REQUIRE(keys);
    CHECK(*keys == std::vector<redis::Saved>{{.key = "k", .value = hash}});
  }
}

TEST_CASE("an RDB file has libraries, expiry times and records that say nothing about keys") {
  const auto keys = keys_in(
      "REDIS0012\xf7\x09\2\2\0\xf5\4code\xfe\3\xf4\1\2\3"  // a module, a library, a slot
      "\xfd\2\0\0\0\xf8\5\xf9\7\0\1k\1v"                   // seconds, idle time, frequency
      "\xfc\0\0\0\0\0\0\0\0\0\1z\1v"                       // expired in 1970
      "\xfd\2\0\0\0\2\1s\0\0\1n\1v"s);                     // an empty set is left out
  REQUIRE(keys);
  const redis::Dumped value{.items = {"v"}};
  CHECK(*keys ==
        std::vector<redis::Saved>{{.is_library = true, .key = "code"},
                                  {.database = 3, .key = "k", .expires_ms = 2000, .value = value},
                                  {.database = 3, .key = "z", .expires_ms = 1, .value = value},
                                  {.database = 3, .key = "n", .value = value}});
}

TEST_CASE("an entry that Redis 8.8 has released stays pending") {
  const Bytes id = Bytes(15, 0) + '\1';
  const auto keys = keys_in("REDIS0014\x1b\1s" + Bytes(9, 0) +                      // no entries
                            "\1\1g\0\1\1\1"s + id + Bytes(8, 0) + "\2\0\1"s + id +  // a group
                            "\x09\x09\1\1p\1\1i\0\1\1\0"s);                         // a producer
  REQUIRE(keys);
  CHECK(keys->at(0).value.stream.groups.at(0).consumers ==
        std::vector<redis::DumpedStream::Consumer>{{.pending = {{{0, 1}, 0, 2}}}});
}

TEST_CASE("a damaged length does not make the reader take the whole file") {
  const auto keys = keys_in("REDIS0009\0\1k\x80\x7f\0\0\0"s + Bytes(2U << 20, 'x'));
  REQUIRE(!keys);
  CHECK(keys.error().message ==
        "x.rdb is damaged at byte 9 (key \"k\" of database 0), or has a value of more than 1 MiB "
        "there");
}

}  // namespace coterie::tool::moving_test

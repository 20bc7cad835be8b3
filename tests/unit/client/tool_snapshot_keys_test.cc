// Stored records that the process tests of the RDB export cannot easily make.

#include <doctest/doctest.h>

#include <map>
#include <string>

#include "redis_formats/catalog_records.h"
#include "redis_formats/partition_key.h"
#include "redis_formats/string_records.h"
#include "tools/coterie/moving/snapshot_keys.h"

namespace coterie::tool::snapshot_keys_test {
namespace {

constexpr BucketId tags{1}, atomic{2}, outside{3};
using Texts = std::map<Bytes, Bytes>;

struct Stored {
  SnapshotKeys::Options options{
      .cluster = {.databases = {{tags, {0, KeyLayout::tags}}, {atomic, {1, KeyLayout::atomic}}},
                  .now_ms = 100}};
  Texts items = {};
  Bytes place = backup::register_key({}, atomic, redis::atomic_partition_key);

  void go_to(BucketId bucket, BytesView partition_key) {
    place = backup::register_key({}, bucket, partition_key);
  }
  void put(BytesView sort_key, BytesView value, std::uint64_t expires_ms = 0) {
    items[backup::record_key(place, sort_key)] =
        wire::encode(wire::RegisterRecord{expires_ms, {}, value});
  }
  /// Each letter is an element.
  void list(BytesView key, std::uint64_t object, BytesView letters, std::uint64_t expires_ms = 0) {
    put(redis::head_key(key), redis::collection_head(redis::Type::list, object), expires_ms);
    for (std::size_t i = 0; i < letters.size(); ++i) {
      put(redis::element_prefix(object) + static_cast<char>(i), letters.substr(i, 1));
    }
  }

  /// Returns the joined items of each key, or "!" for a key with a problem.
  [[nodiscard]] Texts exported() const {
    Texts out;
    const auto keep = [&out](const redis::Saved& saved) {
      Bytes text = saved.problem.empty() ? "" : "!";
      for (const Bytes& item : saved.value.items) text += item;
      CHECK(out.emplace(saved.key, text).second);
      return Result<void>();
    };
    SnapshotKeys keys(options, keep);
    for (const auto& [key, value] : items) REQUIRE(keys.add({key, value}));
    REQUIRE(keys.finish());
    for (const auto& each :
         keys.libraries().value_or(std::vector{redis::Saved{.key = "unknown"}})) {
      REQUIRE(keep(each));
    }
    return out;
  }
};

TEST_CASE("snapshot keys: collections find their elements, also if the names move to a file") {
  Stored stored;
  Texts expected;
  for (const BytesView tag : {"a", "b"}) {
    stored.go_to(tags, tag);
    for (std::uint64_t object = 0; object < 300; ++object) {
      const Bytes key = '{' + Bytes(tag) + '}' + std::to_string(object);
      stored.list(key, object, expected[key] = key);
    }
  }
  CHECK(stored.exported() == expected);
  stored.options.name_bytes = 1000;
  CHECK(stored.exported() == expected);
}

TEST_CASE("snapshot keys: expired keys are left out with their elements") {
  Stored stored;
  stored.list("first", 0, "ab", 100);
  stored.list("living", 1, "cd", 101);
  stored.list("last", 2, "ef", 1);
  stored.put(redis::head_key("string"), "\1text", 100);
  CHECK(stored.exported() == Texts{{"living", "cd"}});
}

TEST_CASE("snapshot keys: plain records and keys of the other layout are left out") {
  Stored stored;
  stored.go_to(atomic, "key");
  stored.list("key", 0, "hidden");
  stored.go_to(tags, redis::atomic_partition_key);
  stored.list("key", 0, "hidden");
  stored.go_to(tags, "key");
  stored.list("key", 0, "seen");
  for (const BytesView plain : {"", "kilogram of tea", "other"}) stored.put(plain, "\1text");
  CHECK(stored.exported() == Texts{{"key", "seen"}});
}

TEST_CASE("snapshot keys: an empty, malformed or huge collection fails alone") {
  Stored stored;
  stored.options.value_bytes = 200;
  stored.list("empty", 0, "");
  stored.list("huge", 1, Bytes(100, 'x'));
  stored.list("fine", 2, "ab");
  stored.put(redis::head_key("stream"), redis::collection_head(redis::Type::stream, 3));
  stored.put(redis::element_prefix(3) + redis::stream_entry_mark, "");
  CHECK(stored.exported() == Texts{{"empty", "!"}, {"huge", "!"}, {"fine", "ab"}, {"stream", "!"}});
}

TEST_CASE("snapshot keys: a string in chunks is put together, unless its end is missing") {
  Stored stored;
  stored.put(redis::head_key("cut"), redis::chunked_head(0, 50'000));
  stored.put(redis::chunk_key(0, 0), "");
  stored.put(redis::head_key("whole"), redis::chunked_head(1, 5 * redis::chunk_bytes + 3));
  stored.put(redis::chunk_key(1, 5), "end");
  CHECK(stored.exported() ==
        Texts{{"cut", "!"}, {"whole", Bytes(5 * redis::chunk_bytes, '\0') + "end"}});
}

TEST_CASE("snapshot keys: the libraries come from the catalog that the nodes use") {
  Stored stored;
  stored.go_to(tags, redis::catalog_partition_key);
  stored.put(redis::catalog_libraries_key, redis::encode(redis::Libraries{{.code = "code"}}));
  stored.options.cluster.catalogs = {outside, tags};
  CHECK(stored.exported() == Texts{{"unknown", ""}});
  stored.options.cluster.catalogs = {atomic, tags, outside};
  CHECK(stored.exported() == Texts{{"code", ""}});
  stored.go_to(atomic, redis::catalog_partition_key);
  stored.put(redis::catalog_presence_key, "");
  CHECK(stored.exported().empty());
  stored.put(redis::catalog_libraries_key, "malformed");
  CHECK(stored.exported() == Texts{{"", "!"}});
}

}  // namespace
}  // namespace coterie::tool::snapshot_keys_test

#include "node/feed/changed_records.h"

#include <doctest/doctest.h>

#include <map>
#include <utility>
#include <vector>

#include "base/wire/messages_feed.h"
#include "redis_formats/records.h"
#include "redis_formats/string_records.h"
#include "storage/records/key.h"
#include "storage/records/register.h"

namespace coterie::feed {
namespace {

using Changed = std::map<Bytes, int>;
using Entries = std::vector<RegisterEntry>;

/// One copy of a register. Each write returns the sort keys and flags of its notes.
struct RegisterCopy {
  Changed store(const Bytes& name, const Bytes& record) {
    Changed out;
    const auto stored = [this](BytesView of) {
      return StoredVersion{records[Bytes(of)], writes[Bytes(of)]};
    };
    for (const auto& one : changed_records(name, record, stored, last_root).records) {
      out[one.sort_key] = one.flags;
    }
    records[name] = record;
    ++writes[name];
    return out;
  }
  [[nodiscard]] Bytes page(std::uint64_t number, Entries entries) const {
    return encode_register(page_key(key, number),
                           {.accepted = page_ballot(1), .entries = std::move(entries)});
  }
  Changed store_root(Register root) {
    root.accepted = {.configuration = {1}, .counter = ++rounds, .coordinator = {1}};
    root.revision = root.page_counter = 99;
    return store(key, encode_register(key, root));
  }
  Changed store_large(const std::vector<HeldPage>& held) {
    return store_root({.height = 1, .links = {{.page = {1, 1}, .records = 1}}, .held = held});
  }

  Bytes key = *encode_key({Token{1}, BucketId{1}, "key", {}});
  std::map<Bytes, Bytes> records;
  std::map<Bytes, std::uint64_t> writes;
  HeldPages last_root;
  std::uint64_t rounds = 0;
};

TEST_CASE_FIXTURE(RegisterCopy, "only the records that differ are named") {
  CHECK(store_root({.entries = {{"a", 1}, {"b", 1}, {"c", 1}}}).size() == 3);
  CHECK(store_root({.entries = {{"a", 1}, {"c", 2}, {"d", 2}}}) ==
        Changed{{"b", 0}, {"c", 0}, {"d", 0}});
  CHECK(store_root({.entries = {{"a", 1}, {"c", 2}, {"d", 2}}}).empty());
}

TEST_CASE_FIXTURE(RegisterCopy, "a root is decoded once for its pages, and again after a write") {
  const Bytes left = page(1, {{"a", 1}});
  const Bytes right = page(2, {{"b", 1}});
  (void)store_large({{{1, 1}, left}, {{2, 1}, right}});
  CHECK(store(page_key(key, 1), left).empty());
  const Bytes root = std::exchange(records[key], "whoever decodes this finds no pages");
  CHECK(store(page_key(key, 2), right).empty());
  records[key] = root;

  (void)store_large({});
  CHECK(store(page_key(key, 2), page(2, {{"b", 2}})) == Changed{{"b", 0}});
}

TEST_CASE_FIXTURE(RegisterCopy, "a root of unknown age, or of another register, is decoded anew") {
  const Bytes left = page(1, {{"a", 1}});
  (void)store_large({{{1, 1}, left}});
  SUBCASE("unknown age") {
    writes[key] = 0;
    CHECK(store(page_key(key, 1), left).empty());
    (void)store_large({});
    writes[key] = 0;
  }
  SUBCASE("another register") {
    CHECK(store(page_key(key, 1), left).empty());
    key = *encode_key({Token{1}, BucketId{1}, "other", {}});
    (void)store_large({});
  }
  CHECK(store(page_key(key, 1), page(1, {{"a", 2}})) == Changed{{"a", 0}});
}

TEST_CASE_FIXTURE(RegisterCopy, "records that only move between pages are not named") {
  (void)store_root({.entries = {{"a", 1}, {"b", 1}}});
  const Bytes left = page(1, {{"a", 1}});
  const Bytes right = page(2, {{"b", 1}, {"c", 2}});
  CHECK(store_large({{{1, 1}, left}, {{2, 1}, right}}) == Changed{{"c", 0}});
  CHECK(store(page_key(key, 1), left).empty());
  CHECK(store(page_key(key, 2), right).empty());
  CHECK(store_large({}).empty());

  SUBCASE("the records of a dropped page are named when it is erased") {
    const Bytes erased = page(2, {});
    CHECK(store_large({{{2, 1}, erased}}) == Changed{{"b", 0}, {"c", 0}});
  }
  SUBCASE("a copy that has missed changes names them when it gets the page") {
    CHECK(store(page_key(key, 2), page(2, {{"c", 2}, {"d", 5}})) == Changed{{"b", 0}, {"d", 0}});
  }
}

TEST_CASE_FIXTURE(RegisterCopy, "the head of a Redis key says what became of its contents") {
  using wire::Note;
  const Bytes head = redis::head_key("name");
  const Bytes hash = redis::collection_head(redis::Type::hash, 1);
  const Bytes field = redis::element_prefix(1) + redis::member_key("field");
  CHECK(store_root({.entries = {{head, 1, 0, "\1text"}}}) == Changed{{head, 0}});
  CHECK(store_root({.entries = {{head, 2, 0, hash}, {field, 2}}}) ==
        Changed{{head, Note::voids_key | Note::renews_key | Note::held_string}, {field, 0}});
  CHECK(store_root({.entries = {{head, 3, 0, hash}, {field, 3}}}) ==
        Changed{{head, 0}, {field, 0}});
  CHECK(store_root({.entries = {{head, 4, 5000, hash}, {field, 3}}}) ==
        Changed{{head, Note::renews_key}});
  CHECK(store_root({}) == Changed{{head, Note::voids_key}});
}

TEST_CASE_FIXTURE(RegisterCopy,
                  "a string that grows is read anew only when it begins to have parts") {
  using wire::Note;
  const Bytes head = redis::head_key("name");
  const auto grow = [&](std::size_t length) {
    const Bytes value = redis::chunked_head(0, length);
    return store_root({.entries = {{head, length, 0, value}}}).at(head);
  };
  CHECK(grow(50'000) == 0);
  CHECK(grow(4U << 20) == Note::held_string);
  CHECK(grow(5U << 20) == (Note::voids_key | Note::renews_key | Note::held_string));
  CHECK(grow(6U << 20) == 0);
}

TEST_CASE_FIXTURE(RegisterCopy, "the expiry of a field does not renew its whole hash") {
  const Bytes head = redis::head_key("name");
  const Bytes lasting = redis::collection_head(redis::Type::hash, 1);
  const Bytes ending = redis::hash_head(1, {.first_ms = 700, .last_ms = 900});
  const Bytes expiring = redis::hash_head(1, {.key_ms = 950, .first_ms = 700, .last_ms = 900});
  (void)store_root({.entries = {{head, 1, 0, lasting}}});
  CHECK(store_root({.entries = {{head, 2, 900, ending}}}) == Changed{{head, 0}});
  CHECK(store_root({.entries = {{head, 3, 900, expiring}}}) ==
        Changed{{head, wire::Note::renews_key}});
}

TEST_CASE_FIXTURE(RegisterCopy, "a dead head does not hide the elements of a new collection") {
  const Bytes hash = redis::collection_head(redis::Type::hash, 0);
  const Bytes dead = redis::head_key("dead");
  const Bytes head = redis::head_key("new");
  const Bytes field = redis::element_prefix(0) + redis::member_key("field");
  (void)store(page_key(key, 7), page(7, {{dead, 1, 0, hash}}));
  (void)store_root({.entries = {{head, 2, 0, hash}, {field, 2}}});
  const Bytes erased = page(7, {});
  CHECK(store_root({.entries = {{head, 3, 0, hash}}, .held = {{{7, 1}, erased}}}).contains(field));
}

TEST_CASE_FIXTURE(RegisterCopy, "a lock is noted, so that a reader finishes its transaction") {
  const TransactionMarks locked{.lock = RegisterLock{"home", 1, 1, 1, 100, 1}};
  CHECK(store_root({.marks = locked}) == Changed{{"", wire::Note::is_lock}});
  CHECK(store_root({.marks = locked}).empty());
}

}  // namespace
}  // namespace coterie::feed

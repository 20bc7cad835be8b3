#include "node/index/indexes.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "tests/unit/index/shop.h"

namespace coterie::index::indexes_test {

using namespace rig;

TEST_CASE("entries and counts follow overwrites, deletes and erasures, also of large records") {
  for (const std::size_t padding : {std::size_t{0}, limits::large_value_bytes}) {
    Shop store;
    const auto has = [&store](std::int64_t entries, std::int64_t missing) {
      std::size_t bytes = 0;
      for (const auto& [key, value] : store.copy.contents(Space::hints)) {
        if (key[prefix_bytes - 1] == 'e') bytes += key.size() + value.size() + entry_overhead_bytes;
      }
      const std::int64_t values = entries + missing > 0 ? 1 : 0;
      return store.keys_in(Section::entries) == static_cast<std::size_t>(entries) &&
             store.copy.counts() ==
                 Counts{entries, static_cast<std::int64_t>(bytes), missing, 0, values, missing};
    };
    const Bytes spaces_after(padding, ' ');
    store.put("k", {"[1,2,2]" + spaces_after, "[2,3]"});
    CHECK(has(3, 0));
    CHECK(store.keys_in(Section::lists) == (padding == 0 ? 0U : 1U));
    store.put("k", {"[3,4]" + spaces_after});
    CHECK(has(2, 0));
    store.put("k", {"no JSON" + spaces_after});
    CHECK(has(0, 1));
    store.put("k", {});
    CHECK(has(0, 0));
    store.put("k", {"5" + spaces_after});
    CHECK(has(1, 0));
    store.copy.replace(key_for("k"), {});
    CHECK(has(0, 0));
    CHECK(store.copy.contents(Space::hints).empty());
  }
}

TEST_CASE("a crash leaves the size of an index nearly right") {
  Shop store;
  for (int i = 0; i < 600; ++i) store.put(std::to_string(i), {"[1,2,3,4,5,6,7,8]"});
  REQUIRE(store.copy.indexes().save());
  for (int i = 0; i < 300; ++i) store.put(std::to_string(i), {});
  const auto bytes = static_cast<double>(store.copy.indexes().bytes_of(shop));
  CHECK(bytes > 100'000);
  store.copy.restart();
  CHECK(static_cast<double>(store.copy.indexes().bytes_of(shop)) ==
        doctest::Approx(bytes).epsilon(0.01));
  store.copy.learn(without_index(store.copy.epoch()));
  CHECK(store.copy.indexes().bytes_of(shop) == 0);
}

TEST_CASE("the entries that a large batch of erasures leaves behind go by themselves") {
  Shop store;
  Bytes numbers = "[0";
  for (std::size_t i = 1; i < limits::index_terms; ++i) numbers += "," + std::to_string(i);
  std::vector<Write> erasures;
  for (std::size_t i = 0; i < limits::index_erasures_a_batch / limits::index_terms + 3; ++i) {
    store.put(std::to_string(i), {numbers + "]"});
    const Bytes key = key_for(std::to_string(i));
    const auto digest = peek_digest(key, store.copy.record_at(key));
    erasures.push_back({.key = key, .old_leaf_hash = leaf_hash(key, digest.value_or(0))});
  }
  // The last write is a delete. It changes the counts after an erasure has begun a new scrub.
  Write& last = erasures.back();
  last.value = version_of(last.key, ++store.writes, {});
  last.new_leaf_hash = leaf_hash(last.key, peek_digest(last.key, *last.value).value_or(0));
  const Progress& progress = store.copy.indexes().kept().begin()->second.progress;
  SUBCASE("without a scrub") {}
  SUBCASE("while a scrub has passed the erased records") {
    store.copy.add_fillers(Token{UINT64_MAX});
    store.copy.indexes().begin_scrub();
    while (progress.next_key <= store.truth.records.rbegin()->first) {
      store.copy.step();
      REQUIRE(progress.phase == Phase::rewriting);
    }
  }
  std::vector<Write> batch = erasures;
  store.copy.indexes().draft(erasures, batch);
  REQUIRE(store.copy.store.append(batch));
  store.copy.indexes().confirm();
  CHECK(progress.passed == Counts());
  CHECK(store.keys_in(Section::entries) > 0);
  CHECK(store.copy.indexes().bytes_of(shop) == 0);
  store.copy.restart();
  store.copy.finish();
  CHECK(store.copy.contents(Space::hints).empty());
  CHECK(store.copy.counts() == Counts());
}

TEST_CASE("a build answers no query, and goes on after a restart where it was") {
  Shop store;
  store.copy.learn(without_index(store.copy.epoch()));
  store.copy.finish();
  for (int i = 0; i < 600; ++i) store.put(std::to_string(i), {"1"});
  store.copy.learn(with_index(store.copy.epoch(), {"."}));
  store.copy.step();
  store.copy.step();
  store.copy.restart();
  const Status status = store.copy.indexes().status().at(0);
  CHECK(status.state == Status::State::building);
  CHECK(status.counts.entries == 256);
  CHECK(status.progress == doctest::Approx(256.0 / 600).epsilon(0.1));
  CHECK(store.refusal({}, {}, ErrorCode::unavailable).contains("still being built"));
  for (int i = 0; i < 600; i += 2) store.put(std::to_string(i), {"[2,3]"});
  store.copy.step();
  store.copy.step();
  CHECK(!store.copy.has_work());
  CHECK(store.copy.counts().entries == 900);
  CHECK(store.count({.equal = {number_value("1")}}) == 300);
  CHECK(store.count({.equal = {number_value("3")}}) == 300);
}

TEST_CASE("the entries of a dropped partition go by themselves") {
  Shop store;
  for (int i = 0; i < 600; ++i) store.put(std::to_string(i), {"1"});
  SUBCASE("of a built index") {}
  SUBCASE("of an index that is being built") {
    store.copy.learn(with_index(without_index(store.copy.epoch()), {"."}));
    while (store.copy.indexes().status().back().counts.entries == 0) store.copy.step();
  }
  store.copy.indexes().note_drop(PartitionId{0});
  REQUIRE(store.copy.store.drop(PartitionId{0}));
  store.copy.restart();
  store.copy.finish();
  const std::size_t left = store.copy.contents(Space::records).size();
  CHECK(left < 600);
  CHECK(store.keys_in(Section::entries) == left);
  CHECK(std::cmp_equal(store.copy.counts().entries, left));
}

TEST_CASE("a dropped index leaves nothing behind, also after a restart") {
  Shop store({"."}, TermForm::hashed);
  for (int i = 0; i < 600; ++i) store.put(std::to_string(i), {"[1,2]"});
  store.copy.learn(without_index(store.copy.epoch()));
  store.copy.step();
  store.copy.restart();
  CHECK(store.copy.indexes().status().at(0).state == Status::State::dropping);
  store.put("late", {"1"});
  store.copy.finish();
  CHECK(store.copy.indexes().is_idle());
  CHECK(store.copy.contents(Space::hints).empty());
  CHECK(store.copy.contents(Space::meta).empty());
}

TEST_CASE("a drop and a later build take turns") {
  Shop store;
  Bytes numbers = "[0";
  for (int i = 1; i < 1000; ++i) numbers.append(",").append(std::to_string(i));
  for (int i = 0; i < 16; ++i) store.put(std::to_string(i), {numbers + ']'});
  store.copy.learn(without_index(store.copy.epoch()));
  for (int i = 0; i < 4; ++i) store.copy.step();
  const std::size_t entries = store.copy.contents(Space::hints).size();
  store.copy.learn(with_index(store.copy.epoch(), {"a"}));
  // The build has two steps, because it first erases what an earlier attempt may have left.
  for (int i = 0; i < 3; ++i) store.copy.step();
  CHECK(store.copy.indexes().status().back().state == Status::State::ready);
  CHECK(store.copy.contents(Space::hints).size() == entries - limits::batch_writes);
  store.copy.finish();
  CHECK(store.copy.contents(Space::hints).empty());
}

TEST_CASE("a scrub adds missing entries, erases the others, and corrects the counts") {
  Shop store;
  store.put("kept", {"1"});
  const auto entries = store.copy.contents(Space::hints);
  const Counts counts = store.copy.counts();
  store.put("gone", {"2" + Bytes(limits::large_value_bytes, ' ')});
  store.truth.records.erase(key_for("gone"));
  store.copy.set(Space::records, key_for("gone"), std::nullopt);
  store.copy.set(Space::hints, entries.begin()->first, std::nullopt);
  REQUIRE(store.count() == 0);
  store.copy.indexes().begin_scrub();
  CHECK(store.ask());
  store.copy.finish();
  CHECK((store.copy.contents(Space::hints) == entries));
  CHECK(store.copy.counts() == counts);
}

TEST_CASE("each kind of loss makes a copy build its index again") {
  Shop store({"."}, TermForm::hashed);
  store.put("k", {"\"secret\""});
  const Question question{.equal = {text_value("secret")}};
  const std::uint64_t id = store.bucket().indexes[0].id;
  const auto [entry, value] = *store.copy.contents(Space::hints).begin();
  CHECK(!(entry + value).contains("secret"));
  const auto builds_again = [&] {
    const bool is_refused = !store.ask(question);
    store.copy.finish();
    return is_refused && store.count(question) == 1;
  };
  store.copy.restart();
  CHECK(!builds_again());
  store.copy.lose_entries();
  CHECK(builds_again());
  store.copy.set(Space::hints, entry, value + "x");
  CHECK(builds_again());
  store.copy.set(Space::hints, prefix_of(id, Section::secret), "damaged");
  store.copy.restart();
  CHECK(builds_again());
  store.copy.set(Space::meta, progress_key(id), "damaged");
  store.copy.restart();
  CHECK(builds_again());
  store.copy.store.set_damaged({PartitionId{3}});
  store.copy.restart();
  CHECK(builds_again());
}

TEST_CASE("a record that a build cannot read is a candidate of each query until it is repaired") {
  Shop store;
  store.put("k", {"1"});
  store.copy.set(Space::records, key_for("k"), "a damaged record");
  store.copy.lose_entries();
  store.copy.finish();
  CHECK(store.copy.damaged == std::vector{key_for("k")});
  CHECK(store.copy.counts().wide == 1);
  CHECK(store.count({.equal = {number_value("1")}}) == 1);
  CHECK(store.count({.equal = {number_value("2")}}) == 0);
  store.put("k", {"1"});
  CHECK(store.keys_in(Section::wide) == 0);
  CHECK(store.count() == 1);
}

TEST_CASE("a page ends at its limit of bytes, and the next one goes on there") {
  Shop store;
  for (const std::size_t tenths : {4U, 4U, 4U, 11U, 4U}) {
    const Bytes number = std::to_string(store.writes);
    const Bytes json = number + Bytes(limits::scan_page_bytes / 10 * tenths, ' ');
    store.truth.documents[json] = {{".", number_value(number).meanings}};
    store.put(number, {json});
  }
  for (const bool descends : {false, true}) {
    const auto found = store.ask({.descends = descends});
    REQUIRE(text_of(found) == store.truth.expected(store.bucket(), {.descends = descends}).text());
    CHECK(found->pages == 4);
  }
}

TEST_CASE("a cursor fits only its own query and its own index") {
  Shop store;
  for (const char* each : {"1", "2"}) store.put(each, {each});
  Found first;
  REQUIRE(store.asker.next_page(store.bucket(), {.limit = 1}, from_copy(store.copy), first));
  const Bytes cursor = first.cursor;
  CHECK(store.ask({.limit = 5}, cursor).value().count == 1);
  CHECK(store.refusal({.descends = true}, cursor).contains("another query"));
  CHECK(store.refusal({.from = number_value("0")}, cursor).contains("another query"));
  CHECK(store.refusal({.partition_key = "1"}, cursor).contains("another query"));
  CHECK(store.refusal({.shape = wire::RangeShape::count}, cursor).contains("another query"));
  for (std::size_t size = 1; size < cursor.size(); ++size) {
    REQUIRE(store.refusal({}, cursor.substr(0, size)).contains("damaged"));
  }
  store.copy.learn(with_index(without_index(store.copy.epoch()), {"."}));
  store.copy.finish();
  CHECK(store.refusal({}, cursor).contains("an earlier index"));
}

TEST_CASE("the error for a wrong query names the field") {
  Shop store({"city", "age"});
  const Value one = number_value("1");
  CHECK(store.refusal({.equal = {one, one, one}}).contains("city, age"));
  CHECK(store.refusal({.equal = {one, one}, .from = one}).contains("and a range"));
  CHECK(store.refusal({.equal = {one}, .from = one, .to = text_value("z")}).contains("field age"));
  CHECK(store.refusal({.prefix = one}).contains("field city"));
  CHECK(store.refusal({.from = one, .prefix = text_value("z")}).contains("field city"));
  for (const char* text : {"", "ten", "1e999", "01", "true", "[1]"}) {
    const Value wrong{wire::TermType::number, text};
    CHECK(store.refusal({.equal = {wrong}}).contains("field city"));
  }
  CHECK(store.count({.from = number_value("2"), .to = one}) == 0);
  CHECK(Shop({"city", "age"}, TermForm::hashed).refusal({.equal = {one}}).contains("field age"));
}

}  // namespace coterie::index::indexes_test

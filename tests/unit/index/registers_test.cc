#include <doctest/doctest.h>

#include <map>
#include <string>

#include "tests/unit/index/register_rig.h"

namespace coterie::index::registers_test {

using namespace rig;

namespace {

const Bytes key = key_for("register");
constexpr BytesView ann = R"({"a":"ann"})";
constexpr BytesView bob = R"({"a":"bob"})";

struct Owner : Copy {
  Owner() : Copy(with_index(epoch_with_registers(), {"a"})) { finish(); }

  void accept(Register root) {
    root.accepted = {.configuration = {1}, .counter = ++ballots};
    replace(key, encode_register(key, root));
  }
  KeptIndex& index() { return indexes().kept().begin()->second; }
  /// Reads all suspects, and finds this value for each. Returns the number of reads.
  std::size_t erase(std::uint64_t revision, std::optional<BytesView> value) {
    const std::size_t reads = index().watch->suspects.waiting();
    for (std::size_t i = 0; i < reads; ++i) {
      const auto record = index().watch->suspects.next();
      if (!record) return i;
      REQUIRE(begin_erasure(index(), *record, store));
      end_erasure(index(), *record, RecordReading{revision, value}, store, indexes().reader());
    }
    return reads;
  }
  [[nodiscard]] std::size_t entries() const { return contents(Space::hints).size(); }

  std::uint64_t ballots = 0;
};

}  // namespace

TEST_CASE("the entry of a lost term goes after one read, and a term that stays needs none") {
  Owner copy;
  copy.accept({.revision = 1, .entries = {{"k", 1, 0, ann}}});
  copy.accept({.revision = 2, .entries = {{"k", 2, 0, R"({"a":"ann","b":2})"}}});
  CHECK(copy.erase(2, ann) == 0);
  copy.accept({.revision = 3, .entries = {{"k", 3, 0, bob}}});
  CHECK(named_for(copy, "ann") == std::vector{key + "k"});
  CHECK(copy.erase(2, ann) == 1);
  CHECK(copy.entries() == 2);
  CHECK(copy.erase(3, bob) == 1);
  CHECK((named_for(copy, "ann").empty() && copy.entries() == 1 && copy.counts().entries == 1));
}

TEST_CASE("a change in a page lists only its own record, and storing the page lists none") {
  Owner copy;
  const auto root_with = [](std::uint64_t version, std::vector<HeldPage> held) {
    return Register{.revision = version,
                    .height = 1,
                    .links = {{.page = {1, version}}},
                    .held = std::move(held)};
  };
  copy.accept(root_with(1, {}));
  copy.replace(page_key(key, 1), page_of(key, 1, 1, {{"k", 1, 0, ann}, {"l", 1, 0, ann}}));
  const Bytes page = page_of(key, 1, 2, {{"k", 2, 0, bob}, {"l", 1, 0, ann}});
  for (const auto& entry : copy.contents(Space::hints)) copy.set(Space::hints, entry.first, {});
  copy.accept(root_with(2, {{{1, 2}, page}}));
  copy.replace(page_key(key, 1), page);
  copy.accept(root_with(2, {}));
  CHECK((copy.entries() == 1 && copy.counts().entries == 2 && copy.erase(2, bob) == 1));
}

TEST_CASE("a value that returns gets its entry again, although a page that lags still has it") {
  Owner copy;
  for (const std::uint64_t page : {1U, 2U}) {
    copy.replace(page_key(key, page), page_of(key, page, 1, {{"k", 1, 0, ann}}));
  }
  copy.replace(page_key(key, 2), page_of(key, 2, 2, {{"k", 2, 0, bob}}));
  REQUIRE((copy.erase(2, bob) == 1 && named_for(copy, "ann").empty()));
  copy.replace(page_key(key, 1), page_of(key, 1, 3, {{"k", 3, 0, ann}}));
  CHECK(named_for(copy, "ann").size() == 1);
}

TEST_CASE("a scrub finds the suspects that a restart has forgotten") {
  Owner copy;
  copy.accept({.revision = 1, .entries = {{"k", 1, 0, ann}, {"l", 1, 0, ann}}});
  copy.accept({.revision = 2, .entries = {{"k", 2, 0, bob}, {"l", 1, 0, ann}}});
  copy.restart();
  copy.indexes().begin_scrub();
  copy.finish();
  CHECK((copy.entries() == 3 && copy.erase(2, bob) == 1));
  CHECK((copy.entries() == 2 && copy.counts().entries == 2));
}

TEST_CASE("too many suspects are left to a scrub, which waits for the eraser") {
  Owner copy;
  std::vector<Bytes> names(limits::index_suspects + 10);
  Register full{.revision = 1};
  for (std::size_t i = 0; i < names.size(); ++i) {
    full.entries.push_back({names[i] = std::to_string(100'000 + i), 1, 0, ann});
  }
  copy.accept(full);
  copy.accept({.revision = 2});
  CHECK(copy.index().watch->has_forgotten_suspects);
  copy.indexes().begin_scrub();
  CHECK_FALSE(copy.has_work());
  CHECK(copy.erase(2, std::nullopt) == limits::index_suspects);
  copy.finish();
  CHECK((copy.erase(2, std::nullopt) == 10 && copy.entries() == 0));
}

TEST_CASE("a register that has moved away loses its entries without reads") {
  Owner copy;
  copy.accept({.revision = 1, .entries = {{"k", 1, 0, ann}}});
  copy.replace(key, {});
  copy.finish();
  CHECK((copy.entries() == 0 && copy.counts() == Counts() && !copy.indexes().has_suspects()));
}

TEST_CASE("a mark goes with its lock, or after a read if further changes have come") {
  for (const std::uint64_t revision : {1U, 2U, 3U}) {
    Owner copy;
    copy.accept({.revision = 1, .marks = {.lock = RegisterLock{.home = "h", .revision = 2}}});
    CHECK(marks_of(copy) == std::vector{key});
    copy.accept({.revision = revision});
    CHECK(marks_of(copy).empty() == (revision < 3));
    copy.restart();
    CHECK(copy.erase(revision, std::nullopt) == (revision < 3 ? 0 : 1));
    CHECK((marks_of(copy).empty() && copy.entries() == 0));
  }
}

TEST_CASE("a record whose sort key no message can carry is counted, but not listed") {
  Owner copy;
  const Bytes longest(limits::key_bytes, 'k');
  copy.accept({.revision = 1, .entries = {{longest, 1, 0, ann}, {longest + 'k', 1, 0, ann}}});
  CHECK(named_for(copy, "ann") == std::vector{key + longest});
  CHECK((parts_of_record(key + longest).value().sort_key == longest && copy.counts().missing == 1));
}

TEST_CASE("a build waits at a damaged register") {
  Copy copy(epoch_with_registers());
  const Bytes sound =
      encode_register(key, {.accepted = {{1}, 1, {}}, .entries = {{"k", 1, 0, ann}}});
  copy.set(Space::records, key, sound.substr(0, sound.size() - 1) + '?');
  copy.learn(with_index(copy.epoch(), {"a"}));
  copy.step();
  CHECK_FALSE(copy.try_step());
  CHECK((copy.damaged == std::vector{key} && !copy.indexes().kept().begin()->second.is_built()));
  copy.replace(key, sound);
  copy.finish();
  CHECK(named_for(copy, "ann").size() == 1);
}

}  // namespace coterie::index::registers_test

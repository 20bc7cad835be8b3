#include <doctest/doctest.h>

#include <map>
#include <string>

#include "base/random.h"
#include "node/registers/draft.h"
#include "redis_formats/record_roles.h"
#include "tests/unit/registers/stored.h"

namespace coterie::registers::pages_test {
namespace {

using Model = std::map<Bytes, Bytes>;

void change_at_random(Draft& draft, Model& model, Random& random) {
  const Bytes key = std::to_string(random.below(2000));
  if (random.chance(0.8)) {
    model[key] = Bytes(random.below(random.chance(0.05) ? 300 : 8), 'v');
    draft.put(key, model[key], 0);
  } else if (random.chance(0.97)) {
    CHECK(draft.remove(key) == (model.erase(key) == 1));
  } else {
    const Bytes to = std::max(key, std::to_string(random.below(2000)));
    model.erase(model.lower_bound(key), model.lower_bound(to));
    draft.remove_range(key, to);
  }
}

bool equals(Draft& draft, const Model& model) {
  std::size_t index = 0;
  for (const auto& [key, value] : model) {
    const auto found = draft.get(key);
    if (!found || found->value != value) return false;
    if (draft.position(key) != index || draft.at(index++).sort_key != key) return false;
  }
  return draft.size() == model.size();
}

}  // namespace

TEST_CASE("a register with pages behaves like a sorted map, and leaves no page behind") {
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    Random random(seed);
    Stored stored;
    Model model;
    for (int round = 0; round < 40; ++round) {
      stored.round([&](Draft& draft) {
        for (int call = 0; call < 4; ++call) {
          Model changed = model;
          for (int i = 0; i < 10; ++i) change_at_random(draft, changed, random);
          if (random.chance(0.2)) {
            draft.undo();
            continue;
          }
          draft.finish();
          model = changed;
        }
        REQUIRE(equals(draft, model));
      });
    }
    CHECK(stored.contents().height >= 2);
    stored.round([](Draft& draft) { draft.remove_range("", "z"); });
    stored.tidy();
    CHECK(stored.pages.empty());
    CHECK(stored.contents().held.empty());
  }
}

TEST_CASE("a change of a large register touches few pages") {
  Stored stored{.page_bytes = limits::register_page_bytes};
  stored.fill(20'000);
  CHECK(stored.pages.size() > 200);
  stored.round([](Draft& draft) { draft.put("r777", "other", 0); });
  CHECK(stored.loaded == 2);
  CHECK(stored.contents().held.size() == 2);
  stored.round([&stored](Draft& draft) {
    draft.remove_range("r1", "r9999");
    CHECK(draft.size() == 2);
    CHECK(stored.loaded == 4);
  });
}

TEST_CASE("a change that drops pages has still grown if it also writes a large value") {
  Stored stored;
  stored.fill(1000);
  stored.round([](Draft& draft) {
    draft.remove_range("r1", "r999");
    CHECK_FALSE(draft.pages().has_grown());
    draft.put("small", Bytes(1000, 'v'), 0);
    CHECK_FALSE(draft.pages().has_grown());
    draft.put("large", Bytes(1'000'000, 'v'), 0);
    CHECK(draft.pages().has_grown());
  });
}

TEST_CASE("expired records are absent at once, and are erased step by step") {
  Stored stored;
  stored.fill(1000, 5);
  stored.now += std::chrono::milliseconds(5);
  stored.round([](Draft& draft) {
    CHECK(draft.size() == 1000 - limits::register_step);
    CHECK_FALSE(draft.get("r999"));
    CHECK(draft.has_written());
  });
  stored.tidy();
  CHECK(records_in(stored.contents()) == 0);
  CHECK(stored.pages.empty());
}

TEST_CASE("the records that a record owns expire with it") {
  Stored stored;
  stored.fill(1000);
  stored.round([](Draft& draft) { draft.put("head", "", 5, "r1"); });
  stored.now += std::chrono::milliseconds(5);
  stored.round([](Draft& draft) { CHECK(draft.size() == 1000 - 111); });
}

TEST_CASE("a page of another version is missing") {
  Stored stored;
  stored.fill(100);
  const auto old_pages = stored.pages;
  stored.round([](Draft& draft) { draft.put("r7", "new", 0); });
  stored.pages = old_pages;
  stored.round([](Draft& draft) {
    CHECK_FALSE(draft.get("r7"));
    CHECK(draft.is_stuck());
    CHECK(draft.pages().missing().size() == 1);
  });
}

TEST_CASE("a register whose pages are lost gives errors until it is cleared") {
  Stored stored;
  stored.fill(100);
  const auto lost = [](const PageName&) -> Result<Bytes> { return fail(ErrorCode::corrupt, ""); };
  Draft draft(stored.contents(), {.roles = redis::record_roles,
                                  .stored_through = stored.contents().page_counter,
                                  .source = lost});
  draft.put("r7", "new", 0);
  CHECK(draft.check_change(0).error().code == ErrorCode::corrupt);
  draft.undo();
  draft.clear();
  draft.put("r7", "new", 0);
  draft.finish();
  draft.pages().erase_dropped();
  CHECK(draft.size() == 1);
  CHECK(draft.close({}).dropped.empty());
}

TEST_CASE("a call that changes or writes too much is refused, and can be taken back") {
  const Bytes value(limits::register_bytes - 1, 'x');
  Draft draft({}, {.roles = redis::record_roles});
  for (const char* key : {"a", "b"}) draft.put(key, value, 0);
  CHECK(draft.check_change(0));
  draft.put("c", value, 0);
  CHECK(draft.check_change(0).error().code == ErrorCode::too_large);
  draft.undo();
  for (int i = 0; i < 16; ++i) draft.put("a", value, 0);
  CHECK(draft.is_stuck());
  draft.undo();
  CHECK_FALSE(draft.is_stuck());
  CHECK(draft.size() == 0);
}

}  // namespace coterie::registers::pages_test

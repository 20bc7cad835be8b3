#include "node/registers/flush.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "redis_formats/records.h"
#include "tests/unit/registers/stored.h"

namespace coterie::registers::flush_test {
namespace {

struct Database : Stored {
  /// Writes strings, a set with as many members, and some plain records.
  void write(int keys, const std::vector<Bytes>& plain) {
    round([&](Draft& draft) {
      draft.set_large_changes(is_counted);
      for (int i = 0; i < keys; ++i) {
        draft.put(redis::head_key(std::to_string(i)), "\1text", 0);
        draft.put(redis::element_prefix(0) + std::to_string(i), "", 0);
      }
      if (keys > 0)
        draft.put(redis::head_key("set"), redis::collection_head(redis::Type::set, 0), 0);
      for (const Bytes& key : plain) draft.put(key, "plain", 0);
    });
  }
  std::vector<Bytes> sort_keys() {
    std::vector<Bytes> out;
    round([&](Draft& draft) {
      draft.apply_flush();
      for (std::size_t i = 0; i < draft.size(); ++i) out.emplace_back(draft.at(i).sort_key);
    });
    return out;
  }

  bool is_counted = true;  // false for the pages of an earlier release
};

}  // namespace

TEST_CASE_FIXTURE(Database,
                  "a flush takes the Redis keys of a register once, and no plain record") {
  page_bytes = limits::register_page_bytes;
  const std::vector<Bytes> plain = {"", "k", "kind", "order", "z"};
  write(20, plain);
  flush.flushes = 2;
  Register shown = contents();
  hide_flushed_keys(shown, 2);
  CHECK(shown.entries.size() == plain.size());
  const std::uint64_t before = contents().revision;
  CHECK(sort_keys() == plain);
  CHECK(contents().flushes == 2);
  CHECK(contents().revision == before + 1);

  write(1, {});
  CHECK(sort_keys().size() == plain.size() + 3);
  shown = contents();
  hide_flushed_keys(shown, 2);
  CHECK(shown.entries.size() == plain.size() + 3);
}

TEST_CASE_FIXTURE(Database, "a flush reads few pages of a large register") {
  page_bytes = 1000;
  write(3000, {"a", "order"});
  REQUIRE(pages.size() > 100);
  flush.flushes = 1;
  round([this](Draft& draft) {
    draft.apply_flush();
    CHECK(loaded < 12);
  });
  CHECK(sort_keys() == std::vector<Bytes>{"a", "order"});
  tidy();
  CHECK(pages.size() < 6);
}

TEST_CASE_FIXTURE(Database, "a flush tells heads from many plain records that begin like them") {
  std::vector<Bytes> plain;
  for (int i = 1000; i < 1400; ++i) plain.push_back("key " + std::to_string(i));
  page_bytes = 400;
  for (const bool counts : {true, false}) {
    for (const int keys : {1, 600}) {
      CAPTURE(counts);
      CAPTURE(keys);
      root.clear();
      is_counted = counts;
      flush.flushes = 0;
      write(keys, plain);
      flush.flushes = 1;
      CHECK(sort_keys() == plain);
    }
  }
}

TEST_CASE_FIXTURE(Database, "a flush takes all heads of an earlier release, and reads only some") {
  is_counted = false;
  write(3000, {"a"});
  flush.flushes = 1;
  round([this](Draft& draft) {
    draft.apply_flush();
    CHECK(loaded < 600);
  });
  CHECK(sort_keys() == std::vector<Bytes>{"a"});
}

TEST_CASE_FIXTURE(Database, "a flush takes the heads behind a lost page") {
  is_counted = false;
  round([](Draft& draft) {
    for (int i = 0; i < 100; ++i) draft.put(redis::head_key(std::to_string(i)), "\1text", 0);
  });
  const PageName lost = contents().links.at(0).page;
  const auto source = [&](const PageName& name) -> Result<Bytes> {
    if (name == lost) return fail(ErrorCode::corrupt, "no owner has the page");
    return pages[name.number];
  };
  Draft draft(contents(), {.key = "key",
                           .stored_through = contents().page_counter,
                           .source = source,
                           .flush = {.flushes = 1}});
  draft.apply_flush();
  CHECK((draft.flush_stamp() == 1 && draft.size() == 0));
}

TEST_CASE_FIXTURE(Database, "a lost page does not make a flush take plain records") {
  is_counted = false;
  fill(100);
  Draft draft(contents(), {.key = "key",
                           .stored_through = contents().page_counter,
                           .source = [](const PageName&) -> Result<Bytes> {
                             return fail(ErrorCode::corrupt, "no owner has the page");
                           },
                           .flush = {.flushes = 1}});
  draft.apply_flush();
  CHECK(draft.size() == 100);
}

TEST_CASE_FIXTURE(Database, "a register without Redis keys needs no change after a flush") {
  std::vector<Bytes> plain;
  for (int i = 100; i < 200; ++i) plain.push_back("key " + std::to_string(i));
  plain.push_back(redis::element_prefix(1));
  write(0, plain);
  flush.flushes = 1;
  round([](Draft& draft) {
    draft.apply_flush();
    CHECK(!draft.is_changed());
  });
  CHECK(sort_keys() == plain);
}

TEST_CASE_FIXTURE(Database, "a locked register is flushed when its lock has gone") {
  write(1, {});
  round([](Draft& draft) { draft.change_marks().lock = RegisterLock{.home = "home"}; });
  flush.flushes = 1;
  CHECK(sort_keys().size() == 3);
  CHECK(contents().flushes == 0);
  round([](Draft& draft) { draft.change_marks().lock.reset(); });
  CHECK(sort_keys().empty());
}

TEST_CASE_FIXTURE(Database, "a flush waits for a page that is missing, but not for a lost one") {
  write(100, {});
  const auto flushed = [this](const Result<Bytes>& page) {
    Draft draft(contents(), {.key = "key",
                             .stored_through = contents().page_counter,
                             .source = [&page](const PageName&) { return page; },
                             .flush = {.flushes = 1}});
    draft.apply_flush();
    CHECK(draft.is_stuck() == (draft.flush_stamp() == 0));
    return !draft.is_stuck() && draft.size() == 0;
  };
  CHECK(!flushed(Bytes()));
  CHECK(flushed(fail(ErrorCode::corrupt, "no owner has the page")));
}

TEST_CASE_FIXTURE(Database, "after a missed flush, only calls from before it get their answers") {
  const RequestId waiting{.high = 1, .low = 1};
  const RequestId repeated{.high = 2, .low = 1};
  round([&](Draft& draft) {
    for (const RequestId id : {waiting, repeated}) draft.outcomes().remember(id, 1, Bytes("OK"));
  });
  const auto answered = [&](const FlushState& state) {
    std::vector<Queued> calls = {{.call = {.id = waiting}, .came_under = 0},
                                 {.call = {.id = repeated}}};
    Draft draft(contents(), {.key = "key", .flush = state});
    catch_up_with_flushes(draft, calls);
    std::string out;
    for (const Queued& each : calls) {
      const auto result = draft.outcomes().find(each.call.id).value().result;
      out += result ? *result : std::string(name(result.error().code));
      out += ' ';
    }
    return out;
  };
  CHECK(answered({.flushes = 2}) == "OK OK ");
  CHECK(answered({.flushes = 2, .missed_by_any = 2}) == "OK unknown_outcome ");
  CHECK(answered({.flushes = 2, .missed_by_any = 2, .missed_here = 1}) ==
        "unknown_outcome unknown_outcome ");
}

}  // namespace coterie::registers::flush_test

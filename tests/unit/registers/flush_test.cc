#include "node/registers/flush.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <iterator>
#include <string>
#include <vector>

#include "base/hash.h"
#include "node/registers/calls.h"
#include "redis_formats/element_keys.h"
#include "redis_formats/record_roles.h"
#include "redis_formats/records.h"
#include "tests/unit/registers/stored.h"

namespace coterie::registers::flush_test {
namespace {

Result<Bytes> list_records(Draft& draft, BytesView /*arguments*/) {
  Bytes out;
  for (std::size_t i = 0; i < draft.size(); ++i) ByteWriter(out).sized(draft.at(i).sort_key);
  return out;
}

Bytes member(int number, std::uint64_t object = 0) {
  return redis::element_prefix(object) + redis::member_key(std::to_string(number));
}

/// Returns the letter o and a big-endian number, which looks like an element with the id 0.
Bytes order_key(std::uint64_t number) {
  Bytes key = "o";
  ByteWriter(key).u64_sorted(number);
  return key;
}

struct Database : Stored {
  /// Writes strings, a set with as many members, and some plain records.
  void write(int keys, const std::vector<Bytes>& plain) {
    round([&](Draft& draft) {
      draft.set_large_changes(is_counted);
      for (int i = 0; i < keys; ++i) {
        draft.put(redis::head_key(std::to_string(i)), "\1text", 0);
        draft.put(member(i), "", 0);
      }
      if (keys > 0)
        draft.put(redis::head_key("set"), redis::collection_head(redis::Type::set, 0), 0);
      for (const Bytes& key : plain) draft.put(key, "plain", 0);
    });
  }
  /// Returns the sort keys as a call sees them, after as many rounds as it has to wait.
  std::vector<Bytes> sort_keys() {
    static constexpr Function list{.name = "list", .run = list_records};
    Calls calls;
    calls.add({.function = &list, .only_reads = true});
    std::vector<Answer> answers;
    for (rounds = 0; answers.empty(); ++rounds) {
      REQUIRE((calls.has_work() && rounds < 100));
      calls.begin_round();
      round([&](Draft& draft) { (void)calls.run(draft); });
      answers = calls.end_round();
    }
    std::vector<Bytes> out;
    for (ByteReader reader(answers[0].result.value()); reader.left() > 0;) {
      out.emplace_back(reader.sized());
    }
    return out;
  }
  /// Loses the leaf that holds this record on all owners. Returns the sort keys in it.
  std::vector<Bytes> lose_leaf_of(BytesView sort_key) {
    for (const auto& [number, record] : pages) {
      const Page page = decode_register(page_key("key", number), record).value();
      std::vector<Bytes> keys;
      for (const RegisterEntry& entry : page.entries) keys.emplace_back(entry.sort_key);
      if (std::ranges::count(keys, sort_key) == 0) continue;
      lost.insert(number);
      return keys;
    }
    FAIL("no page has the record");
    return {};
  }

  bool is_counted = true;  // false for the pages of an earlier release
  int rounds = 0;
};

/// Returns sorted keys that lie evenly among the heads.
std::vector<Bytes> keys_among_heads(int count) {
  std::vector<Bytes> keys;
  for (int i = 0; i < count; ++i) keys.push_back(redis::head_prefix(hash64(std::to_string(i), 1)));
  std::ranges::sort(keys);
  return keys;
}

}  // namespace

TEST_CASE("the roles of records agree with the formats of Redis") {
  const RecordRoles& roles = redis::record_roles;
  const Bytes head = redis::head_key("key");
  const Bytes set = redis::collection_head(redis::Type::set, 300);
  CHECK(roles.role_of(head, set) == RecordRole::head);
  CHECK(roles.heads.has(head));
  CHECK(roles.owned_id(head, set) == 300U);
  CHECK(!roles.owned_id(head, "\1text"));
  CHECK(roles.role_of(head, "") == RecordRole::plain);
  CHECK(roles.role_of(head + "x", set) == RecordRole::plain);
  CHECK(!roles.owned_id(head + "x", set));
  CHECK(roles.role_of(member(1, 300), "") == RecordRole::element);
  CHECK(roles.elements.has(member(1, 300)));
  CHECK(roles.id_at(member(1, 300)) == 300);
  CHECK(roles.role_of("order", "") == RecordRole::plain);
}

TEST_CASE_FIXTURE(Database,
                  "a flush takes the Redis keys of a register once, and no plain record") {
  page_bytes = limits::register_page_bytes;
  const std::vector<Bytes> plain = {"", "k", "kind", "order", "z"};
  write(20, plain);
  flush.flushes = 2;
  Register shown = contents();
  hide_flushed_keys(redis::record_roles, shown, 2);
  CHECK(shown.entries.size() == plain.size());
  const std::uint64_t before = contents().revision;
  CHECK(sort_keys() == plain);
  CHECK(contents().flushes == 2);
  CHECK(contents().revision == before + 1);

  write(1, {});
  CHECK(sort_keys().size() == plain.size() + 3);
  shown = contents();
  hide_flushed_keys(redis::record_roles, shown, 2);
  CHECK(shown.entries.size() == plain.size() + 3);
}

TEST_CASE_FIXTURE(Database, "a flush keeps plain records whose sort keys begin like elements") {
  for (const int keys : {3, 100, 1500}) {
    for (const bool is_atomic : {false, true}) {
      CAPTURE(keys);
      CAPTURE(is_atomic);
      root.clear();
      page_bytes = 1000;
      flush.flushes = 0;
      std::vector<Bytes> plain = {"", order_key(1), order_key(1234), "o\2abc", "order"};
      plain.insert(plain.end(), {"k", "kind", "o\1", "o\2a"});
      std::ranges::copy(keys_among_heads(20), std::back_inserter(plain));
      if (keys < 1000) plain.push_back(member(1, 2));
      std::ranges::sort(plain);
      write(0, plain);
      round([keys](Draft& draft) {
        draft.set_large_changes(true);
        for (const std::uint64_t object : {1U, 3U}) {
          draft.put(redis::head_key("set " + std::to_string(object)),
                    redis::collection_head(redis::Type::set, object), 0);
        }
        for (int i = 0; i < keys; ++i) {
          draft.put(redis::head_key(std::to_string(i)), "\1text", 0);
          draft.put(member(i, i % 2 == 0 ? 1 : 3), "", 0);
        }
      });
      Register shown = contents();
      hide_flushed_keys(redis::record_roles, shown, 1);
      if (shown.height == 0) CHECK(shown.entries.size() == plain.size());
      if (is_atomic) round([](Draft& draft) { remove_keys(draft); });
      flush.flushes = is_atomic ? 0 : 1;
      CHECK(sort_keys() == plain);
    }
  }
}

TEST_CASE_FIXTURE(Database, "a flush of a few large collections takes only their own elements") {
  for (const bool is_atomic : {false, true}) {
    root.clear();
    page_bytes = 1000;
    flush.flushes = 0;
    const std::vector<Bytes> plain = {"kind", member(1, 0), member(1, 2), member(1, 4)};
    write(0, plain);
    round([](Draft& draft) {
      draft.set_large_changes(true);
      for (const std::uint64_t object : {1U, 3U}) {
        draft.put(redis::head_key(std::to_string(object)),
                  redis::collection_head(redis::Type::set, object), 0);
        for (int i = 0; i < 1500; ++i) draft.put(member(i, object), "", 0);
      }
    });
    if (is_atomic) round([](Draft& draft) { remove_keys(draft); });
    flush.flushes = is_atomic ? 0 : 1;
    CHECK(sort_keys() == plain);
  }
}

TEST_CASE_FIXTURE(Database, "a flush of many keys keeps any number of ids of plain records") {
  std::vector<Bytes> plain;
  for (std::uint64_t id = 0; id < 300; ++id) plain.push_back(redis::element_prefix(id) + "abc");
  for (const bool is_atomic : {false, true}) {
    root.clear();
    page_bytes = 1000;
    flush.flushes = 0;
    write(0, plain);
    const auto add_sets = [](Draft& draft, std::uint64_t from, std::uint64_t to) {
      draft.set_large_changes(true);
      for (std::uint64_t id = from; id < to; ++id) {
        draft.put(redis::head_key(std::to_string(id)), redis::collection_head(redis::Type::set, id),
                  0);
        draft.put(member(1, id), "", 0);
      }
    };
    round([&](Draft& draft) { add_sets(draft, 300, 1500); });
    round([&](Draft& draft) {
      if (!is_atomic) return;
      add_sets(draft, 1500, 1600);  // as in a transaction that writes before its FLUSHDB
      remove_keys(draft);
    });
    flush.flushes = is_atomic ? 0 : 1;
    CHECK(sort_keys() == plain);
  }
}

TEST_CASE("each sort key among the elements lies in the range of one id") {
  using namespace std::string_literals;
  for (const Bytes& key : {order_key(7), "o\1"s, "o\1\0x"s, "o\1\5"s, "o\2a"s, "o\2\0\5x"s,
                           "o\2\1"s, "o\2abc"s, "o\10"s, "o\10\377\377"s}) {
    CAPTURE(key);
    CHECK(redis::element_prefix(redis::id_at(key)) <= key);
    CHECK(key < redis::element_prefix(redis::id_at(key) + 1));
  }
}

TEST_CASE_FIXTURE(Database, "an atomic database can be flushed although a page is lost") {
  write(100, {"order"});
  (void)lose_leaf_of(member(99));
  round([](Draft& draft) { remove_keys(draft); });
  CHECK(sort_keys().empty());
}

TEST_CASE_FIXTURE(Database, "a plain record cannot go among the elements of a Redis key") {
  write(0, {order_key(1)});
  round([](Draft& draft) { CHECK(!lies_among_elements(draft, order_key(2))); });
  for (const int keys : {1, 100}) {
    root.clear();
    write(keys, {});
    round([](Draft& draft) {
      CHECK(lies_among_elements(draft, order_key(2)));
      CHECK(!lies_among_elements(draft, member(1000)));
      CHECK(lies_among_elements(draft, "o\1"));
      CHECK(lies_among_elements(draft, "o\2abc"));
      CHECK(!lies_among_elements(draft, "order"));
    });
  }
  root.clear();
  round([](Draft& draft) {
    draft.put(redis::head_key("set"), redis::collection_head(redis::Type::set, 5), 0);
    CHECK(!lies_among_elements(draft, "o\2abc"));
    draft.put(member(1, 5), "", 0);
    CHECK(!lies_among_elements(draft, order_key(2)));
  });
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

TEST_CASE_FIXTURE(Database, "a flush takes several rounds if many pages need a look") {
  const std::vector<Bytes> plain = keys_among_heads(3000);
  for (const bool counts : {true, false}) {
    for (const int keys : {0, 1, 2000}) {
      CAPTURE(counts);
      CAPTURE(keys);
      root.clear();
      is_counted = counts;
      flush.flushes = 0;
      write(keys, plain);
      flush.flushes = 1;
      CHECK(sort_keys() == plain);
      CHECK((rounds > 1) == (!counts || keys > 1));
      flush.flushes = 2;
      CHECK(sort_keys() == plain);
      CHECK(rounds == 1);
    }
  }
}

TEST_CASE_FIXTURE(Database, "a flush among large plain records changes little in each round") {
  const std::vector<Bytes> plain = keys_among_heads(60);
  page_bytes = 1U << 20;
  write(600, {});
  for (const Bytes& key : plain) {
    round([&](Draft& draft) { draft.put(key, Bytes(300'000, 'x'), 0); });
  }
  flush.flushes = 1;
  for (int i = 0; i < 100 && contents().flushes == 0; ++i) {
    round([](Draft& draft) {
      draft.apply_flush();
      CHECK(draft.pages().held_bytes() < 2 * limits::register_round_bytes);
    });
  }
  round([&](Draft& draft) { CHECK(draft.size() == plain.size()); });
  round([&](Draft& draft) { CHECK(draft.position("l") == plain.size()); });
}

TEST_CASE_FIXTURE(Database, "a flush takes several rounds if it drops many single pages") {
  const std::vector<Bytes> plain = keys_among_heads(5000);
  for (int part = 0; part < 10; ++part) {
    round([&](Draft& draft) {
      draft.set_large_changes(true);
      for (auto i = static_cast<std::size_t>(part); i < plain.size(); i += 10) {
        draft.put(redis::head_key(std::to_string(i)), Bytes(page_bytes, '\1'), 0);
        draft.put(plain[i], Bytes(page_bytes, 'x'), 0);
      }
    });
  }
  flush.flushes = 1;
  CHECK(sort_keys() == plain);
  CHECK(rounds > 1);
}

TEST_CASE_FIXTURE(Database, "a register takes no lock in the middle of a flush") {
  write(2000, keys_among_heads(2000));
  flush.flushes = 1;
  Calls calls;
  calls.add({.function = &function_of(Rpc::Kind::lock),
             .arguments = lock_arguments({.home = "home"}),
             .only_reads = true});
  for (rounds = 0; rounds < 100 && !contents().marks.lock; ++rounds) {
    calls.begin_round();
    round([&](Draft& draft) { (void)calls.run(draft); });
    (void)calls.end_round();
  }
  CHECK(rounds > 1);
  CHECK((contents().marks.lock && contents().flushes == 1 && records_in(contents()) == 2000));
}

TEST_CASE_FIXTURE(Database, "a flush drops a lost page, and no plain record of another page") {
  std::vector<Bytes> all = keys_among_heads(100);
  for (int i = 100; i < 200; ++i) all.push_back("order " + std::to_string(i));
  for (const bool counts : {true, false}) {
    for (const Bytes& key : {redis::head_key("7"), member(99)}) {
      CAPTURE(counts);
      root.clear();
      pages.clear();
      lost.clear();
      is_counted = counts;
      flush.flushes = 0;
      write(100, all);
      const std::vector<Bytes> gone = lose_leaf_of(key);
      std::vector<Bytes> plain = all;
      std::erase_if(plain, [&](const Bytes& each) { return std::ranges::count(gone, each) > 0; });
      flush.flushes = 1;
      CHECK(sort_keys() == plain);
    }
  }
}

TEST_CASE_FIXTURE(Database, "new pages after a flush get numbers that no lost change has used") {
  write(100, {});
  const std::uint64_t before = contents().page_counter;
  flush.flushes = 1;
  CHECK(sort_keys().empty());
  CHECK(contents().page_counter > before + 1'000'000);
}

TEST_CASE_FIXTURE(Database, "a flush takes the heads behind a lost page") {
  is_counted = false;
  round([](Draft& draft) {
    for (int i = 0; i < 150; ++i) draft.put(redis::head_key(std::to_string(i)), "\1text", 0);
  });
  lost = {contents().links.front().page.number, contents().links.back().page.number};
  REQUIRE(contents().links.size() > 2);
  flush.flushes = 1;
  CHECK(sort_keys().empty());
}

TEST_CASE_FIXTURE(Database, "a lost page does not make a flush take plain records") {
  is_counted = false;
  fill(100);
  Draft draft(contents(), {.roles = redis::record_roles,
                           .key = "key",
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
  for (int i = 100; i < 200; ++i) plain.push_back(redis::element_prefix(1) + std::to_string(i));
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
  round([](Draft& draft) { draft.apply_flush(); });
  CHECK((records_in(contents()) == 3 && contents().flushes == 0));
  round([](Draft& draft) { draft.change_marks().lock.reset(); });
  CHECK(sort_keys().empty());
}

TEST_CASE_FIXTURE(Database, "a flush waits for a page that is missing, but not for a lost one") {
  write(100, {});
  const auto flushed = [this](const Result<Bytes>& page) {
    Draft draft(contents(), {.roles = redis::record_roles,
                             .key = "key",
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
    Draft draft(contents(), {.roles = redis::record_roles, .key = "key", .flush = state});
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

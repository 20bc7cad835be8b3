#include <doctest/doctest.h>

#include <chrono>
#include <ranges>
#include <string>
#include <vector>

#include "base/limits/redis_limits.h"
#include "node/ports/redis/merging/key_request.h"
#include "node/ports/redis/merging/merged_limits.h"
#include "node/ports/redis/merging/refusals.h"
#include "node/ports/redis/merging/set_fold.h"

namespace coterie::redis::merging_test {
namespace {

constexpr WallTime now{std::chrono::milliseconds(1'000'000)};

Bytes encoded(const std::vector<Bytes>& lines) {
  Bytes out;
  for (const Bytes& line : lines) {
    std::vector<BytesView> words;
    for (const auto word : std::views::split(line, ' '))
      words.emplace_back(word.data(), word.size());
    append_command(out, words);
  }
  return out;
}

/// Returns an encoded set of 10,000 members that begin with `prefix`.
Bytes full_set(const Bytes& prefix) {
  Bytes set;
  for (int i = 10'000; i < 20'000; ++i) merging::append_member(set, prefix + std::to_string(i));
  return set;
}

wire::SiblingView view_of(BytesView value, wire::ValueType type, std::uint64_t expires_ms = 0) {
  return {.value = value, .timestamp = {}, .expires_ms = expires_ms, .type = type};
}

}  // namespace

TEST_CASE("a merging database answers or refuses every command on data") {
  for (const Group& group : all_groups()) {
    for (const Command& command : group.commands) {
      if (command.run == nullptr) continue;
      std::vector<BytesView> words(static_cast<std::size_t>(std::abs(command.arity)), "1");
      words[0] = command.name;
      Bytes commands;
      append_command(commands, words);
      KeyRequest request({}, commands, now);
      INFO(command.name);
      if (const auto why = refusal_when_merging(command, words)) {
        CHECK(why->contains("--kind linearizable"));
        CHECK(request.key().empty());
      } else {
        CHECK(request.writes() == command.has_any(write));
      }
      if (!request.writes()) CHECK(request.answer_value(std::nullopt, now).replies.size() == 1);
    }
  }
}

TEST_CASE("only a write whose reply and effect survive a repetition may be repeated") {
  const auto is_repeatable = [](const std::vector<Bytes>& lines) {
    return merging::is_repeatable(KeyRequest({}, encoded(lines), now).change());
  };
  CHECK(is_repeatable({"set k v ex 5"}));
  CHECK(is_repeatable({"del k", "get k"}));
  CHECK_FALSE(is_repeatable({"incr k"}));
  CHECK_FALSE(is_repeatable({"hgetall k", "del k"}));
}

TEST_CASE("outcomes that do not fit the change leave its outcome unknown") {
  KeyRequest request({}, encoded({"incr k"}), now);
  CHECK(request.answer_outcomes("", now).error().code == ErrorCode::unknown_outcome);
}

TEST_CASE("a key that the coordinator has found alive is alive, whatever this clock says") {
  KeyRequest request({}, encoded({"pttl k", "getrange k 0 0"}), now);
  CHECK(request.answer_value(view_of("abc", wire::ValueType::text, 5), now).reply ==
        ":1\r\n$1\r\na\r\n");
}

TEST_CASE("a very long string can be read whole, but not in parts") {
  const Bytes text(limits::redis_string_bytes + 1, 'x');
  KeyRequest request({}, encoded({"getbit k 0", "ttl k", "strlen k"}), now);
  const Answer answer = request.answer_value(view_of(text, wire::ValueType::text), now);
  REQUIRE(answer.replies.size() == 3);
  CHECK(answer.replies[0].contains("use GET"));
  CHECK(answer.replies[1] == ":-1\r\n");
  CHECK(answer.replies[2] == ":4000001\r\n");
}

TEST_CASE("many reads of a large set are cut short") {
  const Bytes set = full_set(Bytes(90, 'x'));
  const Bytes commands = encoded(std::vector<Bytes>(30, "smembers k"));
  KeyRequest pipeline({}, commands, now);
  CHECK(pipeline.answer_value(view_of(set, wire::ValueType::set), now).replies.size() == 1);
  KeyRequest transaction({.is_transaction = true}, commands, now);
  const Answer answer = transaction.answer_value(view_of(set, wire::ValueType::set), now);
  REQUIRE(answer.replies.size() == 30);
  CHECK(answer.replies[1].starts_with("*10000\r\n"));
  CHECK(answer.replies.back().contains("split it"));
}

TEST_CASE("a union has limits for its keys and its result") {
  Bytes line = "sunion";
  for (std::size_t i = 0; i < limits::redis_folded_keys; ++i) line += " k" + std::to_string(i);
  CHECK(SetFold(Version::resp2, encoded({line + " more"})).reply().contains("1000 sets"));
  SetFold fold(Version::resp2, encoded({line}));
  std::size_t taken = 0;
  for (; fold.next_key(); ++taken) {
    fold.take(view_of(full_set(Bytes(*fold.next_key())), wire::ValueType::set));
  }
  CHECK(taken == 11);
  CHECK(fold.reply().contains("combine fewer sets"));
}

}  // namespace coterie::redis::merging_test

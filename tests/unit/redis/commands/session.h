#pragma once

#include <chrono>
#include <ranges>
#include <string>
#include <string_view>
#include <vector>

#include "node/ports/redis/commands/run.h"
#include "node/ports/redis/formats/request.h"
#include "node/ports/redis/lua/interpreter.h"
#include "node/registers/draft.h"
#include "redis_formats/record_roles.h"

namespace coterie::redis::test {

/// Executes Redis commands on one register, which is stored and read again after each.
class Session {
 public:
  explicit Session(Version version = Version::resp2) : version_(version) {}

  /// Executes a command, given with spaces between its words. Returns the answer as on the wire.
  Bytes operator()(std::string_view line) {
    std::vector<Bytes> words;
    for (const auto word : std::views::split(line, ' '))
      words.emplace_back(word.begin(), word.end());
    return run(words);
  }
  Bytes run(const std::vector<Bytes>& words) {
    Request request{.version = version_, .seed = ++seed_};
    request.commands.emplace_back(words.begin(), words.end());
    return run(request);
  }
  Bytes run(const Request& request) {
    auto contents = stored_.empty() ? Register{} : *decode_register("key", stored_);
    registers::Draft draft(std::move(contents),
                           {.roles = redis::record_roles, .now = now_, .key = "key"});
    draft.set_large_changes(has_large_changes);
    const Bytes arguments = encode(request);
    const auto result = redis::run(draft, arguments, nullptr, interpreter_.get());
    if (!result) return result.error().message;
    draft.finish();
    const auto answer = *decode_answer(*result);
    must_wait = answer.must_wait;
    records = draft.size();
    Bytes reply(answer.reply);
    stored_ = encode_register("key", draft.close({.counter = 1}));
    return reply;
  }
  void pass(std::chrono::milliseconds time) { now_ += time; }

  bool has_large_changes = true;
  bool must_wait = false;   // whether the last command would wait for data
  std::size_t records = 0;  // the register's records after the last command

 private:
  Version version_;
  std::uint64_t seed_ = 0;
  WallTime now_{std::chrono::milliseconds(1'000'000)};
  Bytes stored_;
  std::shared_ptr<lua::Interpreter> interpreter_ = std::make_shared<lua::Interpreter>();
};

}  // namespace coterie::redis::test

#include <array>

#include "node/redis/commands/command.h"
#include "node/redis/formats/numbers.h"
#include "node/redis/lua/script.h"

namespace coterie::redis {
namespace {

template <bool OnlyReads>
void evaluate(Invocation& call) {
  const auto count = read_integer(call.words[2]);
  const Words rest = call.words.subspan(3);
  if (!count) return call.reply.error(not_an_integer);
  if (*count < 0) return call.reply.error("ERR Number of keys can't be negative");
  if (*count > std::ssize(rest)) {
    return call.reply.error("ERR Number of keys can't be greater than number of args");
  }
  lua::run_script(call, {.text = call.words[1],
                         .keys = rest.first(static_cast<std::size_t>(*count)),
                         .arguments = rest.subspan(static_cast<std::size_t>(*count)),
                         .only_reads = OnlyReads});
}

/// Answers EVALSHA with NOSCRIPT. Only unknown scripts get here, because the node that the client
/// is connected to turns EVALSHA into EVAL if it knows the script.
void miss_script(Invocation& call) {
  call.reply.error(lua::no_script);
}

}  // namespace

Group script_commands() {
  constexpr std::uint32_t common = noscript | movablekeys;
  constexpr Keys counted{.counted_at = 2};
  static constexpr std::array commands = {
      Command{.name = "eval",
              .arity = -3,
              .flags = write | common,
              .keys = counted,
              .run = evaluate<false>,
              .help = "Runs a Lua script atomically."},
      Command{.name = "eval_ro",
              .arity = -3,
              .flags = readonly | common,
              .keys = counted,
              .run = evaluate<true>,
              .help = "Runs a Lua script that only reads."},
      Command{.name = "evalsha",
              .arity = -3,
              .flags = write | common,
              .keys = counted,
              .run = miss_script,
              .help = "Like EVAL, for the script with this SHA-1 hash."},
      Command{.name = "evalsha_ro",
              .arity = -3,
              .flags = readonly | common,
              .keys = counted,
              .run = miss_script,
              .help = "Like EVAL_RO, for the script with this SHA-1 hash."},
      Command{.name = "script",
              .arity = -2,
              .flags = noscript,
              .keys = {},
              .help = "Manages the scripts of EVALSHA: LOAD, EXISTS, FLUSH."},
  };
  return {.name = "scripting", .commands = commands};
}

}  // namespace coterie::redis

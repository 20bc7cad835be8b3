#include <array>

#include "node/ports/redis/commands/command.h"
#include "node/ports/redis/formats/numbers.h"
#include "node/ports/redis/lua/script.h"

namespace coterie::redis {
namespace {

void run_with_keys(Invocation& call, lua::Script script) {
  const auto count = read_integer(call.words[2]);
  const Words rest = call.words.subspan(3);
  if (!count && !script.function.empty()) return call.fail("ERR Bad number of keys provided");
  if (!count) return call.reply.error(not_an_integer);
  if (*count < 0) return call.reply.error("ERR Number of keys can't be negative");
  if (*count > std::ssize(rest)) {
    return call.reply.error("ERR Number of keys can't be greater than number of args");
  }
  script.keys = rest.first(static_cast<std::size_t>(*count));
  script.arguments = rest.subspan(script.keys.size());
  lua::run_script(call, script);
}

template <bool OnlyReads>
void evaluate(Invocation& call) {
  run_with_keys(call, {.text = call.words[1], .only_reads = OnlyReads});
}

/// The node that the client is connected to has added a line end and the code of the library to
/// the function's name.
template <bool OnlyReads>
void call_function(Invocation& call) {
  BytesView code = call.words[1];
  const BytesView name = take_until(code, "\n");
  if (name.empty() || code.empty()) return call.reply.error(lua::no_function);
  run_with_keys(call, {.text = code, .only_reads = OnlyReads, .function = name});
}

/// Answers EVALSHA with NOSCRIPT. Only unknown scripts get here, because the node that the client
/// is connected to turns EVALSHA into EVAL if it knows the script.
void miss_script(Invocation& call) {
  call.reply.error(lua::no_script);
}

}  // namespace

Group script_commands() {
  constexpr std::uint32_t common = noscript | scripted | finds_keys;
  constexpr Keys counted{.counted_at = 2};
  static constexpr std::array commands = {
      data_row("eval", -3, write | common, evaluate<false>, "Runs a Lua script atomically.",
               counted),
      data_row("eval_ro", -3, readonly | common, evaluate<true>,
               "Runs a Lua script that only reads.", counted),
      data_row("evalsha", -3, write | common, miss_script,
               "Like EVAL, for the script with this SHA-1 hash.", counted),
      data_row("evalsha_ro", -3, readonly | common, miss_script,
               "Like EVAL_RO, for the script with this SHA-1 hash.", counted),
      local_row("script", -2, manages_scripts,
                "Manages the scripts of EVALSHA: LOAD, EXISTS, FLUSH.", Control::none,
                [](Words words) {
                  return is_word(words[1], "flush") ? Right::write_everywhere : Right::usual;
                }),
      data_row("fcall", -3, write | common, call_function<false>,
               "Runs a function of a library atomically.", counted),
      data_row("fcall_ro", -3, readonly | common, call_function<true>,
               "Runs a function that has the flag no-writes.", counted),
      local_row("function", -2, manages_scripts,
                "Manages libraries: LOAD, DELETE, FLUSH, LIST, DUMP, RESTORE, STATS.",
                Control::none,
                [](Words words) {
                  return changes_functions(words) ? Right::write_everywhere : Right::usual;
                }),
  };
  return {.name = "scripting", .commands = commands};
}

}  // namespace coterie::redis

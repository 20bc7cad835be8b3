#include "node/ports/redis/lua/script.h"

#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <expected>
#include <lua.hpp>
#include <string>
#include <utility>
#include <vector>

#include "base/limits/redis_limits.h"
#include "base/text/text.h"
#include "node/ports/redis/commands/permits.h"
#include "node/ports/redis/formats/numbers.h"
#include "node/ports/redis/lua/interpreter.h"
#include "node/ports/redis/lua/registration.h"
#include "node/ports/redis/lua/values.h"
#include "redis_formats/partition_key.h"

namespace coterie::redis::lua {
namespace {

constexpr std::uint64_t steps_a_start = 1000;
constexpr std::uint64_t steps_a_command = 200;
constexpr std::uint64_t steps_a_record = 4;
constexpr std::uint64_t steps_a_word = 20;
constexpr std::size_t error_bytes = 4096;  // longer script error messages are truncated
constexpr const char* script_chunk = "@user_script";
constexpr const char* library_chunk = "@user_function";
constexpr BytesView writes_in_ro =
    "ERR Can not execute a script with write flag using *_ro command.";

/// The state of a running script, shared by the functions in the Lua table `redis`.
struct Running {
  Invocation& call;
  Script script;
  Version spoken = Version::resp2;
  int failed_line = 0;
  Registration registration = {};
};

Running& running_in(lua_State* state) {
  return *static_cast<Running*>(lua_touserdata(state, lua_upvalueindex(1)));
}

/// Returns an error message if the script is not allowed to execute this command, and an empty view
/// otherwise.
BytesView objection(const Running& running, Words words) {
  if (words.empty()) return "ERR Please specify at least one argument for this redis lib call";
  const Command* command = find_command(words[0]);
  if (command == nullptr) return "ERR Unknown Redis command called from script";
  if (refusal(words)) return "ERR Wrong number of args calling Redis command from script";
  if (command->run == nullptr || (command->flags & noscript) != 0) {
    return "ERR This Redis command is not allowed from script";
  }
  if (running.script.only_reads && (command->flags & write) != 0) {
    return "ERR Write commands are not allowed from read-only scripts.";
  }
  if (const auto& permits = running.call.permits) {
    if (const BytesView error = denial(*permits, *command, words); !error.empty()) return error;
  }
  if (running.call.is_whole_database || running.call.data.may_spread()) return {};
  const auto is_foreign = [named = running.script.keys](BytesView key) {
    return named.empty() || tag_of(key) != tag_of(named[0]);
  };
  const auto used = keys_of(*command, words);
  if (!used || std::ranges::none_of(*used, is_foreign)) return {};
  return "ERR Script attempted to access a non local key; until all nodes are upgraded, pass "
         "the keys in KEYS and give them one hash tag, as in {user1}:cart";
}

/// Executes the Redis command whose name and arguments are on the Lua stack.
void execute_stack(lua_State* state, Running& running, Reply& reply) {
  std::vector<BytesView> words;
  for (int i = 1; i <= lua_gettop(state); ++i) {
    if (lua_type(state, i) == LUA_TNUMBER) {
      // Format the number here, because Lua's own conversion keeps only 14 significant digits.
      push_text(state, print_number(lua_tonumber(state, i)));
      lua_replace(state, i);
    } else if (lua_type(state, i) != LUA_TSTRING) {
      return reply.error("ERR Lua redis lib command arguments must be strings or integers");
    }
    words.push_back(text_at(state, i));
    Sandbox::of(state).spend(steps_a_word + words.back().size() / 4);
  }
  if (words.size() == 1 && is_word(words[0], "ping")) return reply.status("PONG");
  if (words.size() == 2 && (is_word(words[0], "ping") || is_word(words[0], "echo"))) {
    return reply.bulk(words[1]);
  }
  if (const BytesView error = objection(running, words); !error.empty()) return reply.error(error);
  const Invocation& outer = running.call;
  Invocation inner{.data = outer.data,
                   .words = words,
                   .reply = reply,
                   .random = outer.random,
                   .is_in_script = true,
                   .is_whole_database = outer.is_whole_database,
                   .effects = outer.effects,
                   .permits = outer.permits};
  const Command& command = *find_command(words[0]);
  command.run(inner);
  inner.note_reads(command);
  inner.note_writes(command);
  Sandbox::of(state).expect_delay(command.has_any(fast));
  if (outer.effects->lacked_listing) Sandbox::of(state).stop("the script needs a list of keys");
  if (outer.data.is_stuck()) Sandbox::of(state).stop("the script uses too much data");
  if (!outer.effects->abort_reason.empty()) Sandbox::of(state).stop(outer.effects->abort_reason);
}

template <bool Raises>
int call_command(lua_State* state) {
  Running& running = running_in(state);
  Reply reply(running.spoken);
  const std::uint64_t reads = running.call.data.reads();
  execute_stack(state, running, reply);
  lua_settop(state, 0);  // the arguments may have filled the stack
  Sandbox::of(state).spend(steps_a_record * (running.call.data.reads() - reads));
  BytesView written = reply.bytes();
  Sandbox::of(state).spend(steps_a_command + written.size() / Sandbox::bytes_a_step);
  push_answer(state, written);
  return Raises && reply.bytes().starts_with('-') ? lua_error(state) : 1;
}

template <bool IsError>
int make_reply(lua_State* state) {
  const bool is_text = lua_gettop(state) == 1 && lua_type(state, 1) == LUA_TSTRING;
  if (!is_text) {
    push_text(state, "ERR wrong number or type of arguments");
  } else if (IsError) {
    BytesView text = text_at(state, 1).substr(0, error_bytes);
    if (text.starts_with('-')) text.remove_prefix(1);
    push_text(state, (text.contains(' ') ? "" : "ERR ") + Bytes(text));
  }
  wrap_as(state, IsError || !is_text ? "err" : "ok");
  return 1;
}

int hash_text(lua_State* state) {
  if (lua_gettop(state) != 1) return luaL_error(state, "wrong number of arguments");
  Sandbox::of(state).spend(steps_a_word + text_at(state, 1).size() / 2);
  push_text(state, sha1_hex(text_at(state, 1)));
  return 1;
}

int choose_version(lua_State* state) {
  const lua_Integer version = luaL_checkinteger(state, 1);
  if (version != 2 && version != 3) return luaL_error(state, "RESP version must be 2 or 3.");
  running_in(state).spoken = static_cast<Version>(version);
  return 0;
}

/// Implements redis.log() by discarding the message. A script may be executed several times
/// although only one execution takes effect, so its log lines would be misleading.
int drop_log(lua_State* state) {
  return lua_gettop(state) < 2 ? luaL_error(state, "redis.log() requires two arguments or more.")
                               : 0;
}

/// Implements redis.replicate_commands(), which just returns true. Older scripts call it to ask
/// that their writes be replicated rather than their source code. Coterie always replicates the
/// writes.
int confirm_replication(lua_State* state) {
  lua_pushboolean(state, 1);
  return 1;
}

/// Implements redis.set_repl(), which has no effect, because all owners get all writes.
int ignore_replication(lua_State* state) {
  const lua_Integer targets = luaL_checkinteger(state, 1);
  return targets < 0 || targets > 3 ? luaL_error(state, "Invalid replication flags.") : 0;
}

/// Implements redis.acl_check_cmd(), which says whether the user's roles allow a command.
int check_roles(lua_State* state) {
  std::vector<BytesView> words;
  for (int i = 1; i <= lua_gettop(state); ++i) words.push_back(text_at(state, i));
  Sandbox::of(state).spend(steps_a_command + steps_a_word * words.size());
  if (words.empty() || find_command(words[0]) == nullptr) {
    return luaL_error(state, "Invalid command passed to redis.acl_check_cmd()");
  }
  const auto& permits = running_in(state).call.permits;
  const bool is_allowed =
      !permits || (!refusal(words) && denial(*permits, *find_command(words[0]), words).empty());
  lua_pushboolean(state, is_allowed ? 1 : 0);
  return 1;
}

/// Records the line at which the script failed, before Lua unwinds the stack.
int note_line(lua_State* state) {
  lua_Debug where{};
  for (int level = 1; where.currentline <= 0 && lua_getstack(state, level, &where) != 0; ++level) {
    lua_getinfo(state, "l", &where);
  }
  running_in(state).failed_line = where.currentline;
  return 1;
}

void push_function(lua_State* state, Running& running, lua_CFunction function) {
  lua_pushlightuserdata(state, &running);
  lua_pushcclosure(state, function, 1);
}

void push_words(lua_State* state, Words words) {
  lua_createtable(state, static_cast<int>(words.size()), 0);
  for (int i = 0; const BytesView word : words) {
    push_text(state, word);
    lua_rawseti(state, -2, ++i);
  }
}

/// Adds the functions that need a running script to the table `redis`, which is at `index`.
void add_commands(lua_State* state, int index, Running& running) {
  static constexpr auto functions = std::to_array<luaL_Reg>({
      {"call", call_command<true>},
      {"pcall", call_command<false>},
      {"error_reply", make_reply<true>},
      {"status_reply", make_reply<false>},
      {"sha1hex", hash_text},
      {"setresp", choose_version},
      {"replicate_commands", confirm_replication},
      {"set_repl", ignore_replication},
      {"acl_check_cmd", check_roles},
  });
  for (const luaL_Reg& each : functions) {
    push_function(state, running, each.func);
    lua_setfield(state, index, each.name);
  }
}

/// Makes the global table `redis` with its constants, and leaves it on the Lua stack.
void push_redis_table(lua_State* state) {
  lua_newtable(state);
  lua_pushcfunction(state, drop_log);
  lua_setfield(state, -2, "log");
  static constexpr auto numbers =
      std::to_array<std::pair<const char*, int>>({{"LOG_DEBUG", 0},
                                                  {"LOG_VERBOSE", 1},
                                                  {"LOG_NOTICE", 2},
                                                  {"LOG_WARNING", 3},
                                                  {"REPL_NONE", 0},
                                                  {"REPL_AOF", 1},
                                                  {"REPL_SLAVE", 2},
                                                  {"REPL_REPLICA", 2},
                                                  {"REPL_ALL", 3},
                                                  {"REDIS_VERSION_NUM", 0x07'04'00}});
  for (const auto& [name, number] : numbers) {
    lua_pushinteger(state, number);
    lua_setfield(state, -2, name);
  }
  push_text(state, "7.4.0");
  lua_setfield(state, -2, "REDIS_VERSION");
  lua_pushvalue(state, -1);
  set_own_global(state, "redis");
}

/// The first line of a script, such as "#!lua flags=no-writes".
struct Shebang {
  BytesView line = {};  // empty if the script has none
  bool only_reads = false;
};

std::expected<Shebang, Bytes> shebang_of(BytesView text) {
  const auto refuse = [](BytesView why, BytesView word) {
    return std::unexpected("ERR " + Bytes(why) + ": " + Bytes(word.substr(0, error_bytes)));
  };
  if (!text.starts_with("#!")) return Shebang{};
  if (!text.contains('\n')) return std::unexpected("ERR Invalid script shebang");
  Shebang out{.line = text.substr(0, text.find('\n'))};
  BytesView rest = out.line;
  if (const BytesView engine = take_until(rest, " \t\r"); engine != "#!lua") {
    return refuse("Unexpected engine in script shebang", engine);
  }
  while (!rest.empty()) {
    BytesView option = take_until(rest, " \t\r");
    if (option.empty()) continue;
    if (!option.starts_with("flags=")) return refuse("Unknown lua shebang option", option);
    for (take_until(option, "="); !option.empty();) {
      const BytesView flag = take_until(option, ",");
      out.only_reads = out.only_reads || flag == "no-writes";
      if (std::ranges::count(script_flags, flag) != 0) continue;
      return refuse("Unexpected flag in script shebang", flag);
    }
  }
  return out;
}

/// Compiles a script or library, and pushes it onto the Lua stack as a function. On failure,
/// returns the error message.
std::optional<Bytes> compile(lua_State* state, BytesView text, Interpreter& interpreter,
                             bool is_library = false) {
  if (interpreter.push_compiled(state, text, is_library)) {
    Sandbox::of(state).spend(steps_a_start + text.size() / Sandbox::bytes_a_step);
    return std::nullopt;
  }
  const Bytes failed =
      is_library ? "ERR Error compiling function: " : "ERR Error compiling script (new function): ";
  if (text.size() > limits::redis_script_bytes) {
    return failed + "it has more than " + std::to_string(limits::redis_script_bytes) + " bytes";
  }
  const auto shebang = is_library ? Shebang{text.substr(0, text.find('\n'))} : shebang_of(text);
  if (!shebang) return shebang.error();
  const BytesView source = text.substr(shebang->line.size());
  if (source.starts_with(LUA_SIGNATURE[0])) return failed + "bytecode is not allowed";
  Sandbox::of(state).spend(steps_a_start + 2 * source.size());
  // Stop the garbage collector while compiling. Otherwise it could free the script's name, which
  // the parser of Lua 5.1 still uses but does not protect.
  lua_gc(state, LUA_GCSTOP, 0);
  const int status = luaL_loadbuffer(state, source.data(), source.size(),
                                     is_library ? library_chunk : script_chunk);
  lua_gc(state, LUA_GCRESTART, 0);
  if (status != 0) return failed + Bytes(text_at(state, -1).substr(0, error_bytes));
  interpreter.keep(state, text, is_library);
  return std::nullopt;
}

Bytes describe_failure(lua_State* state, const Running& running) {
  const bool has_code = lua_istable(state, -1) && push_field(state, "err") == LUA_TSTRING;
  const BytesView text = lua_isstring(state, -1) != 0 ? text_at(state, -1) : "unknown error";
  const Script& script = running.script;
  const Bytes place = script.function.empty() ? sha1_hex(script.text) + ", on " + script_chunk
                                              : Bytes(script.function) + ", on " + library_chunk;
  return (has_code ? "" : "ERR ") + Bytes(text.substr(0, error_bytes)) + " script: " + place + ":" +
         std::to_string(running.failed_line) + ".";
}

/// Runs the code of a library. Pushes the table `redis`, and then the table of the callbacks.
std::optional<Bytes> load_library(lua_State* state, BytesView code, Registration& registration,
                                  Interpreter& interpreter) {
  push_redis_table(state);
  offer_registration(state, registration);
  if (auto error = compile(state, code, interpreter, true)) return error;
  const bool is_loaded = lua_pcall(state, 0, 0, 0) == 0;
  registration.is_open = false;
  if (is_loaded) return std::nullopt;
  return "ERR Error registering functions: ERR " + Bytes(text_at(state, -1).substr(0, error_bytes));
}

// The next two functions push what to call, and its arguments. On failure they return the error.

std::optional<Bytes> push_script(lua_State* state, Running& running, Interpreter& interpreter) {
  push_redis_table(state);
  add_commands(state, lua_gettop(state), running);
  push_words(state, running.script.keys);
  set_own_global(state, "KEYS");
  push_words(state, running.script.arguments);
  set_own_global(state, "ARGV");
  return compile(state, running.script.text, interpreter);
}

std::optional<Bytes> push_callback(lua_State* state, Running& running, Interpreter& interpreter) {
  Script& script = running.script;
  if (auto error = load_library(state, script.text, running.registration, interpreter))
    return error;
  const Bytes name = lower_case(script.function);
  const auto& functions = running.registration.functions;
  const auto found = std::ranges::find_if(
      functions, [&name](const Library::Function& each) { return is_word(each.name, name); });
  if (found == functions.end()) return Bytes(no_function);
  if (script.only_reads && !found->only_reads()) return Bytes(writes_in_ro);
  script.only_reads = found->only_reads();
  add_commands(state, lua_gettop(state) - 1, running);
  push_field(state, name.c_str());
  push_words(state, script.keys);
  push_words(state, script.arguments);
  return std::nullopt;
}

}  // namespace

void run_script(Invocation& call, const Script& script) {
  Effects& effects = *call.effects;
  Running running{.call = call, .script = script};
  const bool is_function = !script.function.empty();
  const auto shebang = is_function ? Shebang{} : shebang_of(script.text);
  if (shebang && !shebang->line.empty()) {
    if (script.only_reads && !shebang->only_reads) return call.reply.error(writes_in_ro);
    running.script.only_reads = shebang->only_reads;
  }
  Reply reply(call.reply.version());
  Interpreter own;
  Interpreter& interpreter = effects.interpreter != nullptr ? *effects.interpreter : own;
  Sandbox& box = interpreter.begin(effects.script_steps, effects.cpu_clock, call.random.fork());
  const bool has_ended = box.protect([&](lua_State* state) {
    push_function(state, running, note_line);
    const auto error = (is_function ? push_callback : push_script)(state, running, interpreter);
    if (error) return reply.error(*error);
    if (lua_pcall(state, is_function ? 2 : 0, 1, 1) != 0) {
      return reply.error(describe_failure(state, running));
    }
    write_value(state, running.spoken, reply);
  });
  effects.script_steps = limits::redis_script_steps - box.steps_left();
  effects.abort_reason = box.exceeded();
  interpreter.end();
  if (!has_ended && effects.abort_reason.empty()) {
    effects.abort_reason = "the answer of the script cannot be written; nothing was changed";
  }
  if (effects.abort_reason.empty()) call.reply.append(reply.bytes());
}

std::expected<Library, Bytes> inspect_library(BytesView code, Effects& effects) {
  const auto name = library_name_in(code);
  if (!name) return std::unexpected(name.error());
  Registration registration;
  std::optional<Bytes> error;
  Interpreter interpreter;
  Sandbox& box = interpreter.begin(effects.script_steps, effects.cpu_clock, Random(0));
  const bool has_ended = box.protect(
      [&](lua_State* state) { error = load_library(state, code, registration, interpreter); });
  effects.script_steps = limits::redis_script_steps - box.steps_left();
  if (!has_ended || !box.exceeded().empty()) {
    return std::unexpected("ERR Error registering functions: " + Bytes(box.exceeded()));
  }
  if (error) return std::unexpected(*error);
  if (registration.functions.empty()) return std::unexpected("ERR No functions registered");
  return Library{
      .name = Bytes(*name), .code = Bytes(code), .functions = std::move(registration.functions)};
}

std::optional<Bytes> compile_error(BytesView text) {
  std::optional<Bytes> error;
  Interpreter interpreter;
  Sandbox& box = interpreter.begin(0, nullptr, Random(0));
  if (box.protect([&](lua_State* state) { error = compile(state, text, interpreter); }))
    return error;
  return "ERR the script needs too much memory";
}

Bytes sha1_hex(BytesView text) {
  // OpenSSL deprecates these functions in favour of EVP. But EVP is slower for short texts, and it
  // fails if OpenSSL's configuration forbids SHA-1, by which the Redis protocol names scripts.
  SHA_CTX context;
  SHA1_Init(&context);
  SHA1_Update(&context, text.data(), text.size());
  std::array<unsigned char, SHA_DIGEST_LENGTH> digest{};
  SHA1_Final(digest.data(), &context);
  return hex_of({reinterpret_cast<const char*>(digest.data()), digest.size()});
}

}  // namespace coterie::redis::lua

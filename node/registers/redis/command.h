#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/random.h"
#include "node/registers/redis/keyspace.h"
#include "node/registers/redis/reply.h"

namespace coterie::redis {

/// The name of a command and its arguments, as the client sent them.
using Words = std::span<const BytesView>;

/// The side effects of one request's commands, besides changed data and answers.
struct Effects {
  Bytes published;                 ///< see Answer::published
  std::uint64_t script_steps = 0;  ///< the work that scripts have done so far
  /// If a command sets this, the whole request fails with this text and changes nothing.
  std::string_view abort_reason;
};

// Errors that many commands give.
inline constexpr BytesView wrong_type =
    "WRONGTYPE Operation against a key holding the wrong kind of value";
inline constexpr BytesView not_an_integer = "ERR value is not an integer or out of range";
inline constexpr BytesView not_a_number = "ERR value is not a valid float";
inline constexpr BytesView syntax_error = "ERR syntax error";
inline constexpr BytesView no_such_key = "ERR no such key";
inline constexpr BytesView not_positive = "ERR value is out of range, must be positive";
inline constexpr BytesView string_too_long =
    "ERR string exceeds maximum allowed size (proto-max-bulk-len)";

/// What the function of a command works with. Only the first error becomes the answer, so a
/// function can read all its arguments and look at `has_failed` once, before it changes anything.
struct Invocation {
  Keyspace& data;
  Words words;
  Reply& reply;
  Random& random;
  /// Set by a blocking command, such as BLPOP, that finds no data. The command answers as if it had
  /// timed out, and the caller may execute it again.
  bool must_wait = false;
  bool is_whole_database = false;         ///< see Request::is_whole_database
  Effects* effects = nullptr;             ///< shared by the commands of a request
  std::optional<BytesView> permits = {};  ///< see Request::permits
  bool has_failed = false;

  /// Answers with this error, unless the command has failed before.
  void fail(BytesView error);
  /// Fails with "ERR <problem> '<name>' command".
  void fail_by_name(BytesView problem);

  /// Returns true if there is a word with this index, and it is this option.
  [[nodiscard]] bool is(std::size_t index, std::string_view lower_case) const;
  /// Like is(), but a value must follow the option.
  [[nodiscard]] bool has_value(std::size_t index, std::string_view lower_case) const;
  // These parse the word with this index. If it is invalid, they fail the command and return 0.
  std::int64_t integer(std::size_t index, BytesView error = not_an_integer);
  std::size_t at_least(std::size_t index, std::int64_t least, BytesView error);
  double number(std::size_t index, BytesView error = not_a_number);

  /// Opens a collection, and fails if the key holds something else. Returns nullopt if the command
  /// has failed, now or before.
  [[nodiscard]] std::optional<Elements> open(BytesView key, Type type);
  /// Returns nullopt if the key holds no string. Also fails if it holds something else.
  [[nodiscard]] std::optional<Value> string(BytesView key);
};

/// Says which words of a command are keys.
struct Keys {
  int first = 0;  ///< the index of the first key; 0 if the command has no keys
  int last = 0;   ///< the index of the last key; -1 is the last word, -2 the one before it
  int step = 1;   ///< the keys are this many words apart
  /// If this is not 0, the word with this index is the number of keys, and the keys follow it.
  /// `first` is then the index of a further key before that word, or 0.
  int counted_at = 0;
};

/// Says how a command on keys with different partition keys is executed. Each partition key then
/// gets a command of its own.
enum class Split : std::uint8_t {
  never,   ///< the command is refused
  sum,     ///< the answer is the sum of the parts' answers
  values,  ///< the answer is an array with one value for each key
  ok,      ///< the answer is OK if all parts have succeeded
};

/// What a command does. These are the names that Redis uses (COMMAND INFO).
enum Flags : std::uint32_t {
  readonly = 1,      ///< changes no data
  write = 2,         ///< may change data
  fast = 4,          ///< takes constant or logarithmic time
  blocking = 8,      ///< may wait for data
  noscript = 16,     ///< not allowed in scripts
  admin = 32,        ///< for operators
  pubsub = 64,       ///< about channels
  movablekeys = 128  ///< `Keys::first`, `last` and `step` do not find all keys
};

struct Command {
  std::string_view name;  ///< in lower case
  /// The number of words, including the name. A negative value -n means at least n words.
  int arity = 0;
  std::uint32_t flags = 0;
  Keys keys;
  Split split = Split::never;
  /// Null if the command does not work on data. The connection then executes it.
  void (*run)(Invocation& call) = nullptr;
  std::string_view help;  ///< one line
};

inline constexpr Keys one_key{.first = 1, .last = 1};
inline constexpr Keys two_keys{.first = 1, .last = 2};
inline constexpr Keys only_keys{.first = 1, .last = -1};

/// Makes the entry in the command table for a command on data.
constexpr Command data_row(std::string_view name, int arity, std::uint32_t flags,
                           void (*function)(Invocation&), std::string_view help,
                           Keys keys = one_key, Split split = Split::never) {
  return {.name = name,
          .arity = arity,
          .flags = keys.counted_at == 0 ? flags : flags | movablekeys,
          .keys = keys,
          .split = split,
          .run = function,
          .help = help};
}

/// The commands of one group, as `COMMAND DOCS` and docs/redis.md show them.
struct Group {
  std::string_view name;
  std::span<const Command> commands;
};

// Each function returns one group of commands, and is defined in the file that implements them.
[[nodiscard]] Group key_commands();
[[nodiscard]] Group string_commands();
[[nodiscard]] Group bit_commands();
[[nodiscard]] Group hash_commands();
[[nodiscard]] Group list_commands();
[[nodiscard]] Group set_commands();
[[nodiscard]] Group sorted_set_commands();
[[nodiscard]] Group script_commands();
[[nodiscard]] Group transaction_commands();
[[nodiscard]] Group connection_commands();
[[nodiscard]] Group pubsub_commands();
[[nodiscard]] Group server_commands();

[[nodiscard]] std::span<const Group> all_groups();

/// Returns null if there is no such command. `name` may be in any case.
[[nodiscard]] const Command* find_command(BytesView name);

/// Returns the error that Redis gives for an unknown command or a wrong number of words, or nullopt
/// if the command can be executed.
[[nodiscard]] std::optional<Bytes> refusal(Words words);

/// Returns the keys among the words. The command must exist, and have the right number of words.
/// Returns nullopt if the number of keys in the command is wrong.
[[nodiscard]] std::optional<std::vector<BytesView>> keys_of(const Command& command, Words words);

/// Compares without regard to case, for options such as "EX".
[[nodiscard]] bool is_word(BytesView word, std::string_view lower_case);

}  // namespace coterie::redis

#pragma once

#include <cstdint>
#include <forward_list>
#include <optional>
#include <set>
#include <span>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/instant.h"
#include "base/random.h"
#include "base/small_vector.h"
#include "node/ports/redis/formats/keyspace.h"
#include "node/ports/redis/formats/notices.h"
#include "node/ports/redis/formats/reply.h"

namespace coterie::redis {

/// The name of a command and its arguments, as the client sent them.
using Words = std::span<const BytesView>;

/// Returns the processor time that the calling thread has used.
using CpuClock = Duration (*)();

namespace lua {
class Interpreter;
}
class UseLog;
struct Command;

/// The side effects of one request's commands, besides changed data and answers.
struct Effects {
  Bytes published;                          ///< the messages and events to publish (notices.h)
  bool wants_events = false;                ///< see Request::wants_events
  std::size_t event_bytes = 0;              ///< how much of `published` the events take
  std::uint64_t script_steps = 0;           ///< the execution steps that scripts have used so far
  CpuClock cpu_clock = nullptr;             ///< limits scripts; if it is null, only their steps do
  lua::Interpreter* interpreter = nullptr;  ///< if it is null, each script gets a new one
  UseLog* uses = nullptr;                   ///< null unless the connection tracks its keys
  Bytes next_try;                           ///< see Answer::next_try
  /// If a command sets this, the whole request fails with this error message and changes nothing.
  std::string_view abort_reason;
  /// The lists of keys that the request has brought, as commands that begin with `listing_word`.
  std::span<const std::vector<BytesView>> listings;
  std::optional<Bytes> lacked_listing;  ///< the pattern of a list that a script has missed
  /// If there are listings, the keys that the request may have created or deleted so far.
  std::set<Bytes, std::less<>> written_keys;
  std::size_t written_key_bytes = 0;
};

// Error messages shared by many commands.
inline constexpr BytesView wrong_type =
    "WRONGTYPE Operation against a key holding the wrong kind of value";
inline constexpr BytesView not_an_integer = "ERR value is not an integer or out of range";
inline constexpr BytesView field_not_an_integer = "ERR hash value is not an integer";
inline constexpr BytesView would_overflow = "ERR increment or decrement would overflow";
inline constexpr BytesView not_a_number = "ERR value is not a valid float";
inline constexpr BytesView syntax_error = "ERR syntax error";
inline constexpr BytesView no_such_key = "ERR no such key";
inline constexpr BytesView not_positive = "ERR value is out of range, must be positive";
inline constexpr BytesView between_databases =
    "ERR a key cannot go to another database in one step, because each database is a bucket of its "
    "own; use DUMP and RESTORE";
inline constexpr BytesView string_too_long =
    "ERR string exceeds maximum allowed size (proto-max-bulk-len)";

/// The state passed to a command's handler. Only the first error is sent to the client, so a
/// handler can parse all its arguments and check `has_failed` once, before it changes anything.
struct Invocation {
  Keyspace& data;
  Words words;
  Reply& reply;
  Random& random;
  /// Set by a blocking command, such as BLPOP, that finds no data. The command answers as if it had
  /// timed out, and the caller may execute it again.
  bool must_wait = false;
  bool has_waited = false;  ///< see Request::has_waited
  bool is_in_script = false;
  /// True if commands may treat this register as the whole Redis database. If false, commands that
  /// need all keys, such as DBSIZE, are refused.
  bool is_whole_database = false;
  /// Collects side effects, such as published messages. All commands of a request share this
  /// object.
  Effects* effects = nullptr;
  /// Restricts the commands that scripts may call (see Request::permits).
  std::optional<BytesView> permits = {};
  bool has_failed = false;
  // The copies that read() has made, and their total size.
  std::forward_list<Bytes> assembled = {};
  std::size_t assembled_bytes = 0;

  /// Replies with this error, unless the command has already failed.
  void fail(BytesView error);
  /// Fails with "ERR <problem> '<name>' command".
  void fail_by_name(BytesView problem);

  /// Returns true if the word at `index` exists and equals the option `lower_case`, ignoring case.
  [[nodiscard]] bool is(std::size_t index, std::string_view lower_case) const;
  /// Returns true if the word at `index` is the option `lower_case` and another word follows it.
  [[nodiscard]] bool has_value(std::size_t index, std::string_view lower_case) const;
  // These methods parse the word at `index`. If it is invalid, they fail the command and return 0.
  std::int64_t integer(std::size_t index, BytesView error = not_an_integer);
  std::size_t at_least(std::size_t index, std::int64_t least, BytesView error);
  double number(std::size_t index, BytesView error = not_a_number);

  /// Opens the collection at `key`. Fails the command if the key holds another type. Returns
  /// nullopt if the command has failed, here or earlier.
  [[nodiscard]] std::optional<Elements> open(BytesView key, Type type);
  /// Returns the string stored at `key`, or nullopt if there is none. Fails the command if the key
  /// holds another type.
  [[nodiscard]] std::optional<Value> string(BytesView key);
  /// Returns a string, or a range of it, in one piece that lives as long as this object. Fails the
  /// command if it has to put too many bytes together.
  [[nodiscard]] BytesView read(const StoredString& text, std::size_t first = 0,
                               std::size_t count = SIZE_MAX);

  /// Records an event for keyspace notifications. Call this after the key has changed.
  void notify(EventClass event_class, BytesView event, BytesView key);
  /// Like notify(), for a removal of elements. Adds the event "del" if none is left.
  void notify_removal(EventClass event_class, BytesView event, BytesView key);
  /// Like notify(), for a result that has replaced `key`. An empty result gives the event "del" if
  /// the key `existed` before, and otherwise no event.
  void notify_result(EventClass event_class, BytesView event, BytesView key, bool existed);
  /// Call this after `command` has run. Notes its keys if it only reads, and the connection tracks.
  void note_reads(const Command& command) const;
  /// Call this after `command` has run. Notes its keys in Effects::written_keys.
  void note_writes(const Command& command) const;
};

/// Describes which arguments of a Redis command are keys.
struct Keys {
  int first = 0;  ///< the index of the first key; 0 if the command has no keys
  int last = 0;   ///< the index of the last key; -1 is the last word, -2 the one before it
  int step = 1;   ///< the distance from one key argument to the next
  /// The index of the `numkeys` argument, which says how many keys follow it; 0 if there is none.
  /// For example, `ZUNIONSTORE destination numkeys key...` has counted_at = 2, and first = 1 for
  /// the destination.
  int counted_at = 0;
  /// If set, it replaces the fields above in keys_of(). They then say only what COMMAND INFO shows.
  std::optional<std::vector<BytesView>> (*find)(Words words) = nullptr;

  /// Returns true if the command can have keys. A particular call may still have none.
  [[nodiscard]] constexpr bool are_possible() const {
    return first != 0 || counted_at != 0 || find != nullptr;
  }
};

/// How the replies are combined when a command's keys have different partition keys. Such a command
/// is split into one command per partition key.
enum class Split : std::uint8_t {
  never,   ///< all keys must share one partition key, or the command is refused
  sum,     ///< the replies are added up
  values,  ///< the replies are merged into an array with one value per key
  ok,      ///< the reply is OK if all the split commands succeed
};

/// The properties of a command. COMMAND INFO shows those up to `movablekeys`, under these names.
enum Flags : std::uint32_t {
  readonly = 1,       ///< changes no data
  write = 2,          ///< may change data
  fast = 4,           ///< takes constant or logarithmic time
  blocking = 8,       ///< may wait for data
  noscript = 16,      ///< not allowed in scripts
  admin = 32,         ///< is an administrative command
  pubsub = 64,        ///< is a publish/subscribe command
  movablekeys = 128,  ///< has keys whose positions depend on other arguments, as in EVAL or SORT

  scripted = 1U << 8,           ///< runs a script or a function
  manages_scripts = 1U << 9,    ///< needs the same rights as a script without keys
  finds_keys = 1U << 10,        ///< may use keys that its arguments do not name
  names_database = 1U << 11,    ///< has the option DB after two keys
  awaits_database = 1U << 12,   ///< waits while the database loads, although it uses no data
  while_subscribed = 1U << 13,  ///< a subscriber may send it in RESP2, too
  no_multi = 1U << 14,          ///< not allowed in transactions
  secret_arguments = 1U << 15,  ///< any argument may be a password
  secret_options = 1U << 16,    ///< any argument but the first may be a password
};

/// Marks the commands for which a Session takes steps of its own.
enum class Control : std::uint8_t {
  none,
  quit,
  reset,
  acl,
  monitor,
  multi,
  exec,
  discard,
  watch,
  unwatch
};

/// The role that a call needs, besides the usual permits for its keys or channels.
enum class Right : std::uint8_t { usual, monitor, write_everywhere, cluster_admin };

struct Command {
  std::string_view name;  ///< the command's name, in lower case
  /// The number of arguments, counting the command name. A negative value -n means at least n.
  int arity = 0;
  std::uint32_t flags = 0;
  Keys keys;
  Split split = Split::never;
  /// The command's handler. Null for commands that access no data, which the client's connection
  /// handles itself.
  void (*run)(Invocation& call) = nullptr;
  std::string_view help;  ///< a one-line description of the command
  Control control = Control::none;
  Right (*right)(Words words) = nullptr;  ///< null means Right::usual

  [[nodiscard]] constexpr bool has_any(std::uint32_t wanted) const { return (flags & wanted) != 0; }
};

inline constexpr Keys no_keys{};
inline constexpr Keys one_key{.first = 1, .last = 1};
inline constexpr Keys two_keys{.first = 1, .last = 2};
inline constexpr Keys only_keys{.first = 1, .last = -1};

/// Builds the command table entry for a command that reads or writes data.
constexpr Command data_row(std::string_view name, int arity, std::uint32_t flags,
                           void (*function)(Invocation&), std::string_view help,
                           Keys keys = one_key, Split split = Split::never) {
  return {.name = name,
          .arity = arity,
          .flags = keys.counted_at == 0 && keys.find == nullptr ? flags : flags | movablekeys,
          .keys = keys,
          .split = split,
          .run = function,
          .help = help};
}

/// Builds the entry for a command that the client's node serves, and that no script may call.
constexpr Command local_row(std::string_view name, int arity, std::uint32_t flags,
                            std::string_view help, Control control = Control::none,
                            Right (*right)(Words) = nullptr) {
  return {name, arity, flags | noscript, no_keys, Split::never, nullptr, help, control, right};
}

/// A group of related commands, such as those for lists. `COMMAND DOCS` and docs/reference/redis.md
/// show these groups.
struct Group {
  std::string_view name;
  std::span<const Command> commands;
};

// Each function returns one group of commands, and is defined in the file that implements them.
[[nodiscard]] Group key_commands();
[[nodiscard]] Group string_commands();
[[nodiscard]] Group bit_commands();
[[nodiscard]] Group hash_commands();
[[nodiscard]] Group field_expiry_commands();
[[nodiscard]] Group list_commands();
[[nodiscard]] Group set_commands();
[[nodiscard]] Group sorted_set_commands();
[[nodiscard]] Group stream_commands();
[[nodiscard]] Group counter_commands();
[[nodiscard]] Group geo_commands();
[[nodiscard]] Group dump_commands();
[[nodiscard]] Group script_commands();
[[nodiscard]] Group transaction_commands();
[[nodiscard]] Group connection_commands();
[[nodiscard]] Group pubsub_commands();
[[nodiscard]] Group server_commands();

[[nodiscard]] std::span<const Group> all_groups();

/// Looks up a command by name, ignoring case. Returns null if there is no such command.
[[nodiscard]] const Command* find_command(BytesView name);

/// Looks up the command that `words` names. Returns null if the command is unknown or has the wrong
/// number of arguments.
[[nodiscard]] const Command* accepted_command(Words words);

/// Returns Redis' error message for an unknown command or a wrong number of arguments, or nullopt
/// if the command can be executed.
[[nodiscard]] std::optional<Bytes> refusal(Words words);

using KeyList = SmallVector<BytesView, 2>;

/// Returns the arguments in `words` that are keys. The caller must already have checked the
/// command's name and arity. Returns nullopt if the argument that gives the number of keys is
/// invalid.
[[nodiscard]] std::optional<KeyList> keys_of(const Command& command, Words words);

/// Returns true if `word` equals `lower_case`, ignoring case. Used to match options such as "EX".
[[nodiscard]] bool is_word(BytesView word, std::string_view lower_case);

/// Returns true if this FUNCTION command may change the libraries.
[[nodiscard]] bool changes_functions(Words words);

}  // namespace coterie::redis

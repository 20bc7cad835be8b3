#include "node/ports/redis/commands/command.h"

#include <algorithm>
#include <array>

#include "base/check.h"
#include "base/limits/redis_limits.h"
#include "base/text/text.h"
#include "node/ports/redis/commands/hash.h"
#include "node/ports/redis/formats/key_uses.h"
#include "node/ports/redis/formats/numbers.h"

namespace coterie::redis {
namespace {

// Redis quotes at most this many bytes of an unknown command in its error message.
constexpr std::size_t shown_bytes = 128;

/// All commands by name, in a hash table with linear probing.
class CommandsByName {
 public:
  CommandsByName() {
    std::size_t count = 0;
    for (const Group& group : all_groups()) {
      count += group.commands.size();
      check(2 * count <= slots_.size(), "the table of commands is at most half full");
      for (const Command& command : group.commands) slots_[slot_for(command.name)] = &command;
    }
  }

  [[nodiscard]] const Command* find(BytesView name) const {
    return name.size() > longest_name ? nullptr : slots_[slot_for(name)];
  }

 private:
  static constexpr std::size_t longest_name = 32;

  /// Returns the slot that holds the command, or else the free slot where it belongs.
  [[nodiscard]] std::size_t slot_for(BytesView name) const {
    std::size_t hash = 0;
    for (const char each : name) hash = 31 * hash + static_cast<unsigned char>(lower_letter(each));
    std::size_t slot = hash % slots_.size();
    while (slots_[slot] != nullptr && !is_word(name, slots_[slot]->name)) {
      slot = (slot + 1) % slots_.size();
    }
    return slot;
  }

  std::array<const Command*, 1024> slots_{};
};

}  // namespace

void Invocation::fail(BytesView error) {
  if (!has_failed) reply.error(error);
  has_failed = true;
}

void Invocation::fail_by_name(BytesView problem) {
  fail("ERR " + Bytes(problem) + " '" + lower_case(words[0]) + "' command");
}

bool Invocation::is(std::size_t index, std::string_view lower_case) const {
  return index < words.size() && is_word(words[index], lower_case);
}

bool Invocation::has_value(std::size_t index, std::string_view lower_case) const {
  return index + 1 < words.size() && is_word(words[index], lower_case);
}

std::int64_t Invocation::integer(std::size_t index, BytesView error) {
  const auto value = read_integer(words[index]);
  if (!value) fail(error);
  return value.value_or(0);
}

std::size_t Invocation::at_least(std::size_t index, std::int64_t least, BytesView error) {
  const std::int64_t value = integer(index, error);
  if (value >= least) return static_cast<std::size_t>(value);
  fail(error);
  return 0;
}

double Invocation::number(std::size_t index, BytesView error) {
  const auto value = read_number(words[index]);
  if (!value) fail(error);
  return value.value_or(0);
}

std::optional<Elements> Invocation::open(BytesView key, Type type) {
  if (has_failed) return std::nullopt;
  const auto present = data.find(key);
  if (!present || present->type == type) return data.open(key, type);
  fail(wrong_type);
  return std::nullopt;
}

std::optional<Value> Invocation::string(BytesView key) {
  auto present = data.find(key);
  if (!present || present->type == Type::string) return present;
  fail(wrong_type);
  return std::nullopt;
}

BytesView Invocation::read(const StoredString& text, std::size_t first, std::size_t count) {
  first = std::min(first, text.size());
  if (const auto whole = text.in_head()) return whole->substr(first, count);
  assembled_bytes += std::min(count, text.size() - first);
  if (assembled_bytes > limits::redis_assembled_bytes) {
    fail("ERR one command may read at most " + std::to_string(limits::redis_assembled_bytes >> 20) +
         " MiB of strings; read them in parts with GETRANGE");
  }
  return has_failed ? BytesView() : assembled.emplace_front(text.read(first, count));
}

void Invocation::notify(EventClass event_class, BytesView event, BytesView key) {
  if (!effects->wants_events || effects->event_bytes + key.size() > limits::redis_event_bytes) {
    return;
  }
  const bool has_key = event_class != EventClass::flush;
  const auto present = has_key ? data.find(key) : std::nullopt;
  const FieldTimes fields = has_key ? field_times(data, key, present) : FieldTimes{};
  // A hash that ends with its last field gets the event "del", and not "expired".
  const std::uint64_t expires_ms = present && !fields.ends_key ? present->expires_ms : 0;
  const std::size_t before = effects->published.size();
  append_notice(effects->published, {.kind = Notice::Kind::event,
                                     .subject = key,
                                     .text = event,
                                     .event_class = event_class,
                                     .at_ms = data.now_ms(),
                                     .expires_ms = expires_ms,
                                     .fields = fields});
  effects->event_bytes += effects->published.size() - before;
}

void Invocation::notify_removal(EventClass event_class, BytesView event, BytesView key) {
  notify(event_class, event, key);
  if (effects->wants_events && !data.find(key)) notify(EventClass::generic, "del", key);
}

void Invocation::notify_result(EventClass event_class, BytesView event, BytesView key,
                               bool existed) {
  if (!effects->wants_events) return;
  if (data.find(key)) return notify(event_class, event, key);
  if (existed) notify(EventClass::generic, "del", key);
}

void Invocation::note_reads(const Command& command) const {
  if (effects->uses == nullptr || !command.has_any(readonly)) return;
  if (command.has_any(scripted) || command.control == Control::watch) return;
  for (const BytesView key : keys_of(command, words).value_or(KeyList())) {
    effects->uses->note_read(data, key);
  }
}

void Invocation::note_writes(const Command& command) const {
  if (effects->listings.empty() || !command.has_any(write) || command.has_any(scripted)) return;
  for (const BytesView key : keys_of(command, words).value_or(KeyList())) {
    if (effects->written_keys.emplace(key).second) effects->written_key_bytes += key.size();
  }
  if (effects->written_key_bytes > limits::redis_listed_bytes) {
    effects->abort_reason = "a script that lists keys writes too many; nothing was changed";
  }
}

std::span<const Group> all_groups() {
  static const std::array groups = {
      key_commands(),          string_commands(),      bit_commands(),        hash_commands(),
      field_expiry_commands(), list_commands(),        set_commands(),        sorted_set_commands(),
      stream_commands(),       counter_commands(),     geo_commands(),        dump_commands(),
      script_commands(),       transaction_commands(), connection_commands(), pubsub_commands(),
      server_commands(),
  };
  return groups;
}

const Command* find_command(BytesView name) {
  static const CommandsByName commands;
  return commands.find(name);
}

const Command* accepted_command(Words words) {
  const Command* command = find_command(words[0]);
  if (command == nullptr) return nullptr;
  const auto needed = static_cast<std::size_t>(std::abs(command->arity));
  const bool fits = command->arity < 0 ? words.size() >= needed : words.size() == needed;
  const bool lacks_value = command->keys.step == 2 && words.size() % 2 == 0;
  return fits && !lacks_value ? command : nullptr;
}

std::optional<Bytes> refusal(Words words) {
  if (accepted_command(words) != nullptr) return std::nullopt;
  const Command* command = find_command(words[0]);
  if (command == nullptr) {
    if (is_word(words[0], "replicaof") || is_word(words[0], "slaveof")) {
      return "ERR Coterie cannot be a replica of Redis. To copy the data of a Redis server, run: "
             "coterie import redis://HOST:PORT";
    }
    if (is_word(words[0], "sync") || is_word(words[0], "psync") || is_word(words[0], "replconf")) {
      return "ERR Coterie sends no snapshots to replicas or to redis-cli --rdb. To get an RDB "
             "file, run: coterie export --format rdb > dump.rdb";
    }
    if (is_word(words[0].substr(0, 3), "ft.")) {
      return "ERR unknown command '" + Bytes(words[0].substr(0, shown_bytes)) +
             "': Coterie has no full-text search. To find records by a field, see: cluster-admin "
             "index --help";
    }
    Bytes text = "ERR unknown command '" + Bytes(words[0].substr(0, shown_bytes)) +
                 "', with args beginning with: ";
    std::size_t shown = 0;
    for (std::size_t i = 1; i < words.size() && shown < shown_bytes; ++i) {
      const BytesView word = words[i].substr(0, shown_bytes - shown);
      text += '\'' + Bytes(word) + "' ";
      shown += word.size();
    }
    return text;
  }
  return "ERR wrong number of arguments for '" + Bytes(command->name) + "' command";
}

std::optional<KeyList> keys_of(const Command& command, Words words) {
  const Keys& keys = command.keys;
  if (keys.find != nullptr) {
    const auto found = keys.find(words);
    return found ? std::optional(KeyList(found->begin(), found->end())) : std::nullopt;
  }
  KeyList out;
  if (keys.counted_at != 0) {
    const auto at = static_cast<std::size_t>(keys.counted_at);
    if (keys.first != 0) out.push_back(words[static_cast<std::size_t>(keys.first)]);
    const auto count = at < words.size() ? read_integer(words[at]) : std::nullopt;
    if (!count || *count < 0 || static_cast<std::uint64_t>(*count) > words.size() - at - 1) {
      return std::nullopt;
    }
    const auto counted = words.subspan(at + 1, static_cast<std::size_t>(*count));
    out.append(counted.begin(), counted.end());
    return out;
  }
  if (keys.first == 0) return out;
  const auto size = static_cast<int>(words.size());
  const int last = keys.last < 0 ? size + keys.last : std::min(keys.last, size - 1);
  for (int i = keys.first; i <= last; i += keys.step) {
    out.push_back(words[static_cast<std::size_t>(i)]);
  }
  return out;
}

bool is_word(BytesView word, std::string_view lower_case) {
  return std::ranges::equal(word, lower_case, {}, [](char each) { return lower_letter(each); });
}

bool changes_functions(Words words) {
  return is_word(words[1], "load") || is_word(words[1], "delete") || is_word(words[1], "flush") ||
         is_word(words[1], "restore");
}

}  // namespace coterie::redis

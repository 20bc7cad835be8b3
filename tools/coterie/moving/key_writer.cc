#include "tools/coterie/moving/key_writer.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <limits>
#include <numeric>
#include <optional>
#include <utility>

#include "base/limits.h"
#include "base/limits/redis_limits.h"
#include "redis_formats/partition_key.h"
#include "tools/coterie/files/excerpt.h"
#include "tools/coterie/moving/limits.h"

namespace coterie::tool {
namespace {

using redis::Dumped;
using redis::DumpedStream;
using redis::Saved;
using redis::Type;

constexpr std::size_t key_complaints_most = 20;
/// An estimate of the bytes that the cluster stores for an element, apart from its text.
constexpr std::size_t element_overhead = 32;
/// Each element of a part may change pages of its own, and one command may change only so many.
constexpr std::size_t elements_a_part = 1000;
/// If the import is killed, a value that is half written expires after a day.
constexpr const char* unfinished_life_ms = "86400000";
/// The mark of a key that is written in place must outlive the half-written value.
constexpr const char* unfinished_mark_life_ms = "172800000";
/// A time to live begins when its command runs, which may be this long after it was sent.
constexpr std::uint64_t expiry_tolerance_ms = 16'000;
constexpr const char* unfinished_suffix = ":coterie-import";
/// Runs RESTORE if the key has the dump ARGV[3]. Otherwise it answers with null.
constexpr const char* restore_if_unchanged_script =
    "if redis.call('DUMP', KEYS[1]) ~= ARGV[3] then return false end "
    "return redis.call('RESTORE', KEYS[1], ARGV[1], ARGV[2], 'ABSTTL', 'REPLACE')";

std::size_t weight_of(std::span<const Bytes> items) {
  std::size_t sum = 0;
  for (const Bytes& item : items) sum += item.size() + element_overhead;
  return sum;
}

std::size_t weight_of(const Dumped& value) {
  // A member of a sorted set, an expiring field and a pending entry have two records each.
  const bool is_doubled = value.type == Type::sorted_set || !value.field_expiries_ms.empty();
  std::size_t sum = weight_of(value.items) * (is_doubled ? 2 : 1);
  for (const auto& entry : value.stream.entries) sum += weight_of(entry.fields);
  for (const auto& group : value.stream.groups) {
    for (const auto& each : group.consumers) {
      sum +=
          (2 * each.pending.size() + 1) * (group.name.size() + each.name.size() + element_overhead);
    }
  }
  return sum;
}

/// Returns the size of the largest text or stream entry.
std::size_t largest_part_of(const Dumped& value) {
  std::size_t most = 0;
  for (const Bytes& item : value.items) most = std::max(most, item.size());
  for (const auto& entry : value.stream.entries) {
    most = std::max(most, weight_of(entry.fields) - entry.fields.size() * (element_overhead - 1));
  }
  return most;
}

/// Returns the name under which a large value is put together. It has the key's tag, so that RENAME
/// need not copy the elements. It begins like the key, so that a role for a prefix covers both.
/// Returns nullopt if no other key can have this tag, as with the key "a}b".
std::optional<Bytes> unfinished_name_of(const Bytes& key) {
  const BytesView tag = redis::tag_of(key);
  Bytes name = tag.size() != key.size() ? key : key.substr(0, key.find('{')) + "{" + key + "}";
  name += unfinished_suffix;
  return redis::tag_of(name) == tag ? std::optional(name) : std::nullopt;
}

Words restore_command(const Saved& saved, bool replaces) {
  Words command = {"RESTORE", saved.key, std::to_string(saved.expires_ms),
                   redis::write_dump(saved.value), "ABSTTL"};
  if (replaces) command.emplace_back("REPLACE");
  return command;
}

/// Returns a write that takes effect only while the key has the value `before`. So it replaces no
/// other value if it arrives late.
Words guarded_command(const Saved& saved, const Answer& before) {
  if (before.kind != Answer::Kind::value) {
    return restore_command(saved, before.kind != Answer::Kind::null);
  }
  return {"EVAL",     restore_if_unchanged_script,      "1",
          saved.key,  std::to_string(saved.expires_ms), redis::write_dump(saved.value),
          before.text};
}

Words expiry_command(const Bytes& key, std::uint64_t expires_ms) {
  return expires_ms == 0 ? Words{"PERSIST", key}
                         : Words{"PEXPIREAT", key, std::to_string(expires_ms)};
}

/// Returns true if the key has expired, or all its fields have.
bool has_expired(const Saved& saved) {
  const auto has_passed = [now_ms = wall_ms()](std::uint64_t ms) {
    return ms != 0 && ms <= now_ms;
  };
  const std::vector<std::uint64_t>& fields = saved.value.field_expiries_ms;
  return has_passed(saved.expires_ms) ||
         (!fields.empty() && std::ranges::all_of(fields, has_passed));
}

/// Compares two values. Servers dump the members of hashes and sets in different orders.
bool have_same_elements(Dumped one, Dumped other) {
  const std::uint64_t now_ms = wall_ms();
  for (Dumped* value : {&one, &other}) {
    value->drop_expired_fields(now_ms);
    std::ranges::sort(value->field_expiries_ms);
    if (value->type != Type::list) std::ranges::sort(value->items);
    std::ranges::sort(value->scores);
    value->stream = {.entries = std::move(value->stream.entries)};
  }
  return one == other;
}

/// Returns true if a write of `saved` can have caused this answer of PTTL.
bool is_expiry_of(const Saved& saved, std::int64_t left_ms) {
  if (saved.expires_ms == 0 || left_ms < 0) return saved.expires_ms == 0 && left_ms < 0;
  const std::uint64_t expires_ms = wall_ms() + static_cast<std::uint64_t>(left_ms);
  return std::max(expires_ms, saved.expires_ms) - std::min(expires_ms, saved.expires_ms) <=
         expiry_tolerance_ms;
}

/// Writes a value with many commands. It keeps the first error, and then sends nothing more.
class PartWriter {
 public:
  PartWriter(Server& server, Bytes key) : server_(server), key_(std::move(key)) {}

  /// Replaces the key. Errors: `refused` if the cluster refuses this value, and those of Server.
  Result<void> write(const Dumped& value) {
    send({"DEL", key_});
    const std::size_t size = value.type == Type::stream   ? stream(value.stream)
                             : value.type == Type::string ? text(value.items[0])
                                                          : elements(value);
    flush();
    // A command of an earlier try may have arrived late, or another import may write this key.
    send({commands_for(value.type).second, key_});
    if (const auto found = flush(); outcome_ && found != static_cast<std::int64_t>(size)) {
      return fail(ErrorCode::refused, "it has " + std::to_string(size) +
                                          (value.type == Type::string ? " bytes" : " elements") +
                                          ", but " + std::to_string(found) + " were stored");
    }
    // The expiries come last, because a field that expired meanwhile would spoil that count.
    for (std::size_t i = 0; i < value.field_expiries_ms.size() && outcome_; ++i) {
      const redis::hashes::Field field = value.field(i);
      if (field.expires_ms == 0) continue;
      send(
          {"HPEXPIREAT", key_, std::to_string(field.expires_ms), "FIELDS", "1", Bytes(field.name)});
    }
    flush();
    return outcome_;
  }

 private:
  /// Returns the commands that add and count elements.
  static std::pair<const char*, const char*> commands_for(Type type) {
    if (type == Type::string) return {"SETRANGE", "STRLEN"};
    if (type == Type::list) return {"RPUSH", "LLEN"};
    if (type == Type::set) return {"SADD", "SCARD"};
    if (type == Type::hash) return {"HSET", "HLEN"};
    if (type == Type::sorted_set) return {"ZADD", "ZCARD"};
    return {"XADD", "XLEN"};
  }

  std::size_t text(BytesView whole) {
    if (whole.empty()) send({"SET", key_, "", "PX", unfinished_life_ms});
    for (std::size_t at = 0; at < whole.size() && outcome_; at += limits::redis_moved_part_bytes) {
      const BytesView part = whole.substr(at, limits::redis_moved_part_bytes);
      const bool is_last = at + part.size() == whole.size();
      if (!is_last && part.find_first_not_of('\0') == BytesView::npos) continue;
      commands_.push_back({"SETRANGE", key_, std::to_string(at), Bytes(part)});
      commands_.push_back({"PEXPIRE", key_, unfinished_life_ms});
      flush();
    }
    return whole.size();
  }

  std::size_t elements(const Dumped& value) {
    const std::size_t step = value.type == Type::hash ? 2 : 1;
    // Members are sent in the order in which they are stored, so that a part changes few pages.
    std::vector<std::pair<Bytes, std::size_t>> order;
    for (std::size_t i = 0; i < value.items.size(); i += step) {
      order.emplace_back(
          value.type == Type::list ? "" : redis::member_key(value.items[i]).substr(0, 8), i);
    }
    std::ranges::sort(order);
    for (std::size_t at = 0; at < order.size() && outcome_;) {
      Words command = {commands_for(value.type).first, key_};
      const std::size_t end = std::min(at + elements_a_part, order.size());
      for (std::size_t bytes = 0; at < end && bytes < limits::redis_moved_part_bytes; ++at) {
        const std::size_t index = order[at].second;
        if (value.type == Type::sorted_set) command.push_back(text_of(value.scores[index]));
        const auto element = std::span(value.items).subspan(index, step);
        command.insert(command.end(), element.begin(), element.end());
        bytes += weight_of(element);
      }
      send(std::move(command));
      send({"PEXPIRE", key_, unfinished_life_ms});
      flush();
    }
    return order.size();
  }

  std::size_t stream(const DumpedStream& whole) {
    // XCLAIM can make an entry pending only if it exists. The others come with the groups.
    const auto exists = [&whole](const DumpedStream::Pending& pending) {
      return std::ranges::binary_search(whole.entries, pending.id, {}, &DumpedStream::Entry::id);
    };
    Dumped groups{.type = Type::stream, .stream = {.groups = whole.groups}};
    for (auto& group : groups.stream.groups) {
      for (auto& consumer : group.consumers) std::erase_if(consumer.pending, exists);
    }
    if (weight_of(groups) > limits::register_change_bytes) {
      outcome_ = fail(ErrorCode::refused, "its groups have too many deleted entries pending");
    }
    send({"RESTORE", key_, unfinished_life_ms, redis::write_dump(groups)});
    for (const auto& [id, fields] : whole.entries) {
      Words command = {"XADD", key_, "NOMKSTREAM", to_text(id)};
      command.insert(command.end(), fields.begin(), fields.end());
      send(std::move(command));
    }
    send({"XSETID", key_, to_text(whole.last), "ENTRIESADDED", std::to_string(whole.added),
          "MAXDELETEDID", to_text(whole.last_deleted)});
    for (const auto& group : whole.groups) {
      for (const auto& consumer : group.consumers) {
        for (const auto& pending : consumer.pending) {
          if (!exists(pending)) continue;
          send({"XCLAIM", key_, group.name, consumer.name, "0", to_text(pending.id), "TIME",
                std::to_string(pending.delivered_ms), "RETRYCOUNT",
                std::to_string(pending.deliveries), "FORCE", "JUSTID"});
        }
      }
    }
    return whole.entries.size();
  }

  static Bytes text_of(double score) {
    std::array<char, 32> text{};
    return {text.data(), std::to_chars(text.data(), text.data() + text.size(), score).ptr};
  }

  void send(Words command) {
    bytes_ += weight_of(command);
    commands_.push_back(std::move(command));
    if (bytes_ >= limits::redis_moved_part_bytes || commands_.size() >= elements_a_part) flush();
  }

  /// Returns the number in the last answer.
  std::int64_t flush() {
    const std::vector<Words> commands = std::exchange(commands_, {});
    bytes_ = 0;
    if (outcome_ && server_.is_stopped()) outcome_ = fail(ErrorCode::closed, "interrupted");
    if (!outcome_ || commands.empty()) return 0;
    const auto answers = server_.ask_once(commands);
    if (!answers) {
      outcome_ = std::unexpected(answers.error());
      return 0;
    }
    const auto refusal = std::ranges::find_if(*answers, &Answer::is_error);
    if (refusal != answers->end()) outcome_ = fail(ErrorCode::refused, refusal->text);
    return answers->back().number;
  }

  Server& server_;
  Bytes key_;
  std::vector<Words> commands_;
  std::size_t bytes_ = 0;
  Result<void> outcome_;
};

}  // namespace

void KeyTally::complain(const Saved& about, const std::string& why) {
  ++(about.is_library ? failed_libraries : failed);
  if (complaints.size() == key_complaints_most) return;
  std::string what = "key " + excerpt(about.key) + " of database " + std::to_string(about.database);
  if (about.is_library) {
    what = about.key.empty() ? "the libraries of functions cannot be read"
                             : "library " + excerpt(about.key.substr(0, about.key.find('\n')));
  }
  complaints.push_back(what + ": " + (why.starts_with("ERR ") ? why.substr(4) : why));
}

void KeyTally::leave_in_doubt(const Saved& about) {
  complain(about,
           "the outcome of its write is unknown, and a repetition could undo the write of another "
           "client; import it again if you want that");
}

bool KeyTally::leaves_out(const Saved& saved) {
  const bool is_string = saved.value.type == Type::string;
  if (has_expired(saved)) {
    ++expired;
  } else if (!saved.problem.empty()) {
    complain(saved, saved.problem);
  } else if (is_string && largest_part_of(saved.value) > redis::longest_string_bytes) {
    complain(saved, "a string may have at most " +
                        std::to_string(redis::longest_string_bytes >> 20) + " MiB");
  } else if (saved.key.size() + (is_string ? 0 : largest_part_of(saved.value)) >
             limits::register_bytes) {
    complain(saved, "a key with one element may have at most " +
                        std::to_string(limits::register_bytes >> 20) + " MiB");
  } else {
    return false;
  }
  return true;
}

Result<void> KeyWriter::add(Saved saved) {
  if (tally_.leaves_out(saved)) return {};
  const std::size_t bytes = saved.key.size() + weight_of(saved.value);
  // Nodes of earlier releases take a string that fits into one record only as a whole.
  const std::size_t most =
      saved.value.type == Type::string ? limits::register_bytes : limits::redis_moved_part_bytes;
  if (bytes > most) return add_large(saved);
  waiting_.push_back(std::move(saved));
  waiting_bytes_ += bytes;
  if (waiting_.size() < options_.batch && waiting_bytes_ < limits::redis_moved_part_bytes)
    return {};
  return flush();
}

/// Returns how many bytes each key has in the cluster, without fetching the values. A size
/// above `exact_bytes` may be an estimate. A size that cannot be read counts as 4 GiB.
Result<std::vector<std::size_t>> KeyWriter::stored_sizes(std::span<const Saved> keys,
                                                         std::size_t exact_bytes) {
  std::vector<std::size_t> sizes(keys.size());
  std::vector<std::size_t> open(keys.size());
  std::iota(open.begin(), open.end(), std::size_t{0});
  // STRLEN refuses collections. A sample finds the large ones, and the others are measured whole.
  for (const BytesView samples : {"", "5", "0"}) {
    std::vector<Words> commands;
    for (const std::size_t i : open) {
      commands.push_back(samples.empty()
                             ? Words{"STRLEN", keys[i].key}
                             : Words{"MEMORY", "USAGE", keys[i].key, "SAMPLES", Bytes(samples)});
    }
    const auto answers = server_.ask_all(commands);
    if (!answers) return std::unexpected(answers.error());
    const std::vector<std::size_t> asked = std::exchange(open, {});
    for (std::size_t i = 0; i < asked.size(); ++i) {
      const Answer& answer = (*answers)[i];
      const std::size_t size = answer.is_error() ? std::numeric_limits<std::uint32_t>::max()
                                                 : static_cast<std::size_t>(answer.number);
      sizes[asked[i]] = size;
      if (samples.empty() ? answer.is_error() : size <= exact_bytes) {
        open.push_back(asked[i]);
      }
    }
    if (open.empty()) break;
  }
  return sizes;
}

/// Reads the value that the key has in the cluster. The answer is `missing` if it is too large.
Result<Answer> KeyWriter::read_stored(const Saved& saved) {
  const auto sizes = stored_sizes({&saved, 1}, limits::value_bytes_most);
  if (!sizes) return std::unexpected(sizes.error());
  if (sizes->front() > limits::value_bytes_most) return Answer();
  return server_.ask({"DUMP", saved.key});
}

Result<void> KeyWriter::flush() {
  if (waiting_.empty()) return {};
  std::vector<Saved> keys = std::exchange(waiting_, {});
  waiting_bytes_ = 0;
  if (options_.overwrites) return overwrite(std::move(keys));
  std::vector<Words> commands;
  commands.reserve(keys.size());
  for (const Saved& saved : keys) commands.push_back(restore_command(saved, false));
  revisions_.note(keys);
  const auto answers = server_.ask_at_most_once(commands);
  if (!answers) return std::unexpected(answers.error());
  return count_answers(keys, *answers,
                       std::vector(keys.size(), Answer{.kind = Answer::Kind::null}));
}

/// Writes the keys in groups whose old values fit into limits::import_old_value_bytes.
Result<void> KeyWriter::overwrite(std::vector<Saved> keys) {
  const auto sizes = stored_sizes(keys, limits::import_old_value_bytes);
  if (!sizes) return std::unexpected(sizes.error());
  std::vector<Saved> group;
  std::size_t group_bytes = 0;
  for (std::size_t i = 0; i < keys.size(); ++i) {
    const std::size_t size = (*sizes)[i];
    Result<void> outcome;
    if (size > limits::import_old_value_bytes && unfinished_name_of(keys[i].key)) {
      outcome = add_large(keys[i]);  // a rename is safe to repeat, so it needs no old value
    } else {
      if (group_bytes + size > limits::import_old_value_bytes) {
        outcome = replace(std::exchange(group, {}), std::exchange(group_bytes, 0));
      }
      group.push_back(std::move(keys[i]));
      group_bytes += size;
    }
    if (!outcome) return outcome;
  }
  return replace(group, group_bytes);
}

/// Replaces the keys. It first reads their old values, which become the conditions of the writes.
Result<void> KeyWriter::replace(std::span<const Saved> keys, std::size_t old_bytes) {
  if (keys.empty()) return {};
  const bool is_readable = old_bytes <= limits::value_bytes_most;
  std::vector<Words> commands;
  for (const Saved& saved : keys) commands.push_back({"DUMP", saved.key});
  revisions_.note(keys);
  const auto before =
      is_readable ? server_.ask_all(commands) : std::vector<Answer>(commands.size());
  if (!before) return std::unexpected(before.error());
  commands.clear();
  for (std::size_t i = 0; i < keys.size(); ++i) {
    commands.push_back(guarded_command(keys[i], (*before)[i]));
  }
  auto answers = server_.ask_at_most_once(commands);
  if (!answers) return std::unexpected(answers.error());
  // The key has changed since the read, or the script was refused. The import must still write it.
  std::vector<std::size_t> refused;
  commands.clear();
  for (std::size_t i = 0; i < keys.size(); ++i) {
    if (!(*answers)[i].is_error() && (*answers)[i].kind != Answer::Kind::null) continue;
    refused.push_back(i);
    commands.push_back(restore_command(keys[i], true));
  }
  const auto forced = server_.ask_at_most_once(commands);
  if (!forced) return std::unexpected(forced.error());
  for (std::size_t i = 0; i < refused.size(); ++i) (*answers)[refused[i]] = (*forced)[i];
  return count_answers(keys, *answers, *before);
}

/// Counts the keys, and repeats each command in doubt that has certainly not run.
Result<void> KeyWriter::count_answers(std::span<const Saved> keys, std::span<const Answer> answers,
                                      std::span<const Answer> before) {
  const bool has_doubt = std::ranges::count(answers, Answer::Kind::in_doubt, &Answer::kind) > 0;
  const auto unwritten = has_doubt ? revisions_.unwritten(keys) : std::vector<bool>();
  for (std::size_t i = 0; i < keys.size(); ++i) {
    if (answers[i].kind != Answer::Kind::in_doubt) {
      count_answer(keys[i], answers[i]);
    } else if (!tally_.leaves_out(keys[i])) {
      auto settled = unwritten[i] ? repeat(keys[i], before[i]) : settle_in_doubt(keys[i]);
      if (!settled) return settled;
    }
  }
  return {};
}

void KeyWriter::count_answer(const Saved& saved, const Answer& answer) {
  if (!answer.is_error()) {
    ++tally_.moved;
  } else if (answer.text.starts_with("BUSYKEY")) {
    ++tally_.existed;
  } else {
    tally_.complain(saved, answer.text);
  }
}

/// Writes a key again. A value that another client has written meanwhile stays.
Result<void> KeyWriter::repeat(const Saved& saved, const Answer& before) {
  auto again = server_.ask_at_most_once(std::array{guarded_command(saved, before)});
  if (again && again->front().is_error() && before.kind == Answer::Kind::value) {
    again = server_.ask_at_most_once(std::array{restore_command(saved, true)});  // no scripts
  }
  if (!again) return std::unexpected(again.error());
  const Answer& answer = again->front();
  const bool has_changed = answer.kind == Answer::Kind::null || answer.text.starts_with("BUSYKEY");
  if (answer.kind == Answer::Kind::in_doubt || has_changed) return settle_in_doubt(saved);
  count_answer(saved, answer);
  return {};
}

/// Counts a key whose command may have run, and must not be repeated.
Result<void> KeyWriter::settle_in_doubt(const Saved& saved) {
  const auto stored = read_stored(saved);
  if (!stored) return std::unexpected(stored.error());
  const auto life = server_.ask({"PTTL", saved.key});
  if (!life) return std::unexpected(life.error());
  bool is_moved = false;
  if (stored->kind == Answer::Kind::value) {
    auto value = redis::read_dump(stored->text, limits::redis_moved_bytes);
    is_moved = value && have_same_elements(*std::move(value), saved.value) &&
               (!options_.overwrites || is_expiry_of(saved, life->number));
  }
  if (is_moved) {
    ++tally_.moved;
  } else if (!options_.overwrites && stored->kind != Answer::Kind::null && !stored->is_error()) {
    ++tally_.existed;
  } else {
    tally_.leave_in_doubt(saved);
  }
  return {};
}

/// Writes a large value under its own name. Meanwhile a second key marks it as unfinished, so that
/// a repeated import does not take it for a key that existed.
Result<void> KeyWriter::add_in_place(const Saved& saved) {
  const Bytes mark = saved.key + unfinished_suffix;
  const auto found = server_.ask_all(std::array{Words{"EXISTS", saved.key}, Words{"EXISTS", mark}});
  if (!found) return std::unexpected(found.error());
  if (!options_.overwrites && (*found)[0].number != 0 && (*found)[1].number == 0) {
    ++tally_.existed;
    return {};
  }
  const auto demand = [this](const Words& command) -> Result<void> {
    const auto answer = server_.ask(command);
    if (!answer) return std::unexpected(answer.error());
    if (answer->is_error()) return fail(ErrorCode::refused, answer->text);
    return {};
  };
  auto outcome = demand({"SET", mark, "", "PX", unfinished_mark_life_ms});
  if (outcome) {
    outcome = server_.repeat([&] { return PartWriter(server_, saved.key).write(saved.value); });
    if (outcome) outcome = demand(expiry_command(saved.key, saved.expires_ms));
    const Words removal = {"DEL", saved.key, mark};
    if (!outcome) (void)server_.ask_once({&removal, 1});
  }
  if (outcome) outcome = demand({"DEL", mark});
  if (!outcome && outcome.error().code != ErrorCode::refused) return outcome;
  if (outcome) {
    ++tally_.moved;
  } else {
    tally_.complain(saved, outcome.error().message);
  }
  return {};
}

/// A repetition undoes no later write, because the first rename takes its source away.
Result<Answer> KeyWriter::rename_unfinished(const Saved& saved, const Bytes& unfinished) {
  auto expiry = server_.ask(expiry_command(unfinished, saved.expires_ms));
  if (!expiry) return expiry;
  auto renamed = server_.ask({options_.overwrites ? "RENAME" : "RENAMENX", unfinished, saved.key});
  if (!renamed || !renamed->is_repeat || !renamed->is_error() || has_expired(saved)) return renamed;
  auto left = server_.ask({"EXISTS", unfinished});
  if (!left) return left;
  if (left->is_error() || left->number != 0) return renamed;
  return Answer{.kind = Answer::Kind::value, .number = 1};
}

Result<void> KeyWriter::add_large(const Saved& saved) {
  const std::optional<Bytes> name = unfinished_name_of(saved.key);
  if (!name) return add_in_place(saved);
  if (!options_.overwrites) {
    const auto found = server_.ask({"EXISTS", saved.key});
    if (!found) return std::unexpected(found.error());
    tally_.existed += found->number == 0 ? 0U : 1U;
    if (found->number != 0) return {};
  }
  const Bytes& unfinished = *name;
  // RPUSH and XADD cannot be repeated, so each try starts from the beginning.
  const auto written =
      server_.repeat([&] { return PartWriter(server_, unfinished).write(saved.value); });
  const Result<Answer> outcome =
      written ? rename_unfinished(saved, unfinished) : std::unexpected(written.error());
  const Answer renamed = outcome.value_or(Answer());
  const bool is_moved = outcome && (renamed.text == "OK" || renamed.number == 1);
  const Words removal = {"DEL", unfinished};
  if (!is_moved) (void)server_.ask_once({&removal, 1});
  if (!outcome && outcome.error().code != ErrorCode::refused)
    return std::unexpected(outcome.error());
  if (outcome && !renamed.is_error()) {
    ++(is_moved ? tally_.moved : tally_.existed);
  } else if (!tally_.leaves_out(saved)) {  // the key may have expired meanwhile
    tally_.complain(saved, outcome ? renamed.text : outcome.error().message);
  }
  return {};
}

}  // namespace coterie::tool

// The commands that name hash fields after the word FIELDS. Where Redis and Valkey differ in their
// errors or events, these commands follow Redis.

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "node/ports/redis/commands/arguments.h"
#include "node/ports/redis/commands/command.h"
#include "node/ports/redis/commands/hash.h"

namespace coterie::redis {
namespace {
namespace on_fields {

// What the commands answer for each field.
constexpr std::int64_t no_field = -2;
constexpr std::int64_t no_expiry = -1;
constexpr std::int64_t not_changed = 0;
constexpr std::int64_t changed = 1;
constexpr std::int64_t deleted = 2;

constexpr BytesView bad_count = "ERR Number of fields must be a positive integer";
constexpr BytesView bad_expiring_count = "ERR Parameter `numFields` should be greater than 0";

std::optional<Hash> open(Invocation& call) {
  return Hash::open(call, call.words[1]);
}

void notify(Invocation& call, BytesView event) {
  call.notify_removal(EventClass::hash, event, call.words[1]);
}

/// Returns the time in milliseconds since 1970.
std::uint64_t read_time(Invocation& call, std::size_t index, TimeForm form) {
  if (call.integer(index) < 0) call.fail("ERR invalid expire time, must be >= 0");
  const auto time_ms = static_cast<std::uint64_t>(read_expiry(call, index, form));
  if (time_ms > hashes::latest_expiry_ms) call.fail_by_name("invalid expire time in");
  return time_ms;
}

/// Reads the fields of a command that has no options.
Words read_only_fields(Invocation& call) {
  if (!call.is(2, "fields")) {
    call.fail("ERR Mandatory argument FIELDS is missing or not at the right position");
  }
  if (call.at_least(3, 1, bad_count) != call.words.size() - 4) {
    call.fail("ERR The `numfields` parameter must match the number of arguments");
  }
  return call.words.subspan(4);
}

struct Grammar {
  std::size_t first = 2;  ///< the index of the first word that may be an option
  std::size_t width = 1;  ///< the number of words for each field
  BytesView count_error = "ERR invalid number of fields";
};

/// Reads the fields of a command whose options may stand before or after them. `read_option` gets
/// the index of any other word, and returns how many words it has taken: 0 if it knows none.
Words read_fields(Invocation& call, const Grammar& grammar, const auto& read_option) {
  Words fields;
  for (std::size_t i = grammar.first; i < call.words.size() && !call.has_failed;) {
    if (!call.is(i, "fields")) {
      const std::size_t taken = read_option(i);
      if (taken == 0) call.fail("ERR unknown argument: " + Bytes(call.words[i].substr(0, 128)));
      i += taken;
      continue;
    }
    if (!fields.empty()) call.fail("ERR FIELDS keyword specified multiple times");
    if (grammar.first == 3 && i + 2 >= call.words.size()) {
      call.fail("ERR FIELDS requires at least numfields and one field argument");
    }
    if (i + 1 == call.words.size()) call.fail_by_name("wrong number of arguments for");
    if (call.has_failed) break;
    const std::size_t count = call.at_least(i + 1, 1, grammar.count_error);
    const Words rest = call.words.subspan(i + 2);
    if (count > rest.size() / grammar.width) call.fail("ERR wrong number of arguments");
    if (call.has_failed) break;
    fields = rest.first(count * grammar.width);
    i += 2 + fields.size();
  }
  if (fields.empty()) call.fail("ERR missing FIELDS argument");
  return fields;
}

/// The option of HGETEX or HSETEX that says what happens to the expiry.
struct Timing {
  std::optional<std::uint64_t> time_ms;
  bool has_word = false;  ///< PERSIST or KEEPTTL

  std::size_t read(Invocation& call, std::size_t index, BytesView word, BytesView shown) {
    const auto form = time_option(call, index);
    if (!form && !call.is(index, word)) return 0;
    if (time_ms || has_word) {
      call.fail("ERR Only one of EX, PX, EXAT, PXAT or " + Bytes(shown) +
                " arguments can be specified");
    }
    has_word = !form;
    if (!form) return 1;
    if (index + 1 == call.words.size()) call.fail("ERR missing expire time");
    if (!call.has_failed) time_ms = read_time(call, index + 1, *form);
    require_field_expiry(call);
    return 2;
  }
};

/// Stores the field with this expiry, or removes it if the time has passed.
void put_until(Hash& hash, const Hash::Field& field, std::uint64_t time_ms) {
  if (hash.has_passed(time_ms)) {
    hash.remove(field.name);
  } else {
    hash.put({field.name, field.value, time_ms});
  }
}

void notify_of_time(Invocation& call, const Hash& hash, std::uint64_t time_ms) {
  notify(call, hash.has_passed(time_ms) ? "hdel" : "hexpire");
}

bool allows(const ExpiryConditions& conditions, std::uint64_t old_ms, std::uint64_t new_ms) {
  const auto [nx, xx, gt, lt] = conditions;
  if (old_ms == 0) return !xx && !gt;
  return !nx && !(gt && new_ms <= old_ms) && !(lt && new_ms >= old_ms);
}

template <TimeForm form>
void hexpire(Invocation& call) {
  auto hash = open(call);
  const std::uint64_t time_ms = read_time(call, 2, form);
  ExpiryConditions conditions;
  auto& [nx, xx, gt, lt] = conditions;
  const std::array<std::pair<BytesView, bool*>, 4> flags = {
      {{"nx", &nx}, {"xx", &xx}, {"gt", &gt}, {"lt", &lt}}};
  const Words names = read_fields(call, {3, 1, bad_expiring_count}, [&](std::size_t index) {
    for (const auto& [word, flag] : flags) {
      if (!call.is(index, word)) continue;
      *flag = true;
      return 1U;
    }
    return 0U;
  });
  if (std::ranges::count_if(flags, [](const auto& each) { return *each.second; }) > 1) {
    call.fail("ERR Multiple condition flags specified");
  }
  require_field_expiry(call);
  if (!hash || call.has_failed) return;
  bool has_changed = false;
  call.reply.array(names.size());
  for (const BytesView name : names) {
    const auto field = hash->find(name);
    if (!field || !allows(conditions, field->expires_ms, time_ms)) {
      call.reply.integer(field ? not_changed : no_field);
      continue;
    }
    put_until(*hash, *field, time_ms);
    has_changed = true;
    call.reply.integer(hash->has_passed(time_ms) ? deleted : changed);
  }
  if (has_changed) notify_of_time(call, *hash, time_ms);
}

template <TimeForm form>
void httl(Invocation& call) {
  const auto hash = open(call);
  const Words names = read_only_fields(call);
  if (!hash || call.has_failed) return;
  call.reply.array(names.size());
  for (const BytesView name : names) {
    const auto field = hash->find(name);
    if (!field || field->expires_ms == 0) {
      call.reply.integer(field ? no_expiry : no_field);
      continue;
    }
    std::uint64_t time_ms = field->expires_ms;
    if (form == TimeForm::ex || form == TimeForm::px) time_ms -= call.data.now_ms();
    // Unlike TTL, these commands round up.
    const bool is_in_seconds = form == TimeForm::ex || form == TimeForm::exat;
    call.reply.count(is_in_seconds ? (time_ms + 999) / 1000 : time_ms);
  }
}

void hpersist(Invocation& call) {
  auto hash = open(call);
  const Words names = read_only_fields(call);
  if (!hash || call.has_failed) return;
  bool has_changed = false;
  call.reply.array(names.size());
  for (const BytesView name : names) {
    const auto field = hash->find(name);
    if (!field || field->expires_ms == 0) {
      call.reply.integer(field ? no_expiry : no_field);
      continue;
    }
    hash->put({name, field->value});
    has_changed = true;
    call.reply.integer(changed);
  }
  if (has_changed) notify(call, "hpersist");
}

/// Fails the command if the values of these fields do not fit into one answer.
void check_values(Invocation& call, const Hash& hash, Words names) {
  std::size_t bytes = 0;
  for (const BytesView name : names) bytes += hash.value_of(name).value_or("").size();
  check_answer_size(call, bytes);
}

void hgetdel(Invocation& call) {
  auto hash = open(call);
  const Words names = read_only_fields(call);
  if (hash) check_values(call, *hash, names);
  if (!hash || call.has_failed) return;
  bool has_changed = false;
  call.reply.array(names.size());
  for (const BytesView name : names) {
    call.reply.bulk_or_null(hash->value_of(name));
    has_changed = hash->remove(name) || has_changed;
  }
  if (has_changed) notify(call, "hdel");
}

void hgetex(Invocation& call) {
  auto hash = open(call);
  Timing timing;
  const Words names = read_fields(
      call, {}, [&](std::size_t index) { return timing.read(call, index, "persist", "PERSIST"); });
  if (hash) check_values(call, *hash, names);
  if (!hash || call.has_failed) return;
  bool has_changed = false;
  call.reply.array(names.size());
  for (const BytesView name : names) {
    const auto field = hash->find(name);
    field ? call.reply.bulk(field->value) : call.reply.null();
    if (!field || !(timing.time_ms || (timing.has_word && field->expires_ms != 0))) continue;
    timing.time_ms ? put_until(*hash, *field, *timing.time_ms) : hash->put({name, field->value});
    has_changed = true;
  }
  if (!has_changed) return;
  timing.time_ms ? notify_of_time(call, *hash, *timing.time_ms) : notify(call, "hpersist");
}

/// The conditions of HSETEX. Each says whether something must exist, or must not.
struct Presence {
  std::optional<bool> of_fields;  ///< FXX or FNX
  std::optional<bool> of_key;     ///< XX or NX, as in Valkey

  std::size_t read(Invocation& call, std::size_t index) {
    if (call.is(index, "fxx") || call.is(index, "fnx")) {
      if (of_fields) call.fail("ERR Only one of FXX or FNX arguments can be specified");
      of_fields = call.is(index, "fxx");
    } else if (call.is(index, "xx") || call.is(index, "nx")) {
      if (of_key) call.fail(syntax_error);
      of_key = call.is(index, "xx");
    } else {
      return 0;
    }
    return 1;
  }

  [[nodiscard]] bool holds(const Hash& hash, Words pairs) const {
    for (std::size_t i = 0; of_fields && i < pairs.size(); i += 2) {
      if (hash.find(pairs[i]).has_value() != *of_fields) return false;
    }
    return !of_key || (hash.size() != 0) == *of_key;
  }
};

void hsetex(Invocation& call) {
  Timing timing;
  Presence presence;
  const Words pairs = read_fields(call, {.width = 2}, [&](std::size_t index) {
    return std::max(presence.read(call, index), timing.read(call, index, "keepttl", "KEEPTTL"));
  });
  auto hash = open(call);
  if (!hash) return;
  if (!presence.holds(*hash, pairs)) return call.reply.integer(0);
  for (std::size_t i = 0; i < pairs.size(); i += 2) {
    const auto old = timing.has_word ? hash->find(pairs[i]) : std::nullopt;
    const Hash::Field field{pairs[i], pairs[i + 1], old ? old->expires_ms : 0};
    timing.time_ms ? put_until(*hash, field, *timing.time_ms) : hash->put(field);
  }
  call.notify(EventClass::hash, "hset", call.words[1]);
  if (timing.time_ms) notify_of_time(call, *hash, *timing.time_ms);
  call.reply.integer(1);
}

constexpr std::array commands = {
    data_row("hexpire", -6, write | fast, hexpire<TimeForm::ex>,
             "Lets fields of a hash expire after some seconds."),
    data_row("hpexpire", -6, write | fast, hexpire<TimeForm::px>,
             "Lets fields of a hash expire after some milliseconds."),
    data_row("hexpireat", -6, write | fast, hexpire<TimeForm::exat>,
             "Lets fields of a hash expire at a Unix time in seconds."),
    data_row("hpexpireat", -6, write | fast, hexpire<TimeForm::pxat>,
             "Lets fields of a hash expire at a Unix time in milliseconds."),
    data_row("httl", -5, readonly | fast, httl<TimeForm::ex>,
             "Returns the seconds until fields expire."),
    data_row("hpttl", -5, readonly | fast, httl<TimeForm::px>,
             "Returns the milliseconds until fields expire."),
    data_row("hexpiretime", -5, readonly | fast, httl<TimeForm::exat>,
             "Returns when fields expire, in Unix seconds."),
    data_row("hpexpiretime", -5, readonly | fast, httl<TimeForm::pxat>,
             "Returns when fields expire, in Unix milliseconds."),
    data_row("hpersist", -5, write | fast, hpersist, "Keeps fields from expiring."),
    data_row("hgetex", -5, write | fast, hgetex, "Returns fields and changes their expiry."),
    data_row("hsetex", -6, write | fast, hsetex, "Sets fields together with their expiry."),
    data_row("hgetdel", -5, write | fast, hgetdel, "Returns fields and removes them."),
};

}  // namespace on_fields
}  // namespace

Group field_expiry_commands() {
  return {.name = "hash", .commands = on_fields::commands};
}

}  // namespace coterie::redis

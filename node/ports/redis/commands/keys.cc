#include <algorithm>
#include <array>
#include <cmath>
#include <string>
#include <tuple>
#include <vector>

#include "base/limits/redis_limits.h"
#include "node/ports/redis/commands/arguments.h"
#include "node/ports/redis/commands/command.h"
#include "node/ports/redis/commands/hash.h"
#include "node/ports/redis/commands/list.h"
#include "node/ports/redis/commands/members.h"
#include "node/ports/redis/commands/permits.h"
#include "node/ports/redis/commands/sorted_set.h"
#include "node/ports/redis/formats/numbers.h"
#include "node/registers/large_change_limits.h"
#include "redis_formats/partition_key.h"

namespace coterie::redis {
namespace {
struct SortOptions {
  bool sorts = true;
  bool is_descending = false;
  bool is_alphabetic = false;
  std::int64_t offset = 0;
  std::int64_t count = -1;
  std::optional<BytesView> destination;
  std::optional<BytesView> by;  // the pattern of the keys that hold the weights
  std::vector<BytesView> gets;
};

/// An element and its weight.
struct Weighed {
  double score = 0;
  std::optional<BytesView> text;
  BytesView name;

  [[nodiscard]] bool operator<(const Weighed& other) const {
    return std::tie(score, text, name) < std::tie(other.score, other.text, other.name);
  }
};

/// Refuses a BY or GET that may read keys which the request cannot reach, or the user may not see.
void check_pattern(Invocation& call, std::string_view option) {
  const Bytes start = "ERR " + Bytes(option) + " option of SORT denied ";
  const auto every_key = std::to_array<BytesView>({"get", ""});
  if (call.permits && !denial(*call.permits, *find_command("get"), every_key).empty()) {
    call.fail(start + "due to insufficient ACL permissions.");
  }
  if (!call.is_whole_database && !call.data.may_spread()) call.fail(start + "in Cluster mode.");
}

/// Returns the string or hash field that `pattern` names for an element, as in "weight_*" or
/// "user:*->name".
std::optional<BytesView> look_up(Invocation& call, BytesView pattern, BytesView element) {
  if (pattern == "#") return element;
  const std::size_t star = pattern.find('*');
  if (star == BytesView::npos) return std::nullopt;
  std::size_t arrow = pattern.find("->", star);
  if (arrow == BytesView::npos || arrow + 2 == pattern.size()) arrow = pattern.size();
  Bytes key(pattern.substr(0, arrow));
  key.replace(star, 1, element);
  const auto present = call.data.find(key);
  const bool is_field = arrow < pattern.size();
  if (!present || present->type != (is_field ? Type::hash : Type::string)) return std::nullopt;
  if (!is_field) return call.read(present->text);
  return Hash(call.data.open(key, Type::hash)).value_of(pattern.substr(arrow + 2));
}

void weigh(Invocation& call, const SortOptions& options, Weighed& each) {
  const auto weight = options.by ? look_up(call, *options.by, each.name) : each.name;
  if (options.is_alphabetic) each.text = weight;
  if (options.is_alphabetic || !weight) return;
  const auto score = read_lax_number(*weight);
  const bool overflows = score && std::isinf(*score) && !read_number(*weight);
  if (!score || overflows) call.fail("ERR One or more scores can't be converted into double");
  each.score = score.value_or(0);
}

SortOptions read_sort_options(Invocation& call) {
  SortOptions options;
  for (std::size_t i = 2; i < call.words.size(); ++i) {
    if (call.is(i, "asc") || call.is(i, "desc")) {
      options.is_descending = call.is(i, "desc");
    } else if (call.is(i, "alpha")) {
      options.is_alphabetic = true;
    } else if (call.is(i, "limit") && i + 2 < call.words.size()) {
      options.offset = std::max<std::int64_t>(call.integer(++i), 0);
      options.count = call.integer(++i);
    } else if (call.has_value(i, "store") && call.is(0, "sort")) {
      options.destination = call.words[++i];
    } else if (call.has_value(i, "by")) {
      options.by = call.words[++i];
      if (options.by->contains('*')) check_pattern(call, "BY");
      if (!options.by->contains('*')) options.sorts = false;
    } else if (call.has_value(i, "get")) {
      check_pattern(call, "GET");
      options.gets.push_back(call.words[++i]);
    } else {
      call.fail(syntax_error);
    }
  }
  return options;
}

std::vector<Weighed> elements_to_sort(Invocation& call) {
  const auto present = call.data.find(call.words[1]);
  if (!present) return {};
  std::vector<Weighed> all;
  const auto collect = [&](const auto& collection, auto text_of) {
    const std::size_t size = collection ? collection->size() : 0;
    if (size > limits::large_change_elements) {
      return call.fail("ERR SORT takes at most " + std::to_string(limits::large_change_elements) +
                       " elements; keep so many in a sorted set");
    }
    if (size > 0) collection->want_all();
    for (std::size_t i = 0; i < size && collection->size() > 0; ++i)
      all.push_back({.text = {}, .name = text_of(collection->at(i))});
  };
  const auto name = [](const auto& member) { return member.name; };
  if (present->type == Type::list) {
    collect(List::open(call, call.words[1]), [](BytesView text) { return text; });
  } else if (present->type == Type::sorted_set) {
    collect(SortedSet::open(call, call.words[1]), name);
  } else {
    collect(Members::open(call, call.words[1], Type::set), name);
  }
  return all;
}

/// Executes SORT and SORT_RO. As in Redis Cluster, patterns that name other keys are refused.
void sort_elements(Invocation& call) {
  SortOptions options = read_sort_options(call);
  // As in Redis, a script or STORE gets the same order from equal sets.
  if (!options.sorts && (call.is_in_script || options.destination) &&
      call.data.holds(call.words[1], Type::set)) {
    options.sorts = options.is_alphabetic = true;
    options.by.reset();
  }
  // Without transactions, SORT runs on the register of its source key, and later commands would
  // never find a result with another hash tag.
  if (options.destination && !call.is_whole_database && !call.data.may_spread() &&
      tag_of(*options.destination) != tag_of(call.words[1])) {
    return call.fail("CROSSSLOT Keys in request don't hash to the same slot");
  }
  std::vector<Weighed> all = elements_to_sort(call);
  if (call.has_failed) return;
  if (options.sorts) {
    for (Weighed& each : all) weigh(call, options, each);
    if (call.has_failed) return;
    std::sort(all.begin(), all.end());
  }
  if (options.is_descending) std::ranges::reverse(all);
  auto chosen = std::span(all).subspan(std::min(magnitude(options.offset), all.size()));
  if (options.count >= 0) chosen = chosen.first(std::min(magnitude(options.count), chosen.size()));
  if (options.gets.empty()) options.gets.emplace_back("#");
  std::vector<std::optional<BytesView>> results;
  std::size_t bytes = 0;
  for (const Weighed& each : chosen) {
    for (const BytesView pattern : options.gets) {
      bytes += results.emplace_back(look_up(call, pattern, each.name)).value_or("").size();
      if (bytes > limits::redis_large_reply_bytes ||
          results.size() > limits::large_change_elements) {
        return call.fail("ERR the result of SORT is too large; ask for it in parts with LIMIT");
      }
    }
  }
  if (call.has_failed) return;
  if (options.destination) {
    const bool existed = call.data.remove(*options.destination);
    std::vector<BytesView> values;
    values.reserve(results.size());
    for (const auto& result : results) values.push_back(result.value_or(""));
    List(call.data.open(*options.destination, Type::list)).fill(values);
    call.notify_result(EventClass::list, "sortstore", *options.destination, existed);
    return call.reply.count(results.size());
  }
  call.reply.array(results.size());
  for (const auto& result : results) {
    if (call.reply.bytes().size() > call.data.most_reply_bytes()) return;
    result ? call.reply.bulk(*result) : call.reply.null();
  }
}

/// Returns the source of SORT, and the key after its last STORE option.
std::optional<std::vector<BytesView>> keys_of_sort(Words words) {
  std::vector<BytesView> keys{words[1]};
  for (std::size_t i = 2; i + 1 < words.size(); ++i) {
    if (is_word(words[i], "store")) {
      keys.resize(1);
      keys.push_back(words[++i]);
    } else if (is_word(words[i], "by") || is_word(words[i], "get")) {
      ++i;
    }
  }
  return keys;
}

namespace on_keys {

void del(Invocation& call) {
  std::int64_t removed = 0;
  for (const BytesView key : call.words.subspan(1)) {
    if (!call.data.remove(key)) continue;
    call.notify(EventClass::generic, "del", key);
    ++removed;
  }
  call.reply.integer(removed);
}

void exists(Invocation& call) {
  std::int64_t found = 0;
  for (const BytesView key : call.words.subspan(1)) found += call.data.find(key) ? 1 : 0;
  call.reply.integer(found);
}

void type(Invocation& call) {
  const auto present = call.data.find(call.words[1]);
  call.reply.status(present ? name_of(present->type) : "none");
}

template <TimeForm form>
void expire(Invocation& call) {
  const auto [nx, xx, gt, lt] = read_expiry_conditions(call);
  const std::int64_t time_ms = read_expiry(call, 2, form);
  if (call.has_failed) return;
  const auto present = call.data.find(call.words[1]);
  if (!present) return call.reply.integer(0);
  const auto old_ms = static_cast<std::int64_t>(present->expires_ms);
  const bool is_refused =
      old_ms == 0 ? xx || gt : nx || (gt && time_ms <= old_ms) || (lt && time_ms >= old_ms);
  if (!is_refused) change_expiry(call, time_ms);
  call.reply.integer(is_refused ? 0 : 1);
}

template <TimeForm form>
void ttl(Invocation& call) {
  const auto present = call.data.find(call.words[1]);
  if (!present || present->expires_ms == 0) return call.reply.integer(present ? -1 : -2);
  std::uint64_t time_ms = present->expires_ms;
  if (form == TimeForm::ex || form == TimeForm::px) time_ms -= call.data.now_ms();
  call.reply.count(form == TimeForm::ex || form == TimeForm::exat ? (time_ms + 500) / 1000
                                                                  : time_ms);
}

void persist(Invocation& call) {
  const auto present = call.data.find(call.words[1]);
  if (!present || present->expires_ms == 0) return call.reply.integer(0);
  call.data.set_expiry(call.words[1], 0);
  call.notify(EventClass::generic, "persist", call.words[1]);
  call.reply.integer(1);
}

void move_to_new_name(Invocation& call) {
  call.data.rename(call.words[1], call.words[2]);
  call.notify(EventClass::generic, "rename_from", call.words[1]);
  call.notify(EventClass::generic, "rename_to", call.words[2]);
}

void rename(Invocation& call) {
  if (!call.data.find(call.words[1])) return call.fail(no_such_key);
  if (call.words[1] != call.words[2]) move_to_new_name(call);
  call.reply.ok();
}

void renamenx(Invocation& call) {
  if (!call.data.find(call.words[1])) return call.fail(no_such_key);
  if (call.data.find(call.words[2])) return call.reply.integer(0);
  move_to_new_name(call);
  call.reply.integer(1);
}

void copy(Invocation& call) {
  for (std::size_t i = 3; i < call.words.size(); ++i) {
    if (call.has_value(i, "db")) return call.fail(between_databases);
    if (!call.is(i, "replace")) return call.fail(syntax_error);
  }
  const BytesView from = call.words[1];
  const BytesView to = call.words[2];
  if (from == to) return call.fail("ERR source and destination objects are the same");
  const bool replaces = call.words.size() > 3;
  if (!call.data.find(from) || (!replaces && call.data.find(to))) return call.reply.integer(0);
  call.data.copy(from, to);
  call.notify(EventClass::generic, "copy_to", to);
  call.reply.integer(1);
}

/// Answers a subcommand that has no handler of its own: HELP gets a usage line,
/// and anything else gets an error.
void other_subcommand(Invocation& call, const Bytes& name, const Bytes& usage) {
  if (!call.is(1, "help")) {
    return call.fail("ERR unknown subcommand '" + Bytes(call.words[1].substr(0, 128)) + "'. Try " +
                     name + " HELP.");
  }
  call.reply.array(1);
  call.reply.status(name + ' ' + usage);
}

/// Returns the answer to OBJECT ENCODING. It matches what Redis reports for a newly set string or a
/// large collection.
BytesView encoding_of(const Value& value) {
  if (value.type == Type::list) return "quicklist";
  if (value.type == Type::sorted_set) return "skiplist";
  if (value.type == Type::stream) return "stream";
  if (value.type != Type::string) return "hashtable";
  if (read_integer(value.text.in_head().value_or(""))) return "int";
  return value.text.size() <= 44 ? "embstr" : "raw";
}

void object(Invocation& call) {
  for (const BytesView name : {"encoding", "refcount", "idletime", "freq"}) {
    if (!call.is(1, name)) continue;
    if (call.words.size() != 3) {
      return call.fail("ERR wrong number of arguments for 'object|" + Bytes(name) + "' command");
    }
    const auto present = call.data.find(call.words[2]);
    if (!present) return call.reply.null();
    if (name == "encoding") return call.reply.bulk(encoding_of(*present));
    if (name != "freq") return call.reply.integer(name == "refcount" ? 1 : 0);
    return call.fail(
        "ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note "
        "that when switching between policies at runtime LRU and LFU data will take some time to "
        "adjust.");
  }
  other_subcommand(call, "OBJECT", "ENCODING|FREQ|IDLETIME|REFCOUNT <key>");
}

void memory(Invocation& call) {
  if (!call.is(1, "usage"))
    return other_subcommand(call, "MEMORY", "USAGE <key> [SAMPLES <count>]");
  if (call.words.size() < 3)
    return call.fail("ERR wrong number of arguments for 'memory|usage' command");
  std::size_t samples = 5;
  for (std::size_t i = 3; i < call.words.size(); i += 2) {
    if (!call.has_value(i, "samples")) return call.fail(syntax_error);
    call.integer(i + 1);
    samples = call.at_least(i + 1, 0, syntax_error);
  }
  if (call.has_failed) return;
  const BytesView key = call.words[2];
  const auto present = call.data.find(key);
  if (!present) return call.reply.null();
  constexpr std::size_t overhead_bytes =
      16;  // the approximate size of a record's length, revision and expiry fields
  const std::size_t head_bytes = overhead_bytes + key.size() + present->text.stored_bytes();
  if (present->type == Type::string) return call.reply.count(head_bytes);
  const Elements elements = call.data.open(key, present->type);
  const std::size_t size = elements.size();
  samples = samples == 0 ? size : std::min(samples, size);
  std::vector<std::size_t> indexes;
  if (samples == size) elements.want(0, size, present->type == Type::sorted_set ? 2 : 1);
  for (std::size_t i = 0; i < samples && !elements.empty(); ++i)
    indexes.push_back(i * size / samples);
  if (samples < size) elements.want_each(indexes);
  std::size_t bytes = 0;
  for (const std::size_t index : indexes) {
    const auto element = elements.at(index);
    bytes += overhead_bytes + element.key.size() + element.value.size();
  }
  call.reply.count(head_bytes + (samples == 0 ? 0 : bytes * size / samples));
}

constexpr std::array commands = {
    data_row("del", -2, write, del, "Deletes keys.", only_keys, Split::sum),
    data_row("unlink", -2, write | fast, del, "Deletes keys, like DEL.", only_keys, Split::sum),
    data_row("exists", -2, readonly | fast, exists, "Counts how many of the keys exist.", only_keys,
             Split::sum),
    data_row("touch", -2, readonly | fast, exists, "Counts keys, like EXISTS.", only_keys,
             Split::sum),
    data_row("type", 2, readonly | fast, type, "Returns the type of what a key holds."),
    data_row("expire", -3, write | fast, expire<TimeForm::ex>,
             "Lets a key expire after some seconds."),
    data_row("pexpire", -3, write | fast, expire<TimeForm::px>,
             "Lets a key expire after some milliseconds."),
    data_row("expireat", -3, write | fast, expire<TimeForm::exat>,
             "Lets a key expire at a Unix time in seconds."),
    data_row("pexpireat", -3, write | fast, expire<TimeForm::pxat>,
             "Lets a key expire at a Unix time in milliseconds."),
    data_row("ttl", 2, readonly | fast, ttl<TimeForm::ex>,
             "Returns the seconds until a key expires."),
    data_row("pttl", 2, readonly | fast, ttl<TimeForm::px>,
             "Returns the milliseconds until a key expires."),
    data_row("expiretime", 2, readonly | fast, ttl<TimeForm::exat>,
             "Returns when a key expires, in Unix seconds."),
    data_row("pexpiretime", 2, readonly | fast, ttl<TimeForm::pxat>,
             "Returns when a key expires, in Unix milliseconds."),
    data_row("persist", 2, write | fast, persist, "Keeps a key from expiring."),
    data_row("rename", 3, write, rename, "Gives a key another name.", two_keys),
    data_row("renamenx", 3, write | fast, renamenx, "Gives a key another name if that is free.",
             two_keys),
    data_row("copy", -3, write | names_database, copy, "Copies a key with its expiry.", two_keys),
    data_row("sort", -2, write | movablekeys | finds_keys, sort_elements,
             "Returns or stores the elements of a collection in order.",
             {.first = 1, .last = 1, .find = keys_of_sort}),
    data_row("sort_ro", -2, readonly | movablekeys | finds_keys, sort_elements,
             "Returns the elements of a collection in order."),
    data_row("object", -2, readonly, object, "Describes a key in the terms of Redis.",
             {.first = 2, .last = 2}),
    data_row("memory", -2, readonly, memory, "Estimates the stored bytes of a key (USAGE).",
             {.first = 2, .last = 2}),
};

}  // namespace on_keys
}  // namespace

Group key_commands() {
  return {.name = "generic", .commands = on_keys::commands};
}

}  // namespace coterie::redis

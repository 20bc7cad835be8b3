#include <algorithm>
#include <array>

#include "node/ports/redis/commands/arguments.h"
#include "node/ports/redis/commands/command.h"
#include "node/ports/redis/commands/sort.h"
#include "node/ports/redis/formats/numbers.h"

namespace coterie::redis {
namespace {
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

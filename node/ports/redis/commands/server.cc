#include "node/ports/redis/commands/server.h"

#include <algorithm>
#include <array>
#include <string>

#include "base/limits.h"
#include "base/limits/redis_limits.h"
#include "base/text/text.h"
#include "node/ports/redis/formats/glob.h"
#include "node/ports/redis/formats/numbers.h"

namespace coterie::redis {
namespace {

constexpr unsigned register_cursor_shift = 64 - register_cursor_bits;

struct KeyPage {
  std::vector<Bytes> found;
  std::uint64_t next = 0;
};

KeyPage page_of_keys(Keyspace& data, const KeySearch& search, std::size_t most_found_bytes) {
  KeyPage page;
  if (search.cursor >> register_cursor_bits != 0) return page;
  // The index of the next key. Reading an expired key removes it, which shifts the following keys
  // down by one.
  std::size_t at = data.key_position(search.cursor << register_cursor_shift);
  std::size_t bytes = 0;
  std::size_t found_bytes = 0;
  std::uint64_t last = 0;
  for (std::size_t seen = 0, size = data.key_count(); at < size && !data.is_stuck(); ++seen) {
    Bytes key(data.key_at(at));
    const std::uint64_t place = Keyspace::key_hash(key) >> register_cursor_shift;
    const bool is_full = bytes > limits::redis_keys_bytes || found_bytes > most_found_bytes;
    if (place != last && (seen >= search.count || is_full)) {
      page.next = place;
      break;
    }
    last = place;
    const auto value = data.find(key);
    const std::size_t size_before = size;
    if (!value) size = data.key_count();
    if (size == size_before) ++at;
    if (!value) continue;
    bytes += key.size() + value->text.in_head().value_or("").size();
    const bool is_wanted =
        search.type == expiring_type ? value->expires_ms != 0 : search.wants(key, value->type);
    if (!is_wanted) continue;
    found_bytes += key.size();
    page.found.push_back(std::move(key));
  }
  return page;
}

void write_key_page(Reply& reply, const KeyPage& page) {
  reply.array(page.found.size());
  for (const Bytes& key : page.found) reply.bulk(key);
}

void scan_register(Invocation& call) {
  const auto search = KeySearch::read(call.words);
  if (!search) return call.reply.error(search.error());
  const KeyPage page = page_of_keys(call.data, *search, limits::scan_page_bytes);
  call.reply.array(2);
  call.reply.bulk(std::to_string(page.next));
  write_key_page(call.reply, page);
}

void list_register(Invocation& call) {
  const KeyPage page =
      page_of_keys(call.data, {.count = limits::redis_keys, .pattern = Bytes(call.words[1])},
                   limits::redis_keys_bytes);
  if (page.next != 0) return call.reply.error(too_many_keys);
  write_key_page(call.reply, page);
}

void count_register(Invocation& call) {
  call.reply.integer(static_cast<std::int64_t>(call.data.key_count()));
}

void draw_from_register(Invocation& call) {
  for (std::size_t tries = 0; tries < limits::redis_keys && call.data.key_count() > 0; ++tries) {
    const Bytes key(call.data.key_at(call.random.below(call.data.key_count())));
    if (call.data.find(key) || call.data.is_stuck()) return call.reply.bulk(key);
  }
  call.reply.null();
}

void clear_register(Invocation& call) {
  if (!is_valid_flush(call.words)) return call.reply.error(syntax_error);
  call.data.clear();
  call.notify(EventClass::flush, "", "");
  call.reply.ok();
}

template <void (*Run)(Invocation&)>
void if_whole_database(Invocation& call) {
  if (call.is_whole_database) return Run(call);
  call.reply.error(
      "ERR in a script or transaction, this command needs an atomic database "
      "(a new bucket with --redis-layout atomic, or in redis.atomic)");
}

/// Answers with the keys of `listed`, an answer of KEYS from before the request. The keys that the
/// request has written since count as they are now.
void write_listing(Invocation& call, const KeySearch& search, BytesView listed) {
  const auto& written = call.effects->written_keys;
  if (written.empty() || !listed.starts_with('*')) return call.reply.append(listed);
  KeyPage page;
  for (take_head(listed); listed.starts_with('$');) {
    const BytesView key = take_bulk(listed);
    if (!written.contains(key)) page.found.emplace_back(key);
  }
  for (const Bytes& key : written) {
    if (matches(search.pattern, key) && call.data.find(key)) page.found.push_back(key);
  }
  write_key_page(call.reply, page);
}

/// Runs KEYS or SCAN. In a script on several registers, both answer with all keys of a list that
/// the request has brought.
template <void (*Run)(Invocation&)>
void with_listing(Invocation& call) {
  if (!call.is_in_script || !call.data.may_spread()) return if_whole_database<Run>(call);
  const bool is_scan = call.is(0, "scan");
  const auto search =
      is_scan ? KeySearch::read(call.words) : KeySearch{.pattern = Bytes(call.words[1])};
  if (!search) return call.reply.error(search.error());
  if (search->type) return if_whole_database<Run>(call);
  for (const auto& listing : call.effects->listings) {
    if (listing[1] != search->pattern) continue;
    if (is_scan && !listing[2].starts_with('-')) {
      call.reply.array(2);
      call.reply.bulk("0");
    }
    return write_listing(call, *search, listing[2]);
  }
  call.effects->lacked_listing = search->pattern;
  call.reply.null();
}

void tell_time(Invocation& call) {
  write_time(call.reply, call.data.now_ms());
}

}  // namespace

std::expected<KeySearch, BytesView> KeySearch::read(Words words) {
  KeySearch out;
  const auto cursor = whole_number(words[1]);
  if (!cursor) return std::unexpected("ERR invalid cursor");
  out.cursor = *cursor;
  for (std::size_t i = 2; i < words.size(); i += 2) {
    if (i + 1 == words.size()) return std::unexpected(syntax_error);
    if (is_word(words[i], "match")) {
      out.pattern = words[i + 1];
    } else if (is_word(words[i], "type")) {
      out.type = Bytes(words[i + 1]);
    } else if (is_word(words[i], "count")) {
      const auto asked = read_integer(words[i + 1]);
      if (!asked || *asked < 1) return std::unexpected(asked ? syntax_error : not_an_integer);
      out.count = std::min(static_cast<std::size_t>(*asked), limits::redis_scan_elements);
    } else {
      return std::unexpected(syntax_error);
    }
  }
  return out;
}

bool KeySearch::wants(BytesView key, Type held) const {
  return (!type || is_word(*type, name_of(held))) && (pattern == "*" || matches(pattern, key));
}

bool is_valid_flush(Words words) {
  return words.size() == 1 ||
         (words.size() == 2 && (is_word(words[1], "sync") || is_word(words[1], "async")));
}

void write_time(Reply& reply, std::uint64_t now_ms) {
  reply.array(2);
  reply.bulk(std::to_string(now_ms / 1000));
  reply.bulk(std::to_string(now_ms % 1000 * 1000));
}

Group server_commands() {
  static constexpr std::array commands = {
      data_row("scan", -2, readonly, with_listing<scan_register>,
               "Returns some keys, and a cursor for the next ones.", no_keys),
      data_row("keys", 2, readonly, with_listing<list_register>,
               "Returns all keys that match a pattern.", no_keys),
      data_row("dbsize", 1, readonly, if_whole_database<count_register>,
               "Counts the keys of the database.", no_keys),
      data_row("randomkey", 1, readonly, if_whole_database<draw_from_register>, "Returns some key.",
               no_keys),
      data_row("flushdb", -1, write, if_whole_database<clear_register>,
               "Deletes all keys of the database.", no_keys),
      local_row("flushall", -1, write, "Deletes all keys of all databases.", Control::none,
                [](Words) { return Right::write_everywhere; }),
      data_row("time", 1, fast, tell_time, "Returns the time in seconds and microseconds.",
               no_keys),
      local_row("info", -1, 0, "Returns facts about this node."),
      local_row("role", 1, fast, "Answers master, unless this node lacks a quorum or stops."),
      local_row("slowlog", -2, admin, "Shows this node's slow commands: GET, LEN, RESET.",
                Control::none,
                [](Words words) {
                  return is_word(words[1], "reset") ? Right::cluster_admin : Right::monitor;
                }),
      local_row("monitor", 1, admin, "Shows each command that this node receives.",
                Control::monitor, [](Words) { return Right::cluster_admin; }),
      local_row("config", -2, admin | secret_options,
                "GET returns the settings that clients of Redis ask for.", Control::none,
                [](Words words) {
                  return is_word(words[1], "set") ? Right::write_everywhere : Right::usual;
                }),
      local_row("acl", -2, admin | no_multi | secret_options,
                "Manages users: WHOAMI, USERS, LIST, GETUSER, SETUSER, DELUSER.", Control::acl),
      local_row("command", -1, 0, "Describes the commands: COUNT, INFO, DOCS, GETKEYS, LIST."),
      local_row("wait", 3, awaits_database,
                "Returns how many further nodes hold every acknowledged write."),
      local_row("waitaof", 4, awaits_database,
                "Returns 1, and how many further nodes have every acknowledged write on disk."),
      local_row("cluster", -2, 0,
                "Describes the cluster: SLOTS, SHARDS, NODES, KEYSLOT, INFO, MYID."),
      local_row("sentinel", -2, 0,
                "Names a node that can serve, as Redis Sentinel names a master."),
      local_row("readonly", 1, fast, "Changes nothing, because every node serves every key."),
      local_row("readwrite", 1, fast, "Changes nothing, like READONLY."),
  };
  return {.name = "server", .commands = commands};
}

}  // namespace coterie::redis

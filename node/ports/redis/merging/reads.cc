#include "node/ports/redis/merging/reads.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "base/limits/redis_limits.h"
#include "node/ports/redis/commands/arguments.h"
#include "node/ports/redis/commands/members.h"

namespace coterie::redis {
namespace {

/// How a read is answered. The first two ways need no scratch keyspace.
enum class ReadWay : std::uint8_t {
  text,   // from the string
  all,    // by counting or listing all members
  head,   // by the handler, which needs only the type and the expiry
  named,  // by the handler, which also needs the members that the command names
  whole,  // by the handler, which needs the whole value
  scan,   // like whole, but with the highest COUNT, because each call gets the whole key anyway
};

std::optional<ReadWay> read_way_of(const Command& command) {
  using enum ReadWay;
  using Row = std::pair<std::string_view, ReadWay>;
  static constexpr auto rows = std::to_array<Row>(
      {{"get", text},          {"mget", text},        {"strlen", text},     {"scard", all},
       {"smembers", all},      {"hlen", all},         {"hgetall", all},     {"hkeys", all},
       {"hvals", all},         {"exists", head},      {"touch", head},      {"type", head},
       {"ttl", head},          {"pttl", head},        {"expiretime", head}, {"pexpiretime", head},
       {"hget", named},        {"hmget", named},      {"hexists", named},   {"hstrlen", named},
       {"sismember", named},   {"smismember", named}, {"getrange", whole},  {"substr", whole},
       {"getbit", whole},      {"bitcount", whole},   {"bitpos", whole},    {"bitfield_ro", whole},
       {"srandmember", whole}, {"hrandfield", whole}, {"sunion", whole},    {"sinter", whole},
       {"sdiff", whole},       {"sintercard", whole}, {"object", whole},    {"memory", whole},
       {"dump", whole},        {"sscan", scan},       {"hscan", scan}});
  const auto row = std::ranges::find(rows, command.name, &Row::first);
  return row == rows.end() ? std::nullopt : std::optional(row->second);
}

}  // namespace

Type type_of(wire::ValueType type) {
  if (type == wire::ValueType::set) return Type::set;
  return type == wire::ValueType::map ? Type::hash : Type::string;
}

bool ValueReader::serves(const Command& command) {
  return read_way_of(command).has_value();
}

void ValueReader::answer(const Command& command, Words words, Reply& reply) {
  const ReadWay way = read_way_of(command).value_or(ReadWay::whole);
  Invocation call = scratch_.call(words, reply);
  if (way == ReadWay::text) return answer_text(command.name, call);
  if (way == ReadWay::all) return answer_all(command.name, call);
  if (value_ && !is_whole_) {
    way == ReadWay::head || way == ReadWay::named ? load_head(call) : load_whole(call);
    if (way == ReadWay::named) load_named(call);
  }
  if (call.has_failed) return;
  const Bytes count = std::to_string(limits::redis_scan_elements);
  std::vector<BytesView> longer;
  if (way == ReadWay::scan && words.size() % 2 == 1) {
    longer.assign(words.begin(), words.end());
    longer.insert(longer.end(), {"count", count});
    call.words = longer;
  }
  command.run(call);
}

/// Returns true if the key is absent or has this type. Otherwise the call fails.
bool ValueReader::holds(Type type, Invocation& call) {
  if (value_ && type_of(value_->type) != type) call.fail(wrong_type);
  return !call.has_failed;
}

void ValueReader::answer_text(BytesView name, Invocation& call) {
  std::optional<BytesView> text;
  if (value_ && type_of(value_->type) == Type::string) text = value_->value;
  if (name == "mget") return answer_values(call, std::vector(call.words.size() - 1, text));
  if (!holds(Type::string, call)) return;
  name == "get" ? call.reply.bulk_or_null(text) : call.reply.count(text.value_or("").size());
}

void ValueReader::answer_all(BytesView name, Invocation& call) {
  if (!holds(name.starts_with('s') ? Type::set : Type::hash, call)) return;
  const auto all = entries(call);
  if (call.has_failed) return;
  if (name == "scard" || name == "hlen") return call.reply.count(all.size());
  const bool has_names = name != "hvals";
  const bool has_values = name == "hvals" || name == "hgetall";
  if (name == "smembers") {
    call.reply.set(all.size());
  } else {
    has_names&& has_values ? call.reply.map(all.size()) : call.reply.array(all.size());
  }
  for (const merging::Field& entry : all) {
    if (has_names) call.reply.bulk(entry.name);
    if (has_values) call.reply.bulk(entry.value);
  }
}

/// A collection exists only while it has a member, so this loads the first one.
void ValueReader::load_head(Invocation& call) {
  if (scratch_.data().find(key_)) return;
  const auto all = entries(call);
  load({}, all.first(std::min<std::size_t>(all.size(), 1)), call);
}

void ValueReader::load_named(Invocation& call) {
  const auto all = entries(call);
  for (const BytesView name : call.words.subspan(2)) {
    const auto found = std::ranges::lower_bound(all, name, {}, &merging::Field::name);
    if (found != all.end() && found->name == name) load({}, {found, 1}, call);
  }
}

void ValueReader::load_whole(Invocation& call) {
  if (!value_) return;
  if (type_of(value_->type) == Type::string && value_->value.size() > limits::redis_string_bytes) {
    return call.fail("ERR in a merging database, this command works on strings of at most " +
                     std::to_string(limits::redis_string_bytes) + " bytes; use GET");
  }
  load(value_->value, entries(call), call);
  is_whole_ = !call.has_failed;
}

void ValueReader::load(BytesView text, std::span<const merging::Field> entries, Invocation& call) {
  if (!value_ || call.has_failed) return;
  Keyspace& data = scratch_.data();
  const Type type = type_of(value_->type);
  // The coordinator has found the key alive, and its clock counts.
  const std::uint64_t expires_ms =
      value_->expires_ms == 0 ? 0 : std::max(value_->expires_ms, data.now_ms() + 1);
  if (type == Type::string) return data.put_string(key_, text, expires_ms);
  const bool is_new = !data.find(key_);
  Members members(data.open(key_, type), type);
  for (const merging::Field& entry : entries) {
    if (is_new || !members.find(entry.name)) members.put(entry.name, entry.value);
  }
  if (is_new) data.set_expiry(key_, expires_ms);
  if (data.is_stuck()) call.fail("ERR the key is too large for this command");
}

std::span<const merging::Field> ValueReader::entries(Invocation& call) {
  if (!value_ || !entries_.empty() || type_of(value_->type) == Type::string) return entries_;
  if (value_->type == wire::ValueType::map) {
    if (auto fields = merging::decode_map(value_->value)) entries_ = *std::move(fields);
  } else if (const auto members = merging::decode_set(value_->value)) {
    entries_.reserve(members->size());
    for (const BytesView name : *members) entries_.push_back({.name = name, .value = {}});
  }
  if (entries_.empty()) call.fail(malformed_answer);
  return entries_;
}

}  // namespace coterie::redis

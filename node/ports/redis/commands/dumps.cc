// The commands that move a key's value between servers.

#include <array>

#include "base/limits/redis_limits.h"
#include "node/ports/redis/commands/hash.h"
#include "node/ports/redis/commands/list.h"
#include "node/ports/redis/commands/members.h"
#include "node/ports/redis/commands/sorted_set.h"
#include "node/ports/redis/commands/streams/stream.h"
#include "redis_formats/dump/stored_value.h"

namespace coterie::redis {
namespace {
namespace on_dumps {

Dumped copy_of(Invocation& call, BytesView key, const Value& value) {
  if (value.type == Type::string) return {.items = {Bytes(call.read(value.text))}};
  Dumped out{.type = value.type};
  const Elements elements = call.data.open(key, value.type);
  if (value.type == Type::hash) {
    for (const Hash::Field& field : Hash(elements).all()) out.add_field(field);
    return out;
  }
  elements.want(0, elements.size(), value.type == Type::sorted_set ? 2 : 1);
  for (std::size_t i = 0; i < elements.size(); ++i) {
    const Elements::Element element = elements.at(i);
    if (!add_stored_element(out, element.key, element.value)) break;
  }
  return out;
}

void fill(Stream stream, const DumpedStream& dumped) {
  stream.set_state({dumped.last, dumped.last_deleted, dumped.added});
  for (const auto& [id, fields] : dumped.entries) {
    stream.put(id, std::vector<BytesView>(fields.begin(), fields.end()));
  }
  for (const DumpedStream::Group& each : dumped.groups) {
    ConsumerGroup group = stream.add_group(each.name, {each.last, each.read});
    for (const DumpedStream::Consumer& consumer : each.consumers) {
      group.put(ConsumerGroup::Consumer{consumer.name, consumer.seen_ms});
      for (const auto& [id, delivered_ms, deliveries] : consumer.pending) {
        group.put({id, consumer.name, delivered_ms, deliveries});
      }
    }
  }
}

/// The key must not exist.
void fill(Keyspace& data, BytesView key, const Dumped& value) {
  const std::vector<Bytes>& items = value.items;
  if (value.type == Type::string) return data.put_string(key, items[0], 0);
  const Elements elements = data.open(key, value.type);
  if (value.type == Type::stream) return fill(Stream(elements), value.stream);
  if (value.type == Type::list) {
    List list(elements);
    for (const Bytes& item : items) list.push(End::back, item);
  } else if (value.type == Type::sorted_set) {
    SortedSet set(elements);
    for (std::size_t i = 0; i < items.size(); ++i) set.put({value.scores[i], items[i]});
  } else if (value.type == Type::hash) {
    Hash hash(elements);
    for (std::size_t i = 0; i < items.size() / 2; ++i) {
      const Hash::Field field = value.field(i);
      if (field.expires_ms == 0 || !hash.has_passed(field.expires_ms)) hash.put(field);
    }
  } else {
    Members members(elements, value.type);
    for (const Bytes& item : items) members.put(item);
  }
}

void dump(Invocation& call) {
  const auto present = call.data.find(call.words[1]);
  if (!present) return call.reply.null();
  const Dumped value = copy_of(call, call.words[1], *present);
  if (!call.has_failed) call.reply.bulk(write_dump(value));
}

void restore(Invocation& call) {
  bool replaces = false, is_absolute = false, has_idle_time = false, has_frequency = false;
  // IDLETIME and FREQ are checked and ignored, because restoring a key counts as its use.
  for (std::size_t i = 4; i < call.words.size(); ++i) {
    if (call.is(i, "replace")) {
      replaces = true;
    } else if (call.is(i, "absttl")) {
      is_absolute = true;
    } else if (call.has_value(i, "idletime") && !has_frequency) {
      has_idle_time = true;
      if (call.integer(++i) < 0) call.fail("ERR Invalid IDLETIME value, must be >= 0");
    } else if (call.has_value(i, "freq") && !has_idle_time) {
      has_frequency = true;
      const std::int64_t count = call.integer(++i);
      if (count < 0 || count > 255) call.fail("ERR Invalid FREQ value, must be >= 0 and <= 255");
    } else {
      call.fail(syntax_error);
    }
  }
  const BytesView key = call.words[1];
  if (!replaces && call.data.find(key)) call.fail("BUSYKEY Target key name already exists.");
  const std::int64_t time = call.integer(2);
  if (time < 0) call.fail("ERR Invalid TTL value, must be >= 0");
  const std::int64_t expires_ms = read_expiry(call, 2, is_absolute ? TimeForm::pxat : TimeForm::px);
  if (call.has_failed) return;
  const auto value = read_dump(call.words[3], limits::redis_restored_bytes);
  if (!value) return call.fail(value.error());
  if (!value->field_expiries_ms.empty()) require_field_expiry(call);
  if (call.has_failed) return;
  const bool existed = call.data.remove(key);
  fill(call.data, key, *value);
  if (time != 0) expire_at(call.data, key, expires_ms);
  call.notify_result(EventClass::generic, "restore", key, existed);
  call.reply.ok();
}

void move(Invocation& call) {
  call.fail(between_databases);
}

constexpr std::array commands = {
    data_row("dump", 2, readonly, dump, "Returns a key's value in the format of Redis."),
    data_row("restore", -4, write, restore, "Creates a key from the answer of DUMP."),
    data_row("restore-asking", -4, write, restore, "Like RESTORE; a Redis Cluster sends it."),
    data_row("move", 3, write | fast, move, "Is refused; use DUMP and RESTORE."),
};

}  // namespace on_dumps
}  // namespace

Group dump_commands() {
  return {.name = "moving", .commands = on_dumps::commands};
}

}  // namespace coterie::redis

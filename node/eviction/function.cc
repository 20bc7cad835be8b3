#include "node/eviction/function.h"

#include <utility>

#include "base/codec.h"
#include "node/ports/redis/formats/keyspace.h"
#include "redis_formats/records.h"

namespace coterie::eviction {
namespace {

Fate evict_one(registers::Draft& draft, const Victims& victims, BytesView sort_key) {
  const auto entry = draft.get(sort_key);
  if (!entry || (victims.only_expiring && entry->expires_ms == 0)) return Fate::absent;
  if (entry->revision > victims.revision) return Fate::written;
  if (!victims.are_redis_keys) return draft.remove(sort_key) ? Fate::evicted : Fate::absent;
  const auto head = redis::head_in(sort_key, entry->value);
  return head && redis::Keyspace(draft).remove(head->key) ? Fate::evicted : Fate::absent;
}

Result<Bytes> run_victims(registers::Draft& draft, BytesView arguments) {
  const auto victims = decode_victims(arguments);
  if (!victims)
    return fail(ErrorCode::invalid_argument, "the arguments of \"evict\" are malformed");
  Bytes fates;
  for (const BytesView sort_key : victims->sort_keys) {
    fates += std::to_underlying(evict_one(draft, *victims, sort_key));
  }
  return fates;
}

}  // namespace

Bytes encode(const Victims& victims) {
  Bytes out;
  ByteWriter writer(out);
  writer.u8(victims.are_redis_keys ? 1 : 0);
  writer.u8(victims.only_expiring ? 1 : 0);
  writer.varint(victims.revision);
  for (const BytesView sort_key : victims.sort_keys) writer.sized(sort_key);
  return out;
}

std::optional<Victims> decode_victims(BytesView bytes) {
  ByteReader reader(bytes);
  Victims victims{.are_redis_keys = reader.u8() != 0,
                  .only_expiring = reader.u8() != 0,
                  .revision = reader.varint()};
  while (reader.ok() && reader.left() > 0) victims.sort_keys.push_back(reader.sized());
  if (!reader.ok()) return std::nullopt;
  return victims;
}

registers::Function register_function() {
  return {.name = function_name,
          .run = run_victims,
          .only_reads = [](BytesView /*arguments*/) { return true; },
          .right = registers::Function::Right::admin,
          .pacing = registers::Function::Pacing::unseen};
}

}  // namespace coterie::eviction

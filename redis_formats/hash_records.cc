#include "redis_formats/hash_records.h"

#include "base/codec.h"
#include "redis_formats/records.h"

namespace coterie::redis::hashes {

Bytes timer_key(std::uint64_t expires_ms, BytesView name) {
  Bytes key(1, timer_mark);
  ByteWriter(key).u64_sorted(expires_ms);
  key += name;
  return key;
}

Field timer_in(BytesView element_key) {
  ByteReader reader(element_key);
  reader.u8();
  const std::uint64_t expires_ms = reader.u64_sorted();
  return {.name = reader.raw(reader.left()), .expires_ms = expires_ms};
}

Bytes body_key(BytesView name) {
  return body_mark + member_key(name);
}

Bytes body_value(const Field& field) {
  Bytes value;
  ByteWriter(value).varint(field.expires_ms);
  value += field.value;
  return value;
}

std::optional<Field> field_in(BytesView element_key, BytesView value) {
  const bool is_body = element_key.starts_with(body_mark);
  ByteReader key(element_key.substr(is_body ? 1 : 0));
  if (key.u64_sorted() >> member_cursor_bits != 0 || !key.ok()) return std::nullopt;
  ByteReader stored(value);
  const std::uint64_t expires_ms = is_body ? stored.varint() : 0;
  return Field{key.raw(key.left()), stored.raw(stored.left()), expires_ms};
}

}  // namespace coterie::redis::hashes

#include "storage/engine/stored_sizes.h"

#include "base/codec.h"
#include "base/hash.h"

namespace coterie {
namespace {

constexpr std::uint8_t sizes_format = 1;

}  // namespace

Bytes encode_sizes(std::span<const StoredSize> sizes) {
  Bytes body;
  ByteWriter rows(body);
  for (const StoredSize& size : sizes) {
    for (const auto number : {size.partition, size.records, size.bytes, size.changes}) {
      rows.varint(number);
    }
  }
  Bytes out;
  ByteWriter writer(out);
  writer.u8(sizes_format);
  writer.u64(hash64(body));
  writer.raw(body);
  return out;
}

std::vector<StoredSize> decode_sizes(BytesView stored) {
  ByteReader reader(stored);
  if (reader.u8() != sizes_format) return {};
  const std::uint64_t checksum = reader.u64();
  const BytesView body = reader.raw(reader.left());
  if (checksum != hash64(body)) return {};
  std::vector<StoredSize> out;
  for (ByteReader rows(body); rows.left() > 0;) {
    out.push_back({.partition = rows.varint(),
                   .records = rows.varint(),
                   .bytes = rows.varint(),
                   .changes = rows.varint()});
    if (!rows.ok()) return {};
  }
  return out;
}

}  // namespace coterie

#include "storage/values/value_reference.h"

#include "base/codec.h"
#include "base/hash.h"
#include "base/limits.h"
#include "storage/file_names.h"
#include "storage/values/packer.h"

namespace coterie {

Bytes ValueReference::encode(BytesView key) const {
  Bytes out(1, reference_mark);
  ByteWriter writer(out);
  writer.varint(file);
  writer.varint(offset);
  writer.varint(size);
  writer.sized(outline);
  writer.u64(hash64(out, hash64(key)));
  return out;
}

std::optional<ValueReference> ValueReference::decode(BytesView key, BytesView stored) {
  if (!stored.starts_with(reference_mark)) return std::nullopt;
  ByteReader reader(stored.substr(1));
  const ValueReference out{.file = reader.varint(),
                           .offset = reader.varint(),
                           .size = reader.varint(),
                           .outline = reader.sized()};
  const std::uint64_t checksum =
      hash64(stored.substr(0, stored.size() - reader.left()), hash64(key));
  if (reader.u64() != checksum || !reader.finished() || out.size > limits::unpacked_value_bytes) {
    return std::nullopt;
  }
  return out;
}

std::string value_file_name(std::uint64_t number) {
  return numbered_name("values-", number);
}

std::uint64_t value_file_number(const std::string& name) {
  return number_in_name("values-", name);
}

}  // namespace coterie

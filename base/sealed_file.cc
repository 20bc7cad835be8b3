#include "base/sealed_file.h"

#include <string>

#include "base/codec.h"
#include "base/hash.h"

namespace coterie {

Bytes SealedFile::seal(BytesView content) const {
  Bytes out;
  ByteWriter writer(out);
  writer.u16(format);
  writer.raw(content);
  writer.u64(hash64(out));
  return out;
}

Result<BytesView> SealedFile::unseal(BytesView bytes) const {
  constexpr std::size_t checksum_bytes = 8;
  ByteReader reader(bytes);
  if (const std::uint16_t found = reader.u16(); found > format) {
    return fail(ErrorCode::unsupported_version,
                std::string(name) + " has format " + std::to_string(found) +
                    ", which a newer coterie-node wrote; use that version or a later one");
  }
  if (reader.left() < checksum_bytes) return damaged();
  const BytesView content = reader.raw(reader.left() - checksum_bytes);
  if (reader.u64() != hash64(bytes.substr(0, bytes.size() - checksum_bytes))) return damaged();
  return content;
}

std::unexpected<Error> SealedFile::damaged() const {
  return fail(ErrorCode::corrupt, std::string(name) + " is damaged" + (advice.empty() ? "" : "; ") +
                                      std::string(advice));
}

}  // namespace coterie

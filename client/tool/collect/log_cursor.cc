#include "client/tool/collect/log_cursor.h"

#include "base/codec.h"
#include "base/sealed_file.h"

namespace coterie::tool {
namespace {

constexpr SealedFile log_cursor_envelope{.name = "the cursor"};

}  // namespace

Bytes LogCursor::encode() const {
  Bytes content;
  ByteWriter writer(content);
  writer.sized(bucket);
  writer.sized(path);
  for (const auto number : {file.inode, file.born_ns, id, offset, lines, tail_bytes, tail_hash}) {
    writer.u64(number);
  }
  return log_cursor_envelope.seal(content);
}

std::optional<LogCursor> LogCursor::decode(BytesView bytes) {
  const auto content = log_cursor_envelope.unseal(bytes);
  if (!content) return std::nullopt;
  ByteReader reader(*content);
  LogCursor out{.bucket = Bytes(reader.sized()),
                .path = Bytes(reader.sized()),
                .file = {.inode = reader.u64(), .born_ns = reader.u64()},
                .id = reader.u64(),
                .offset = reader.u64(),
                .lines = reader.u64(),
                .tail_bytes = reader.u64(),
                .tail_hash = reader.u64()};
  if (!reader.ok() || reader.left() > 0) return std::nullopt;
  return out;
}

}  // namespace coterie::tool

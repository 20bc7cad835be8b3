#include "tools/coterie/collect/log_cursor.h"

#include <array>

#include "base/codec.h"
#include "base/sealed_file.h"

namespace coterie::tool {
namespace {

constexpr SealedFile log_cursor_envelope{.name = "the cursor", .format = 2};

auto texts_in(auto& log) {
  return std::array{&log.name, &log.target, &log.path, &log.label};
}

auto position_in(auto& log) {
  return std::array{&log.file.inode, &log.file.born_ns, &log.id,       &log.offset,
                    &log.lines,      &log.tail_bytes,   &log.tail_hash};
}

auto traits_in(auto& log) {
  return std::array{&log.head_bytes, &log.head_hash, &log.size, &log.named_ns};
}

auto flags_in(auto& log) {
  return std::array{&log.is_current, &log.is_gone};
}

}  // namespace

Bytes LogCursor::encode() const {
  Bytes content;
  ByteWriter writer(content);
  writer.sized(bucket);
  writer.sized(path);
  writer.u64(began_ns);
  for (const LogMark& log : logs) {
    for (const auto* text : texts_in(log)) writer.sized(*text);
    for (const auto* number : position_in(log)) writer.u64(*number);
    for (const auto* number : traits_in(log)) writer.u64(*number);
    for (const bool* flag : flags_in(log)) writer.u8(*flag ? 1 : 0);
  }
  return log_cursor_envelope.seal(content);
}

std::optional<LogCursor> LogCursor::decode(BytesView bytes) {
  const auto content = log_cursor_envelope.unseal(bytes);
  if (!content) return std::nullopt;
  ByteReader reader(*content);
  LogCursor out{.bucket = Bytes(reader.sized()), .path = Bytes(reader.sized())};
  if (ByteReader(bytes).u16() == 1) {
    LogMark log{.name = out.path,
                .path = out.path,
                .label = out.path.substr(out.path.rfind('/') + 1),
                .is_current = true};
    for (auto* number : position_in(log)) *number = reader.u64();
    out.began_ns = log.file.born_ns;
    out.logs.push_back(log);
  } else {
    out.began_ns = reader.u64();
    while (reader.ok() && reader.left() > 0) {
      LogMark& log = out.logs.emplace_back();
      for (auto* text : texts_in(log)) *text = reader.sized();
      for (auto* number : position_in(log)) *number = reader.u64();
      for (auto* number : traits_in(log)) *number = reader.u64();
      for (bool* flag : flags_in(log)) *flag = reader.u8() != 0;
    }
  }
  if (!reader.ok() || reader.left() > 0) return std::nullopt;
  return out;
}

}  // namespace coterie::tool

// Decodes the cursors of feeds and of followed files, stored notes and the heads of their logs. The
// input gets a right checksum first, so that the fuzzer reaches the fields. What was decoded must
// survive an encoding.

#include <cstddef>
#include <cstdint>

#include "base/check.h"
#include "base/codec.h"
#include "base/hash.h"
#include "base/wire/feed_cursor.h"
#include "node/feed/note_format.h"
#include "tools/coterie/collect/log_cursor.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace coterie;
  const auto sealed = [&](std::uint64_t seed) {
    Bytes bytes(reinterpret_cast<const char*>(data), size);
    ByteWriter(bytes).u64(hash64(bytes, seed));
    return bytes;
  };
  if (const auto cursor = wire::decode_feed_cursor(sealed(0))) {
    const auto again = wire::decode_feed_cursor(wire::encode(*cursor));
    check(again && *again == *cursor, "a cursor comes back");
  }
  if (const auto cursor = tool::LogCursor::decode(sealed(0))) {
    const auto again = tool::LogCursor::decode(cursor->encode());
    check(again && again->logs == cursor->logs, "the positions in files come back");
  }
  const Bytes key = feed::note_key({.log = 1, .number = 2});
  const Bytes value = sealed(hash64(key));
  if (const auto head = feed::decode_head(key, value)) {
    check(feed::encode_head(key, *head) == value, "a head has one encoding");
  }
  if (const auto stored = feed::decode_note(key, value)) {
    Bytes again;
    feed::write_note(again, key, *stored);
    check(feed::decode_note(key, again)->mark == stored->mark, "a note comes back");
  }
  return 0;
}

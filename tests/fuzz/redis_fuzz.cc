// The bytes of a Redis client give the same commands wherever the network cuts them, and the
// commands reach the owner unchanged. The same bytes are also decoded as a request, an answer,
// notices, libraries and the messages of tracking.

#include <cstddef>
#include <cstdint>

#include "base/check.h"
#include "node/feed/key_journal.h"
#include "node/ports/redis/formats/key_uses.h"
#include "node/ports/redis/formats/request.h"
#include "node/ports/redis/lua/catalog.h"
#include "node/ports/redis/server/reader.h"

using namespace coterie;

namespace {

struct Read {
  Bytes request = redis::encode(redis::Request{});
  Bytes error;
  bool operator==(const Read&) const = default;
};

Read read_in_pieces(BytesView bytes, std::size_t piece) {
  Read out;
  redis::Reader reader;
  for (std::size_t at = 0; at < bytes.size() && out.error.empty(); at += piece) {
    reader.feed(bytes.substr(at, piece));
    auto words = reader.peek();
    for (; words && !words->empty(); words = reader.peek()) {
      redis::append_command(out.request, *words);
      reader.pop();
    }
    if (!words) out.error = words.error();
    check(reader.peek().has_value() == words.has_value(), "a second look shows the same");
    check(reader.held_bytes() <= 16 * bytes.size(), "memory follows the bytes that have arrived");
  }
  return out;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const BytesView bytes(reinterpret_cast<const char*>(data), size);
  const Read whole = read_in_pieces(bytes, size);
  check(whole == read_in_pieces(bytes, 1 + size / 16), "the size of the pieces does not matter");
  const auto request = redis::decode_request(whole.request);
  check(request && redis::encode(*request) == whole.request, "the owner reads the same commands");
  if (const auto foreign = redis::decode_request(bytes)) {
    check(foreign->only_reads == redis::only_reads(bytes), "both decoders agree");
  }
  (void)redis::decode_answer(bytes);
  (void)redis::decode_key_uses(bytes);
  (void)feed::decode_journal_page(bytes);
  for (ByteReader reader(bytes); const auto notice = redis::read_notice(reader);) {
    (void)redis::announces(notice->text, notice->event_class);
  }
  (void)redis::decode_catalog_state(bytes);
  (void)redis::library_name_in("#!" + Bytes(bytes));
  if (const auto libraries = redis::decode_libraries(bytes)) {
    check(redis::decode_libraries(encode(*libraries)).has_value(), "libraries can be stored again");
  }
  return 0;
}

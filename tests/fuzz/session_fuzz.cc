// Reads the input as a session's token, demand and receipt. It also puts valid checksums on pieces
// of the input, as a forger would, so that the parts of a token are reached.

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/check.h"
#include "base/hash.h"
#include "base/session/limits.h"
#include "base/session/memory.h"
#include "base/text/base64.h"

namespace coterie::session {
namespace {

void use(Memory& memory) {
  const BucketId bucket{1};
  for (const Scope& scope : {Scope::of_key(bucket, "k", ""), Scope::of_range(bucket, "")}) {
    const Bytes demand = memory.ask(scope).demand;
    check(demand.size() <= limits::session_demand_bytes && decode_demand(demand).has_value(),
          "a node accepts the demand of any session");
  }
  const std::string token = memory.token();
  check(token.size() <= limits::session_token_bytes, "a token is bounded");
  Memory again(limits::session_memory_bytes);
  check(again.add_token(token).has_value() && again.token() == token, "a token can be read again");
}

void read_as_session(BytesView input) {
  Memory memory(limits::session_token_bytes);
  (void)memory.add_token(input);
  (void)decode_demand(input);
  for (ByteReader in(input); in.ok() && in.left() > 0;) {
    Bytes part(in.sized());
    if (const auto receipt = decode_receipt(part)) {
      memory.note(memory.ask(Scope::of_key(BucketId{1}, "k", part.substr(0, 1))), *receipt);
    }
    ByteWriter(part).u16(static_cast<std::uint16_t>(hash64(part)));
    (void)memory.add_token(to_url_base64(part));
  }
  use(memory);
}

}  // namespace
}  // namespace coterie::session

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  coterie::session::read_as_session({reinterpret_cast<const char*>(data), size});
  return 0;
}

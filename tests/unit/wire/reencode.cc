#include "tests/unit/wire/reencode.h"

#include <messages_kinds.h>

#include <type_traits>

namespace coterie::wire {

Result<Bytes> reencode(Kind kind, BytesView body, const Envelope& envelope) {
  Result<Bytes> frame = fail(ErrorCode::unsupported_version, "no message of this kind");
  for_each_kind([&]<class T>(Kind each, std::type_identity<T> /*type*/) {
    if (each != kind) return;
    const auto message = decode<T>(body);
    if (!message) {
      frame = std::unexpected(message.error());
    } else if constexpr (std::is_same_v<T, PushPull> || std::is_same_v<T, Relay>) {
      frame = encode(*message, kind, envelope);
    } else {
      frame = encode(*message, envelope);
    }
  });
  return frame;
}

}  // namespace coterie::wire

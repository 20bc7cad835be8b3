#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <vector>

#include "base/bytes.h"
#include "node/ports/redis/formats/keyspace.h"

namespace coterie::redis {

struct KeyUse {
  BytesView key;
  /// For a read: each change that the reply does not show gets a higher revision. For a write: the
  /// revision that it has got.
  std::uint64_t revision = 0;
  std::uint64_t expires_ms = 0;  ///< when the reply to a read becomes wrong by itself; 0 if never
};

/// The keys that a request of a tracking connection has used. They travel in a notice.
struct KeyUses {
  bool is_complete = true;  ///< false if the client must drop its whole cache
  std::vector<KeyUse> reads = {};
  std::vector<KeyUse> writes = {};
};

[[nodiscard]] Bytes encode(const KeyUses& uses);
/// The keys point into `bytes`. Malformed bytes give a result that is not complete.
[[nodiscard]] KeyUses decode_key_uses(BytesView bytes);

/// Collects the keys that one request of a tracking connection reads and writes.
class UseLog {
 public:
  /// Call this right after the command that has read the key.
  void note_read(const Keyspace& data, BytesView key);
  /// Appends a notice with the KeyUses to `published`, whose events show the written keys.
  void publish(const Keyspace& data, std::uint64_t tracker, Bytes& published) const;

 private:
  struct Read {
    std::uint64_t revision = 0;  // the key's, or 0 if it was absent
    std::uint64_t expires_ms = 0;
    std::uint64_t writes = 0;  // Draft::writes() after the read
  };

  std::map<Bytes, Read, std::less<>> reads_;  // the first read of each key
  std::size_t bytes_ = 0;
};

}  // namespace coterie::redis

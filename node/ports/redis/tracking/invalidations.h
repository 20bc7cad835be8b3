#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <utility>

#include "node/ports/redis/server/context.h"

namespace coterie::redis {

/// The invalidations that wait for one connection.
class Invalidations {
 public:
  void add(BytesView key, std::uint64_t revision);
  /// Takes back the add() with these arguments, if there was one.
  void remove(BytesView key, std::uint64_t revision);
  /// Replaces all keys by one message that empties the client's cache.
  void add_all();
  [[nodiscard]] bool is_empty() const { return !has_all_ && keys_.empty(); }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

  /// Sends the messages to the connection, or to the target of its REDIRECT. If that target's shard
  /// is too busy, the effect is that of add_all().
  void send(Context& context, const Caller& caller);

 private:
  std::set<std::pair<Bytes, std::uint64_t>> keys_;  // with the revisions of their changes
  std::size_t bytes_ = 0;
  bool has_all_ = false;
};

}  // namespace coterie::redis

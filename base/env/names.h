#pragma once

#include <memory>
#include <optional>

#include "base/address.h"
#include "base/env/clock.h"
#include "base/env/resolver.h"
#include "base/env/timers.h"

namespace coterie {

/// Resolves host names for one event loop and caches the results. If DNS is slow or down, only
/// lookups of uncached names are delayed.
class Names {
 public:
  /// The three arguments must outlive this object.
  Names(const Clock& clock, Timers& timers, Resolver& resolver);
  Names(const Names&) = delete;
  Names& operator=(const Names&) = delete;
  ~Names();

  /// Resolves a name for a new connection and calls `done` as Resolver::resolve() does. Queries DNS
  /// again unless the cached result is very recent. If DNS is slow to reply, the cached result is
  /// used.
  void look_up(const Address& name, Resolver::Done done);

  /// Resolves a packet's destination from the cache, without blocking. Returns nullopt if DNS has
  /// not answered yet. The cache entry is normally refreshed once a minute. It is refreshed once a
  /// second while the name is unresolved, and for a minute after doubt() has reported it as
  /// possibly stale.
  [[nodiscard]] std::optional<Address> find(const Address& name);
  /// Makes find() refresh the cached address of `name` more often for the next minute. Call this if
  /// that address may no longer lead to the right node.
  void doubt(const Address& name);

 private:
  class Book;
  // The cache of resolved names. Callbacks hold weak pointers to it, because they may run after
  // this object has been destroyed.
  std::shared_ptr<Book> book_;
};

}  // namespace coterie

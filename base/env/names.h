#pragma once

#include <memory>
#include <optional>

#include "base/address.h"
#include "base/env/clock.h"
#include "base/env/resolver.h"
#include "base/env/timers.h"

namespace coterie {

/// Resolves host names for one event loop and remembers the answers. If the name service is slow or
/// dead, only names without an earlier answer are delayed.
class Names {
 public:
  /// The three arguments must outlive this object.
  Names(const Clock& clock, Timers& timers, Resolver& resolver);
  Names(const Names&) = delete;
  Names& operator=(const Names&) = delete;
  ~Names();

  /// Resolves a name for a new connection and calls `done` as Resolver::resolve() does. The name
  /// service is asked again, unless it has just answered. If it does not answer soon, its last
  /// answer is used.
  void look_up(const Address& name, Resolver::Done done);

  /// Resolves a name without waiting, for sending a packet. Returns nullopt if the name service has
  /// not answered yet. The answer is normally refreshed once a minute. It is refreshed once a
  /// second while the name is unresolved, and during the minute after a call of doubt().
  [[nodiscard]] std::optional<Address> find(const Address& name);
  /// Call this if the address that find() returns may not lead to the right node any more.
  void doubt(const Address& name);

 private:
  class Book;
  // Holds the remembered answers. It is shared, because a callback may come after this object was
  // destroyed. Callbacks have only weak pointers to it.
  std::shared_ptr<Book> book_;
};

}  // namespace coterie

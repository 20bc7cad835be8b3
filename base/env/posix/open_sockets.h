#pragma once

#include <mutex>
#include <set>

namespace coterie {

/// The accepted TCP sockets of one event loop. Another thread can end their connections while that
/// loop is blocked. Thread-safe.
class OpenSockets {
 public:
  void add(int socket);
  /// Call this before you close the socket, because its number may be used again.
  void remove(int socket);
  /// Resets all connections, and discards their unread input. The sockets stay open, and report an
  /// error to their loop.
  void reset_all();

 private:
  std::mutex mutex_;
  std::set<int> sockets_;
};

}  // namespace coterie

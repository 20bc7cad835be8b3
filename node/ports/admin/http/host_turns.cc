#include "node/ports/admin/http/host_turns.h"

#include <utility>

#include "base/limits/tls_limits.h"

namespace coterie::admin {

bool HostTurns::run(const std::string& host, Task task) {
  std::unique_lock lock(mutex_);
  Host& own = hosts_[host];
  if (own.waiting.size() >= limits::admin_queue_a_host) return false;
  own.waiting.push_back(std::move(task));
  if (own.threads >= limits::admin_threads_a_host) return true;
  ++own.threads;
  while (!own.waiting.empty()) {
    const Task next = std::move(own.waiting.front());
    own.waiting.pop_front();
    lock.unlock();
    next();
    lock.lock();
  }
  if (--own.threads == 0) hosts_.erase(host);
  return true;
}

}  // namespace coterie::admin

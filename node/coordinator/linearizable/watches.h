#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/instant.h"
#include "base/limits.h"
#include "node/coordinator/common/outbox.h"
#include "node/coordinator/common/waits.h"
#include "node/registers/call.h"

namespace coterie::coordinator {

/// A request on a register that has no answer yet.
struct Caller {
  registers::RequestNumber request = 0;
  std::optional<ClientHandle> client;  ///< nullopt for a repair
  PartitionId partition;
  Instant deadline;
  /// If not 0, `function` runs again after each change until the register has this revision.
  std::uint64_t until_revision = 0;
  const registers::Function* function = nullptr;
  Bytes arguments;
  Waits waits;
};

/// Holds the client requests that are waiting for a register to reach a given revision. A request
/// is executed again whenever this node's copy of the register changes, and also periodically, in
/// case this node missed a change.
class Watches {
 public:
  [[nodiscard]] bool is_full() const { return size_ >= limits::register_watches; }
  [[nodiscard]] std::size_t size() const { return size_; }

  /// Adds a request that waits for `key` to change. Even without a change, the request is executed
  /// again after limits::register_watch_pause or shortly before its deadline, whichever comes
  /// first.
  void add(BytesView key, Caller watch, Instant now) {
    const Instant soon = now + limits::register_watch_pause;
    const Instant last = std::max(now, watch.deadline - limits::register_watch_margin);
    due_.insert({std::min(soon, last), Bytes(key)});
    by_key_[Bytes(key)].push_back(std::move(watch));
    ++size_;
  }
  /// Wakes the requests that wait for `key` to change: the next take() returns them. Call this when
  /// this node's copy of the key has changed.
  void on_changed(BytesView key) {
    if (size_ != 0 && by_key_.contains(Bytes(key))) due_.insert({Instant::min(), Bytes(key)});
  }
  /// Wakes all waiting requests.
  void wake_all() {
    for (const auto& entry : std::exchange(due_, {})) due_.insert({Instant::min(), entry.second});
  }
  [[nodiscard]] Instant next() const { return due_.empty() ? Instant::max() : due_.begin()->first; }

  struct Due {
    Bytes key;
    std::vector<Caller> watches;
  };
  /// Removes and returns the waiting requests that must now be executed again.
  [[nodiscard]] std::vector<Due> take(Instant now) {
    std::vector<Due> out;
    while (!due_.empty() && due_.begin()->first <= now) {
      auto found = by_key_.extract(due_.begin()->second);
      due_.erase(due_.begin());
      if (found.empty()) continue;
      size_ -= found.mapped().size();
      out.push_back({.key = found.key(), .watches = std::move(found.mapped())});
    }
    return out;
  }

 private:
  std::map<Bytes, std::vector<Caller>> by_key_;
  std::set<std::pair<Instant, Bytes>> due_;
  std::size_t size_ = 0;
};

}  // namespace coterie::coordinator

#pragma once

#include <algorithm>
#include <map>
#include <mutex>
#include <string>
#include <utility>

#include "base/limits/account_limits.h"
#include "node/accounts/audit.h"

namespace coterie::accounts {

/// Tracks the hosts that have sent requests without logging in, which the accounts mode `optional`
/// allows. Thread-safe.
class AnonymousHosts {
 public:
  /// For each pair of a host and a door, the time of its last request.
  using List = std::map<std::pair<std::string, std::string_view>, Instant>;

  /// Records an anonymous request. Returns true if no earlier anonymous request from this host to
  /// this door is remembered.
  bool note(const Origin& origin, Instant now) {
    const std::scoped_lock lock(mutex_);
    const bool is_new = list_.insert_or_assign({origin.from.host, origin.door}, now).second;
    if (list_.size() > limits::anonymous_hosts) {
      list_.erase(std::ranges::min_element(list_, {}, &List::value_type::second));
    }
    return is_new;
  }
  [[nodiscard]] List list() const {
    const std::scoped_lock lock(mutex_);
    return list_;
  }

 private:
  mutable std::mutex mutex_;
  List list_;
};

}  // namespace coterie::accounts

#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "client/core/call.h"

namespace coterie::client {

/// Lists the registers that a client tells of its end. A register remembers each client that has
/// changed it, and has room for only so many.
///
/// A register that forgets a client would execute a late attempt of its change again. So the client
/// says nothing to a register if one attempt has had no clear answer.
class Goodbyes {
 public:
  /// Call this when a change of a register ends, with or without success.
  void on_change_ended(const Call& call);
  /// Returns a goodbye for each register that may forget the client, and empties the list.
  [[nodiscard]] std::vector<ApplyCall> take();

 private:
  void note(const std::string& bucket, const Bytes& partition_key, bool is_in_doubt);

  // For each bucket and partition key: whether an attempt may still be under way.
  std::map<std::string, std::map<Bytes, bool>> is_in_doubt_;
  std::size_t count_ = 0;
};

}  // namespace coterie::client

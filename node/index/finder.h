#pragma once

#include <functional>

#include "base/error.h"
#include "base/instant.h"
#include "base/wire/messages_indexes.h"

namespace coterie::index {

/// Runs the queries of any client protocol. Used by one shard's thread.
class Finder {
 public:
  /// The BytesViews in the reply are valid only during the call.
  using Then = std::move_only_function<void(const Result<wire::FindReply>&)>;

  virtual ~Finder() = default;
  /// Finds one page of results within `timeout`. The caller has checked the user's rights, and need
  /// not keep `find` alive. `then` is called once, unless the shard stops first. A refusal may
  /// call it at once. Errors:
  /// - unknown_bucket
  /// - invalid_argument: the index does not exist, or a value or the cursor does not fit it
  /// - too_large: the query would have to read too many records for one page
  /// - unavailable: too few owners have answered, or the index is still being built
  /// - refused: an owner encrypts its data, and so does not keep this index
  /// - overloaded, expired
  virtual void find(const wire::Find& find, Duration timeout, Then then) = 0;
};

}  // namespace coterie::index

#pragma once

#include <functional>
#include <vector>

#include "base/address.h"
#include "base/error.h"

namespace coterie {

/// Resolves host names with the machine's name service, without blocking the event loop.
class Resolver {
 public:
  using Done = std::move_only_function<void(Result<std::vector<Address>>)>;

  virtual ~Resolver() = default;
  /// Resolves `name` asynchronously, with no timeout of its own. Calls `done` on the event loop
  /// with one or more IP addresses, or with the error `not_found`. If the resolver is destroyed
  /// first, `done` is not called.
  virtual void resolve(const Address& name, Done done) = 0;
};

}  // namespace coterie

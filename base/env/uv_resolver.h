#pragma once

#include <memory>

#include "base/env/resolver.h"
#include "base/env/uv_loop.h"

namespace coterie {

/// A Resolver that asks the system. Each look-up runs on a thread of its own, and only a limited
/// number run at once. Nothing waits for these threads. All methods are called on the loop's
/// thread. The loop must outlive this object.
class UvResolver final : public Resolver {
 public:
  explicit UvResolver(UvLoop& loop);
  UvResolver(const UvResolver&) = delete;
  UvResolver& operator=(const UvResolver&) = delete;
  ~UvResolver() override;

  void resolve(const Address& name, Done done) override;

 private:
  class Impl;
  UvLoop& loop_;
  std::shared_ptr<Impl> impl_;  // made when the first name is resolved
};

}  // namespace coterie

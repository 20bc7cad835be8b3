#pragma once

#include <memory>

#include "base/env/resolver.h"
#include "base/env/uv/uv_loop.h"

namespace coterie {

/// A Resolver that uses the operating system's name lookup. Each lookup runs on its own thread, and
/// only a limited number run at once. These threads are never joined. All methods are called on the
/// loop's thread. The loop must outlive this object.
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
  std::shared_ptr<Impl> impl_;  // holds the pending lookups; null before the first lookup
};

}  // namespace coterie

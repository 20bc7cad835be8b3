#pragma once

#include <functional>

#include "node/shard/copies/held_copies.h"
#include "storage/walker.h"

namespace coterie {

/// Calls HeldCopies::tend() repeatedly to erase records that are no longer needed after a change of
/// owners, one step per call. Steps that read records give way to client requests. Not thread-safe.
/// The constructor's arguments must outlive this object.
class CopyTender {
 public:
  CopyTender(const Walker::Parts& parts, HeldCopies& copies, std::function<bool()> should_yield);
  CopyTender(const CopyTender&) = delete;
  CopyTender& operator=(const CopyTender&) = delete;
  ~CopyTender() { copies_.set_work_handler({}); }

 private:
  void on_wake();
  void step();

  HeldCopies& copies_;
  std::function<bool()> should_yield_;
  Walker walker_;
};

}  // namespace coterie

#pragma once

#include "node/shard/copies/held_copies.h"
#include "storage/walker.h"

namespace coterie {

/// Calls HeldCopies::tend() repeatedly to erase records that are no longer needed after a change of
/// owners, one step per call. Not thread-safe.
/// The constructor's arguments must outlive this object.
class CopyTender {
 public:
  CopyTender(const Walker::Parts& parts, HeldCopies& copies);
  CopyTender(const CopyTender&) = delete;
  CopyTender& operator=(const CopyTender&) = delete;
  ~CopyTender() { copies_.set_work_handler({}); }

 private:
  void step();

  HeldCopies& copies_;
  Walker walker_;
};

}  // namespace coterie

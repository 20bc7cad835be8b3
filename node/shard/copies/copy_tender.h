#pragma once

#include <functional>

#include "base/env/timers.h"
#include "node/shard/copies/held_copies.h"

namespace coterie {

/// Calls HeldCopies::tend() repeatedly to erase records that are no longer needed after a change of
/// owners, one batch per call. Pauses while client requests are waiting. Not thread-safe. The
/// constructor's arguments must outlive this object.
class CopyTender {
 public:
  CopyTender(Timers& timers, HeldCopies& copies, std::function<bool()> should_yield);
  CopyTender(const CopyTender&) = delete;
  CopyTender& operator=(const CopyTender&) = delete;
  ~CopyTender();

 private:
  void wake_after(Duration pause);
  void run();

  Timers& timers_;
  HeldCopies& copies_;
  std::function<bool()> should_yield_;
  TimerId timer_;
};

}  // namespace coterie

#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>

#include "base/env/alarm.h"
#include "base/lifeline.h"
#include "node/index/indexes.h"
#include "node/service/local_client.h"

namespace coterie::queries {

/// Erases outdated index entries in linearizable buckets. For each entry in index::Suspects, a
/// linearizable read of its record decides whether the entry is still needed. Used by one thread.
class Eraser {
 public:
  struct Parts {
    Timers& timers;
    Store& store;
    index::Indexes& indexes;
    std::unique_ptr<service::LocalClient> requests;
    std::function<void()> on_pass_end;
  };

  explicit Eraser(Parts parts);
  /// Plans a pass, if suspects wait and no pass is under way.
  void wake();

 private:
  void begin_pass();
  void go_on();
  void read(index::KeptIndex& index, Bytes record);
  void end_pass();

  Parts parts_;
  Alarm alarm_;
  Duration pause_ = limits::eraser_pause;
  /// For each index, how many more records this pass reads. Later suspects wait for the next pass.
  std::map<std::uint64_t, std::size_t> due_;
  std::size_t reads_ = 0;  // in flight
  bool has_settled_any_ = false;
  Lifeline lifeline_;
};

}  // namespace coterie::queries

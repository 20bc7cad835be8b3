#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "node/coordinator/common/parts.h"
#include "node/coordinator/common/place_states.h"
#include "node/coordinator/reads/read_plan.h"

namespace coterie::coordinator {

/// Brings the merged records of a session's scan to a majority in this node's site, before the
/// client sees them. A later read of a majority can then not miss them.
class PageRepair {
 public:
  struct Merged {
    BytesView key;
    Bytes record;
    bool differs = false;  ///< true if the owners that have answered do not all have this record
  };
  struct Start {
    std::uint64_t scan = 0;  ///< the id of its operation
    const AskedRead& asked;
    const ReadPlan& plan;
    transition::Places answered = 0;
    Generation generation;  ///< the lowest under which a page was read
  };

  PageRepair(Parts& parts, const Start& start, const std::vector<Merged>& records);

  void on_stored(std::uint8_t owner);
  void on_failed(std::uint8_t owner) { hoped_for_ &= ~(waiting_ & only(owner)); }
  [[nodiscard]] bool is_done() const { return majority_.is_reached(hoped_for_ & ~waiting_); }
  [[nodiscard]] bool has_failed() const { return !majority_.is_reached(hoped_for_); }

 private:
  transition::PlaceQuorum majority_;
  transition::Places hoped_for_ = 0;
  transition::Places waiting_ = 0;
  std::array<std::uint32_t, places_most> unanswered_{};
};

}  // namespace coterie::coordinator

#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "node/coordinator/reads/get_state.h"
#include "node/coordinator/sessions/floors.h"
#include "ring/bucket.h"

namespace coterie::coordinator {

/// The rules for a get that belongs to a session, or that carries a context. Such a get asks
/// further owners until its result meets its Floors. In a session, it then brings a recent result
/// to a majority, so that the session's later reads need no more than that.
class SessionGet {
 public:
  SessionGet(Floors floors, const Bucket& bucket)
      : floors_(std::move(floors)), has_hints_(bucket.sloppy) {}

  /// Call this at the start of each attempt, before the own copy is read.
  void read_standing(LocalReplica& local, const GetState& get, Instant now);

  /// What the get must do next. If no field is set, it waits for the owners that it has asked.
  struct Step {
    bool is_new_enough = false;
    std::optional<std::uint8_t> ask = {};  ///< a further owner
    std::string failure = {};              ///< why no owner can make the result new enough
  };
  /// Judges a get whose R answers are settled.
  [[nodiscard]] Step next_step(const GetState& get) const;

  // For the next two functions, `holders` are the nodes that hold the get's result.
  /// Returns true if the result should reach a majority in this node's site before it is shown.
  [[nodiscard]] bool wants_spread(const Parts& parts, const GetState& get, Places holders) const;
  /// Returns the field wire::GetReply::receipt. `record` is the decoded result.
  [[nodiscard]] Bytes receipt(Parts& parts, const GetState& get, const Record& record,
                              Places holders, const Now& now) const;

 private:
  [[nodiscard]] bool needs_floor(const GetState& get) const;
  [[nodiscard]] bool is_spread(const Parts& parts, const GetState& get, const Record& record,
                               Places holders) const;

  Floors floors_;
  bool has_hints_;  // true in a sloppy bucket, also if this read is strict
};

}  // namespace coterie::coordinator

#pragma once

#include <bit>
#include <cstdint>
#include <optional>

#include "node/coordinator/reads/get_state.h"

namespace coterie::coordinator {

/// The read repair of one get. It begins when R answers are settled, and the get's result does not
/// change from then on. The client's answer waits until R owners hold that result. The other owners
/// are repaired afterwards. Fallbacks are never repaired.
class ReadRepair {
 public:
  /// What the get must do next.
  enum class Step : std::uint8_t { wait, answer, restart, fail };

  /// Sends the result to the `differing` owners.
  void begin(Parts& parts, GetState& get, Places differing);
  /// Makes the client's answer also wait for a majority in this node's site, but only for a while.
  void spread(const GetState& get, Instant now);
  void end_late_spread(Instant now) {
    if (spreads_until_ <= now) spreads_until_.reset();
  }
  /// Records an owner's answer. Returns false if no repair waits for it.
  bool on_answer(std::uint8_t owner, Repair outcome);
  /// Repairs as many further owners as the client's answer needs.
  [[nodiscard]] Step advance(Parts& parts, GetState& get);
  /// Sends the result to one more owner, because another one has failed or is slow. Returns false
  /// if no owner is left.
  [[nodiscard]] bool send_to_another(Parts& parts, GetState& get);
  /// Sends the remaining repairs, after the client has its answer. They go to owners that lack part
  /// of the result, and to owners whose copies may be incomplete. If the owners' answers differed,
  /// they also go to the owners that were not asked.
  void send_to_rest(Parts& parts, GetState& get);

  [[nodiscard]] bool has_begun() const { return has_begun_; }
  [[nodiscard]] bool have_answers_differed() const { return differed_; }
  [[nodiscard]] Places awaited() const { return repairs_.in(Repair::sent); }
  [[nodiscard]] int repaired() const { return std::popcount(repairs_.in(Repair::done)); }
  /// Returns the nodes that hold the get's result.
  [[nodiscard]] Places holders(const GetState& get) const;

 private:
  [[nodiscard]] bool are_enough(const Parts& parts, const GetState& get, Places holding) const;
  void send(Parts& parts, GetState& get, std::uint8_t owner);

  PlaceStates<Repair, Repair::failed> repairs_;
  bool has_begun_ = false;
  bool differed_ = false;
  std::optional<Instant> spreads_until_;
};

}  // namespace coterie::coordinator

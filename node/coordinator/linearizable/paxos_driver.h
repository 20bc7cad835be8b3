#pragma once

#include <optional>
#include <utility>

#include "node/coordinator/linearizable/driver.h"

namespace coterie::coordinator {

/// Runs rounds on a register until all its calls are answered. It pauses after a lost round, gives
/// rivals a turn, and sends the RPCs of transactions to other registers.
class PaxosDriver final : public Driver {
 public:
  /// The use of disks and memory, as all these drivers of a shard see it.
  struct Room {
    /// Until then, each change asks for promises first. So it learns of full disks before any owner
    /// has accepted it.
    Instant wary_until = Instant::min();
    std::size_t borrowed_bytes = 0;  ///< what transactions hold of other registers
    /// The one driver whose transaction attempt may grow while transactions hold too much. Without
    /// it, large attempts could push each other out for ever.
    const PaxosDriver* favoured = nullptr;
  };

  PaxosDriver(Parts& parts, Shared& shared, Round::Subject subject, Room& room)
      : Driver(parts, shared, std::move(subject)), room_(room) {}

  void on_rpc(const registers::Rpc& rpc, const Result<BytesView>& answer, const Now& now);
  /// Handles the timer of calls that wait for a lock or for other registers.
  void on_look(const Now& now);

 private:
  void begin(const Now& now) override;
  void follow(Orders orders, const Now& now) override;
  void after_deadline(const Now& now) override;
  void close() override;
  void go_on(const Now& now);
  void give_back_losers(const Now& now);
  void send_rpcs();
  void note_borrowed(std::size_t bytes);
  [[nodiscard]] std::size_t run_bytes();
  [[nodiscard]] bool may_borrow_more();
  void rest(const Now& now);
  [[nodiscard]] bool yield(const Now& now);
  void meet_full_disks(const Now& now);

  Room& room_;
  std::size_t borrowed_bytes_ = 0;  // this register's part of Room::borrowed_bytes
  bool has_look_timer_ = false;
  unsigned rounds_lost_ = 0;             // how many rounds have failed since the last success
  std::optional<Instant> yields_since_;  // set once these calls have waited for a rival
};

}  // namespace coterie::coordinator

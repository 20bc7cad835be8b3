#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "node/coordinator/common/parts.h"
#include "node/coordinator/linearizable/busy_owners.h"
#include "node/coordinator/linearizable/full_owners.h"
#include "node/coordinator/linearizable/read_partners.h"
#include "node/registers/proposer.h"

namespace coterie::coordinator {

/// Carries the messages of a register's current round. It sends a proposer's requests to the
/// owners, this node included, and gives their replies to the proposer. The Orders that a function
/// returns are the proposer's next ones. A round is find_owners(), read_own_copy(), and ask() for
/// each step.
class Round {
 public:
  using Orders = registers::Orders;
  using Ask = Orders::Ask;

  /// A message that awaits replies. Their tags hold its id in Shared::messages.
  struct Message {
    std::uint64_t driver = 0;
    std::size_t page = 0;  ///< the page that it fetches or stores, as an index into Orders::pages
    void reset() { *this = {}; }
  };
  /// The state that all rounds of a shard share.
  struct Shared {
    Slab<Message> messages;
    ReadPartners partners;
  };
  struct Subject {
    std::uint64_t driver = 0;  ///< the id of the Driver that gets the replies and the timers
    PartitionId partition;
    Bytes key;
    BucketId bucket = {};
  };
  /// The reply of this node's log: the data behind its own answer is durable.
  struct Durable {};

  Round(Parts& parts, Shared& shared, const Subject& subject, registers::Proposer& proposer)
      : parts_(parts), shared_(shared), subject_(subject), proposer_(proposer) {}

  void find_owners(unsigned rounds_lost);
  [[nodiscard]] Result<Bytes> read_own_copy();
  /// Sends a request to the owners. Replies to earlier requests no longer count.
  [[nodiscard]] Orders ask(const Orders& orders, Instant now);
  /// Sends the current read to the owners that it has spared so far.
  [[nodiscard]] Orders ask_spared();
  /// Sends the current request again to the owners that were overloaded (BusyOwners).
  [[nodiscard]] Orders ask_busy(Instant now);
  /// Asks the spared owners, and counts the silent ones as refusing. A refusal may come from a
  /// rival's ballot, and then a new round is quicker than waiting for a silent owner.
  [[nodiscard]] Orders after_refusal();
  /// Returns nullopt if the reply does not fit the current request.
  template <class Reply>
  [[nodiscard]] std::optional<Orders> on_reply(std::uint8_t place, std::size_t page,
                                               const Reply& reply) {
    std::optional<Orders> next = count(place, page, reply);
    if (next) awaited_ &= ~(1U << place);
    return next;
  }
  void on_silent(NodeId peer);
  [[nodiscard]] Orders time_out();

  // These functions end the round. Use finish() after a success. pause() also sets the timer.
  void finish(Instant now);
  void pause(Instant until);
  void stop();

  /// Returns the current request. It is `rest` in a pause, and otherwise `nothing` between rounds.
  [[nodiscard]] Ask asked() const { return asked_; }
  [[nodiscard]] const Owners& owners() const { return owners_; }
  [[nodiscard]] const wire::ReplicaScope& scope() const { return scope_; }
  /// Returns the flushes of the bucket as find_owners() has found them.
  [[nodiscard]] const FlushState& flush() const { return flush_; }
  [[nodiscard]] bool is_refused() const { return is_refused_; }
  [[nodiscard]] bool awaits(std::size_t place) const { return (awaited_ >> place & 1) != 0; }
  [[nodiscard]] bool spares(std::size_t place) const { return (spared_ >> place & 1) != 0; }
  [[nodiscard]] bool has_slow_owner() const { return slow_ != 0; }
  [[nodiscard]] bool is_self_slow() const { return (slow_ >> owners_.self & 1) != 0; }
  [[nodiscard]] bool must_hedge(Instant now) const { return spared_ != 0 && now >= hedge_at_; }
  [[nodiscard]] bool must_ask_busy(Instant now) const {
    return now >= busy_.due() && !is_late(now);
  }
  [[nodiscard]] bool is_late(Instant now) const { return now >= late_at_; }
  [[nodiscard]] FullOwners& full() { return full_; }
  [[nodiscard]] const std::string& last_error() const { return last_error_; }
  void note_error(const Error& error) { last_error_ = error.message; }

 private:
  Orders ask_others(const Orders& orders, std::size_t page, Places owners);
  Places send(const Orders& orders, std::size_t page, Places owners);
  Orders ask_self(const Orders& orders, std::size_t page);
  std::optional<Orders> count(std::uint8_t place, std::size_t, const wire::RegisterPrepareReply&);
  std::optional<Orders> count(std::uint8_t place, std::size_t page, Durable);
  Orders count(std::uint8_t place, std::size_t page, const wire::ReplicaReadReply& reply);
  Orders count(std::uint8_t place, std::size_t page, const wire::ReplicaWriteReply&);
  Orders count(std::uint8_t place, std::size_t, const Error& error);
  Orders refuse(std::uint8_t place, const Error& error);
  void wake_at(Instant time);

  Parts& parts_;
  Shared& shared_;
  const Subject& subject_;
  registers::Proposer& proposer_;

  Owners owners_;
  wire::ReplicaScope scope_;
  FlushState flush_;
  Generation heard_;             // the highest purge generation reported in an owner's refusal
  Places silent_ = 0;            // the owners that have stopped answering this node
  Places unlikely_ = 0;          // the owners whose Reach is not good
  Places slow_ = 0;              // the owners that are slow, which may include this node
  bool waits_for_slow_ = false;  // true if the round waits for them even after a refusal
  // What this node's copy said when the round began. A durable copy need not be read again.
  enum class Copy : std::uint8_t { unreadable, unsynced, durable } copy_ = Copy::unreadable;
  // This node's own answer to a prepare or a read. It is held here until the register is durable.
  struct {
    Bytes record;
    std::uint64_t digest = 0;
  } own_;

  Ask asked_ = Ask::nothing;
  std::vector<std::uint64_t> messages_;  // one for each page of the request
  Places awaited_ = 0;                   // the owners that have not answered the request
  Places spared_ = 0;                    // the owners that a read has not asked yet
  bool is_refused_ = false;              // true if an owner has refused the request
  Instant asked_at_;
  Instant hedge_at_;  // when a read asks the spared owners
  Instant late_at_;   // the deadline of the request, or the end of the pause
  std::string last_error_;
  FullOwners full_;
  BusyOwners busy_;
};

}  // namespace coterie::coordinator

#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "node/coordinator/linearizable/clock_jumps.h"
#include "node/coordinator/linearizable/round.h"
#include "node/coordinator/linearizable/watches.h"
#include "node/registers/ballot_names.h"

namespace coterie::coordinator {

/// Holds the requests on one register, and answers each of them once. Its proposer decides, and its
/// Round talks to the owners. A subclass says when a round begins and what it may ask for.
class Driver {
 public:
  /// The state that all drivers of a shard share.
  struct Shared {
    registers::BallotNames names;
    Round::Shared rounds{};
    ClockJumps clock_jumps{};
    Watches watches{};
    registers::RequestNumber next_request = 1;
    std::size_t calls = 0;
    std::size_t repairs = 0;
    std::size_t round_bytes = 0;  ///< the size of the registers that have a round running
  };

  Driver(Parts& parts, Shared& shared, Round::Subject subject);
  Driver(const Driver&) = delete;
  Driver& operator=(const Driver&) = delete;
  virtual ~Driver() = default;

  /// Queues a request, and begins a round if none is running.
  void add(Caller caller, registers::Call call, const Now& now);
  template <class Reply>
  void on_reply(std::uint8_t place, NodeId from, std::size_t page, const Reply& reply,
                const Now& now) {
    const Owners& owners = round_.owners();
    if (place >= owners.count || owners.nodes[place] != from) return;
    auto next = round_.on_reply(place, page, reply);
    if (!next) return;
    for (Caller& caller : callers_) owners.waited_for(place, caller.waits, now.time);
    follow(*std::move(next), now);
  }
  void on_silent(NodeId peer, const Now& now);
  void on_ring(const Now& now);
  void on_deadline(const Now& now);
  /// Handles the round's timer: hedges a read, gives up a round, or ends the pause after one.
  void on_late(const Now& now);

  [[nodiscard]] const Round::Subject& subject() const { return subject_; }
  [[nodiscard]] const Round& round() const { return round_; }
  /// Returns true if the work is over. The driver must then get no further event.
  [[nodiscard]] bool is_closed() const { return is_closed_; }

 protected:
  using Orders = registers::Orders;
  using Ask = Orders::Ask;

  virtual void begin(const Now& now) = 0;
  /// Does what the proposer asks for, until it must wait for a reply or is done.
  virtual void follow(Orders orders, const Now& now) = 0;
  /// Goes on after some requests have failed at their deadline.
  virtual void after_deadline(const Now& now) = 0;
  virtual void close();

  // The steps of begin(). If this node cannot serve the register any more, the first two fail all
  // requests, close the driver, and return false or nullopt.
  [[nodiscard]] bool find_owners(unsigned rounds_lost);
  [[nodiscard]] std::optional<Bytes> read_own_copy();
  [[nodiscard]] registers::Situation situation_of(Bytes own_copy, const Now& now);
  /// Sends the answers in `orders`, and handles refusals. Returns true if there is more to ask.
  [[nodiscard]] bool deliver(Orders& orders, const Now& now);

  [[nodiscard]] const std::vector<Caller>& callers() const { return callers_; }
  /// Fails all requests and closes. Those that may have run get unknown_outcome.
  void give_up_all(const Error& error);
  /// Refuses the waiting reads if memory is short, because a round holds all their answers.
  void shed_reads();
  /// Gives the requests to the preferred coordinator, if that is another node and takes them.
  void pass_on_all(const Now& now);
  void pass_on_or_give_up(registers::RequestNumber request, const Now& now);

  Parts& parts_;
  Shared& shared_;
  const Round::Subject subject_;
  registers::Proposer proposer_;
  Round round_{parts_, shared_.rounds, subject_, proposer_};

 private:
  [[nodiscard]] bool pass_on(const Caller& caller, const Now& now);
  void note_round_bytes(std::size_t bytes);
  void note_silence(Instant now);
  void answer(registers::Answer answer, const Now& now);
  void give_up(const Caller& caller, Error error);
  void end(const Caller& caller, const Error& error);

  std::vector<Caller> callers_;
  std::size_t round_bytes_ = 0;
  bool is_closed_ = false;
};

}  // namespace coterie::coordinator

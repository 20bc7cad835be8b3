#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/address.h"
#include "base/env/clock.h"
#include "base/env/timers.h"
#include "base/env/transport.h"
#include "base/random.h"
#include "client/core/connections/ring.h"
#include "client/results.h"

namespace coterie::client {

/// Keeps the client's view of the ring up to date. This class has its own connection, first to a
/// seed node and later to any member. If a node does not answer, the next one is tried.
class RingSource {
 public:
  struct Environment {
    const Clock& clock;
    Timers& timers;
    Counters& counters;
    std::string site = {};  ///< the client's site, whose nodes are asked first
  };
  struct Events {
    std::function<void()> on_ring;
    /// Called when the ring could not be fetched from any known address. The addresses are retried
    /// after a pause.
    std::function<void(const Error& why)> on_unreachable;
  };

  RingSource(const Environment& environment, std::vector<Address> seeds, Duration refresh,
             Random random, Events events);
  RingSource(const RingSource&) = delete;
  RingSource& operator=(const RingSource&) = delete;
  ~RingSource();

  /// Starts fetching the ring over `transport`.
  void attach(Transport& transport);
  void stop();
  /// Requests the ring now, unless a request is already in flight.
  void refresh();
  /// Like refresh(). If the connected node still lacks the epoch `wanted` after a while, it may be
  /// cut off from its peers. Then another node is asked.
  void seek(EpochNumber wanted);
  /// Looks for another node now if the connection is lost. That shows whether any node still runs.
  void reconnect() {
    if (!is_open_ && rounds_failed_ == 0) refresh();
  }

  [[nodiscard]] bool is_connected() const { return is_open_; }
  [[nodiscard]] bool is_known() const { return ring_.epoch != nullptr; }
  [[nodiscard]] const Ring& ring() const { return ring_; }

  [[nodiscard]] bool is_seed(const Address& address) const {
    return std::ranges::count(seeds_, address) > 0;
  }
  /// Returns the dialled address, or null if `connection` does not belong to this object.
  [[nodiscard]] const Address* address_of(ConnectionId connection) const {
    return connection == connection_ && address_ ? &*address_ : nullptr;
  }

  // The following functions handle transport events. They return true if `connection` belongs to
  // this object. Otherwise they do nothing and return false.
  bool on_open(ConnectionId connection);
  bool on_frame(ConnectionId connection, const wire::FrameHeader& header, BytesView body);
  bool on_closed(ConnectionId connection, const Error& why);

 private:
  enum class State : std::uint8_t { idle, dialling, asking, resting };

  void begin_round();
  void dial_next();
  void ask();
  void take(BytesView body);
  void try_next(const std::string& why, ErrorCode code = ErrorCode::unavailable);
  void end_round();
  void arm(Duration after, void (RingSource::*call)());
  void on_silence();
  void ask_or_dial();
  void hang_up();
  void part();

  Environment env_;
  std::vector<Address> seeds_;
  Duration refresh_;
  Random random_;
  Events events_;
  Transport* transport_ = nullptr;

  Ring ring_;
  State state_ = State::idle;
  ConnectionId connection_;
  bool is_open_ = false;
  bool is_leaving_ = false;  // the connected node has announced that it is shutting down
  std::uint64_t request_id_ = 0;
  TimerId timer_;
  // The addresses that have not been asked for the ring yet. The last element is tried next.
  std::vector<Address> untried_;
  std::optional<Address> address_;
  std::vector<std::string> failures_;  // the reason for the failure of each address tried so far
  // The error, if a node has refused the login during the current attempt to fetch the ring.
  std::optional<Error> denial_;
  std::uint32_t rounds_failed_ = 0;
  // The time at which seek() first found that the connected node lacks an epoch.
  std::optional<Instant> behind_since_;
};

}  // namespace coterie::client

#pragma once

#include <cstdint>
#include <optional>

#include "base/error.h"
#include "base/instant.h"
#include "base/wire/write_names.h"
#include "base/wire/write_window.h"

namespace coterie::service {

/// How a put is sent again after an unknown outcome.
enum class Repeat : std::uint8_t {
  /// The next attempt runs anew, and replaces the others. This is for writes whose second run
  /// cannot show, and for clusters with older nodes.
  anew,
  by_name,  ///< any owner takes the next attempt, and gives all attempts one effect
  by_id,    ///< the next attempt has the same id, and only learns what became of the first
};

/// What a local client remembers about the attempts of one request.
struct RetryState {
  unsigned tries = 0;
  bool may_have_run = false;
  bool is_admitted = false;  ///< an attempt was sent, and no rate limit has refused it
  Instant began;             ///< limits::local_retry_time counts from here
  /// If the callback of a successful request has started this one, both are steps of one command.
  /// This is the time at which the command's first step began.
  std::optional<Instant> steps_began;
  WriteWindow window;
  Repeat repeat = Repeat::anew;
  bool may_have_name = true;  ///< false after an owner has refused the put's name
  WriteName name = {};
};

/// The circumstances in which an attempt has failed.
struct FailedAttempt {
  Instant now;
  Instant turn_began;                    ///< see Turns::began()
  Duration time_left = Duration::max();  ///< until LocalClient::Call::not_after_ms
  bool is_apply = false;                 ///< false for a get, a put or a scan
  bool only_reads = false;
  bool runs_once = false;  ///< true for a put that no second attempt can replace
  bool asked_follower = false;
  bool is_for_block = false;  ///< true if the request reads or writes a block of a file
  bool is_bucket_deleted = false;
  bool may_need_lost_nodes = false;  ///< true if it has_floors(), and this node has lost others
};

struct NextAttempt {
  enum class When : std::uint8_t {
    never,
    now_at_coordinator,  ///< a follower has refused the read
    after_pause,
  };
  When when = When::never;
  Duration pause{};
  bool is_shortened = false;  ///< see LocalClient::Call::essential_bytes
};

/// Decides whether a local client repeats a request, and updates `state`. If it does not, `error`
/// becomes the error for the client's caller. Pure.
[[nodiscard]] NextAttempt next_attempt(Error& error, RetryState& state,
                                       const FailedAttempt& failed);

}  // namespace coterie::service

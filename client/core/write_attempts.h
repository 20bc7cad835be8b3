#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <tuple>

#include "base/env/clock.h"
#include "base/random.h"
#include "base/wire/write_names.h"
#include "base/wire/write_window.h"
#include "client/core/call.h"
#include "client/core/change_numbers.h"
#include "client/core/connections/ring.h"

namespace coterie::client {

/// Opens the window for the attempt of a write that is being sent, and returns its end. Returns 0
/// if the nodes do not tell their time. `latency` is the usual answer time of the asked node.
[[nodiscard]] std::uint64_t open_window(Call& call, const Ring& ring, Duration latency);

/// Returns the end of the write window for a RemoveRangeCall that is being sent. Returns 0 if the
/// nodes do not send their time. The window closes before the call's deadline, and is never
/// widened.
[[nodiscard]] std::uint64_t removal_window(const Call& call, const Ring& ring);

/// Gives a write with Write::expires_ms the time to live that older nodes use instead.
void set_time_to_live(Call& call, const Clock& clock);

/// Returns true if all nodes give the attempts of a named write one effect.
[[nodiscard]] bool are_names_known(const Ring& ring);

/// Applies WriteName::is_too_old() to a call.
[[nodiscard]] bool has_too_old_name(const Call& call);

/// Remembers the writes with PutOptions::replaces_in_doubt whose outcome is unknown, until the next
/// such write of the same key repeats or replaces them. It holds at most limits::client_calls
/// writes.
class WritesInDoubt {
 public:
  /// Makes the call the next attempt of its key's write in doubt, if there is one. Call::began may
  /// then move into the future.
  void on_start(Call& call, ChangeNumbers& changes);
  /// Gives a first attempt its name. Call this before each attempt is encoded.
  void on_send(Call& call, const Bucket& bucket, const Ring& ring, Random& random);
  /// Returns true if an owner has refused the call's name. The call must then be sent again.
  [[nodiscard]] bool drops_name(Call& call, const Error& error);
  /// Gives `error` the reason `not_repeatable` if a register may have forgotten the write, or if
  /// its stamp has proved to be too old.
  void on_failed(Call& call, Error& error, ChangeNumbers& changes);
  void on_ended(Call& call);

 private:
  struct Entry {
    RequestId id;
    WriteWindow window;
    Instant over;  // after this time, no owner begins the write
    WriteName name = {};
    bool has_one_effect = false;    // as in NamedWrite
    std::uint64_t fingerprint = 0;  // of the write; 0 if even an equal write replaces it
    RequestId change = {};          // zero unless the bucket is linearizable
    Instant first_sent = {};
  };
  std::unique_ptr<WriteNames> names_;  // made at its first use
  std::multimap<std::tuple<std::string, Bytes, Bytes>, Entry, std::less<>> entries_;
};

}  // namespace coterie::client

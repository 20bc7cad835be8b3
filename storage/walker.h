#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/env/alarm.h"
#include "base/env/clock.h"
#include "base/env/timers.h"
#include "base/error.h"
#include "base/instant.h"
#include "base/lifeline.h"
#include "storage/store.h"

namespace coterie::limits {

/// A page of a client's scan, of a query or of a comparison ends after this many entries of the
/// table, dead ones included.
inline constexpr std::size_t range_scan_entries = 16'384;

}  // namespace coterie::limits

namespace coterie {

/// A visitor's answer to an entry of a page.
enum class Visit : std::uint8_t {
  go_on,
  stop_after,   ///< the page ends with this entry
  stop_before,  ///< the next page begins with this entry
};
/// A visitor must not use the store.
using PageVisitor = std::function<Visit(BytesView key, BytesView value)>;

/// Visits the first entries of a range in ascending order. `page.records`, which must not be 0, and
/// `page.bytes` are the budget. The entry that uses it up is the last one that is read. A
/// page also ends after limits::walk_page_entries entries of the table. Erased keys count, too. So
/// a page may be empty although more records follow.
///
/// Returns the key at which the next page begins, or an empty key if the range has ended. Later
/// pages see all writes from that key on, and none before it. Errors: those of the store; the
/// visitor may have seen some entries by then.
[[nodiscard]] Result<Bytes> walk_page(const Store& store, const Wanted& page,
                                      const PageVisitor& visit);

/// Runs a background walk over a store, one step in a turn of the loop (docs/internals/storage.md,
/// Walks). When the walker wakes its user, the user describes the next page to read_ahead(). The
/// step then reads that page with walk_page(), and schedules the next one. A user with a timer of
/// its own needs only read_ahead(). Used on the store's loop.
class Walker {
 public:
  struct Parts {
    const Clock& clock;
    Timers& timers;
    Store& store;
  };

  /// A walk with `retry_pause` gives way to a busy disk. It is woken again after that pause if the
  /// store refuses to read ahead, and at once if reading takes limits::request_deadline_default.
  /// Any other walk waits for its pages without a limit, and reads them on the loop if refused.
  explicit Walker(const Parts& parts, std::function<void()> on_wake = {},
                  std::optional<Duration> retry_pause = {});

  /// Calls `on_wake` at the time `at`, unless an earlier call is scheduled. Does nothing while a
  /// step waits for its pages, because that step schedules the next one.
  void wake_by(Instant at);
  /// Like wake_by(), but does not shorten a pause that has begun.
  void wake_after(Duration pause);
  /// Calls `step` once `pages` are in memory: within this call, or in a timer after worker threads
  /// have read them. In the second case, the step replaces whatever was scheduled.
  void read_ahead(std::vector<Wanted> pages, std::move_only_function<void()> step);
  [[nodiscard]] bool is_reading_ahead() const { return step_ != nullptr; }
  /// Forgets the scheduled call, and the step that waits for its pages.
  void cancel();
  /// Like cancel(), but all later calls do nothing. The destructor also ends the walk.
  void stop();

 private:
  const Parts parts_;
  const std::optional<Duration> retry_pause_;
  Alarm alarm_;
  std::move_only_function<void()> step_;
  bool is_read_ = false;     // true if `step_` waits only for its timer
  std::uint64_t reads_ = 0;  // numbers the reads, so that a late one starts no step
  Lifeline lifeline_;
};

}  // namespace coterie

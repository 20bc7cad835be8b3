#include "storage/walker.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "base/limits.h"
#include "base/planted.h"

namespace coterie {
namespace {

void limit_entries(Wanted& page) {
  if (is_planted("endless pages")) return;
  page.entries = std::min(page.entries, limits::walk_page_entries);
}

}  // namespace

Result<Bytes> walk_page(const Store& store, const Wanted& page, const PageVisitor& visit) {
  Bytes next;
  std::size_t records = 0;
  std::size_t bytes = 0;
  const auto take = [&](BytesView key, BytesView value) {
    const Visit answer = visit(key, value);
    bytes += value.size();
    if (answer == Visit::go_on && ++records < page.records && bytes < page.bytes) return true;
    next = key;
    if (answer != Visit::stop_before) next += '\0';
    return false;
  };
  Wanted limited = page;
  limit_entries(limited);
  auto unread = store.skim_some(limited, take);
  return unread && unread->empty() ? next : unread;
}

Walker::Walker(const Parts& parts, std::function<void()> on_wake,
               std::optional<Duration> retry_pause)
    : parts_(parts),
      retry_pause_(retry_pause),
      alarm_(parts.clock, parts.timers, [this, wake = std::move(on_wake)] {
        auto step = is_read_ ? std::exchange(step_, nullptr) : nullptr;
        cancel();
        step ? step() : wake();
      }) {}

void Walker::wake_by(Instant at) {
  if (at != Instant::max() && !is_reading_ahead() && !lifeline_.is_cut()) alarm_.set(at);
}

void Walker::wake_after(Duration pause) {
  if (!alarm_.is_running()) wake_by(parts_.clock.now() + pause);
}

void Walker::read_ahead(std::vector<Wanted> pages, std::move_only_function<void()> step) {
  if (lifeline_.is_cut()) return;
  if (pages.empty() || parts_.store.is_at_hand(pages.front().space, {})) return step();
  cancel();
  std::ranges::for_each(pages, limit_entries);
  const Instant now = parts_.clock.now();
  const Instant until = retry_pause_ ? now + limits::request_deadline_default : Instant::max();
  auto on_read = lifeline_.guard([this, number = ++reads_] {
    if (number != reads_ || !is_reading_ahead()) return;
    is_read_ = true;
    alarm_.restart(Duration::zero());
  });
  if (!parts_.store.fetch(std::move(pages), until, std::move(on_read))) {
    return retry_pause_ ? wake_by(now + *retry_pause_) : step();
  }
  wake_by(until);
  step_ = std::move(step);
}

void Walker::cancel() {
  alarm_.cancel();
  step_ = nullptr;
  is_read_ = false;
}

void Walker::stop() {
  cancel();
  lifeline_.cut();
}

}  // namespace coterie

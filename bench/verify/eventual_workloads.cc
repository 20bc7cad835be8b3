// The workloads whose keys hold siblings, the winner of last write wins, or the members of a set.

#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "bench/verify/eventual_requests.h"
#include "bench/verify/workloads.h"

namespace coterie::bench::verify {
namespace {

constexpr std::uint64_t steps_per_key = 32;
constexpr double old_key_share = 0.1;

std::optional<Known> put_or_delete(Caller& caller, const Known& known) {
  const bool deletes =
      !known.values.empty() && caller.random.chance(known.area->has_sets ? 0.5 : 0.3);
  return write_key(caller, known, deletes ? Action::remove : Action::write);
}

Reach draw_reach(Caller& caller) {
  if (caller.random.chance(0.7)) return Reach::usual;
  return caller.random.chance(0.5) ? Reach::one : Reach::all;
}

/// Leaves the client's session on the shelf as a token, and takes the one that was there, or
/// sometimes a new one.
void exchange_session(Caller& caller) {
  SessionShelf& shelf = caller.shelf;
  const std::scoped_lock lock(shelf.mutex);
  const std::string token =
      std::exchange(shelf.token, caller.session ? caller.session.token() : "");
  std::swap(shelf.number, caller.number);
  if (token.empty() || caller.random.chance(0.05)) {
    caller.session = client::Session::begin();
    caller.number = ++shelf.sessions;
    return;
  }
  // A session that loses its token reads as a new one would, and the check then reports that.
  caller.session = client::Session::resume(token).value_or(client::Session::begin());
}

}  // namespace

std::uint32_t draw_key(Caller& caller, Area& area, std::uint32_t width) {
  const std::uint64_t first = area.steps++ / steps_per_key;
  const bool is_old = caller.random.chance(old_key_share);
  return static_cast<std::uint32_t>(is_old ? caller.random.below(first + width)
                                           : first + caller.random.below(width));
}

bool read_record(Caller& caller, Area& area, std::uint32_t key) {
  return read_key(caller, area, key).has_value();
}

void siblings_step(Caller& caller, Area& area) {
  const std::uint32_t key = draw_key(caller, area, 12);
  if (caller.random.chance(0.1)) return read_group(caller, area, key, Action::range);
  auto known = caller.random.chance(0.1) ? Known{&area, key} : read_key(caller, area, key);
  // An old context makes siblings, and may come from before a purge.
  if (caller.random.chance(0.2)) std::swap(known, caller.kept);
  if (!known || caller.random.chance(0.3)) return;
  auto after = put_or_delete(caller, *known);
  if (caller.random.chance(0.1)) caller.kept = std::move(after);
}

void sets_step(Caller& caller, Area& area) {
  const auto known = read_key(caller, area, draw_key(caller, area, 6));
  if (known && caller.random.chance(0.7)) put_or_delete(caller, *known);
}

void sessions_step(Caller& caller, Area& area) {
  if (!caller.session || caller.random.chance(0.2)) exchange_session(caller);
  const std::uint32_t key = draw_key(caller, area, 6);
  const auto known = caller.random.chance(0.2) ? Known{&area, key} : read_key(caller, area, key);
  if (known && caller.random.chance(0.6)) {
    if (area.is_last_write_wins && caller.random.chance(0.5)) {
      // Without a context, only the session can order this write after what it has seen.
      write_key(caller, {&area, key}, Action::write);
    } else {
      put_or_delete(caller, *known);
    }
  }
  if (caller.random.chance(0.1)) exchange_session(caller);
  if (caller.random.chance(0.6)) {
    read_key(caller, area, key);
  } else {
    const bool asks_index = !area.has_sets && caller.random.chance(0.5);
    read_group(caller, area, key, asks_index ? Action::query : Action::range);
  }
}

void indexes_step(Caller& caller, Area& area) {
  const std::uint32_t key = draw_key(caller, area, 16);
  if (caller.random.chance(0.5)) {
    const auto known = caller.random.chance(0.1) ? Known{&area, key} : read_key(caller, area, key);
    if (known) put_or_delete(caller, *known);
  }
  read_group(caller, area, key, Action::query);
}

/// Like `indexes`, but the bucket is linearizable, and each write is a transaction.
void orders_step(Caller& caller, Area& area) {
  const std::uint32_t key = draw_key(caller, area, 16);
  if (const auto known = caller.random.chance(0.5) ? read_key(caller, area, key) : std::nullopt) {
    const bool deletes = !known->values.empty() && caller.random.chance(0.3);
    write_in_transaction(caller, *known, deletes ? Action::remove : Action::write);
  }
  read_group(caller, area, key, Action::query);
}

void staleness_step(Caller& caller, Area& area) {
  const auto known = read_key(caller, area, draw_key(caller, area, 4));
  if (known && caller.random.chance(0.4)) write_key(caller, *known, Action::write);
}

/// The clients meet on two keys, so one often deletes a value whose put has no answer yet.
void deletes_step(Caller& caller, Area& area) {
  const std::uint32_t key = draw_key(caller, area, 2);
  const Reach reach = draw_reach(caller);
  const Action action = caller.random.chance(0.6) ? Action::write : Action::remove;
  if (caller.random.chance(0.15)) return read_group(caller, area, key, Action::range);
  if (caller.random.chance(0.1)) {
    delete_group(caller, area, key, reach);
  } else if (caller.random.chance(0.4) && can_omit_context(caller, area, action)) {
    write_key(caller, {&area, key}, action, {.reach = reach, .lacks_context = true});
  } else if (const auto known = read_key(caller, area, key, draw_reach(caller))) {
    write_key(caller, *known, known->values.empty() ? Action::write : action, {.reach = reach});
  }
}

}  // namespace coterie::bench::verify

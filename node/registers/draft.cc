#include "node/registers/draft.h"

#include <algorithm>
#include <utility>

#include "base/limits.h"

namespace coterie::registers {
namespace {

std::uint64_t ms_of(WallTime time) {
  return static_cast<std::uint64_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(time.time_since_epoch()).count());
}

std::size_t size_of(const RegisterEntry& entry) {
  return entry.sort_key.size() + entry.value.size();
}

}  // namespace

Draft::Draft(Register base, const Options& options)
    : options_(options), register_(std::move(base)) {
  const std::uint64_t now = ms_of(options_.now);
  const auto expired = std::erase_if(register_.entries, [now](const RegisterEntry& entry) {
    return entry.expires_ms != 0 && entry.expires_ms <= now;
  });
  if (expired != 0) has_written_ = true;
  if (expired != 0) finish();
  for (const RegisterEntry& entry : register_.entries) bytes_ += size_of(entry);
}

std::size_t Draft::position(BytesView sort_key) const {
  const auto at =
      std::ranges::lower_bound(register_.entries, sort_key, {}, &RegisterEntry::sort_key);
  return static_cast<std::size_t>(at - register_.entries.begin());
}

const RegisterEntry* Draft::get(BytesView sort_key) const {
  const std::size_t at = position(sort_key);
  const bool is_there = at < register_.entries.size() && register_.entries[at].sort_key == sort_key;
  return is_there ? &register_.entries[at] : nullptr;
}

/// Puts the record in place of the present one with this sort key. nullopt removes the present one.
void Draft::replace(BytesView sort_key, const std::optional<RegisterEntry>& entry) {
  const auto at = register_.entries.begin() + static_cast<std::ptrdiff_t>(position(sort_key));
  const bool is_there = at != register_.entries.end() && at->sort_key == sort_key;
  if (is_there) bytes_ -= size_of(*at);
  if (entry) bytes_ += size_of(*entry);
  if (is_there && entry) {
    *at = *entry;
  } else if (is_there) {
    register_.entries.erase(at);
  } else if (entry) {
    register_.entries.insert(at, *entry);
  }
}

void Draft::put(BytesView sort_key, BytesView value, std::uint64_t expires_ms) {
  const RegisterEntry* present = get(sort_key);
  const RegisterEntry entry{.sort_key = present == nullptr ? keep(sort_key) : present->sort_key,
                            .revision = next_revision(),
                            .expires_ms = expires_ms,
                            .value = keep(value)};
  written_.push_back({.sort_key = entry.sort_key,
                      .before = present == nullptr ? std::nullopt : std::optional(*present)});
  replace(entry.sort_key, entry);
  has_written_ = true;
}

bool Draft::remove(BytesView sort_key) {
  const RegisterEntry* present = get(sort_key);
  if (present == nullptr) return false;
  written_.push_back({.sort_key = present->sort_key, .before = *present});
  replace(written_.back().sort_key, std::nullopt);
  has_written_ = true;
  return true;
}

std::uint64_t Draft::next_revision() const {
  return std::max(register_.revision, options_.floor) + 1;
}

void Draft::finish() {
  if (!has_written_) return;
  register_.revision = next_revision();
  written_.clear();
  has_written_ = false;
  is_changed_ = true;
}

void Draft::undo() {
  for (; !written_.empty(); written_.pop_back()) {
    replace(written_.back().sort_key, written_.back().before);
  }
  has_written_ = false;
}

const RegisterClient* Draft::client(std::uint64_t id) const {
  const auto at = std::ranges::lower_bound(register_.clients, id, {}, &RegisterClient::id);
  return at != register_.clients.end() && at->id == id ? &*at : nullptr;
}

void Draft::meet(std::uint64_t id, std::uint64_t answered_through) {
  const std::uint64_t now = ms_of(options_.now);
  const auto kept =
      static_cast<std::uint64_t>(std::chrono::milliseconds(limits::register_outcome_kept).count());
  std::erase_if(register_.clients, [&](const RegisterClient& each) {
    return each.id != id && each.time_ms + kept < now;
  });
  for (RegisterClient& each : register_.clients) {
    if (each.id != id || each.answered_through >= answered_through) continue;
    each.answered_through = answered_through;
    std::erase_if(each.outcomes, [answered_through](const RegisterOutcome& outcome) {
      return outcome.number <= answered_through;
    });
  }
}

bool Draft::is_answered(RequestId id) const {
  const RegisterClient* known = client(id.high);
  return known != nullptr && id.low <= known->answered_through;
}

const RegisterOutcome* Draft::outcome(RequestId id) const {
  const RegisterClient* known = client(id.high);
  if (known == nullptr) return nullptr;
  const auto at = std::ranges::find(known->outcomes, id.low, &RegisterOutcome::number);
  return at == known->outcomes.end() ? nullptr : &*at;
}

bool Draft::has_room_for_outcome(RequestId id) const {
  const RegisterClient* known = client(id.high);
  return known == nullptr ? register_.clients.size() < limits::register_clients
                          : known->outcomes.size() < limits::register_outcomes;
}

void Draft::remember(RequestId id, BytesView reply) {
  auto at = std::ranges::lower_bound(register_.clients, id.high, {}, &RegisterClient::id);
  if (at == register_.clients.end() || at->id != id.high) {
    at = register_.clients.insert(at, {.id = id.high, .outcomes = {}});
  }
  at->time_ms = ms_of(options_.now);
  const auto place = std::ranges::lower_bound(at->outcomes, id.low, {}, &RegisterOutcome::number);
  at->outcomes.insert(place,
                      {.number = id.low, .revision = register_.revision, .reply = keep(reply)});
  is_changed_ = true;
}

Result<void> Draft::check_size() const {
  if (bytes_ > limits::register_bytes) {
    return fail(ErrorCode::too_large,
                "the records of one partition key in a linearizable bucket may have " +
                    std::to_string(limits::register_bytes) + " bytes");
  }
  return {};
}

Bytes Draft::encode(BytesView key, const Ballot& ballot) {
  register_.accepted = ballot;
  register_.promised = {};
  return encode_register(key, register_);
}

BytesView Draft::keep(BytesView bytes) {
  return kept_.emplace_back(bytes);
}

}  // namespace coterie::registers

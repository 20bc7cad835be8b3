#include "node/registers/outcomes.h"

#include <algorithm>
#include <chrono>
#include <limits>
#include <utility>

#include "base/limits.h"
#include "base/wire/error_texts.h"

namespace coterie::registers {
namespace {

/// The `answered_through` of a client that has ended. No change of this client is executed again.
constexpr auto all_changes = std::numeric_limits<std::uint64_t>::max();

/// A pinned client has an outcome with this number, which no change has.
constexpr auto pin_number = all_changes;

bool has_ended(const RegisterClient& client) {
  return client.answered_through == all_changes;
}

bool is_silent_at(const RegisterClient& client, std::uint64_t now_ms) {
  constexpr std::uint64_t kept = std::chrono::milliseconds(limits::register_outcome_kept).count();
  return client.time_ms + kept < now_ms;
}

}  // namespace

bool is_change_number(std::uint64_t number) {
  // A stored number must be above the client's `answered_through`, which starts at 0.
  return number != 0 && number != pin_number;
}

Outcomes::Outcomes(std::vector<RegisterClient>& clients, std::uint64_t now_ms)
    : clients_(clients), now_ms_(now_ms) {
  count_bytes();
}

void Outcomes::forget_silent_clients() {
  if (keeps_silent_) return;
  const auto is_silent = [this](const RegisterClient& each) { return is_silent_at(each, now_ms_); };
  if (std::erase_if(clients_, is_silent) != 0) count_bytes();
}

void Outcomes::shorten_silent_answers() {
  Bytes& doubt = replies_.emplace_front(1, static_cast<char>(ErrorCode::unknown_outcome));
  doubt += "the answer was dropped for lack of room";
  for (RegisterClient& client : clients_) {
    if (!is_silent_at(client, now_ms_)) continue;
    for (RegisterOutcome& outcome : client.outcomes) {
      if (outcome.reply.size() > doubt.size()) outcome.reply = doubt;
    }
  }
  count_bytes();
}

void Outcomes::end(std::uint64_t client) {
  RegisterClient* known = find_client(client);
  if (known == nullptr || has_ended(*known) || find({.high = client, .low = pin_number})) return;
  known->time_ms = std::max(known->time_ms, now_ms_);
  if (std::cmp_greater_equal(std::ranges::count_if(clients_, has_ended),
                             limits::register_ended_clients)) {
    forget_oldest_ended();
  }
  forget(client, all_changes);
  has_news_ = true;
}

void Outcomes::pin(std::uint64_t client) {
  const RequestId id{.high = client, .low = pin_number};
  if (find_client(client) != nullptr && !is_answered(id) && !find(id)) remember(id, 0, Bytes());
}

void Outcomes::make_room(RequestId id) {
  if (!has_room(id)) doubts_silent_ ? shorten_silent_answers() : forget_silent_clients();
  if (!has_room(id) && find_client(id.high) == nullptr) forget_oldest_ended();
}

void Outcomes::forget_oldest_ended() {
  const auto oldest = std::ranges::min_element(clients_, {}, [](const RegisterClient& each) {
    return std::pair(!has_ended(each), each.time_ms);
  });
  if (oldest != clients_.end() && has_ended(*oldest)) clients_.erase(oldest);
}

void Outcomes::count_bytes() {
  bytes_ = 0;
  for (const RegisterClient& client : clients_) {
    for (const RegisterOutcome& outcome : client.outcomes) bytes_ += outcome.reply.size();
  }
}

RegisterClient* Outcomes::find_client(std::uint64_t id) const {
  const auto at = std::ranges::lower_bound(clients_, id, {}, &RegisterClient::id);
  return at != clients_.end() && at->id == id ? &*at : nullptr;
}

std::optional<Outcomes::Outcome> Outcomes::find(RequestId id) const {
  const RegisterClient* known = find_client(id.high);
  if (known == nullptr) return std::nullopt;
  const auto at = std::ranges::lower_bound(known->outcomes, id.low, {}, &RegisterOutcome::number);
  if (at == known->outcomes.end() || at->number != id.low) return std::nullopt;
  if (at->reply.empty()) return Outcome{.result = fail(ErrorCode::corrupt, "an outcome is empty")};
  Bytes rest(at->reply.substr(1));
  if (at->reply[0] == 0) return Outcome{.revision = at->revision, .result = std::move(rest)};
  const auto code = static_cast<ErrorCode>(at->reply[0]);
  const ErrorReason reason = wire::reason_in_text(code, rest);
  return Outcome{.revision = at->revision, .result = fail(code, std::move(rest), reason)};
}

void Outcomes::forget(std::uint64_t client, std::uint64_t answered_through) {
  RegisterClient* known = find_client(client);
  if (known == nullptr || known->answered_through >= answered_through) return;
  known->answered_through = answered_through;
  auto end = known->outcomes.begin();
  for (; end != known->outcomes.end() && end->number <= answered_through; ++end) {
    bytes_ -= end->reply.size();
  }
  known->outcomes.erase(known->outcomes.begin(), end);
}

bool Outcomes::is_answered(RequestId id) const {
  const RegisterClient* known = find_client(id.high);
  return known != nullptr && id.low <= known->answered_through;
}

bool Outcomes::has_room(RequestId id) const {
  const RegisterClient* known = find_client(id.high);
  // Later changes may overtake a client's oldest change. Their answers stay until that change has
  // ended, so it would wait for their room in vain.
  const bool is_overtaken = known != nullptr && id.low - 1 == known->answered_through &&
                            !known->outcomes.empty() &&
                            known->outcomes.front().number != pin_number;
  if (bytes_ > limits::register_outcome_bytes * (is_overtaken ? 2U : 1U)) return false;
  return known == nullptr ? clients_.size() < limits::register_clients
                          : known->outcomes.size() < limits::register_outcomes;
}

void Outcomes::doubt_all_but(std::span<const RequestId> kept) {
  Bytes& doubt = replies_.emplace_front(1, static_cast<char>(ErrorCode::unknown_outcome));
  doubt += "a flush has come in between";
  for (RegisterClient& client : clients_) {
    for (RegisterOutcome& outcome : client.outcomes) {
      const RequestId id{.high = client.id, .low = outcome.number};
      if (id.low != pin_number && std::ranges::count(kept, id) == 0) outcome.reply = doubt;
    }
  }
  count_bytes();
}

void Outcomes::remember(RequestId id, std::uint64_t revision, const Result<Bytes>& result) {
  // A stored reply is either a 0 byte followed by the result, or an error code followed by the
  // error message.
  Bytes& reply = replies_.emplace_front();
  reply += static_cast<char>(result ? 0 : std::to_underlying(result.error().code));
  reply += result ? *result : result.error().message;
  bytes_ += reply.size();
  has_news_ = true;
  auto at = std::ranges::lower_bound(clients_, id.high, {}, &RegisterClient::id);
  if (at == clients_.end() || at->id != id.high) at = clients_.insert(at, {.id = id.high});
  at->time_ms = std::max(at->time_ms, now_ms_);
  const auto place = std::ranges::lower_bound(at->outcomes, id.low, {}, &RegisterOutcome::number);
  at->outcomes.insert(place, {.number = id.low, .revision = revision, .reply = reply});
}

}  // namespace coterie::registers

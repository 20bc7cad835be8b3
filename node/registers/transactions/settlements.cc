#include "node/registers/transactions/settlements.h"

#include <algorithm>

#include "base/limits/transaction_limits.h"
#include "base/planted.h"
#include "base/wire/stretched.h"
#include "node/registers/large_change_limits.h"
#include "node/registers/transactions/attempt.h"

namespace coterie::registers {

bool Deliveries::knows(const RegisterDecision& decision) const {
  const NameView name{decision.holder, decision.partition_key};
  return pending_.contains(name) || delivered_.contains(name);
}

void Deliveries::add(const RegisterDecision& decision) {
  if (knows(decision)) return;
  pending_.emplace(Name{decision.holder, decision.partition_key}, !decision.writes.empty());
  unsent_.push_back(
      {Rpc::Kind::unlock, decision.partition_key, decision.holder, unlock_arguments(decision)});
}

void Deliveries::send(Rpcs& out) {
  while (!unsent_.empty() && pending_.size() - unsent_.size() < limits::transaction_window) {
    out.push_back(std::move(unsent_.back()));
    unsent_.pop_back();
  }
}

void Deliveries::on_answer(const Rpc& rpc, bool has_succeeded) {
  if (is_planted("early forgetting")) has_succeeded = true;
  const auto found = pending_.find(NameView{rpc.holder, rpc.partition_key});
  if (found == pending_.end()) return;
  auto ended = pending_.extract(found);
  if (ended.mapped() && has_succeeded) delivered_.insert(std::move(ended.key()));
}

void Deliveries::forget(Draft& home) const {
  const auto is_delivered = [this](const RegisterDecision& decision) {
    return delivered_.contains(NameView{decision.holder, decision.partition_key});
  };
  if (delivered_.empty() || std::ranges::none_of(home.marks().decisions, is_delivered)) return;
  std::erase_if(home.change_marks().decisions, is_delivered);
}

void Deliveries::on_round(const TransactionMarks& marks) {
  std::set<Name, ByName> kept;
  for (const RegisterDecision& decision : marks.decisions) {
    add(decision);
    const auto found = delivered_.find(NameView{decision.holder, decision.partition_key});
    if (found != delivered_.end()) kept.insert(delivered_.extract(found));
  }
  delivered_ = std::move(kept);
}

void Deliveries::describe(ByteWriter& writer) const {
  const auto write = [&writer](const Name& name) {
    writer.varint(name.first);
    writer.sized(name.second);
  };
  writer.varint(pending_.size());
  for (const auto& entry : pending_) write(entry.first);
  writer.varint(delivered_.size());
  for (const Name& name : delivered_) write(name);
}

void Settler::meet(BytesView partition_key, const RegisterLock& lock, bool is_urgent,
                   std::uint64_t now_ms, Rpcs& out) {
  if (lock.holder != holder_) {
    *this = {};
    holder_ = lock.holder;
    waits_since_ms_ = std::min(lock.since_ms, now_ms);
  }
  // The home does not know whether a large change is alive, but its lock shows that.
  const bool is_renewed = lock.staged_after && time_between(now_ms, lock.since_ms) <
                                                   stretched(limits::large_change_patience_ms);
  const bool has_waited =
      !is_renewed && time_between(now_ms, waits_since_ms_) >= limits::transaction_patience_ms;
  const Asked asking = is_urgent ? Asked::urgently : Asked::patiently;
  if (asked_ >= asking || (!has_waited && (!is_urgent || has_paused_))) return;
  asked_ = asking;
  out.push_back({Rpc::Kind::settle, lock.home, lock.holder,
                 settle_arguments({partition_key, lock.holder, lock.ticket, is_urgent})});
}

void Settler::on_put_off(std::uint64_t holder, std::uint64_t now_ms) {
  if (holder != holder_) return;
  has_paused_ = asked_ == Asked::urgently;
  asked_ = Asked::not_yet;
  waits_since_ms_ = now_ms;
}

void Settler::on_settled(std::uint64_t holder) {
  if (holder == holder_) *this = {};
}

void Settler::describe(ByteWriter& writer) const {
  writer.varint(holder_);
  writer.varint(waits_since_ms_);
  writer.u8(std::to_underlying(asked_));
  writer.u8(has_paused_ ? 1 : 0);
}

}  // namespace coterie::registers

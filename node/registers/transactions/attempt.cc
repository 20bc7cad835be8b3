#include "node/registers/transactions/attempt.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/limits/transaction_limits.h"
#include "base/planted.h"
#include "base/wire/stretched.h"

namespace coterie::registers {

void TransactionAttempt::want(const Needs& needs) {
  phase_ = Phase::gathering;
  for (const auto& [partition_key, pages] : needs) {
    const auto [entry, is_new] = read_set_.try_emplace(partition_key);
    if (is_new && takes_locks_) {
      ask(Rpc::Kind::lock, partition_key, lock_arguments(terms_));
    } else if (is_new) {
      ask(Rpc::Kind::look, partition_key);
    } else if (!pages.empty()) {
      ask(Rpc::Kind::pages, partition_key, pages_arguments(entry->second.revision, pages));
    }
  }
  if (fruitless_runs > limits::transaction_runs) {
    fail(Error{.code = ErrorCode::too_large,
               .message = "the transaction has found further keys in each of " +
                          std::to_string(limits::transaction_runs) + " runs; declare its keys"});
  }
  if (read_set_.size() < limits::transaction_keys) return;
  fail(Error{.code = ErrorCode::too_large,
             .message = "a transaction may use at most " +
                        std::to_string(limits::transaction_keys) + " partition keys"});
}

void TransactionAttempt::recheck() {
  phase_ = Phase::rechecking;
  if (is_planted("one look")) {
    phase_ = Phase::confirmed;
    return;
  }
  for (const auto& entry : read_set_) ask(Rpc::Kind::recheck, entry.first);
}

void TransactionAttempt::fail(std::optional<Error> error) {
  if (phase_ == Phase::failed) return;
  phase_ = Phase::failed;
  error_ = std::move(error);
  unsent_.clear();
}

void TransactionAttempt::ask(Rpc::Kind kind, const Bytes& partition_key, Bytes arguments) {
  unsent_.push_back({kind, partition_key, terms_.holder, std::move(arguments)});
}

void TransactionAttempt::send(Rpcs& out) {
  for (; !unsent_.empty() && in_flight_ < limits::transaction_window; ++in_flight_) {
    out.push_back(std::move(unsent_.back()));
    unsent_.pop_back();
  }
}

void TransactionAttempt::on_answer(const Rpc& rpc, const Result<BytesView>& answer,
                                   std::uint64_t now_ms) {
  --in_flight_;
  progress_ms_ = now_ms;
  if (phase_ == Phase::failed) return;
  if (!answer) return fail(answer.error());
  if (!update_entry(read_set_.at(rpc.partition_key), rpc.kind, *answer)) return fail();
  bytes_ += answer->size();
  if (bytes_ > limits::transaction_read_bytes) {
    fail(Error{.code = ErrorCode::too_large,
               .message = "a transaction over several partition keys may read at most " +
                          std::to_string(limits::transaction_read_bytes) + " bytes"});
  }
  if (in_flight_ > 0 || !unsent_.empty() || phase_ == Phase::failed) return;
  phase_ = phase_ == Phase::gathering ? Phase::ready : Phase::confirmed;
}

bool TransactionAttempt::covers(const Needs& needs) const {
  return std::ranges::all_of(needs,
                             [this](const auto& need) { return read_set_.contains(need.first); });
}

bool TransactionAttempt::waits_for(const Needs& needs) const {
  return std::ranges::any_of(
      needs, [this](const auto& need) { return read_set_.at(need.first).record.empty(); });
}

bool TransactionAttempt::is_lively(std::uint64_t now_ms) const {
  return phase_ != Phase::failed &&
         time_between(now_ms, progress_ms_) < stretched(limits::transaction_stall_ms);
}

void TransactionAttempt::describe(ByteWriter& writer) const {
  writer.sized(lock_arguments(terms_));
  writer.u8(std::to_underlying(phase_));
  writer.u8(static_cast<std::uint8_t>((takes_locks_ ? 1 : 0) | (was_proposed ? 2 : 0) |
                                      (error_ ? 4 : 0)));
  writer.varint(fruitless_runs);
  writer.varint(progress_ms_);
  writer.varint(in_flight_);
  for (const auto& [partition_key, entry] : read_set_) {
    writer.sized(partition_key);
    writer.varint(entry.next_revision);
    writer.sized(entry.record);
  }
}

}  // namespace coterie::registers

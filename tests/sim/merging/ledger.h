#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/error.h"
#include "base/instant.h"
#include "base/wire/merging.h"
#include "tests/sim/oracles/oracles.h"

namespace coterie::sim {

/// The calls on one key of a merging bucket. A value shows which additions it has, and how often:
/// addition i puts the member i into a set, or adds 4^i to a counter. A map has two counters, for
/// the even and the odd additions.
class Ledger {
 public:
  static constexpr std::size_t additions_most = 30;
  /// A set of additions, one bit for each.
  using Additions = std::uint32_t;

  struct Call {
    Additions adds = 0;
    Additions removes = 0;  ///< the additions that it removes if it sees them
    /// It may have removed more than it shows, because it had several attempts.
    bool is_repeated = false;
    /// It may remove at any time after its answer, as an expiry does.
    bool lingers = false;
    /// It has a context, and so may leave a counter whole.
    bool may_keep = false;
    Instant begin;
    Instant end = Instant::max();
    Outcome outcome = Outcome::pending;
    bool has_stand_ins = false;
    Additions saw = 0;  ///< each call begins with a read
  };
  struct Request {
    std::size_t call = 0;
    Bytes change;  ///< empty for a plain read
    Bytes context = {};
  };

  Ledger(std::string key, wire::ValueType type) : key_(std::move(key)), type_(type) {}

  [[nodiscard]] const std::string& key() const { return key_; }
  [[nodiscard]] bool is_full() const { return additions_ == additions_most; }
  [[nodiscard]] bool may_expire() const;

  [[nodiscard]] Request read(Instant now);
  [[nodiscard]] Request add(Instant now);
  /// Removes the key, or the member or the field of the addition `which`. Some removals carry the
  /// context of the last plain read, and must take no addition that this read has not seen.
  [[nodiscard]] Request remove(std::optional<std::size_t> which, bool is_repeated, Instant now);
  [[nodiscard]] Request expire(Duration time, Instant now);

  /// `value` is nullopt if the key has none. Returns a violation if an addition counts twice.
  [[nodiscard]] std::optional<Violation> answer(std::size_t call,
                                                const std::optional<wire::SiblingView>& value,
                                                bool has_stand_ins, Instant now);
  /// Keeps the context of a plain read that has its answer.
  void keep_context(std::size_t read, BytesView context);
  void fail(std::size_t call, const Error& error, Instant now);

  struct Promises {
    /// A call sees the calls that were acknowledged before it, unless fallbacks took part.
    bool quorums_meet = false;
    bool keeps_writes = true;  ///< false if faults may have destroyed acknowledged writes
    bool has_wrong_clocks = false;
  };
  /// Judges what a call saw. A last read comes after all writes have reached the owners that it
  /// asks.
  [[nodiscard]] std::optional<Violation> judge(std::size_t call, const Promises& promises,
                                               bool is_last = false) const;
  [[nodiscard]] const std::vector<Call>& calls() const { return calls_; }

 private:
  [[nodiscard]] Request begin(const Call& call, const merging::Operation& operation);
  [[nodiscard]] Request begin_removal(Call call, const merging::Operation& operation);
  [[nodiscard]] Additions acknowledged_before(const Call& call, bool is_last) const;
  [[nodiscard]] Additions begun_before(Instant time) const;
  [[nodiscard]] Violation violation(const std::string& rule, const Call& call,
                                    Additions wrong) const;

  std::string key_;
  wire::ValueType type_;
  std::vector<Call> calls_;
  std::size_t additions_ = 0;
  Bytes context_;
  Additions in_context_ = 0;
};

}  // namespace coterie::sim

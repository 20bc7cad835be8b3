#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "tests/sim/oracles/oracles.h"

namespace coterie::sim {

/// Judges a record of an eventual bucket that many clients use at the same time. Each client sends
/// a request once, and each put has a value of its own.
///
/// - "one request, one effect": no value stands twice. A value does not return after a write has
///   replaced it, even if its put had no answer yet. A delete does not remove a value that was
///   written after a read had shown the delete's effect.
/// - "a delete is a write": after an acknowledged delete, W owners have it, and no read shows a
///   value that it had to remove. Under last write wins, these are all earlier values.
class RaceJournal {
 public:
  enum class Kind : std::uint8_t { get, put, remove, remove_range };
  /// The values that a write replaces.
  enum class Basis : std::uint8_t {
    nothing,  ///< it has the empty context
    read,     ///< it has the context of a read
    present,  ///< it has no context, so the node finds out what the record has
  };
  /// The number of three owners that a quorum has for certain. With other numbers of owners, 2
  /// stands for a majority, and 0 for every quorum that is not known to be one.
  using Reach = std::uint32_t;
  static constexpr Reach all_owners = 3;

  struct Call {
    Kind kind = Kind::get;
    Basis basis = Basis::nothing;
    std::size_t read = 0;  ///< only with Basis::read
    Reach r = 0;           ///< of a get, or of the read with which a write begins
    Reach w = 0;
    /// True for a read that begins after the fallbacks have handed over their records.
    bool is_last = false;
    Instant begin = {};
    Instant end = Instant::max();  ///< stays so if the outcome is unknown
    Outcome outcome = Outcome::pending;
    bool has_stand_ins = false;
    std::vector<std::size_t> shown = {};  ///< the puts whose values a get has returned
    /// The first read that has shown the effect of this write.
    std::optional<std::size_t> shown_by = {};
  };
  /// The faults that the run has had so far.
  struct Faults {
    bool has_wrong_clocks = false;
    bool has_lost_data = false;
  };

  RaceJournal(std::string name, Resolver resolver) : name_(std::move(name)), resolver_(resolver) {}

  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] Resolver resolver() const { return resolver_; }
  [[nodiscard]] const std::vector<Call>& calls() const { return calls_; }
  [[nodiscard]] static Bytes value_of(std::size_t put);
  [[nodiscard]] std::string text(std::size_t call) const;

  /// Returns the number of the call.
  std::size_t begin(Call call);
  /// `has_stand_ins` is also true if the answer does not say whether fallbacks took part.
  void acknowledge(std::size_t write, bool has_stand_ins, Instant now);
  [[nodiscard]] std::optional<Violation> fail(std::size_t call, bool is_refused);
  [[nodiscard]] std::optional<Violation> answer(std::size_t read, const std::vector<Bytes>& values,
                                                bool has_stand_ins, Instant now, Faults faults);

  /// What the three owners store when a write is acknowledged.
  struct Copies {
    Bytes key;                   ///< as it is stored
    std::vector<Bytes> records;  ///< of the owners that have one
    std::uint32_t unknown = 0;   ///< the number of owners that cannot be read
  };
  /// Checks that W owners have an acknowledged write, if another owner still has a value that the
  /// write had to remove. Such a value also shows that there was no purge.
  [[nodiscard]] std::optional<Violation> check_copies(std::size_t write, const Copies& copies,
                                                      Faults faults) const;

 private:
  [[nodiscard]] bool must_remove(std::size_t write, std::size_t put, Faults faults) const;
  [[nodiscard]] bool may_remove(const Call& removal, const Call& put) const;
  [[nodiscard]] Instant in_effect_by(const Call& write) const;
  [[nodiscard]] std::optional<Violation> take_values(std::size_t read,
                                                     const std::vector<Bytes>& values);
  [[nodiscard]] std::optional<Violation> explain_absence(std::size_t read);
  [[nodiscard]] Violation survival(std::size_t put, std::size_t write,
                                   const std::string& what) const;
  [[nodiscard]] Violation violation(const std::string& rule, const std::string& what) const;

  std::string name_;
  Resolver resolver_;
  std::vector<Call> calls_;
};

}  // namespace coterie::sim

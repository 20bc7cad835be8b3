#include "tests/sim/merging/ledger.h"

#include <algorithm>
#include <bit>
#include <chrono>

#include "tests/sim/nodes/story.h"

namespace coterie::sim {
namespace {

using merging::Verb;

constexpr Ledger::Additions all_additions = (1U << Ledger::additions_most) - 1;
constexpr Ledger::Additions even_additions = all_additions & 0x55555555U;

Bytes field_of_addition(std::size_t addition) {
  return addition % 2 == 0 ? "even" : "odd";
}

/// Returns the sum of the additions that a value shows, as a counter would have it.
std::optional<std::uint64_t> sum_shown_by(const wire::SiblingView& value) {
  std::vector<std::optional<std::int64_t>> parts;
  if (value.type == wire::ValueType::set) {
    const auto members = merging::decode_set(value.value);
    for (const BytesView member : members.value()) parts.push_back(merging::whole_number(member));
  } else if (value.type == wire::ValueType::map) {
    const auto fields = merging::decode_map(value.value);
    for (const auto& field : fields.value()) parts.push_back(merging::whole_number(field.value));
  } else {
    parts.push_back(merging::whole_number(value.value));
  }
  std::uint64_t sum = 0;
  for (const auto& part : parts) {
    if (!part || *part <= 0) return std::nullopt;
    sum += static_cast<std::uint64_t>(*part);
  }
  return parts.empty() ? std::nullopt : std::optional(sum);
}

std::int64_t amount_of_addition(std::size_t addition) {
  return std::int64_t{1} << (2 * addition);
}

/// Returns true if quorums that meet must show `first` to `second`.
bool is_shown_to(const Ledger::Call& first, const Ledger::Call& second) {
  return first.outcome == Outcome::done && first.end < second.begin && !first.has_stand_ins &&
         !second.has_stand_ins;
}

}  // namespace

bool Ledger::may_expire() const {
  return std::ranges::any_of(calls_, &Call::lingers);
}

Ledger::Request Ledger::begin(const Call& call, const merging::Operation& operation) {
  calls_.push_back(call);
  return {.call = calls_.size() - 1,
          .change = merging::encode({.operations = {{.verb = Verb::read}, operation}})};
}

Ledger::Request Ledger::begin_removal(Call call, const merging::Operation& operation) {
  if (context_.empty() || calls_.size() % 3 != 0) return begin(call, operation);
  call.removes &= in_context_;
  call.may_keep = type_ != wire::ValueType::set;
  calls_.push_back(call);
  return {.call = calls_.size() - 1,
          .change =
              merging::encode({.operations = {{.verb = Verb::read}, operation}, .only_seen = true}),
          .context = context_};
}

void Ledger::keep_context(std::size_t read, BytesView context) {
  context_ = context;
  in_context_ = calls_[read].saw;
}

Ledger::Request Ledger::read(Instant now) {
  calls_.push_back({.begin = now});
  return {.call = calls_.size() - 1, .change = {}};
}

Ledger::Request Ledger::add(Instant now) {
  const std::size_t addition = additions_++;
  const Call call{.adds = 1U << addition, .begin = now};
  const std::int64_t amount = amount_of_addition(addition);
  if (type_ == wire::ValueType::set) {
    return begin(call, {.verb = Verb::add_member, .name = std::to_string(amount)});
  }
  if (type_ == wire::ValueType::counter) return begin(call, {.verb = Verb::add, .number = amount});
  return begin(call,
               {.verb = Verb::add_to_field, .name = field_of_addition(addition), .number = amount});
}

Ledger::Request Ledger::remove(std::optional<std::size_t> which, bool is_repeated, Instant now) {
  Call call{.removes = all_additions, .is_repeated = is_repeated, .begin = now};
  if (!which || type_ == wire::ValueType::counter) {
    return begin_removal(call, {.verb = Verb::remove_key});
  }
  const std::size_t addition = *which % std::max<std::size_t>(additions_, 1);
  if (type_ == wire::ValueType::set) {
    call.removes = 1U << addition;
    return begin_removal(
        call, {.verb = Verb::remove_member, .name = std::to_string(amount_of_addition(addition))});
  }
  call.removes = even_additions << addition % 2;
  return begin_removal(call, {.verb = Verb::remove_field, .name = field_of_addition(addition)});
}

Ledger::Request Ledger::expire(Duration time, Instant now) {
  return begin({.lingers = true, .begin = now},
               {.verb = Verb::expire_in,
                .number = std::chrono::duration_cast<std::chrono::milliseconds>(time).count()});
}

std::optional<Violation> Ledger::answer(std::size_t call,
                                        const std::optional<wire::SiblingView>& value,
                                        bool has_stand_ins, Instant now) {
  Call& answered = calls_[call];
  answered.outcome = Outcome::done;
  answered.end = now;
  answered.has_stand_ins = has_stand_ins;
  if (!value) return std::nullopt;
  const auto sum = sum_shown_by(*value);
  if (!sum || value->type != type_ || *sum >> (2 * additions_most) != 0) {
    return Violation{"no invented value", key_ + " shows a value that its additions cannot make"};
  }
  Additions twice = 0;
  for (std::size_t i = 0; i < additions_most; ++i) {
    const std::uint64_t times = *sum >> (2 * i) & 3;
    if (times != 0) answered.saw |= 1U << i;
    if (times > 1) twice |= 1U << i;
  }
  if (twice == 0) return std::nullopt;
  return violation("an addition counts at most once", answered, twice);
}

void Ledger::fail(std::size_t call, const Error& error, Instant now) {
  const bool is_refused = executed(error.code) == Executed::no;
  calls_[call].outcome = is_refused ? Outcome::refused : Outcome::unknown;
  if (is_refused) calls_[call].end = now;
}

Ledger::Additions Ledger::acknowledged_before(const Call& call, bool is_last) const {
  Additions out = 0;
  for (const Call& other : calls_) {
    if (is_last ? other.outcome == Outcome::done : is_shown_to(other, call)) out |= other.adds;
  }
  return out;
}

Ledger::Additions Ledger::begun_before(Instant time) const {
  Additions out = 0;
  for (const Call& other : calls_) {
    if (other.begin <= time && other.outcome != Outcome::refused) out |= other.adds;
  }
  return out;
}

std::optional<Violation> Ledger::judge(std::size_t call, const Promises& promises,
                                       bool is_last) const {
  const Call& read = calls_[call];
  if (read.outcome != Outcome::done) return std::nullopt;
  if (const Additions early = read.saw & ~begun_before(read.end); early != 0) {
    return violation("a refused addition does not count", read, early);
  }
  if (!promises.keeps_writes || !(is_last || promises.quorums_meet)) return std::nullopt;
  Additions perhaps_removed = 0;
  Additions removed = 0;
  for (const Call& other : calls_) {
    if (other.outcome == Outcome::refused || other.begin > read.end) continue;
    if (other.lingers) perhaps_removed = all_additions;
    if (other.removes == 0) continue;
    const bool is_done = other.outcome == Outcome::done;
    if (&other != &read) perhaps_removed |= other.removes & other.saw;
    if (!is_done || other.is_repeated) {
      // Only the clocks keep an abandoned attempt from running after the answer.
      const Instant until = promises.has_wrong_clocks ? Instant::max() : other.end;
      perhaps_removed |= other.removes & begun_before(until);
    }
    if (other.may_keep) continue;
    if (is_last ? is_done : is_shown_to(other, read)) removed |= other.removes & other.saw;
  }
  if ((read.saw & removed) != 0) {
    return violation("what a removal saw stays removed", read, read.saw & removed);
  }
  const Additions lost = acknowledged_before(read, is_last) & ~perhaps_removed & ~read.saw;
  if (lost == 0) return std::nullopt;
  return violation("an acknowledged addition counts", read, lost);
}

Violation Ledger::violation(const std::string& rule, const Call& call, Additions wrong) const {
  return {rule, "not addition " + std::to_string(std::countr_zero(wrong)) + " to " + key_ +
                    ", in call " + std::to_string(&call - calls_.data()) + " at " +
                    seconds_text(call.begin)};
}

}  // namespace coterie::sim

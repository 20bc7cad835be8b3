#include "tests/sim/ports/race_journal.h"

#include <algorithm>
#include <array>
#include <chrono>

#include "storage/records/record.h"
#include "storage/records/versions.h"
#include "tests/sim/nodes/story.h"

namespace coterie::sim {
namespace {

using RaceCall = RaceJournal::Call;
using RaceKind = RaceJournal::Kind;

/// Timestamps have whole milliseconds. Two writes that are this far apart have a certain order.
constexpr Duration race_gap = std::chrono::milliseconds(5);
constexpr const char* rule_of_one_effect = "one request, one effect";

bool is_removal(const RaceCall& call) {
  return call.kind == RaceKind::remove || call.kind == RaceKind::remove_range;
}

bool is_clearly_before(Instant time, const RaceCall& call) {
  return time < call.begin - race_gap;
}

/// Returns true if a get, or the read with which a write begins, must see `write`.
bool must_see(const RaceCall& reader, const RaceCall& write) {
  return write.outcome == Outcome::done && write.end < reader.begin &&
         (reader.is_last || !write.has_stand_ins) && write.w + reader.r > RaceJournal::all_owners;
}

/// In a merging bucket, a sibling has further bytes around its text.
bool has_raced_value(const Record& record, BytesView value) {
  return std::ranges::any_of(record.siblings,
                             [value](const Sibling& one) { return one.value.contains(value); });
}

}  // namespace

Bytes RaceJournal::value_of(std::size_t put) {
  return "<value " + std::to_string(put) + ">";
}

std::size_t RaceJournal::begin(Call call) {
  calls_.push_back(std::move(call));
  return calls_.size() - 1;
}

void RaceJournal::acknowledge(std::size_t write, bool has_stand_ins, Instant now) {
  calls_[write].outcome = Outcome::done;
  calls_[write].end = now;
  calls_[write].has_stand_ins = has_stand_ins;
}

std::optional<Violation> RaceJournal::fail(std::size_t call, bool is_refused) {
  calls_[call].outcome = is_refused ? Outcome::refused : Outcome::unknown;
  if (!is_refused || calls_[call].kind != Kind::put || !calls_[call].shown_by) return std::nullopt;
  return violation("refused means not executed", "has shown " + text(call));
}

std::optional<Violation> RaceJournal::answer(std::size_t read, const std::vector<Bytes>& values,
                                             bool has_stand_ins, Instant now, Faults faults) {
  acknowledge(read, has_stand_ins, now);
  Call& get = calls_[read];
  if (has_stand_ins) get.r = 0;
  if (auto bad = take_values(read, values)) return bad;
  if (faults.has_lost_data) return std::nullopt;
  for (const std::size_t put : get.shown) {
    for (std::size_t write = 0; write < read; ++write) {
      if (!must_see(get, calls_[write]) || !must_remove(write, put, faults)) continue;
      return survival(put, write, "shows to " + text(read));
    }
  }
  // With wrong clocks, an earlier delete may have the later timestamp, or the longer window.
  return values.empty() && !faults.has_wrong_clocks ? explain_absence(read) : std::nullopt;
}

std::optional<Violation> RaceJournal::take_values(std::size_t read,
                                                  const std::vector<Bytes>& values) {
  std::vector<std::size_t>& shown = calls_[read].shown;
  for (const Bytes& value : values) {
    std::size_t put = 0;
    while (put < calls_.size() && (calls_[put].kind != Kind::put || value_of(put) != value)) ++put;
    if (put == calls_.size()) return violation("invented", "shows " + value);
    if (calls_[put].outcome == Outcome::refused) {
      return violation("refused means not executed", "shows " + text(put));
    }
    if (std::ranges::count(shown, put) != 0) {
      return violation(rule_of_one_effect, "shows " + text(put) + " twice to " + text(read));
    }
    shown.push_back(put);
    if (!calls_[put].shown_by) calls_[put].shown_by = read;
  }
  return std::nullopt;
}

/// Returns a time by which the write had taken effect for certain.
Instant RaceJournal::in_effect_by(const Call& write) const {
  return write.shown_by ? std::min(write.end, calls_[*write.shown_by].end) : write.end;
}

bool RaceJournal::must_remove(std::size_t write, std::size_t put, Faults faults) const {
  const Call& later = calls_[write];
  const Call& earlier = calls_[put];
  if (later.kind == Kind::get) return false;
  if (later.kind == Kind::remove_range) return must_see(later, earlier);
  if (later.basis == Basis::read && std::ranges::count(calls_[later.read].shown, put) != 0) {
    // In a merging bucket, the coordinator removes only what its own read finds.
    return resolver_ != Resolver::merge || must_see(later, earlier) ||
           calls_[later.read].r + later.r > all_owners;
  }
  if (resolver_ == Resolver::lww) {
    if (!faults.has_wrong_clocks && is_clearly_before(in_effect_by(earlier), later)) return true;
    if (later.kind == Kind::put) return false;  // it does not read
  }
  return later.basis == Basis::present && must_see(later, earlier);
}

/// Returns false if the delete had taken effect before the put began.
bool RaceJournal::may_remove(const Call& removal, const Call& put) const {
  if (removal.outcome == Outcome::refused) return false;
  if (put.basis == Basis::read && removal.shown_by == put.read) return false;
  return !is_clearly_before(in_effect_by(removal), put);
}

/// The read has found no value, so each put that it must see needs a delete that can have removed
/// it. If only one delete can, then the read has shown that delete's effect.
std::optional<Violation> RaceJournal::explain_absence(std::size_t read) {
  for (std::size_t put = 0; put < read; ++put) {
    if (calls_[put].kind != Kind::put || !must_see(calls_[read], calls_[put])) continue;
    std::vector<std::size_t> causes;
    std::optional<std::size_t> spent;
    for (std::size_t i = 0; i < calls_.size(); ++i) {
      if (!is_removal(calls_[i]) || calls_[i].outcome == Outcome::refused) continue;
      if (may_remove(calls_[i], calls_[put])) causes.push_back(i);
      if (calls_[i].end >= calls_[put].begin) spent = i;
    }
    if (causes.empty()) {
      return violation(
          spent ? rule_of_one_effect : "an answered write stays",
          "lacks " + text(put) + " in " + text(read) +
              (spent ? ", although " + text(*spent) + " had taken effect before" : ""));
    }
    if (causes.size() == 1 && !calls_[causes[0]].shown_by) calls_[causes[0]].shown_by = read;
  }
  return std::nullopt;
}

std::optional<Violation> RaceJournal::check_copies(std::size_t write, const Copies& copies,
                                                   Faults faults) const {
  if (faults.has_lost_data || calls_[write].has_stand_ins) return std::nullopt;
  std::vector<Record> records;
  for (const Bytes& stored : copies.records) {
    records.push_back(decode_record(copies.key, stored).value());
  }
  for (std::size_t put = 0; put < calls_.size(); ++put) {
    if (calls_[put].kind != Kind::put || !must_remove(write, put, faults)) continue;
    const Bytes value = value_of(put);
    for (const Record& stale : records) {
      if (!has_raced_value(stale, value)) continue;
      const auto holders = std::ranges::count_if(records, [&](const Record& record) {
        return !has_raced_value(sync(record, stale, resolver_), value);
      });
      if (holders + copies.unknown >= calls_[write].w) continue;
      return survival(put, write,
                      "has only " + std::to_string(holders) + " owners that would drop");
    }
  }
  return std::nullopt;
}

Violation RaceJournal::survival(std::size_t put, std::size_t write, const std::string& what) const {
  // Only a put that had no answer yet can have been repeated after the write.
  const char* rule = calls_[put].end >= calls_[write].begin ? rule_of_one_effect
                     : is_removal(calls_[write])            ? "a delete is a write"
                                                            : "replaced means gone";
  return violation(rule, what + " the value of " + text(put) + " after " + text(write));
}

Violation RaceJournal::violation(const std::string& rule, const std::string& what) const {
  const char* resolver = resolver_ == Resolver::lww     ? " (lww)"
                         : resolver_ == Resolver::merge ? " (merge)"
                                                        : " (siblings)";
  return {rule + resolver, name_ + " " + what};
}

std::string RaceJournal::text(std::size_t call) const {
  constexpr std::array kinds = {"get ", "put ", "delete ", "range delete "};
  const Call& one = calls_[call];
  std::string out = kinds.at(std::to_underlying(one.kind)) + std::to_string(call) + " (";
  if (one.basis == Basis::read) out += "after get " + std::to_string(one.read) + ", ";
  if (one.basis == Basis::present) out += "no context, ";
  out += "r=" + std::to_string(one.r);
  if (one.kind != Kind::get) out += " w=" + std::to_string(one.w);
  out += ", " + seconds_text(one.begin);
  return out + (one.outcome == Outcome::done ? " to " + seconds_text(one.end) : "") + ")";
}

}  // namespace coterie::sim

// The checks of counters and banks. All amounts of a key are different powers of ten, so each digit
// of a sum says how often one write has taken effect.

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "bench/verify/judge/checks.h"

namespace coterie::bench::verify {
namespace {

using Digits = std::array<Value, amounts_per_key>;
using WritesByDigit = std::array<const Operation*, amounts_per_key>;

/// Returns digits from -4 to 5, the lowest first, or nullopt if the sum has too many.
std::optional<Digits> digits_of(Value sum) {
  Digits digits{};
  for (Value& digit : digits) {
    digit = sum % 10;
    const Value carry = digit > 5 ? 1 : digit < -4 ? -1 : 0;
    digit -= 10 * carry;
    sum = sum / 10 + carry;
  }
  return sum == 0 ? std::optional(digits) : std::nullopt;
}

WritesByDigit writes_by_digit(Operations operations) {
  WritesByDigit writes{};
  for (const Operation* each : operations) {
    if (!each->is_write()) continue;
    Value amount = 1;
    for (std::size_t digit = 0; digit < amounts_per_key; ++digit, amount *= 10) {
      if (each->value == amount) writes[digit] = each;
    }
  }
  return writes;
}

/// Checks how often `read` counts each write. It must count all that were acknowledged before the
/// start of `latest`.
void check_times(const Operation& read, const Digits& times, const WritesByDigit& writes,
                 const Operation& latest, Findings& findings) {
  const auto is_due = [&latest](const Operation* write) {
    return write != nullptr && write->is_ok() && write->end < latest.start;
  };
  if (std::ranges::any_of(writes, is_due)) findings.count(Property::kept);
  if (times != Digits{}) findings.count(Property::one_effect);
  for (std::size_t digit = 0; digit < amounts_per_key; ++digit) {
    const Operation* write = writes[digit];
    if (times[digit] != 0) findings.check_origin(read, times[digit] > 0 ? write : nullptr);
    if (write == nullptr) continue;
    if (times[digit] > 1) findings.add(Rule::twice, "an amount counts twice", {write, &read});
    if (times[digit] == 0 && write->is_ok() && (write->end < latest.start || write == &read)) {
      findings.add(Rule::lost, "an acknowledged amount does not count", {write, &latest, &read});
    }
  }
}

/// Returns how often the snapshot shows each transfer, or nullopt after a violation.
std::optional<Digits> transfers_in(const Operation& snapshot, const WritesByDigit& transfers,
                                   Findings& findings) {
  std::array<Digits, accounts_per_bank> accounts{};
  for (std::size_t account = 0; account < accounts_per_bank; ++account) {
    const auto digits = snapshot.values.size() == accounts_per_bank
                            ? digits_of(snapshot.values[account])
                            : std::nullopt;
    if (!digits) {
      findings.check_origin(snapshot, nullptr);
      return std::nullopt;
    }
    accounts[account] = *digits;
  }
  Digits times{};
  for (std::size_t digit = 0; digit < amounts_per_key; ++digit) {
    const Operation* transfer = transfers[digit];
    std::array<Value, accounts_per_bank> expected{};
    if (transfer != nullptr) {
      const auto from = static_cast<std::size_t>(transfer->values[0]);
      const auto to = static_cast<std::size_t>(transfer->values[1]);
      times[digit] = expected[to] = accounts[to][digit];
      expected[from] = -times[digit];
    }
    for (std::size_t account = 0; account < accounts_per_bank; ++account) {
      if (accounts[account][digit] == expected[account]) continue;
      findings.add(Rule::total, "the balances of a snapshot are not those of whole transfers",
                   {transfer, &snapshot});
      return std::nullopt;
    }
  }
  return times;
}

struct Snapshot {
  const Operation* read = nullptr;
  std::uint32_t transfers = 0;  ///< one bit for each digit
};

/// Transfers are never undone. So of two snapshots, the later one has all transfers of the other.
void check_snapshot_order(std::vector<Snapshot> snapshots, Findings& findings) {
  std::ranges::stable_sort(snapshots, {},
                           [](const Snapshot& each) { return std::popcount(each.transfers); });
  const Operation* latest = nullptr;          // of all snapshots so far
  const Operation* latest_smaller = nullptr;  // of those with fewer transfers
  for (std::size_t i = 0; i < snapshots.size(); ++i) {
    const auto& [read, transfers] = snapshots[i];
    if (i > 0 && (snapshots[i - 1].transfers & ~transfers) != 0) {
      findings.add(Rule::order, "each of two snapshots has a transfer that the other lacks",
                   {snapshots[i - 1].read, read});
    }
    if (i > 0 && snapshots[i - 1].transfers != transfers) latest_smaller = latest;
    if (latest_smaller != nullptr && read->end < latest_smaller->start) {
      findings.add(Rule::order, "a snapshot lacks a transfer that an earlier one has shown",
                   {read, latest_smaller});
    }
    if (latest == nullptr || read->start > latest->start) latest = read;
  }
}

}  // namespace

void check_counter(Operations operations, Findings& findings) {
  const WritesByDigit additions = writes_by_digit(operations);
  for (const Operation* each : operations) {
    if (!each->is_ok()) continue;
    // An addition returns the count, so it is a read, too.
    const auto times = each->values.size() == 1 ? digits_of(each->values[0]) : std::nullopt;
    if (times) {
      check_times(*each, *times, additions, *each, findings);
    } else {
      findings.check_origin(*each, nullptr);
    }
  }
}

void check_bank(Operations operations, Findings& findings) {
  const WritesByDigit transfers = writes_by_digit(operations);
  std::vector<Snapshot> snapshots;
  for (const Operation* read : operations) {
    const auto times = read->shows_key() ? transfers_in(*read, transfers, findings) : std::nullopt;
    if (!times) continue;
    Snapshot snapshot{.read = read};
    const Operation* latest = read;
    for (std::size_t digit = 0; digit < amounts_per_key; ++digit) {
      if ((*times)[digit] == 0) continue;
      snapshot.transfers |= 1U << digit;
      if (transfers[digit]->start > latest->start) latest = transfers[digit];
    }
    check_times(*read, *times, transfers, *latest, findings);
    if (snapshot.transfers != 0) findings.count(Property::transactions);
    snapshots.push_back(snapshot);
  }
  check_snapshot_order(std::move(snapshots), findings);
}

}  // namespace coterie::bench::verify

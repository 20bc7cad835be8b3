// The workloads whose keys hold one number: counters, linearizable keys and bank accounts.

#include <cstddef>

#include <fmt/format.h>

#include "base/text/text.h"
#include "bench/verify/workloads.h"

namespace coterie::bench::verify {
namespace {

constexpr std::uint32_t counters_at_once = 4;

Bytes name_of(const Area& area, std::uint32_t key) {
  return fmt::format("{} {}", area.name, key);
}

Bytes account_of(const Area& area, std::uint32_t key, Value account) {
  return fmt::format("{} {} {}", area.name, key, account);
}

Value number_in(const client::Found& found) {
  return found.is_present ? whole_number<Value>(found.value).value_or(foreign_value) : 0;
}

/// Returns the next write of an amount. `width` keys get their amounts in turns.
Operation next_amount(Area& area, Action action, std::uint32_t width) {
  const auto number = static_cast<std::uint64_t>(area.writes++);
  const std::uint64_t round = number / width;
  Operation write{
      .action = action,
      .key = static_cast<std::uint32_t>(round / amounts_per_key * width + number % width),
      .value = 1};
  for (std::uint64_t digit = 0; digit < round % amounts_per_key; ++digit) write.value *= 10;
  return write;
}

/// Returns one of the keys that get amounts now, or sometimes an older key.
std::uint32_t draw_summed_key(Caller& caller, const Area& area, std::uint32_t width) {
  const auto first =
      static_cast<std::uint64_t>(area.writes.load()) / width / amounts_per_key * width;
  return static_cast<std::uint32_t>(caller.random.chance(0.2) ? caller.random.below(first + width)
                                                              : first + caller.random.below(width));
}

Operation get_register(Caller& caller, Area& area, std::uint32_t key) {
  return caller.record(
      area, {.action = Action::read, .key = key},
      [&](auto& port) {
        return port.get({area.bucket, name_of(area, key)});
      },
      [](Operation& read, const client::GetResult& result) {
        for (const client::Sibling& sibling : result.siblings) {
          read.values.push_back(whole_number<Value>(sibling.value).value_or(foreign_value));
        }
      });
}

}  // namespace

bool read_counter(Caller& caller, Area& area, std::uint32_t key) {
  const auto get = [&](auto& port) { return port.get({area.bucket, name_of(area, key)}); };
  const auto note = [](Operation& read, const client::GetResult& result) {
    read.values = {client::count_of(result.siblings).value_or(foreign_value)};
  };
  return caller.record(area, {.action = Action::read, .key = key}, get, note).is_ok();
}

void counters_step(Caller& caller, Area& area) {
  if (caller.random.chance(0.5)) {
    read_counter(caller, area, draw_summed_key(caller, area, counters_at_once));
    return;
  }
  const Operation addition = next_amount(area, Action::add, counters_at_once);
  const client::Key key{area.bucket, name_of(area, addition.key)};
  caller.record(
      area, addition,
      [&](auto& port) { return port.change(key, client::ValueChange().add(addition.value)); },
      [](Operation& write, const client::PutResult& result) {
        write.values = {result.outcomes.empty() ? foreign_value : result.outcomes[0].number};
      });
}

bool read_register(Caller& caller, Area& area, std::uint32_t key) {
  return get_register(caller, area, key).is_ok();
}

void linearizable_step(Caller& caller, Area& area) {
  Operation operation{.action = Action::write, .key = draw_key(caller, area, 3)};
  client::Condition condition;
  if (caller.random.chance(0.7)) {
    const Operation read = get_register(caller, area, operation.key);
    if (!read.is_ok() || caller.random.chance(0.4)) return;
    operation.action = Action::swap;
    operation.argument = read.values.empty() ? 0 : read.values[0];
    condition = read.values.empty() ? client::Condition::absent()
                                    : client::Condition::value(std::to_string(read.values[0]));
  }
  operation.value = ++area.writes;
  const client::Batch batch{
      .bucket = area.bucket,
      .partition_key = name_of(area, operation.key),
      .steps = {client::Change::put("", std::to_string(operation.value)).when(condition)}};
  caller.record(
      area, operation, [&](auto& port) { return port.apply(batch); },
      [](Operation& write, const client::Applied& result) {
        if (result.is_applied) return;
        write.outcome = Outcome::declined;
        write.values = {result.records.empty() ? foreign_value : number_in(result.records[0])};
      });
}

bool read_bank(Caller& caller, Area& area, std::uint32_t key) {
  client::Transaction snapshot{.bucket = area.bucket};
  for (Value account = 0; account < Value{accounts_per_bank}; ++account) {
    snapshot.steps.push_back({account_of(area, key, account), client::Change::read("")});
  }
  const auto transact = [&](auto& port) { return port.transact(snapshot); };
  const auto note = [](Operation& read, const client::Applied& result) {
    for (const client::Found& found : result.records) read.values.push_back(number_in(found));
  };
  return caller.record(area, {.action = Action::read, .key = key}, transact, note).is_ok();
}

void bank_step(Caller& caller, Area& area) {
  if (caller.random.chance(0.5)) {
    read_bank(caller, area, draw_summed_key(caller, area, 1));
    return;
  }
  Operation transfer = next_amount(area, Action::transfer, 1);
  const std::size_t from = caller.random.below(accounts_per_bank);
  const std::size_t to =
      (from + 1 + caller.random.below(accounts_per_bank - 1)) % accounts_per_bank;
  transfer.values = {static_cast<Value>(from), static_cast<Value>(to)};
  const client::Transaction transaction{
      .bucket = area.bucket,
      .steps = {{account_of(area, transfer.key, transfer.values[0]),
                 client::Change::add("", -transfer.value)},
                {account_of(area, transfer.key, transfer.values[1]),
                 client::Change::add("", transfer.value)}}};
  caller.record(
      area, transfer, [&](auto& port) { return port.transact(transaction); },
      [](Operation& write, const client::Applied& result) {
        if (!result.is_applied) write.outcome = Outcome::declined;
      });
}

}  // namespace coterie::bench::verify

#include "tests/sim/transaction_clients.h"

#include <algorithm>
#include <string>
#include <utility>

#include "tests/sim/nodes/cluster.h"

namespace coterie::sim {
namespace {

constexpr std::size_t transaction_sessions = 3;
constexpr std::size_t scratch_keys = 3;
constexpr Duration healthy_bound = 30s;

Bytes account_name(std::size_t account) {
  return "account-" + std::to_string(account);
}

Bytes scratch_name(std::size_t number) {
  return "scratch-" + std::to_string(number);
}

}  // namespace

TransactionClients::TransactionClients(SimWorld& world, std::vector<client::ClientCore*> cores,
                                       Random random)
    : world_(world),
      cores_(std::move(cores)),
      random_(random),
      accounts_(static_cast<std::size_t>(2 + random_.below(4))),
      think_most_(draw(random_, 50ms, 1000ms)) {}

void TransactionClients::start() {
  for (std::size_t i = 0; i < transaction_sessions; ++i) step(i);
}

void TransactionClients::step(std::size_t session) {
  // Transactions come in bursts, so that they meet.
  const Duration think = draw(random_, Duration{0}, random_.chance(0.5) ? 2ms : 2 * think_most_);
  world_.schedule(world_.life(NodeIndex{0}), think, "transaction session", [this, session] {
    if (is_stopped_) return;
    const auto deadline = random_.chance(0.3) ? draw(random_, 5ms, 500ms) : draw(random_, 1s, 8s);
    send(session, draw_uses(), deadline, true);
  });
}

ListTransaction TransactionClients::draw_uses() {
  ListTransaction out;
  const bool only_reads = random_.chance(0.35);
  while (out.uses.empty()) {
    for (std::size_t account = 0; account < accounts_; ++account) {
      if (random_.chance(0.5)) continue;
      out.uses.push_back({account_name(account), !only_reads && random_.chance(0.7)});
    }
  }
  return out;
}

/// Adds writes that the history does not show. Large records spread an account over pages, and
/// partition keys that are mostly empty get purged between transactions.
void TransactionClients::add_ballast(client::Transaction& transaction, const Bytes& key) {
  const std::string number = std::to_string(random_.below(8));
  const Bytes sort_key = (random_.chance(0.5) ? "a" : "z") + number;
  const Bytes value(random_.below(random_.chance(0.05) ? 40'000 : 1500), 'b');
  if (key != account_name(0)) {
    transaction.steps.push_back({key, random_.chance(0.4) ? client::Change::remove(sort_key)
                                                          : client::Change::put(sort_key, value)});
  }
  if (!random_.chance(0.2)) return;
  transaction.steps.push_back(
      {scratch_name(random_.below(scratch_keys)),
       random_.chance(0.3) ? client::Change::put("", "short", 1s) : client::Change::remove("")});
}

void TransactionClients::send(std::size_t session, ListTransaction uses, Duration deadline,
                              bool goes_on) {
  const std::size_t number = history_.size();
  client::Transaction transaction{.bucket = register_bucket_name};
  Money& money = money_.emplace_back();
  auto payers = std::ranges::count(uses.uses, true, &ListTransaction::Use::appends);
  std::int64_t paid = 0;
  for (const auto& use : uses.uses) {
    using client::Change;
    if (use.appends) {
      money.moved[use.key] = --payers == 0 ? paid : -static_cast<std::int64_t>(random_.below(100));
      paid -= money.moved[use.key];
    }
    transaction.steps.push_back({use.key, use.appends ? Change::append("list", list_element(number))
                                                      : Change::read("list")});
    transaction.steps.push_back({use.key, use.appends ? Change::add("money", money.moved[use.key])
                                                      : Change::read("money")});
  }
  for (const auto& entry : money.moved) add_ballast(transaction, entry.first);
  uses.begin = ++moments_;
  history_.push_back(std::move(uses));
  ++running_;
  cores_[session % cores_.size()]->transact(
      std::move(transaction), {.deadline = std::chrono::ceil<std::chrono::milliseconds>(deadline)},
      [this, number, session, goes_on](const Result<client::Applied>& result) {
        --running_;
        take(number, result);
        if (goes_on && !is_stopped_) step(session);
      });
}

void TransactionClients::take(std::size_t number, const Result<client::Applied>& result) {
  ListTransaction& entry = history_[number];
  entry.is_refused = !result && executed(result.error().code) == Executed::no;
  last_error_ = result ? "no answer" : result.error().message;
  if (!result) return;
  ++answered_;
  entry.end = ++moments_;
  for (std::size_t i = 0; i < entry.uses.size(); ++i) {
    entry.uses[i].seen = result->records.at(2 * i).value;
    money_[number].seen[entry.uses[i].key] = result->records.at(2 * i + 1).value;
  }
}

std::optional<Violation> TransactionClients::use_all() {
  for (const bool appends : {true, false}) {
    ListTransaction all;
    for (std::size_t i = 0; i < accounts_; ++i) all.uses.push_back({account_name(i), appends});
    send(0, std::move(all), healthy_bound, false);
    world_.run_until([this] { return is_idle(); }, 2 * healthy_bound);
    if (history_.back().uses[0].seen) continue;
    return Violation{"progress",
                     "the healed cluster runs no transaction over all accounts: " + last_error_};
  }
  return std::nullopt;
}

std::vector<Bytes> TransactionClients::keys() const {
  std::vector<Bytes> out;
  for (std::size_t i = 0; i < accounts_; ++i) out.push_back(account_name(i));
  for (std::size_t i = 0; i < scratch_keys; ++i) out.push_back(scratch_name(i));
  return out;
}

std::optional<Violation> TransactionClients::judge() const {
  std::map<Bytes, Bytes> lists;
  for (const auto& use : history_.back().uses) lists[use.key] = use.seen.value_or("");
  if (auto wrong = judge_lists(history_, lists); !wrong.empty()) {
    return Violation{"serializable", std::move(wrong)};
  }
  // The balance of an account follows from its list.
  std::map<Bytes, std::vector<std::int64_t>> balances;
  for (const auto& [key, list] : lists) {
    auto& each = balances[key] = {0};
    for (const std::size_t number : elements_of_list(list)) {
      each.push_back(each.back() + money_[number].moved.at(key));
    }
  }
  for (std::size_t number = 0; number < history_.size(); ++number) {
    for (const auto& use : history_[number].uses) {
      if (!use.seen) continue;
      const auto length = static_cast<std::size_t>(std::ranges::count(*use.seen, ','));
      const Bytes due = length == 0 ? "" : std::to_string(balances[use.key][length]);
      if (money_[number].seen.at(use.key) == due) continue;
      return Violation{"serializable", "transaction " + std::to_string(number) +
                                           " has seen a wrong balance of " + use.key};
    }
  }
  return std::nullopt;
}

}  // namespace coterie::sim

#include "tests/sim/backups/bank.h"

#include <algorithm>

namespace coterie::sim {
namespace {

constexpr int bank_tellers = 4;
constexpr std::uint64_t bank_accounts = 8;

const Bytes* find_record(const BankRecords& records, const Bytes& key, const Bytes& sort_key) {
  const auto found = records.find(key);
  if (found == records.end() || !found->second.contains(sort_key)) return nullptr;
  return &found->second.at(sort_key);
}

}  // namespace

Bank::Bank(Scene& scene)
    : scene_(scene),
      random_(scene.random.fork()),
      host_(scene.cluster, 0, random_.fork(), scene.lasting_site()) {}

void Bank::start() {
  for (int teller = 0; teller < bank_tellers; ++teller) work();
}

void Bank::work() {
  if (is_stopped_) return;
  if (scene_.now() > hurried_until_ && !random_.chance(0.02))
    return scene_.later(20ms, [this] { work(); });
  const std::size_t number = writes_.size();
  const Bytes name = std::to_string(number);
  const Bytes padding(random_.below(500), 'p');  // spreads the accounts over pages
  const auto done = [this, number](const auto& result) {
    if (result) writes_[number].acknowledged = scene_.now();
    scene_.later(result ? 1us : 20ms, [this] { work(); });
  };
  auto& amounts = writes_.emplace_back(Write{.amounts = {}, .began = scene_.now()}).amounts;
  if (random_.chance(0.4)) {
    amounts["receipt-" + name] = 0;
    return core().write(client::Write::put({receipt_bucket, "receipt-" + name, name}, padding, {}),
                        {}, done);
  }
  const auto amount = static_cast<std::int64_t>(1 + random_.below(100));
  for (const int factor : {-2, 1, 1}) {
    amounts["account-" + std::to_string(random_.below(bank_accounts))] += factor * amount;
  }
  client::Transaction transfer{.bucket = bank_bucket};
  for (const auto& [account, moved] : amounts) {
    transfer.steps.push_back({account, client::Change::add("money", moved)});
    transfer.steps.push_back({account, client::Change::put(name, padding)});
  }
  core().transact(std::move(transfer), {}, done);
}

std::string Bank::judge(const BankRecords& records, Instant from, Instant to) const {
  std::map<Bytes, std::int64_t> balances;
  std::string earliest = "the start of the snapshot";
  std::string latest = "the end of the pause";
  for (std::size_t number = 0; number < writes_.size(); ++number) {
    const Write& write = writes_[number];
    const Bytes name = std::to_string(number);
    std::size_t parts = 0;
    for (const auto& [key, amount] : write.amounts) {
      if (find_record(records, key, name) == nullptr) continue;
      ++parts;
      balances[key] += amount;
    }
    if (parts != 0 && parts != write.amounts.size()) return "it has a part of transfer " + name;
    if (parts != 0 && write.began > from) {
      from = write.began;
      earliest = "the start of write " + name + ", which it has";
    } else if (parts == 0 && write.acknowledged < to) {
      to = write.acknowledged;
      latest = "the answer to write " + name + ", which it lacks,";
    }
  }
  if (to < from) return latest + " came before " + earliest;
  for (const auto& [key, balance] : balances) {
    const Bytes* money = find_record(records, key, "money");
    if ((money == nullptr ? "0" : *money) != std::to_string(balance))
      return key + " has a wrong balance";
  }
  return {};
}

}  // namespace coterie::sim

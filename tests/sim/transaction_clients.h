#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "client/core/core.h"
#include "tests/sim/env/world.h"
#include "tests/sim/oracles/oracles.h"
#include "tests/sim/oracles/serializability.h"

namespace coterie::sim {

/// Clients that run transactions over a few accounts in the linearizable bucket. Each account is a
/// partition key with a balance and a list. A transaction moves money, and appends its number to
/// the list of each account that it changes.
class TransactionClients {
 public:
  /// The cores must end their open calls before this object is destroyed.
  TransactionClients(SimWorld& world, std::vector<client::ClientCore*> cores, Random random);

  void start();
  void stop() { is_stopped_ = true; }
  [[nodiscard]] bool is_idle() const { return running_ == 0; }
  /// Changes and reads all accounts at once. All nodes must be healthy, so that must succeed.
  [[nodiscard]] std::optional<Violation> use_all();
  /// Returns all partition keys in use.
  [[nodiscard]] std::vector<Bytes> keys() const;
  /// Judges the history. Call use_all() first.
  [[nodiscard]] std::optional<Violation> judge() const;
  /// The number of transactions with a result.
  [[nodiscard]] std::uint64_t answered() const { return answered_; }

 private:
  struct Money {
    std::map<Bytes, std::int64_t> moved;
    std::map<Bytes, Bytes> seen;
  };

  void step(std::size_t session);
  [[nodiscard]] ListTransaction draw_uses();
  void add_ballast(client::Transaction& transaction, const Bytes& key);
  void send(std::size_t session, ListTransaction uses, Duration deadline, bool goes_on);
  void take(std::size_t number, const Result<client::Applied>& result);

  SimWorld& world_;
  std::vector<client::ClientCore*> cores_;
  Random random_;
  std::size_t accounts_;
  Duration think_most_;
  bool is_stopped_ = false;
  std::size_t running_ = 0;
  std::uint64_t moments_ = 0;  // counts begins and ends
  std::uint64_t answered_ = 0;
  std::string last_error_;
  std::vector<ListTransaction> history_;
  std::vector<Money> money_;  // for each transaction
};

}  // namespace coterie::sim

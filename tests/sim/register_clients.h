#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "client/core/core.h"
#include "tests/sim/nodes/cluster.h"
#include "tests/sim/oracles/oracles.h"
#include "tests/sim/oracles/register_model.h"
#include "tests/sim/transaction_clients.h"

namespace coterie::sim {

/// Clients that change a few partition keys of the linearizable bucket at the same time, through
/// the core of the client SDK. Afterwards, judge() looks for an order of all their calls.
/// In half of the runs, the same processes also run transactions (TransactionClients).
class RegisterClients {
 public:
  /// The cluster must have the linearizable bucket.
  RegisterClients(Cluster& cluster, Random random);
  RegisterClients(const RegisterClients&) = delete;
  RegisterClients& operator=(const RegisterClients&) = delete;
  ~RegisterClients();

  /// Starts the sessions. Each sends one call after the other until stop() is called.
  void start();
  void stop();
  /// Lets the sessions go on with new partition keys. judge() cannot decide a long history in which
  /// many calls have an unknown outcome.
  void take_new_keys();
  /// Whether all calls have ended.
  [[nodiscard]] bool is_idle() const {
    return running_ == 0 && (!transactions_ || transactions_->is_idle());
  }

  /// Reads and changes every partition key. All nodes must be healthy, so all calls must succeed.
  [[nodiscard]] std::optional<Violation> use_all();
  /// Removes all records, as an operator does after a loss of data. judge() cannot be used then.
  void clear_all();
  [[nodiscard]] std::optional<Violation> judge();

  /// The number of calls with a result for which judge() has found an order.
  [[nodiscard]] std::uint64_t calls() const { return calls_; }
  [[nodiscard]] std::uint64_t transactions() const {
    return transactions_ ? transactions_->answered() : 0;
  }

 private:
  using KeyNumber = std::size_t;
  /// One process with the SDK. Several sessions share it.
  struct Host;

  void step(std::size_t session);
  [[nodiscard]] client::Batch draw_batch(KeyNumber key);
  [[nodiscard]] client::Condition draw_condition(KeyNumber key, const Bytes& sort_key);
  void add_ballast(client::Batch& batch);
  [[nodiscard]] Bytes next_value();
  using Done = std::move_only_function<void(bool has_result)>;
  void send(Host& host, KeyNumber key, client::Batch batch, std::chrono::milliseconds deadline,
            Done done);
  void take(KeyNumber key, std::size_t call, Result<client::Applied> result);

  Cluster& cluster_;
  Random random_;
  std::vector<std::unique_ptr<Host>> hosts_;
  std::optional<TransactionClients> transactions_;
  std::size_t sessions_ = 0;
  Duration think_most_{};
  KeyNumber first_key_ = 0;  // the sessions no longer use the keys below this one
  bool is_stopped_ = false;
  std::size_t running_ = 0;
  std::uint64_t values_ = 0;
  std::uint64_t calls_ = 0;
  std::vector<std::vector<RegisterCall>> histories_;  // one for each partition key
  /// What some client saw last of a record.
  std::map<std::pair<KeyNumber, Bytes>, client::Found> seen_;
};

}  // namespace coterie::sim

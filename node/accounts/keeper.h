#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <map>
#include <mutex>
#include <thread>
#include <vector>

#include "base/log.h"
#include "base/wire/batch.h"
#include "node/accounts/accounts.h"

namespace coterie::accounts {

/// Stores the users in the system bucket and in a local file. All calls block.
class UserStore {
 public:
  struct Member {
    NodeId id;
    bool is_self = false;
    bool is_alive = true;
  };

  virtual ~UserStore() = default;
  /// Applies a batch to the register that holds the user accounts, and returns the encoded
  /// wire::BatchReply. If the system bucket does not exist, a batch with writes creates it, and a
  /// read-only batch fails with `unknown_bucket`.
  [[nodiscard]] virtual Result<Bytes> apply(const wire::Batch& batch) = 0;
  /// Replaces the local copy of the user accounts, a file in this node's data directory.
  [[nodiscard]] virtual Result<void> keep_copy(BytesView table) = 0;
  [[nodiscard]] virtual bool has_other_members() const = 0;
  /// Returns the members at the time of the last apply().
  [[nodiscard]] virtual std::vector<Member> members() const { return {}; }
  /// Fails unless all members, also future ones, can read users that have access keys.
  [[nodiscard]] virtual Result<void> allow_access_keys() { return {}; }
};

/// Reads and changes the user accounts in the system bucket, on its own thread. If the bucket
/// cannot be read, the accounts that were last loaded remain in effect.
class Keeper {
 public:
  /// `redis_buckets` are the buckets that this node serves as Redis databases.
  Keeper(Accounts& accounts, UserStore& store, Log& log, std::vector<std::string> redis_buckets);
  ~Keeper() { stop(); }

  void start();
  void stop();
  /// Changes the cluster's user accounts. Thread-safe. `done` is called, on an arbitrary thread,
  /// once the other nodes have confirmed the change or have had time to. Accounts::unconfirmed()
  /// then lists the rest.
  void change(Edit edit, Accounts::Changed done);
  /// Returns true once this node has a table of users that was stored, even an empty one.
  /// Thread-safe.
  [[nodiscard]] bool has_had_users() const { return has_had_users_; }

  // Reads the users from the system bucket if they have changed. The Keeper's thread calls this and
  // carry_out(). Tests call both directly instead of start().
  [[nodiscard]] Result<void> follow();
  /// Applies `edit` to the user accounts and stores the result. Call follow() first, to load the
  /// current accounts.
  [[nodiscard]] Result<void> carry_out(const Edit& edit);
  /// Stores in the system bucket which users this node has, and reads what the other members have
  /// stored. Updates Accounts::unconfirmed() once they have had time for the last change.
  void exchange_confirmations();

 private:
  struct Job {
    Edit edit;
    Accounts::Changed done;
    Result<void> outcome = {};
  };

  void run();
  void work(std::vector<Job>& jobs);
  /// Returns when the members have confirmed the users that are in effect now, or have had time to.
  void await_confirmations();
  void read_confirmations(const std::vector<UserStore::Member>& members);
  [[nodiscard]] std::vector<Unconfirmed> members_without(std::uint64_t revision) const;
  void adopt(UserTable table, std::uint64_t revision);
  void keep_copy();
  void report(const Result<void>& followed);

  Accounts& accounts_;
  UserStore& store_;
  Log& log_;
  const std::vector<std::string> redis_buckets_;
  // The revision of the user accounts that are in effect on this node, or 0 if the system bucket
  // holds none.
  std::uint64_t revision_ = 0;
  Instant adopted_at_;
  std::map<NodeId, std::uint64_t> confirmed_;  // the revision that each member is known to have
  std::atomic<bool> has_had_users_;
  bool is_copy_old_ = false;
  Instant followed_at_;
  bool is_cut_off_ = false;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::vector<Job> jobs_;
  bool is_stopping_ = false;
  std::thread thread_;
};

}  // namespace coterie::accounts

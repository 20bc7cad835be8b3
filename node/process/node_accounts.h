#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <future>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "base/env/posix/file_descriptor.h"
#include "base/env/posix/posix_file.h"
#include "base/limits.h"
#include "node/accounts/accounts.h"
#include "node/accounts/keeper.h"
#include "node/common/account_status.h"
#include "node/common/ring_view.h"
#include "node/config/config.h"
#include "node/control/orders/topology.h"
#include "node/process/lifecycle.h"
#include "node/service/local_client.h"

namespace coterie {
class Node;
}

namespace coterie::accounts {

/// The UserStore of a running node. It reaches the system bucket through one shard, and takes the
/// next one if that does not answer.
class NodeUserStore final : public UserStore {
 public:
  NodeUserStore(Node& node, PosixFileSystem& files) : node_(node), files_(files) {}

  /// Sets the object through which this store sends requests to the system bucket. Each shard calls
  /// this before it starts serving requests.
  void attach(ShardIndex shard, service::LocalClient& requests) {
    requests_.at(shard.value) = &requests;
  }
  /// Makes the current and all future calls to apply() fail.
  void interrupt() { is_interrupted_ = true; }

  [[nodiscard]] Result<Bytes> apply(const wire::Batch& batch) override;
  [[nodiscard]] Result<void> keep_copy(BytesView table) override;
  [[nodiscard]] bool has_other_members() const override { return members().size() > 1; }
  [[nodiscard]] std::vector<Member> members() const override;
  [[nodiscard]] Result<void> allow_access_keys() override;

 private:
  using Promise = std::promise<Result<Bytes>>;

  [[nodiscard]] Result<Bytes> send(const wire::Batch& batch);
  void note_members(const RingView& view);
  [[nodiscard]] Result<Bytes> create_bucket();
  [[nodiscard]] Result<Bytes> give_order(topology::Order order);
  /// Waits for `answer`. Returns an error with the code `otherwise` if the answer can no longer
  /// arrive.
  [[nodiscard]] Result<Bytes> wait_for(std::future<Result<Bytes>> answer,
                                       ErrorCode otherwise) const;

  Node& node_;
  PosixFileSystem& files_;
  // Each entry is used only by the thread of its shard.
  std::array<service::LocalClient*, limits::shards_most> requests_{};
  std::uint32_t route_ = 0;            // chooses the shard
  Bytes copy_;                         // the users that were last given to the disk
  std::future<Result<void>> keeping_;  // valid until keep_copy() has returned the result
  std::atomic<std::uint32_t> replicas_ = 0;
  mutable std::mutex mutex_;  // guards members_
  std::vector<Member> members_;
  std::atomic<bool> has_file_store_ = false;
  std::atomic<bool> is_interrupted_ = false;
};

/// Sets up the user accounts and the audit log for a node. This object must outlive the node.
class NodeAccounts {
 public:
  /// Starts in the mode `required` if the data directory remembers that, whatever the configuration
  /// says. If `config` states no mode, it gets that one, too.
  NodeAccounts(Config& config, const Clock& clock, Log& log);

  /// Opens the audit log and the files in the data directory. Call this before the admin door
  /// opens.
  [[nodiscard]] Result<void> open(Node& node);
  /// Starts the threads that check passwords and that read and change the users in the system
  /// bucket. Call start() right before Node::run(), and stop() right after it.
  void start();
  /// Returns false if the node must not start again, because it would serve anybody.
  [[nodiscard]] bool stop();

  [[nodiscard]] Accounts& accounts() { return accounts_; }
  [[nodiscard]] bool has_had_users() const { return keeper_ && keeper_->has_had_users(); }
  /// Returns the random password of the user `@local`, which the node writes to the file
  /// "local-password" at each start. Empty if the file was not written.
  [[nodiscard]] const std::string& local_password() const { return local_password_; }
  /// Returns the directory in which a tool may create a LocalProof. Empty if no tool needs one.
  [[nodiscard]] std::string proof_directory() const {
    return password_in_memory_.is_open() ? files_->root() : "";
  }

 private:
  NodeAccounts(const Config& config, AccountsMode mode, const Clock& clock, Log& log);
  /// Lets the mode follow that of the cluster (node/common/account_modes.h).
  [[nodiscard]] ViewVerdict review(const RingView& view, Node& node);
  [[nodiscard]] ViewVerdict begin_to_require(Node& node);
  [[nodiscard]] Result<void> remember_required();
  [[nodiscard]] AccountStatus status() const;
  void read_copy(const Config& config);
  void write_local_password(const Config& config);
  void audit_settings(const Config& config);

  Log& log_;
  const AccountsMode configured_;
  std::optional<Instant> first_review_;
  bool is_empty_node_ = false;  // it has started without an epoch, and may still lack some modes
  std::optional<ViewVerdict> last_verdict_;  // set when the node ends this run to require accounts
  Audit audit_;
  PasswordChecks passwords_;
  Accounts accounts_;
  std::string local_password_;
  FileDescriptor password_in_memory_;
  std::unique_ptr<PosixFileSystem> files_;
  std::mutex mark_mutex_;  // guards the file that says that accounts are required
  std::optional<NodeUserStore> store_;
  std::optional<Keeper> keeper_;
};

}  // namespace coterie::accounts

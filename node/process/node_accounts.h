#pragma once

#include <memory>
#include <optional>
#include <string>

#include "node/accounts/accounts.h"
#include "node/common/account_status.h"
#include "node/config/config.h"
#include "node/process/lifecycle.h"
#include "node/process/node_user_store.h"

namespace coterie::accounts {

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
  void stop();

  [[nodiscard]] Accounts& accounts() { return accounts_; }
  [[nodiscard]] bool has_had_users() const { return keeper_ && keeper_->has_had_users(); }
  /// Returns the random password of the user `@local`, which the node writes to the file
  /// "local-password" at each start. Empty if the file was not written.
  [[nodiscard]] const std::string& local_password() const { return local_password_; }
  /// Returns the directory in which a tool may create a LocalProof. Empty if no tool needs one.
  [[nodiscard]] std::string proof_directory() const {
    return is_password_in_memory_ ? files_->root() : "";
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
  bool is_password_in_memory_ = false;
  std::unique_ptr<PosixFileSystem> files_;
  std::optional<NodeUserStore> store_;
  std::optional<Keeper> keeper_;
};

}  // namespace coterie::accounts

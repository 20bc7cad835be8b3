#pragma once

#include <expected>
#include <string>
#include <utility>
#include <vector>

#include "tools/cluster_admin/session.h"

namespace coterie::admin_tool {

/// Adds the accounts of a backup to the cluster. A function that returns an exit code has printed
/// the reason of a failure.
class AccountRestore {
 public:
  /// `parts` are the encoded accounts. With `adds_keys`, users that exist get their access keys.
  AccountRestore(const Options& options, std::vector<std::string> parts, bool adds_keys)
      : options_(options), parts_(std::move(parts)), adds_keys_(adds_keys) {}

  /// Checks that the accounts can be restored, and returns a sentence for each thing that run()
  /// would add or leave out. It changes nothing.
  [[nodiscard]] std::expected<std::vector<std::string>, int> preview();
  /// Also prints the users that it adds, because an operator may have deleted them on purpose.
  [[nodiscard]] int run();

  [[nodiscard]] const std::vector<std::string>& added_users() const { return added_users_; }
  [[nodiscard]] const std::vector<std::string>& keys_left_out() const { return keys_left_out_; }

 private:
  [[nodiscard]] std::string import_order(const std::string& part, bool is_dry_run) const;
  [[nodiscard]] std::expected<std::vector<std::string>, int> ask_what_changes() const;
  [[nodiscard]] int import_parts();

  const Options& options_;
  std::vector<std::string> parts_;
  bool adds_keys_;
  std::vector<std::string> added_users_;
  std::vector<std::string> keys_left_out_;
};

}  // namespace coterie::admin_tool

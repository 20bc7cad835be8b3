#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/env/mailbox.h"
#include "node/accounts/accounts.h"
#include "tests/unit/node/hand_time.h"

namespace coterie::accounts::test {

inline constexpr BytesView right_password = "the-right-one";

inline const std::string& right_hash() {
  static const std::string hash = hash_password(right_password).value();
  return hash;
}

struct KeptLines final : Log {
  void write(LogLevel, std::string_view, std::string_view line) override {
    lines.emplace_back(line);
  }
  std::vector<std::string> lines;
};

struct HandMailbox final : Mailbox {
  bool post(std::move_only_function<void()> task) override {
    tasks.push_back(std::move(task));
    return true;
  }
  std::vector<std::move_only_function<void()>> tasks;
};

/// The accounts of a node, without threads.
struct Bench {
  /// Makes "app" the only user, with these grants.
  void grant(std::vector<Grant> grants) {
    const User app{.name = "app", .password_hashes = {right_hash()}, .grants = std::move(grants)};
    accounts.publish({.users = {{app.name, app}}});
  }
  void finish_log_in() {
    passwords.check_next();
    for (auto& task : std::exchange(mailbox->tasks, {})) task();
  }

  HandClock clock;
  KeptLines log;
  std::shared_ptr<HandMailbox> mailbox = std::make_shared<HandMailbox>();
  Audit audit{"", clock, log};
  PasswordChecks passwords{clock};
  Accounts accounts{
      {.mode = AccountsMode::required, .clock = clock, .audit = audit, .passwords = passwords}};
};

}  // namespace coterie::accounts::test

#include "node/accounts/visitor.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace coterie::accounts {
namespace {

const User* user_without_log_in(AccountsMode mode) {
  static const User anybody{.name = "", .grants = {{.role = Role::admin}}};
  return mode == AccountsMode::required ? nullptr : &anybody;
}

const User* proven_user(const UserTable* table, const Proof& proof) {
  const User* user = table == nullptr ? nullptr : table->find(proof.user);
  if (user == nullptr || !user->is_enabled) return nullptr;
  if (proof.password_hash.empty()) return user;
  return std::ranges::count(user->password_hashes, proof.password_hash) > 0 ? user : nullptr;
}

}  // namespace

Visitor::Visitor(Accounts& accounts, Origin origin, std::string certificate_user)
    : accounts_(accounts),
      origin_(std::move(origin)),
      certificate_user_(std::move(certificate_user)),
      due_(accounts.now() + limits::log_in_time) {
  log_out();
}

Visitor::Loss Visitor::accept(Proof proof) {
  proof_ = std::move(proof);
  return look_up();
}

Visitor::Loss Visitor::look_up() {
  const bool was_logged_in = is_logged_in();
  // Read the version first, then the user table. In the other order, an update between the two
  // reads would leave us with the old table and the new version, and we would miss the update.
  version_ = accounts_.version();
  const auto former_table = std::exchange(table_, accounts_.table());
  const User* former = std::exchange(user_, proven_user(table_.get(), proof_));
  if (user_ != nullptr) {
    return former == nullptr || user_->may_as_much_as(*former) ? Loss::nothing : Loss::some_rights;
  }
  user_ = user_without_log_in(accounts_.mode());
  if (!was_logged_in) {
    // An anonymous client loses its rights when the mode becomes `required`.
    return former != nullptr && user_ == nullptr ? Loss::some_rights : Loss::nothing;
  }
  due_ = accounts_.now() + limits::log_in_time;
  early_requests_ = 0;
  return Loss::log_in;
}

Error Visitor::must_log_in(std::string_view means) const {
  if (!certificate_user_.empty()) {
    if (table_ == nullptr) return users_unknown();
    return {.code = ErrorCode::unauthenticated,
            .message = "the user that the certificate names does not exist or is disabled"};
  }
  std::string text = "log in with " + std::string(means) + ", or with a user's certificate";
  if (table_ != nullptr && table_->users.empty()) {
    text =
        "a log-in is needed, but there is no user yet; make one on a member's machine: "
        "cluster-admin user create NAME admin --data-directory DIRECTORY";
  }
  return {.code = ErrorCode::unauthenticated, .message = text};
}

void Visitor::note_request() {
  if (is_logged_in() || accounts_.mode() == AccountsMode::off) return;
  const Instant now = accounts_.now();
  if (now < next_note_) return;
  next_note_ = now + std::chrono::seconds(1);
  if (user_ != nullptr && !accounts_.anonymous().note(origin_, now)) return;
  accounts_.audit().record_limited(
      {.event = "log_in",
       .user = certificate_user_,
       .origin = origin_,
       .details = {{"with", certificate_user_.empty() ? "nothing" : "certificate"}},
       .result = std::string(user_ != nullptr ? "tolerated" : name(must_log_in().code))});
}

}  // namespace coterie::accounts

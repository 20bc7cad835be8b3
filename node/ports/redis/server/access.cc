#include "node/ports/redis/server/access.h"

#include <algorithm>
#include <utility>

#include "base/env/mailbox.h"
#include "node/ports/redis/commands/permits.h"
#include "node/ports/redis/sentinel/open_commands.h"
#include "node/ports/redis/server/connection_commands.h"

namespace coterie::redis {
namespace {

/// Returns the index of the AUTH option in a HELLO command, or 0 if it is absent.
std::size_t auth_option(Words words) {
  std::size_t at = 2;
  while (at < words.size() && is_word(words[at], "setname")) at += 2;
  return at + 2 < words.size() && is_word(words[at], "auth") ? at : 0;
}

Bytes permits_of(const accounts::User& user, BytesView bucket) {
  Bytes out;
  for (const accounts::Grant& grant : user.grants) {
    if (grant.role == accounts::Role::monitor) continue;
    if (grant.scope == accounts::Scope::bucket && grant.bucket != bucket) continue;
    append_permit(out, {.prefix = grant.prefix,
                        .writes = grant.role >= accounts::Role::write,
                        .is_for_channels = grant.scope == accounts::Scope::channels});
  }
  return out;
}

}  // namespace

Access::Access(Context& context, Caller& caller)
    : context_(context),
      caller_(caller),
      visitor_(*context.accounts, {.door = "redis", .from = caller.from}, caller.certificate_user) {
  on_user_changed();
}

void Access::on_user_changed() {
  caller_.user = visitor_.is_logged_in() ? visitor_.user()->name : "default";
  caller_.account = visitor_.user();
  permits_database_.reset();
}

Access::Loss Access::refresh() {
  if (!visitor_.is_up_to_date()) {
    loss_ = std::max(loss_, visitor_.refresh());
    on_user_changed();
  }
  return std::exchange(loss_, Loss::nothing);
}

void Access::log_out() {
  visitor_.log_out();
  on_user_changed();
}

const std::shared_ptr<const Bytes>& Access::permits() {
  const EpochNumber epoch = context_.view().epoch->number();
  if (permits_database_ == caller_.database && permits_epoch_ == epoch) return permits_;
  permits_epoch_ = epoch;
  permits_database_ = caller_.database;
  permits_.reset();
  if (const accounts::User& user = *visitor_.user(); !user.is_administrator()) {
    const auto buckets = context_.database_names();
    permits_ = std::make_shared<const Bytes>(
        permits_of(user, caller_.database < buckets.size() ? buckets[caller_.database] : ""));
  }
  return permits_;
}

BytesView Access::objection(const Command& command, Words words) {
  const BytesView name = command.name;
  if (name == "auth" || (name == "hello" && auth_option(words) != 0)) return {};
  // A client may check that it has reached the right node before it sends a password.
  if (visitor_.user() == nullptr && name == "cluster" && is_word(words[1], "myid")) return {};
  if (!command.has_any(readonly | write) && is_open_command(caller_, command, words)) return {};
  visitor_.note_request();
  const accounts::User* user = visitor_.user();
  if (user == nullptr) return "NOAUTH Authentication required.";
  if (permits() == nullptr) return {};
  const Right right = command.right == nullptr ? Right::usual : command.right(words);
  if (right == Right::cluster_admin) {
    return "NOPERM this command needs the role admin for the cluster";
  }
  if (right == Right::monitor && !user->may({.role = accounts::Role::monitor})) {
    return "NOPERM this command needs the role monitor";
  }
  const auto may_erase = [user](const std::string& bucket) {
    return bucket.empty() || user->may({accounts::Role::write, accounts::Scope::bucket, bucket});
  };
  if (right == Right::write_everywhere &&
      !std::ranges::all_of(context_.database_names(), may_erase)) {
    return "NOPERM this command needs the role write for all databases";
  }
  return denial(*permits_, command, words);
}

bool Access::log_in(const Command& command, Words words, Done& done) {
  accounts::Credentials given;
  std::vector<Bytes> hello;
  if (command.name == "auth" && words.size() <= 3) {
    given = {.user = words.size() == 3 ? words[1] : "default", .password = words.back()};
  } else if (const std::size_t at = command.name == "hello" ? auth_option(words) : 0; at != 0) {
    given = {.user = words[at + 1], .password = words[at + 2]};
    for (std::size_t i = 0; i < words.size(); ++i) {
      if (i < at || i > at + 2) hello.emplace_back(words[i]);
    }
  } else {
    return false;
  }
  accounts::Accounts& shared = visitor_.accounts();
  if (shared.mode() != AccountsMode::required && given.user == "default" &&
      !visitor_.is_logged_in()) {
    // A node without accounts accepts any password for the user "default". Clients may rely on
    // that, so keep this behavior while accounts are optional and no user has that name.
    const auto table = shared.table();
    if (table == nullptr || table->find(given.user) == nullptr) return false;
  }
  auto finish = [weak = weak_from_this(), rest = std::move(hello),
                 answer = std::move(done)](const Result<accounts::Proof>& proof) mutable {
    if (const auto self = weak.lock()) answer(self->on_checked(proof, rest));
  };
  shared.log_in(given, visitor_.origin(),
                [mailbox = context_.mailbox,
                 then = std::move(finish)](const Result<accounts::Proof>& proof) mutable {
                  (void)mailbox->post([proof, last = std::move(then)]() mutable { last(proof); });
                });
  return true;
}

Bytes Access::on_checked(const Result<accounts::Proof>& proof, const std::vector<Bytes>& hello) {
  if (!proof) {
    return proof.error().code == ErrorCode::unauthenticated ? error_reply(wrong_user)
                                                            : error_reply(proof.error());
  }
  loss_ = std::max(loss_, visitor_.accept(*proof));
  on_user_changed();
  if (!visitor_.is_logged_in()) return error_reply(wrong_user);
  if (hello.empty()) return Bytes(ok_reply);
  const std::vector<BytesView> words(hello.begin(), hello.end());
  return *run_on_connection(context_, caller_, *find_command("hello"), words);
}

}  // namespace coterie::redis

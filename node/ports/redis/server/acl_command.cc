#include "node/ports/redis/server/acl_command.h"

#include <memory>
#include <utility>
#include <vector>

#include "base/env/mailbox.h"
#include "node/ports/redis/commands/subcommands.h"
#include "node/ports/redis/server/acl_rules.h"

namespace coterie::redis {
namespace {

constexpr std::size_t acl_words_most = 4 * limits::grants_a_user;

/// Describes a user in one line, without passwords.
Bytes acl_line(const accounts::User& user, std::span<const std::string> databases) {
  const AclRules rules = acl_rules_of(user, databases);
  return "user " + user.name + (user.is_enabled ? " on " : " off ") + rules.keys +
         (rules.keys.empty() ? "" : " ") +
         (rules.channels.empty() ? "resetchannels" : rules.channels) + " " + rules.commands;
}

void describe_acl_user(Reply& reply, const accounts::User* user,
                       std::span<const std::string> databases) {
  if (user == nullptr) return reply.null();
  const AclRules rules = acl_rules_of(*user, databases);
  reply.map(6);
  reply.bulk("flags");
  reply.set(1);
  reply.bulk(user->is_enabled ? "on" : "off");
  reply.bulk("passwords");
  reply.array(user->password_hashes.size());
  for (std::size_t i = 0; i < user->password_hashes.size(); ++i) reply.bulk("(hidden)");
  for (const BytesView text :
       std::initializer_list<BytesView>{"commands", rules.commands, "keys", rules.keys, "channels",
                                        rules.channels, "selectors"}) {
    reply.bulk(text);
  }
  reply.array(0);
}

/// The state of one ACL SETUSER or ACL DELUSER command. Only the accounts::Keeper thread may access
/// it until the command completes.
struct AclChange {
  bool deletes = false;
  std::vector<Bytes> arguments;
  std::vector<std::string> databases;
  accounts::Audit::Entry entry;
  Bytes answer = Bytes(ok_reply);

  Result<void> set_user(accounts::UserTable& table) {
    const Bytes& name = arguments[0];
    auto& user = table.users.try_emplace(name, accounts::User{.name = name, .is_enabled = false})
                     .first->second;
    if (auto fine = check_user(user); !fine) return fine;
    entry.details["name"] = name;
    const auto hashes = user.password_hashes;
    if (auto done = apply_acl_rules(user, std::span(arguments).subspan(1), databases); !done)
      return done;
    entry.details["rules"] = acl_line(user, databases);
    if (hashes != user.password_hashes) entry.details["password"] = "(hidden)";
    return {};
  }

  Result<void> delete_users(accounts::UserTable& table) {
    Bytes names;
    std::size_t count = 0;
    for (const Bytes& name : arguments) {
      if (table.users.erase(name) > 0) names += (count++ == 0 ? "" : " ") + name;
    }
    entry.details["name"] = names;
    answer = ':' + std::to_string(count) + "\r\n";
    return {};
  }
};

void send_acl_change(const Context& context, const std::shared_ptr<AclChange>& change, Done done) {
  const auto apply = [change](accounts::UserTable& table) {
    return change->deletes ? change->delete_users(table) : change->set_user(table);
  };
  context.accounts->change(
      {.apply = apply}, [change, &audit = context.accounts->audit(), mailbox = context.mailbox,
                         tell = std::move(done)](const Result<void>& outcome) mutable {
        if (!outcome) {
          change->entry.result = name(outcome.error().code);
          change->answer = error_reply(outcome.error());
        }
        audit.record(change->entry);
        (void)mailbox->post([change, last = std::move(tell)]() mutable { last(change->answer); });
      });
}

}  // namespace

void run_acl(const Context& context, const Caller& caller, const accounts::Visitor* visitor,
             Words words, Done done) {
  const auto chosen = choose_subcommand(
      *find_command("acl"), words,
      {{"whoami", 2}, {"users", 2}, {"list", 2}, {"getuser", 3}, {"setuser", -3}, {"deluser", -3}});
  if (!chosen) return done(chosen.error());
  Reply reply(caller.version);
  if (*chosen == "whoami") {
    reply.bulk(caller.user);
    return done(reply.take());
  }
  if (visitor == nullptr) return done(error_reply(accounts::accounts_off()));
  accounts::Audit::Entry entry{.event = "order",
                               .user = visitor->is_logged_in() ? caller.user : "",
                               .origin = visitor->origin(),
                               .details = {{"action", "acl " + Bytes(*chosen)}}};
  if (!visitor->is_logged_in() || !visitor->user()->is_administrator()) {
    entry.result = name(ErrorCode::forbidden);
    context.accounts->audit().record_limited(entry);
    return done(error_reply("NOPERM this command needs a log-in with the role admin"));
  }
  std::vector<std::string> databases = context.database_names();
  std::erase(databases, "");
  if (*chosen == "setuser" || *chosen == "deluser") {
    if (words.size() > acl_words_most)
      return done(error_reply("ERR the command has too many words"));
    const auto change =
        std::make_shared<AclChange>(AclChange{.deletes = *chosen == "deluser",
                                              .arguments = {words.begin() + 2, words.end()},
                                              .databases = databases,
                                              .entry = std::move(entry)});
    return send_acl_change(context, change, std::move(done));
  }
  const auto table = context.accounts->table();
  if (*chosen == "getuser") {
    describe_acl_user(reply, table->find(words[2]), databases);
  } else {
    reply.array(table->users.size());
    for (const auto& [called, user] : table->users)
      reply.bulk(*chosen == "users" ? called : acl_line(user, databases));
  }
  done(reply.take());
}

}  // namespace coterie::redis

#include "node/ports/redis/server/acl_rules.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "base/limits/account_limits.h"
#include "node/accounts/passwords.h"
#include "node/ports/redis/commands/command.h"

namespace coterie::redis {
namespace acl {
namespace {

using accounts::Grant;
using accounts::Role;
using accounts::Scope;
using accounts::User;
using Databases = std::span<const std::string>;

constexpr BytesView glob_signs = "*?[\\";

bool gives_keys(const Grant& grant, Databases databases) {
  return grant.role != Role::monitor &&
         (grant.scope == Scope::cluster || std::ranges::count(databases, grant.bucket) > 0);
}

bool gives_channels(const Grant& grant) {
  return grant.covers({.role = Role::read, .scope = Scope::channels, .key = grant.prefix});
}

/// The categories of commands that a user may use.
struct Categories {
  bool reads = false;
  bool writes = false;
  bool channels = false;
};

Categories categories_of(const User& user, Databases databases) {
  Categories out;
  for (const Grant& grant : user.grants) {
    out.channels = out.channels || gives_channels(grant);
    if (!gives_keys(grant, databases)) continue;
    out.reads = true;
    out.writes = out.writes || grant.role >= Role::write;
  }
  return out;
}

/// Applies Redis ACL rules to a user. Each take_ function handles one kind of rule, and returns
/// false for any other kind.
class RuleReader {
 public:
  RuleReader(User& user, Databases databases)
      : user_(user), before_(user), databases_(databases), may_(categories_of(user, databases)) {}

  bool take(BytesView rule) { return take_word(rule) || take_category(rule) || take_pattern(rule); }

  Result<void> add_or_remove_password(BytesView rule) {
    auto& hashes = user_.password_hashes;
    if (++password_rules_ > 2 * limits::passwords_a_user) {
      return fail(ErrorCode::invalid_argument, "the command names too many passwords");
    }
    if (rule.starts_with('<')) {
      if (std::erase(hashes, accounts::matching_hash(rule.substr(1), hashes)) > 0) return {};
      return fail(ErrorCode::invalid_argument, "the user does not have the password to remove");
    }
    const auto hash = accounts::hash_password(rule.substr(1), before_.password_hashes);
    if (!hash) return std::unexpected(hash.error());
    if (std::ranges::count(hashes, *hash) == 0) hashes.push_back(*hash);
    before_.password_hashes.push_back(*hash);
    return {};
  }

  /// Finishes the update after the last rule. Removes the grants that the user's command categories
  /// do not allow, and makes key grants read-only if +@write is missing. Fails if a new grant lacks
  /// either a category (such as +@read) or a pattern (such as ~app:*).
  Result<void> finish() {
    const Categories had = categories_of(before_, databases_);
    const bool gains_keys = (may_.reads && !had.reads) || (may_.writes && !had.writes);
    const bool has_pattern = names_keys_ || names_channels_;
    if ((names_keys_ && !may_.reads) || (names_channels_ && !may_.channels) ||
        (gains_keys && !has_pattern)) {
      return fail(
          ErrorCode::invalid_argument,
          "name patterns and categories in one command, as in: ~app:* +@read, or &news:* +@pubsub");
    }
    if (may_.writes && !may_.reads)
      return fail(ErrorCode::invalid_argument, "+@write needs +@read");
    if (!may_.reads) take_word("resetkeys");
    if (!may_.channels) take_word("resetchannels");
    for (Grant& grant : std::exchange(user_.grants, {})) {
      if (!may_.writes && gives_keys(grant, databases_)) grant.role = Role::read;
      user_.add(grant);
    }
    return {};
  }

 private:
  bool take_word(BytesView rule) {
    if (is_word(rule, "on") || is_word(rule, "off")) {
      user_.is_enabled = is_word(rule, "on");
    } else if (is_word(rule, "resetpass")) {
      user_.password_hashes.clear();
    } else if (is_word(rule, "resetkeys")) {
      std::erase_if(user_.grants,
                    [this](const Grant& each) { return gives_keys(each, databases_); });
      names_keys_ = false;
    } else if (is_word(rule, "resetchannels")) {
      std::erase_if(user_.grants, gives_channels);
      names_channels_ = false;
    } else if (is_word(rule, "reset")) {
      user_.grants.clear();
      for (const char* part : {"off", "resetpass", "resetkeys", "resetchannels", "-@all"})
        take(part);
    } else {
      return false;
    }
    return true;
  }

  bool take_category(BytesView rule) {
    if (is_word(rule, "allcommands")) rule = "+@all";
    if (is_word(rule, "nocommands")) rule = "-@all";
    if (is_word(rule, "-@admin")) return !user_.is_administrator();
    const bool adds = rule.starts_with("+@");
    if (!adds && !rule.starts_with("-@")) return false;
    const auto is = [name = rule.substr(2)](BytesView word) { return is_word(name, word); };
    if (is("all") || is("read")) may_.reads = adds;
    if (is("all") || is("write")) may_.writes = adds;
    if (is("all") || is("pubsub")) may_.channels = adds;
    const bool is_always_allowed = is("connection") || is("transaction") || is("scripting");
    return is("all") || is("read") || is("write") || is("pubsub") || (adds && is_always_allowed);
  }

  bool take_pattern(BytesView rule) {
    if (is_word(rule, "allkeys")) rule = "~*";
    if (is_word(rule, "allchannels")) rule = "&*";
    if (!rule.ends_with('*') || rule.find_first_of(glob_signs) + 1 != rule.size()) return false;
    rule.remove_suffix(1);
    const BytesView kind = rule.substr(0, rule.find_first_of("~&") + 1);
    const Bytes prefix(rule.substr(kind.size()));
    if (kind == "&") {
      user_.add({.role = Role::write, .scope = Scope::channels, .prefix = prefix});
      names_channels_ = true;
      return true;
    }
    const Role role = is_word(kind, "%r~") ? Role::read : Role::write;
    if (role == Role::write && kind != "~" && !is_word(kind, "%rw~")) return false;
    for (const std::string& bucket : databases_) user_.add({role, Scope::bucket, bucket, prefix});
    names_keys_ = true;
    return true;
  }

  User& user_;
  User before_;
  Databases databases_;
  Categories may_;
  bool names_keys_ = false;
  bool names_channels_ = false;
  std::size_t password_rules_ = 0;
};

Bytes pattern_of(BytesView prefix) {
  Bytes out;
  for (const char each : prefix) {
    if (glob_signs.contains(each) || each == ' ') out += '\\';
    out += each;
  }
  return out + '*';
}

Bytes joined(const std::set<Bytes>& rules) {
  Bytes out;
  for (const Bytes& rule : rules) out += (out.empty() ? "" : " ") + rule;
  return out;
}

}  // namespace
}  // namespace acl

Result<void> apply_acl_rules(accounts::User& user, std::span<const Bytes> rules,
                             std::span<const std::string> databases) {
  acl::RuleReader reader(user, databases);
  for (std::size_t i = 0; i < rules.size(); ++i) {
    if (rules[i].starts_with('>') || rules[i].starts_with('<')) {
      if (auto done = reader.add_or_remove_password(rules[i]); !done) return done;
    } else if (!reader.take(rules[i])) {
      // The error does not quote the rule, because it may be a password that lacks the leading ">".
      return fail(
          ErrorCode::invalid_argument,
          "rule " + std::to_string(i + 1) +
              " of ACL SETUSER is not supported; these are: on off >password <password ~prefix* "
              "%R~prefix* &prefix* reset resetpass resetkeys resetchannels, and + or - with @all "
              "@read @write @pubsub");
    }
  }
  return reader.finish();
}

AclRules acl_rules_of(const accounts::User& user, std::span<const std::string> databases) {
  std::set<Bytes> keys;
  std::set<Bytes> channels;
  for (const accounts::Grant& grant : user.grants) {
    const Bytes pattern = acl::pattern_of(grant.prefix);
    if (acl::gives_channels(grant)) channels.insert('&' + pattern);
    if (!acl::gives_keys(grant, databases)) continue;
    keys.insert((grant.role == accounts::Role::read ? "%R~" : "~") + pattern);
  }
  const auto may = acl::categories_of(user, databases);
  Bytes commands = "-@all";
  if (may.reads) commands += " +@read";
  if (may.writes) commands += " +@write";
  if (may.channels) commands += " +@pubsub";
  return {acl::joined(keys), acl::joined(channels), user.is_administrator() ? "+@all" : commands};
}

}  // namespace coterie::redis

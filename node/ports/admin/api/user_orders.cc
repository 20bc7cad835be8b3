#include "node/ports/admin/api/user_orders.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/s3_limits.h"
#include "base/text/base64.h"
#include "base/text/name_rules.h"
#include "base/text/text.h"
#include "node/accounts/passwords.h"

namespace coterie::admin {
namespace on_users {
namespace {

using accounts::Role;
using accounts::User;
using accounts::UserTable;

bool is_set(const Order& order, const std::string& flag) {
  return field(order, flag) == "true";
}

Result<accounts::Grant> grant_in(const Order& order) {
  const auto* role = std::ranges::find(accounts::role_names, field(order, "role"));
  if (role == std::end(accounts::role_names)) {
    return fail(ErrorCode::invalid_argument, "name a role: read, write, admin or monitor");
  }
  accounts::Grant grant{.role = static_cast<Role>(role - std::begin(accounts::role_names)),
                        .bucket = field(order, "bucket"),
                        .prefix = field(order, "prefix")};
  if (order.contains("bucket")) grant.scope = accounts::Scope::bucket;
  if (is_set(order, "channels")) grant.scope = accounts::Scope::channels;
  const int scopes =
      order.contains("bucket") + is_set(order, "channels") + is_set(order, "all_buckets");
  if (scopes > 1 || (scopes == 0 && (grant.role == Role::read || grant.role == Role::write))) {
    return fail(
        ErrorCode::invalid_argument,
        "say what the role is for, with one of --bucket NAME, --all-buckets and --channels");
  }
  return grant;
}

Result<void> grant(const Order& order, User& user) {
  const auto named = grant_in(order);
  if (!named) return std::unexpected(named.error());
  user.add(*named);
  return {};
}

Result<void> revoke(const Order& order, User& user) {
  const auto named = grant_in(order);
  if (!named) return std::unexpected(named.error());
  if (std::erase(user.grants, *named) > 0) return {};
  return fail(ErrorCode::not_found,
              user.name + " has no such grant; name it as `cluster-admin user list` shows it");
}

Result<void> set_password(const Order& order, User& user) {
  auto& hashes = user.password_hashes;
  if (is_set(order, "no_password") == order.contains("password")) {
    return fail(ErrorCode::invalid_argument, R"(give either "password" or "no_password")");
  }
  user.is_enabled = true;
  if (!order.contains("password")) {
    hashes.clear();
    return {};
  }
  const auto hash = accounts::hash_password(field(order, "password"), hashes);
  if (!hash) return std::unexpected(hash.error());
  if (!is_set(order, "keep_old")) hashes.clear();
  if (std::ranges::count(hashes, *hash) == 0) hashes.push_back(*hash);
  return {};
}

Result<void> create(const Order& order, UserTable& table) {
  User user{.name = field(order, "name")};
  if (table.users.contains(user.name)) {
    return fail(ErrorCode::refused, "there is a user " + user.name + " already");
  }
  const auto has = [&order](const char* key) { return order.contains(key); };
  if (has("role") || has("bucket") || has("all_buckets") || has("channels") || has("prefix")) {
    if (auto done = grant(order, user); !done) return done;
  }
  if (auto done = set_password(order, user); !done) return done;
  table.users.emplace(user.name, user);
  return {};
}

const User* owner_of_key(const UserTable& table, const std::string& id) {
  for (const auto& [name, user] : table.users) {
    if (std::ranges::count(user.access_keys, id, &accounts::AccessKey::id) > 0) return &user;
  }
  return nullptr;
}

Result<void> add_given_key(const Order& order, User& user) {
  accounts::AccessKey key{.id = field(order, "id"), .secret = field(order, "secret")};
  if (!is_access_key(key.id)) {
    return fail(ErrorCode::invalid_argument,
                std::string("the id of a key should be ") + access_key_rule);
  }
  if (!is_secret_line(key.secret)) {
    return fail(ErrorCode::invalid_argument,
                std::string("the secret of a key should be ") + secret_rule);
  }
  user.access_keys.push_back(std::move(key));
  return {};
}

Result<void> add_random_key(const Order& /*order*/, User& user) {
  // Some programs insist on the lengths that Amazon's keys have.
  const std::string id = "CK" + upper_case(accounts::random_secret().substr(0, 18));
  user.access_keys.push_back({.id = id, .secret = accounts::random_secret().substr(0, 40)});
  return {};
}

Result<void> delete_key(const Order& order, User& user) {
  const auto is_named = [id = field(order, "id")](const auto& key) { return key.id == id; };
  if (std::erase_if(user.access_keys, is_named) > 0) return {};
  return fail(ErrorCode::not_found,
              user.name + " has no such key; see `cluster-admin user key list`");
}

Result<void> no_such_user(const Order& order) {
  return fail(ErrorCode::not_found, "there is no user \"" + field(order, "name") + '"');
}

template <Result<void> (*Change)(const Order&, User&)>
Result<void> on_one(const Order& order, UserTable& table) {
  const auto found = table.users.find(field(order, "name"));
  return found == table.users.end() ? no_such_user(order) : Change(order, found->second);
}

Result<void> create_key(const Order& order, UserTable& table) {
  if (!order.contains("id") && !order.contains("secret"))
    return on_one<add_random_key>(order, table);
  if (const User* owner = owner_of_key(table, field(order, "id"))) {
    return fail(ErrorCode::refused, "the user " + owner->name + " has a key with this id already");
  }
  return on_one<add_given_key>(order, table);
}

Result<void> delete_one(const Order& order, UserTable& table) {
  return table.users.erase(field(order, "name")) > 0 ? Result<void>() : no_such_user(order);
}

Result<UserTable> part_in(const Order& order) {
  return accounts::decode_user_table(from_base64(field(order, "accounts")).value_or(""));
}

/// Returns why a user cannot get a key of a backup, or an empty text.
std::string_view objection_to_key(const Order& order, const UserTable& table, const User& user,
                                  bool is_new_user, const accounts::AccessKey& key) {
  // An id names one key, so a key that exists stays with its present user.
  if (owner_of_key(table, key.id) != nullptr) return "id_taken";
  if (is_new_user) return {};
  // A new password has ended the links of this key.
  if (key.is_of_console()) return "console";
  // The key may have been deleted because it was stolen.
  if (!is_set(order, "add_keys")) return "user_exists";
  return user.access_keys.size() < limits::access_keys_a_user ? "" : "too_many";
}

Result<ImportReport> merge_part(const Order& order, UserTable& table) {
  auto part = part_in(order);
  if (!part) return fail(ErrorCode::invalid_argument, part.error().message);
  ImportReport report;
  for (auto& [name, restored] : part->users) {
    const auto keys = std::exchange(restored.access_keys, {});
    const auto [entry, is_new] = table.users.try_emplace(name, restored);
    if (is_new) report.new_users.push_back(name);
    User& user = entry->second;
    for (const accounts::AccessKey& key : keys) {
      if (std::ranges::count(user.access_keys, key) != 0) continue;
      const std::string_view objection = objection_to_key(order, table, user, is_new, key);
      report.keys.push_back({key.id, name, objection.empty() ? "added" : objection});
      if (objection.empty()) user.access_keys.push_back(key);
    }
  }
  table.redis_buckets.merge(part->redis_buckets);
  return report;
}

Result<void> import_part(const Order& order, UserTable& table) {
  const auto report = merge_part(order, table);
  return report ? Result<void>() : std::unexpected(report.error());
}

struct Action {
  std::string_view name;
  Result<void> (*run)(const Order&, UserTable&);
  // The names of the fields that an order for this action may have, each with a space before and
  // after it.
  std::string_view fields;
};

constexpr Action actions[] = {
    {"create", create, " name password no_password role bucket all_buckets channels prefix "},
    {"grant", on_one<grant>, " name role bucket all_buckets channels prefix "},
    {"revoke", on_one<revoke>, " name role bucket all_buckets channels prefix force "},
    {"password", on_one<set_password>, " name password no_password keep_old force "},
    {"delete", delete_one, " name force "},
    {"create_key", create_key, " name id secret "},
    {"delete_key", on_one<delete_key>, " name id "},
    {"import", import_part, " accounts add_keys dry_run "},
};

}  // namespace
}  // namespace on_users

ImportReport report_import(const Order& order, accounts::UserTable table) {
  return on_users::merge_part(order, table).value_or(ImportReport());
}

Result<accounts::Edit> user_edit(const Order& order) {
  const std::string asked = field(order, "action");
  const auto* action = std::ranges::find(on_users::actions, asked, &on_users::Action::name);
  if (action == std::end(on_users::actions)) {
    return fail(ErrorCode::invalid_argument,
                "\"action\" should be create, grant, revoke, password, delete, create_key, "
                "delete_key, export or import");
  }
  // Reject unknown fields. Ignoring a misspelled "prefix", for example, would grant access to the
  // whole bucket.
  const auto stray = std::ranges::find_if(order, [action](const auto& entry) {
    return entry.first != "action" && !action->fields.contains(' ' + entry.first + ' ');
  });
  if (stray != order.end()) {
    return fail(ErrorCode::invalid_argument, asked + " takes no \"" + stray->first + '"');
  }
  for (const char* flag :
       {"no_password", "keep_old", "all_buckets", "channels", "force", "add_keys", "dry_run"}) {
    if (const auto value = flag_in(order, flag); !value) return std::unexpected(value.error());
  }
  return accounts::Edit{.apply = std::bind_front(action->run, order),
                        .may_remove_last_administrator = on_users::is_set(order, "force")};
}

}  // namespace coterie::admin

#include "node/ports/admin/api/users_admin.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <future>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "base/limits/s3_limits.h"
#include "base/text/base64.h"
#include "base/text/name_rules.h"
#include "base/text/text.h"
#include "node/accounts/passwords.h"
#include "node/accounts/user_table.h"
#include "node/ports/admin/api/json.h"
#include "node/ports/admin/api/orders.h"
#include "node/ports/admin/routes.h"

namespace coterie::admin {
namespace on_users {
namespace {

using accounts::Role;
using accounts::User;
using accounts::UserTable;

/// What an order `import` does.
struct ImportReport {
  struct Key {
    std::string id;
    std::string user;
    std::string_view outcome;  ///< added, user_exists, id_taken, too_many or console
  };
  std::vector<std::string> new_users;
  std::vector<Key> keys;  ///< all but those that their users have already
};

bool is_set(const Order& order, const std::string& flag) {
  return field(order, flag) == "true";
}

Result<accounts::Grant> grant_in(const Order& order) {
  const auto* role = std::ranges::find(accounts::role_names, field(order, "role"));
  if (role == std::end(accounts::role_names)) {
    return wrong_order("name a role: read, write, admin or monitor");
  }
  accounts::Grant grant{.role = static_cast<Role>(role - std::begin(accounts::role_names)),
                        .bucket = field(order, "bucket"),
                        .prefix = field(order, "prefix")};
  if (order.contains("bucket")) grant.scope = accounts::Scope::bucket;
  if (is_set(order, "channels")) grant.scope = accounts::Scope::channels;
  const int scopes =
      order.contains("bucket") + is_set(order, "channels") + is_set(order, "all_buckets");
  if (scopes > 1 || (scopes == 0 && (grant.role == Role::read || grant.role == Role::write))) {
    return wrong_order(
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
    return wrong_order(R"(give either "password" or "no_password")");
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
    return wrong_order(std::string("the id of a key should be ") + access_key_rule);
  }
  if (!is_secret_line(key.secret)) {
    return wrong_order(std::string("the secret of a key should be ") + secret_rule);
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
  if (!part) return wrong_order(part.error().message);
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

/// Converts an order into an edit of the user table. Errors: invalid_argument.
Result<accounts::Edit> user_edit(const Order& order) {
  const std::string asked = field(order, "action");
  const auto* action = std::ranges::find(actions, asked, &Action::name);
  if (action == std::end(actions)) {
    return wrong_order(
        "\"action\" should be create, grant, revoke, password, delete, create_key, "
        "delete_key, export or import");
  }
  // Reject unknown fields. Ignoring a misspelled "prefix", for example, would grant access to the
  // whole bucket.
  const auto stray = std::ranges::find_if(order, [action](const auto& entry) {
    return entry.first != "action" && !action->fields.contains(' ' + entry.first + ' ');
  });
  if (stray != order.end()) {
    return wrong_order(asked + " takes no \"" + stray->first + '"');
  }
  for (const char* flag :
       {"no_password", "keep_old", "all_buckets", "channels", "force", "add_keys", "dry_run"}) {
    if (const auto value = flag_in(order, flag); !value) return std::unexpected(value.error());
  }
  return accounts::Edit{.apply = std::bind_front(action->run, order),
                        .may_remove_last_administrator = is_set(order, "force")};
}

Json user_json(const accounts::User& user) {
  Json grants = Json::array();
  for (const accounts::Grant& grant : user.grants) {
    grants.push_back({{"role", accounts::role_names[std::to_underlying(grant.role)]},
                      {"bucket", grant.bucket.empty() ? Json() : Json(grant.bucket)},
                      {"channels", grant.scope == accounts::Scope::channels},
                      {"prefix", grant.prefix}});
  }
  Json keys = Json::array();
  for (const accounts::AccessKey& key : user.access_keys) keys.push_back(key.id);
  return {{"name", user.name},
          {"enabled", user.is_enabled},
          {"passwords", user.password_hashes.size()},
          {"grants", std::move(grants)},
          {"access_keys", std::move(keys)}};
}

Json unconfirmed_json(const accounts::Accounts& accounts) {
  Json out = Json::array();
  for (const accounts::Unconfirmed& member : accounts.unconfirmed())
    out.push_back(to_hex(member.node));
  return out;
}

/// Exports all users. Each user is encoded as a separate part, so that no part is too large for one
/// import request.
Result<std::string> export_document(const accounts::UserTable* table) {
  if (table == nullptr) return std::unexpected(accounts::users_unknown());
  Json parts = Json::array();
  for (const auto& entry : table->users) {
    parts.push_back(to_base64(encode(accounts::UserTable{{entry}, table->redis_buckets})));
  }
  return indented({{"format", 1}, {"action", "export"}, {"users", parts.size()}, {"parts", parts}});
}

/// Says what the order `import` would do to `table`.
void add_import_report(Json& document, const Order& order, UserTable table) {
  const ImportReport report = merge_part(order, table).value_or(ImportReport());
  Json keys = Json::array();
  Json left_out = Json::array();
  for (const ImportReport::Key& key : report.keys) {
    keys.push_back({{"id", key.id}, {"user", key.user}, {"outcome", key.outcome}});
    if (key.outcome != "added") left_out.push_back(key.id);
  }
  document["new_users"] = report.new_users;
  document["keys"] = std::move(keys);
  document["keys_left_out"] = std::move(left_out);
}

/// Applies an edit to a copy of the table, which it throws away.
Result<void> try_edit(const accounts::UserTable* table, const accounts::Edit& edit) {
  if (table == nullptr) return std::unexpected(accounts::users_unknown());
  const auto result = accounts::edited(*table, edit);
  return result ? Result<void>() : std::unexpected(result.error());
}

}  // namespace
}  // namespace on_users

Result<void> change_users(const accounts::Accounts& accounts, accounts::Edit edit) {
  const auto promise = std::make_shared<std::promise<Result<void>>>();
  auto outcome = promise->get_future();
  accounts.change(std::move(edit),
                  [promise](const Result<void>& done) { promise->set_value(done); });
  if (outcome.wait_for(limits::admin_order_patience) == std::future_status::ready)
    return outcome.get();
  return fail(ErrorCode::unknown_outcome,
              "the owners of the system bucket did not answer in time; `cluster-admin user list` "
              "shows later whether the change was made");
}

const char* mode_name(AccountsMode mode) {
  if (mode == AccountsMode::off) return "off";
  return mode == AccountsMode::optional ? "optional" : "required";
}

Result<std::string> users_document(accounts::Accounts& accounts) {
  const auto table = accounts.table();
  if (table == nullptr) return std::unexpected(accounts::users_unknown());
  Json out = {{"format", 1},
              {"mode", mode_name(accounts.mode())},
              {"users", Json::array()},
              {"without_log_in", Json::array()},
              {"unconfirmed", on_users::unconfirmed_json(accounts)}};
  for (const auto& entry : table->users) out["users"].push_back(on_users::user_json(entry.second));
  for (const auto& [origin, seen] : accounts.anonymous().list()) {
    const auto ago = std::chrono::floor<std::chrono::seconds>(accounts.now() - seen);
    out["without_log_in"].push_back(
        {{"host", origin.first}, {"door", origin.second}, {"seconds_ago", ago.count()}});
  }
  return indented(out);
}

Result<std::string> act_on_users(accounts::Accounts& accounts, const HttpRequest& request) {
  if (auto wrong = bad_post(request)) return std::unexpected(*std::move(wrong));
  const auto order = read_order(request);
  if (!order) return std::unexpected(order.error());
  const std::string action = field(*order, "action");
  if (action == "export") return on_users::export_document(accounts.table().get());
  auto edit = on_users::user_edit(*order);
  if (!edit) return std::unexpected(edit.error());
  const auto document = std::make_shared<Json>(Json{{"format", 1}, {"action", action}});
  edit->apply = [apply = edit->apply, document, action,
                 asked = *order](accounts::UserTable& table) {
    const std::size_t before = table.users.size();
    if (action == "import") on_users::add_import_report(*document, asked, table);
    auto done = apply(table);
    const accounts::User* user = table.find(field(asked, "name"));
    (*document)["added"] = std::max(table.users.size(), before) - before;
    (*document)["user"] = user == nullptr ? Json() : on_users::user_json(*user);
    if (done && user != nullptr && action == "create_key") {
      (*document)["access_key_id"] = user->access_keys.back().id;
      if (!asked.contains("secret")) {
        (*document)["secret_access_key"] = user->access_keys.back().secret;
      }
    }
    return done;
  };
  if (field(*order, "dry_run") == "true") {
    const auto tried = on_users::try_edit(accounts.table().get(), *edit);
    return tried ? Result<std::string>(indented(*document)) : std::unexpected(tried.error());
  }
  if (auto done = change_users(accounts, *std::move(edit)); !done)
    return std::unexpected(done.error());
  (*document)["unconfirmed"] = on_users::unconfirmed_json(accounts);
  return indented(*document);
}

}  // namespace coterie::admin

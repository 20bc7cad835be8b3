#include "node/ports/admin/api/users_admin.h"

#include <algorithm>
#include <chrono>
#include <future>
#include <memory>
#include <utility>

#include "base/limits.h"
#include "base/text/base64.h"
#include "node/ports/admin/api/json.h"
#include "node/ports/admin/api/user_orders.h"
#include "node/ports/admin/routes.h"

namespace coterie::admin {
namespace {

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

void add_import_report(Json& document, const ImportReport& report) {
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
              {"unconfirmed", unconfirmed_json(accounts)}};
  for (const auto& entry : table->users) out["users"].push_back(user_json(entry.second));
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
  if (action == "export") return export_document(accounts.table().get());
  auto edit = user_edit(*order);
  if (!edit) return std::unexpected(edit.error());
  const auto document = std::make_shared<Json>(Json{{"format", 1}, {"action", action}});
  edit->apply = [apply = edit->apply, document, action,
                 asked = *order](accounts::UserTable& table) {
    const std::size_t before = table.users.size();
    if (action == "import") add_import_report(*document, report_import(asked, table));
    auto done = apply(table);
    const accounts::User* user = table.find(field(asked, "name"));
    (*document)["added"] = std::max(table.users.size(), before) - before;
    (*document)["user"] = user == nullptr ? Json() : user_json(*user);
    if (done && user != nullptr && action == "create_key") {
      (*document)["access_key_id"] = user->access_keys.back().id;
      if (!asked.contains("secret")) {
        (*document)["secret_access_key"] = user->access_keys.back().secret;
      }
    }
    return done;
  };
  if (field(*order, "dry_run") == "true") {
    const auto tried = try_edit(accounts.table().get(), *edit);
    return tried ? Result<std::string>(indented(*document)) : std::unexpected(tried.error());
  }
  if (auto done = change_users(accounts, *std::move(edit)); !done)
    return std::unexpected(done.error());
  (*document)["unconfirmed"] = unconfirmed_json(accounts);
  return indented(*document);
}

}  // namespace coterie::admin

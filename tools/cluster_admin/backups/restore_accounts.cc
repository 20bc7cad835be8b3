#include "tools/cluster_admin/backups/restore_accounts.h"

#include <set>

#include "tools/cluster_admin/backups/backup_parts.h"
#include "tools/cluster_admin/views/json.h"

namespace coterie::admin_tool {
namespace {

/// Returns the names of the cluster's users, or an exit code on failure.
std::expected<std::set<std::string>, int> present_users(const Options& options) {
  const auto document = ask_json(options, "/v1/users");
  if (!document) return std::unexpected(document.error());
  std::set<std::string> out;
  for (const auto& user : document->at("users")) out.insert(user.at("name").get<std::string>());
  return out;
}

/// Takes an entry of `keys` in the answer to an import.
std::string imported_key_text(const Json& key) {
  const std::string outcome = key.at("outcome");
  const std::string user = key.at("user");
  const std::string text = "the access key " + key.at("id").get<std::string>();
  if (outcome == "added") return text + " of " + user + " comes back";
  std::string why = "the console has made it for links of " + user;
  if (outcome == "user_exists") why = "its user " + user + " exists; --add-keys restores it";
  if (outcome == "id_taken") why = "the cluster has another key with this id";
  if (outcome == "too_many") why = "its user " + user + " has as many keys as a user may have";
  return text + " is not restored, because " + why;
}

}  // namespace

std::string AccountRestore::import_order(const std::string& part, bool is_dry_run) const {
  Json order = {{"action", "import"}, {"accounts", part}};
  // Older nodes refuse these fields.
  if (adds_keys_) order["add_keys"] = true;
  if (is_dry_run) order["dry_run"] = true;
  return order.dump();
}

std::expected<std::vector<std::string>, int> AccountRestore::preview() {
  if (parts_.empty()) return {};
  const auto self = ask_json(options_, "/v1/whoami");
  if (!self) return std::unexpected(self.error());
  if (self->at("mode") == "off") {
    parts_.clear();
    return std::vector<std::string>{
        "the backup's accounts are left out, because accounts.mode is \"off\". So are their "
        "access keys"};
  }
  if (!self->at("user").is_null() && self->at("may_administer") == true) return ask_what_changes();
  return std::unexpected(
      complain(options_, exit_degraded,
               "only an administrator may restore the backup's accounts\n"
               "Nothing was changed. Log in with --user, or add --no-accounts."));
}

std::expected<std::vector<std::string>, int> AccountRestore::ask_what_changes() const {
  const auto users = ask(options_, "/v1/users");
  if (!users) return std::unexpected(users.error());
  // The nodes that lack this field also lack the dry run of an import.
  if (!Json::parse(users->body).contains("unconfirmed") && !adds_keys_) {
    return std::vector<std::string>{
        "the users that the cluster lacks come back, and the others do not get their access keys. "
        "This node is too old to name them beforehand"};
  }
  std::vector<std::string> out;
  std::string names;
  for (const std::string& part : parts_) {
    const auto answer = tell_node(options_, "/v1/users", import_order(part, true));
    if (!answer) return std::unexpected(answer.error());
    const Json document = Json::parse(*answer);
    for (const Json& name : document.at("new_users")) names += " " + name.get<std::string>();
    for (const Json& key : document.at("keys")) out.push_back(imported_key_text(key));
  }
  if (names.empty()) return out;
  out.insert(out.begin(),
             "these users come back, with their old passwords and rights, unless you "
             "add --no-accounts:" +
                 names);
  return out;
}

int AccountRestore::run() {
  if (parts_.empty()) return exit_well;
  const auto before = present_users(options_);
  if (!before) return before.error();
  const int code = import_parts();
  Options listing = options_;
  // The failed import has already printed a JSON document, so do not print a second one.
  if (code != exit_well) listing.json = false;
  const auto after = present_users(listing);
  if (!after) return after.error();
  std::string names;
  for (const std::string& name : *after) {
    if (!before->contains(name)) names += " " + added_users_.emplace_back(name);
  }
  if (names.empty()) return code;
  complain(options_, exit_well,
           "these users are back, with their old passwords and rights:" + names +
               "\nIf one was deleted on purpose: cluster-admin user delete NAME" + again(options_));
  return code;
}

int AccountRestore::import_parts() {
  std::string ids;
  bool can_add_keys = false;
  for (const std::string& part : parts_) {
    const auto answer = tell_node(options_, "/v1/users", import_order(part, false));
    if (!answer) {
      complain(options_, exit_well, restore_again);
      return answer.error();
    }
    const Json document = Json::parse(*answer);
    for (const Json& id : document.value("keys_left_out", Json::array())) {
      ids += " " + keys_left_out_.emplace_back(id.get<std::string>());
    }
    for (const Json& key : document.value("keys", Json::array())) {
      can_add_keys = can_add_keys || key.at("outcome") == "user_exists";
    }
  }
  if (ids.empty()) return exit_well;
  if (can_add_keys) {
    ids += "\nTo give existing users their keys, restore with --only-accounts --add-keys.";
  }
  return complain(options_, exit_well, "these access keys are not restored:" + ids);
}

}  // namespace coterie::admin_tool

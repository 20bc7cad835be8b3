#include "tools/cluster_admin/views/user_views.h"

#include "tools/cluster_admin/views/json.h"
#include "tools/cluster_admin/views/table.h"
#include "tools/cluster_admin/views/transfer_views.h"

namespace coterie::admin_tool {
namespace {

std::string scope_of_grant(const Json& grant) {
  if (grant.at("channels").get<bool>()) return "channels";
  if (!grant.at("bucket").is_null()) return "bucket " + grant.at("bucket").get<std::string>();
  return grant.at("role") == "read" || grant.at("role") == "write" ? "all buckets" : "the cluster";
}

std::string means_of_user(const Json& user) {
  if (!user.at("enabled").get<bool>()) return "(disabled)";
  const std::string keys = user.value("access_keys", Json::array()).empty() ? "" : ", access key";
  if (user.at("passwords") == 0) return "certificate" + keys;
  return (user.at("passwords") == 1 ? "password" : "two passwords") + keys;
}

std::string table_of_users(const Json& users, bool use_color) {
  Table table({{"user"}, {"logs in with"}, {"role"}, {"for"}, {"prefix"}});
  for (const Json& user : users) {
    const Cell called{user.at("name").get<std::string>()};
    const Cell means{means_of_user(user)};
    if (user.at("grants").empty()) table.add({called, means, {"none", Color::faint}, {}, {}});
    for (const Json& grant : user.at("grants")) {
      const Json& prefix = grant.at("prefix");
      table.add({called,
                 means,
                 {grant.at("role").get<std::string>()},
                 {scope_of_grant(grant)},
                 {prefix.get<std::string>().empty() ? "" : prefix.dump()}});
    }
  }
  return table.text(use_color);
}

/// Returns a warning that names the nodes which may lack a revocation, or an empty string.
std::string unconfirmed_text(const Json& answer) {
  const std::string action = answer.value("action", "");
  if (action == "create" || action == "grant") return "";
  std::string nodes;
  for (const Json& node : answer.value("unconfirmed", Json::array())) {
    nodes += (nodes.empty() ? "" : ", ") + shown_node(node.get<std::string>());
  }
  if (nodes.empty()) return "";
  return "\nwarning: these nodes have not confirmed the last change of users: " + nodes +
         "\nWhat was revoked may still work there, until they have stored the change. If that "
         "matters, stop them.\nA node of an older release never confirms. To see when the others "
         "have: cluster-admin status\n";
}

}  // namespace

Result<Rendered> users_view(const std::string& document, bool use_color) {
  const Json all = Json::parse(document);
  std::string text =
      all.at("users").empty() ? "there are no users\n" : table_of_users(all.at("users"), use_color);
  if (!all.at("without_log_in").empty()) {
    Table table({{"host"}, {"port"}, {"last request"}});
    for (const Json& each : all.at("without_log_in")) {
      table.add({{each.at("host").get<std::string>()},
                 {each.at("door").get<std::string>()},
                 {seconds_text(each.at("seconds_ago").get<std::uint64_t>()) + " ago"}});
    }
    text += "\nThese hosts came without a log-in:\n" + table.text(use_color);
  }
  if (all.at("mode") == "optional") {
    text +=
        "\nA log-in is optional, so anybody can use the cluster. Once all clients log in, set "
        "accounts.mode = \"required\" on every node.\n";
  }
  return Rendered{.text = text + unconfirmed_text(all) + silent_text(document, use_color)};
}

Result<Rendered> access_keys_view(const std::string& document, bool use_color) {
  const Json all = Json::parse(document);
  if (all.contains("secret_access_key")) {
    return Rendered{.text = "# The secret is shown only now.\nexport AWS_ACCESS_KEY_ID=" +
                            all.at("access_key_id").get<std::string>() +
                            "\nexport AWS_SECRET_ACCESS_KEY=" +
                            all.at("secret_access_key").get<std::string>() + "\n"};
  }
  if (all.contains("access_key_id")) return Rendered{.text = "the access key is added\n"};
  if (!all.contains("keys"))
    return Rendered{.text = "the access key is deleted\n" + unconfirmed_text(all)};
  if (all.at("keys").empty()) return Rendered{.text = "there are no access keys\n"};
  Table table({{"user"}, {"access key"}});
  for (const Json& key : all.at("keys")) {
    table.add({{key.at("user").get<std::string>()}, {key.at("access_key_id").get<std::string>()}});
  }
  return Rendered{.text = table.text(use_color)};
}

Result<Rendered> changed_user_view(const std::string& document, bool use_color) {
  const Json all = Json::parse(document);
  const Json& user = all.at("user");
  const std::string text =
      user.is_null() ? "the user is deleted\n" : table_of_users(Json::array({user}), use_color);
  return Rendered{.text = text + unconfirmed_text(all)};
}

}  // namespace coterie::admin_tool

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <iostream>
#include <memory>
#include <system_error>
#include <utility>

#include "base/env/posix/local_proof.h"
#include "base/env/posix/paths.h"
#include "base/limits/account_limits.h"
#include "base/local_user.h"
#include "base/utf8.h"
#include "tools/cluster_admin/commands.h"
#include "tools/cluster_admin/commands/notes.h"
#include "tools/cluster_admin/views/json.h"
#include "tools/cluster_admin/views/user_views.h"

namespace coterie::admin_tool {
namespace {

struct UserOptions {
  std::string action;
  std::string name;
  std::string role;
  std::string key;
  std::string bucket;
  std::string prefix;
  std::string new_password_file;
  std::string secret_key_file;
  std::string data_directory;
  bool all_buckets = false;
  bool channels = false;
  bool no_password = false;
  bool keep_old = false;
  bool force = false;
};

std::string typed_password(const char* prompt) {
  const char* typed = ::getpass(prompt);
  return typed == nullptr ? "" : typed;
}

/// Reads a password or a secret key from the file, or else from the terminal or standard input.
Result<std::string> new_secret(const std::string& file, const std::string& noun,
                               const char* options) {
  if (!file.empty() && file != "-") return tool::read_password_file(file);
  if (::isatty(STDIN_FILENO) == 1) {
    std::string first = typed_password(("New " + noun + ": ").c_str());
    if (first == typed_password("The same again: ")) return first;
    return fail(ErrorCode::invalid_argument, "the two " + noun + "s differ");
  }
  std::string line;
  for (char c = 0; bare_line(line).size() <= limits::password_bytes && std::cin.get(c) &&
                   c != '\n' && c != '\r';)
    line += c;
  if (!line.empty()) return line;
  return fail(ErrorCode::invalid_argument,
              "give the new " + noun + " on standard input or with " + options);
}

/// Builds the order from all options that the user gave. The node checks that they fit the action.
Json user_order(const UserOptions& own) {
  Json order = {{"action", own.action}};
  for (const auto& [key, text] : {std::pair{"name", own.name},
                                  {"role", own.role},
                                  {"bucket", own.bucket},
                                  {"prefix", own.prefix}}) {
    if (!text.empty()) order[key] = text;
  }
  for (const auto& [key, is_set] : {std::pair{"all_buckets", own.all_buckets},
                                    {"channels", own.channels},
                                    {"no_password", own.no_password},
                                    {"keep_old", own.keep_old},
                                    {"force", own.force}}) {
    if (is_set) order[key] = true;
  }
  return order;
}

void add_anonymous_host(Json& hosts, const Json& other) {
  for (Json& known : hosts) {
    if (known.at("host") != other.at("host") || known.at("door") != other.at("door")) continue;
    if (other.at("seconds_ago") < known.at("seconds_ago")) known = other;
    return;
  }
  hosts.push_back(other);
}

int list_users(const Options& options) {
  const auto asked = ask(options, "/v1/users");
  if (!asked) return asked.error();
  Json out = Json::parse(asked->body);
  out["silent"] = Json::array();
  // Ask the other members for their account status, too, unless the tool logged in with the
  // password from a node's data directory. Only that node accepts this password.
  if (options.access.account.user != local_user) {
    const auto members = members_of(options);
    if (!members) return members.error();
    const Json answers = Json::parse(answers_of(*members, "/v1/users"));
    out["silent"] = answers.at("silent");
    for (const Json& node : answers.at("nodes")) {
      if (node.at("mode") == "optional") out["mode"] = "optional";
      for (const Json& host : node.at("without_log_in"))
        add_anonymous_host(out["without_log_in"], host);
    }
  }
  return show(options, out.dump(2) + "\n", users_view);
}

/// Warns if the bucket of a grant does not exist. That is allowed, but it is often a typing error.
void warn_of_missing_bucket(const Options& options, const std::string& name) {
  const auto asked = ask_quietly(options, buckets_path);
  if (!asked || asked->status != 200) return;
  const Json ring = Json::parse(asked->body);
  std::string all;
  const auto status = ask_quietly(options, "/v1/status");
  const Json files =
      status && status->status == 200 ? Json::parse(status->body).value("files", Json()) : Json();
  if (!files.is_null()) {
    if (files.at("bucket_count") > files.at("buckets").size()) return;
    for (const Json& bucket : files.at("buckets")) {
      if (bucket.at("name") == name) return;
      all += (all.empty() ? "" : ", ") + bucket.at("name").get<std::string>() + " (S3)";
    }
  }
  for (const Json& bucket : ring.at("buckets")) {
    if (bucket.at("name") == name) return;
    all += (all.empty() ? "" : ", ") + bucket.at("name").get<std::string>();
  }
  complain(options, exit_well,
           "warning: there is no bucket \"" + name +
               "\", so the role has no effect until somebody creates it. The buckets are: " + all);
}

int list_access_keys(const Options& options, const std::string& wanted) {
  const auto all = ask_json(options, "/v1/users");
  if (!all) return all.error();
  Json out = {{"format", 1}, {"keys", Json::array()}};
  bool is_known = wanted.empty();
  for (const Json& user : all->at("users")) {
    if (!wanted.empty() && user.at("name") != wanted) continue;
    is_known = true;
    for (const Json& id : user.value("access_keys", Json::array())) {
      out["keys"].push_back({{"user", user.at("name")}, {"access_key_id", id}});
    }
  }
  if (!is_known) return usage_error(options, "there is no user \"" + wanted + '"');
  return show(options, out.dump(2) + "\n", access_keys_view);
}

/// In `user key create NAME`, each argument stands one place later than in other actions.
int run_user_key(const Options& options, UserOptions own) {
  const std::string action = std::exchange(own.name, own.role);
  own.role.clear();
  own.action = action + "_key";
  Json order = user_order(own);
  if (!own.key.empty()) order["id"] = own.key;
  if (action == "list" && order.size() == (own.name.empty() ? 1 : 2))
    return list_access_keys(options, own.name);
  if (own.name.empty() || (action != "create" && (action != "delete" || own.key.empty()))) {
    return usage_error(
        options,
        "write `user key create NAME [KEY]`, `user key list [NAME]` or `user key delete NAME KEY`");
  }
  if (action == "create" && !own.key.empty()) {
    const auto secret = new_secret(own.secret_key_file, "secret key", "--secret-key-file");
    if (!secret) return usage_error(options, secret.error().message);
    if (!is_utf8(own.key) || !is_utf8(*secret)) return usage_error(options, "the key is not UTF-8");
    order["secret"] = std::string(bare_line(*secret));
  }
  const auto answer = tell_node(options, "/v1/users", order.dump());
  return answer ? show(options, *answer, access_keys_view) : answer.error();
}

/// Returns a password of `@local`. If this sets `proof`, the password is valid while that exists.
Result<std::string> local_password_in(const std::string& directory,
                                      std::unique_ptr<LocalProof>& proof) {
  if (auto fit = check_directory_argument(directory); !fit) return std::unexpected(fit.error());
  const std::string path = directory + "/" + local_password_file;
  std::error_code unknown;
  if (std::filesystem::is_symlink(path, unknown) && !std::filesystem::exists(path, unknown)) {
    auto created = LocalProof::create(directory);
    if (!created) {
      return fail(ErrorCode::io,
                  created.error().message + "\n" + path +
                      " is a link into the memory of the node. Run this command in the node's "
                      "container, or with the right to write into the data directory.");
    }
    proof = *std::move(created);
    return proof->password();
  }
  auto password = tool::read_password_file(path);
  if (!password) {
    password.error().message +=
        "\nA node writes this file at its start, unless accounts.mode is \"off\". "
        "Only the node's system user and root can read it.";
  }
  return password;
}

/// Returns a note if the user keeps access keys after a new password, or roles after `revoke`.
Notes user_notes(const UserOptions& own, const std::string& answer) {
  const Json user = Json::parse(answer).at("user");
  if (user.is_null()) return {};
  if (own.action == "password" && !user.value("access_keys", Json::array()).empty()) {
    return {"the user's access keys stay valid. To see them: cluster-admin user key list " +
            own.name};
  }
  if (own.action == "revoke" && !user.at("grants").empty()) {
    return {"the user keeps its other roles, which may give the same access"};
  }
  return {};
}

int run_user(const Options& typed, const UserOptions& own) {
  Options options = typed;
  std::unique_ptr<LocalProof> proof;
  if (!own.data_directory.empty()) {
    const auto password = local_password_in(own.data_directory, proof);
    if (!password) return usage_error(options, password.error().message);
    options.access.account = {.user = local_user, .password = *password};
  }
  if (!own.secret_key_file.empty() && (own.name != "create" || own.key.empty()))
    return usage_error(options, "--secret-key-file is for `user key create NAME KEY`");
  if (own.action == "key") return run_user_key(options, own);
  if (!own.key.empty()) return usage_error(options, "this argument is not expected: " + own.key);
  const auto roles = {"", "read", "write", "admin", "monitor"};
  if (std::ranges::count(roles, own.role) == 0) {
    return usage_error(options, "ROLE must be read, write, admin or monitor, not " + own.role);
  }
  Json order = user_order(own);
  if (own.action == "list") {
    return order.size() == 1 ? list_users(options)
                             : usage_error(options, "user list takes no name and no role");
  }
  if (own.name.empty()) return usage_error(options, "user " + own.action + " needs a NAME");
  const bool sets_password =
      (own.action == "create" || own.action == "password") && !own.no_password;
  if (sets_password || !own.new_password_file.empty()) {
    const auto password =
        new_secret(own.new_password_file, "password", "--new-password-file, or say --no-password");
    if (!password) return usage_error(options, password.error().message);
    if (!is_utf8(*password)) return usage_error(options, "the password is not UTF-8");
    order["password"] = std::string(bare_line(*password));
    if (bare_line(*password) != *password) {
      std::fputs(
          "warning: the byte-order mark before the password is not stored. Remove it from the "
          "file, because nodes of older releases refuse a log-in with it\n",
          stderr);
    }
  }
  const auto answer = tell_node(options, "/v1/users", order.dump());
  if (!answer) return answer.error();
  if (own.action != "revoke" && !own.bucket.empty()) warn_of_missing_bucket(options, own.bucket);
  return show_with_notes(options, *answer, changed_user_view, user_notes(own, *answer));
}

void declare_user(OptionList& list, UserOptions& own) {
  list.add("ACTION", own.action, "what to do",
           {.is_required = true,
            .choices = {"create", "grant", "revoke", "list", "password", "delete", "key"}});
  list.add("NAME", own.name, "the user; after key: create, list or delete");
  list.add("ROLE", own.role, "read, write, admin or monitor; after key: the user");
  list.add("KEY", own.key, "for key create and delete: the id of the access key");
  // Refuse empty values. Otherwise `--prefix "$UNSET"` in a script would give rights to all keys.
  const OptionRule filled{.may_be_empty = false};
  list.add("--bucket", own.bucket, "the role is for this bucket, and for an S3 bucket of this name",
           filled);
  list.add_flag("--all-buckets", own.all_buckets, "the role is for all buckets, also future ones");
  list.add_flag("--channels", own.channels, "the role is for the channels of the Redis protocol");
  list.add("--prefix", own.prefix, "the role is only for keys or channels that begin with this",
           filled);
  list.add("--new-password-file", own.new_password_file,
           "read the new password from this file, and not from standard input");
  list.add("--secret-key-file", own.secret_key_file,
           "read the secret of a given KEY from this file, and not from standard input");
  list.add_flag("--no-password", own.no_password, "the user logs in only with a certificate");
  list.add_flag("--keep-old", own.keep_old, "for password: the old one stays valid, too");
  list.add("--data-directory", own.data_directory,
           "in place of a log-in, prove that you can read the data directory of the asked node");
  list.add_flag("--force", own.force, "do it even if it removes the last administrator");
}

}  // namespace

Command user_command() {
  return command_with<UserOptions>(
      {.name = "user",
       .summary = "Manage users, their passwords, roles and access keys",
       .details =
           "The role write includes read. The role admin allows everything. The role monitor shows "
           "the state of the cluster, but no keys or values. To make the first administrator, or "
           "if "
           "its password is lost, use --data-directory on a member's machine.",
       .examples = R"(
  cluster-admin user create root admin --data-directory /var/lib/coterie
  cluster-admin user create shop write --bucket carts
  cluster-admin user grant shop read --bucket prices --prefix eu:
  cluster-admin user key create shop          make an access key for S3 clients
  cluster-admin user key create shop KEY      add a key that clients have already
  cluster-admin user list                     show all users and their roles)"},
      declare_user, run_user);
}

}  // namespace coterie::admin_tool

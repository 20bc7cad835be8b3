#include "node/ports/admin/file_urls.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "base/host.h"
#include "base/limits/s3_limits.h"
#include "base/local_user.h"
#include "base/text/text.h"
#include "node/accounts/passwords.h"
#include "node/accounts/visitor.h"
#include "node/ports/admin/api/json.h"
#include "node/ports/admin/api/orders.h"
#include "node/ports/admin/api/users_admin.h"
#include "node/ports/s3/formats/console_urls.h"
#include "node/ports/s3/formats/signature.h"

namespace coterie::admin {
namespace on_files {
namespace {

using accounts::AccessKey;
using accounts::User;

bool has_accounts(const HttpRequest& request) {
  return request.visitor != nullptr && request.visitor->accounts().mode() != AccountsMode::off;
}

/// The S3 port has no optional log-in, and knows only the users of the cluster.
Result<void> check_user(const HttpRequest& request) {
  if (!has_accounts(request) || (!request.user.empty() && request.user != local_user)) return {};
  return fail(ErrorCode::unauthenticated, "files need the log-in of a user of the cluster");
}

std::optional<AccessKey> console_key_of(const User* user) {
  if (user == nullptr) return std::nullopt;
  const auto key = std::ranges::find_if(user->access_keys, &AccessKey::is_of_console);
  return key == user->access_keys.end() ? std::nullopt : std::optional(*key);
}

/// Returns true if the user may use the file browser. A role for all buckets is not enough, because
/// applications get it for their records.
bool may_use_files(const User& user) {
  const auto has_role_for = [&user](accounts::Scope scope) {
    return std::ranges::any_of(user.grants, [scope](const accounts::Grant& grant) {
      return grant.scope == scope && grant.role != accounts::Role::monitor;
    });
  };
  return user.is_administrator() ||
         !std::ranges::all_of(user.access_keys, &AccessKey::is_of_console) ||
         (has_role_for(accounts::Scope::bucket) && !has_role_for(accounts::Scope::cluster));
}

/// Adds the key, unless the user's passwords have changed since `sender` logged in.
Result<void> add_console_key(const User& sender, accounts::UserTable& table) {
  const auto found = table.users.find(sender.name);
  if (found == table.users.end() || found->second.password_hashes != sender.password_hashes) {
    return fail(ErrorCode::unauthenticated, "the user has just changed; log in again");
  }
  auto& keys = found->second.access_keys;
  if (console_key_of(&found->second)) return {};
  if (keys.size() >= limits::access_keys_a_user) {
    return fail(
        ErrorCode::refused,
        "the console needs an access key of its own, but " + sender.name + " has " +
            std::to_string(keys.size()) +
            " already; an administrator can delete one with `cluster-admin user key delete`");
  }
  keys.push_back({.id = std::string(console_key_prefix) + accounts::random_secret().substr(0, 16),
                  .secret = accounts::random_secret()});
  return {};
}

/// Returns the key that signs for the sender. A user gets one at the first use.
Result<AccessKey> key_for(const NodeStatus& status, const HttpRequest& request) {
  if (!has_accounts(request)) {
    const Epoch& epoch = *status.view->epoch;
    return AccessKey{std::string(console_key_prefix),
                     s3::secret_without_accounts(epoch.cluster(), epoch.hash_seed())};
  }
  if (!may_use_files(*request.account)) {
    return fail(ErrorCode::forbidden,
                "this user needs an access key to use files. An administrator can create one with "
                "`cluster-admin user key create " +
                    request.user + '`');
  }
  if (auto key = console_key_of(request.account)) return *std::move(key);
  accounts::Accounts& users = request.visitor->accounts();
  auto done = change_users(users, {.apply = std::bind_front(add_console_key, *request.account)});
  if (!done) return std::unexpected(done.error());
  const auto table = users.table();
  auto key = console_key_of(table->find(request.user));
  if (!key) return fail(ErrorCode::unavailable, "the user has just changed; try again");
  users.audit().record({.event = "order",
                        .user = request.user,
                        .origin = request.visitor->origin(),
                        .details = {{"action", "create_key"}, {"id", key->id}}});
  return *std::move(key);
}

/// The S3 request to sign. `order` has its bucket and its name.
struct Wanted {
  const Order& order;
  std::string method;
  http::Pairs query;
  std::chrono::seconds time;
};

Result<std::string> signed_document(const NodeStatus& status, const HttpRequest& request,
                                    Wanted wanted, WallTime now) {
  if (auto fine = check_user(request); !fine) return std::unexpected(fine.error());
  const std::string origin = files_origin(status.config, request);
  if (origin.empty()) {
    return fail(ErrorCode::refused, "this node has no S3 port; set s3.listen or s3.url");
  }
  const std::string host = origin.substr(origin.find("//") + 2);
  if (const auto own = request.headers.find("host");
      own != request.headers.end() && lower_case(own->second) == host) {
    return fail(ErrorCode::refused,
                "the S3 port has the same address as the console, so an uploaded page could act as "
                "the console; give the S3 port its own host name or port, and set s3.url to it");
  }
  const std::string bucket = field(wanted.order, "bucket");
  const std::string name = field(wanted.order, "name");
  if (!is_s3_bucket_name(bucket) && !(bucket.empty() && name.empty())) {
    return wrong_order(
        "the name of a bucket has 3 to 63 small letters, digits, dots or hyphens, and a "
        "letter or digit at both ends");
  }
  if (name.size() > limits::s3_name_bytes) {
    return fail(ErrorCode::too_large, "the name of a file, with its folders, may have " +
                                          std::to_string(limits::s3_name_bytes) + " bytes");
  }
  const auto key = key_for(status, request);
  if (!key) return std::unexpected(key.error());
  const auto begin = std::chrono::floor<std::chrono::seconds>(now);
  const auto ms = [](WallTime time) {
    return static_cast<std::uint64_t>(time.time_since_epoch().count());
  };
  const std::string target = s3::presigned(
      {.method = std::move(wanted.method),
       .raw_path = s3::url_path(name.empty() ? bucket : bucket + '/' + name),
       .query = std::move(wanted.query),
       .headers = {{"host", host}}},
      {key->id, key->secret, ms(begin), static_cast<std::uint64_t>(wanted.time.count())});
  return indented(
      {{"format", 1}, {"url", origin + target}, {"expires_ms", ms(begin + wanted.time)}});
}

}  // namespace
}  // namespace on_files

std::string files_origin(const Config& config, const HttpRequest& request) {
  if (!config.s3.url.empty() || !config.s3.listen) return config.s3.url;
  Address address = *config.s3.listen;
  // Prefer the host that the browser uses. It also works with the certificate, and in a tunnel.
  if (is_wildcard_host(address.host) || address.host == config.doors.admin.host) {
    const auto header = request.headers.find("host");
    const std::string host = header == request.headers.end() ? "" : host_of(header->second);
    if (is_numeric_host(host) || is_host_name(host)) address.host = host;
  }
  return origin_of(address, request.is_encrypted);
}

Result<std::string> files_document(const Config& config, const HttpRequest& request) {
  if (auto fine = on_files::check_user(request); !fine) return std::unexpected(fine.error());
  const std::string origin = files_origin(config, request);
  Json out = {{"format", 1}, {"url", nullptr}, {"prefixes", Json::array()}};
  if (!origin.empty()) out["url"] = origin;
  out["may_use"] = request.account == nullptr || on_files::may_use_files(*request.account);
  if (request.account == nullptr) return indented(out);
  for (const accounts::Grant& grant : request.account->grants) {
    if (grant.scope != accounts::Scope::bucket || grant.prefix.empty()) continue;
    out["prefixes"].push_back({{"bucket", grant.bucket}, {"prefix", grant.prefix}});
  }
  return indented(out);
}

Result<std::string> sign_for_console(const NodeStatus& status, const HttpRequest& request,
                                     WallTime now) {
  const auto order = read_order(request);
  if (!order) return std::unexpected(order.error());
  std::string method = field(*order, "method");
  constexpr std::string_view methods[] = {"GET", "HEAD", "PUT", "POST", "DELETE"};
  if (std::ranges::count(methods, method) == 0) {
    return wrong_order(R"("method" should be GET, HEAD, PUT, POST or DELETE)");
  }
  auto query = http::parse_query(field(*order, "query"));
  if (!query) return wrong_order(R"("query" should be percent-encoded)");
  return on_files::signed_document(
      status, request, {*order, std::move(method), *std::move(query), limits::s3_console_url_time},
      now);
}

Result<std::string> link_to_file(const NodeStatus& status, const HttpRequest& request,
                                 WallTime now) {
  const auto order = read_order(request);
  if (!order) return std::unexpected(order.error());
  const std::string name = field(*order, "name");
  if (name.empty()) return wrong_order(R"(a link needs the "name" of a file)");
  const std::chrono::seconds most = limits::s3_presigned_most;
  const std::uint64_t seconds = number_in(*order, "seconds").value_or(0);
  if (seconds == 0 || std::cmp_greater(seconds, most.count())) {
    return wrong_order(R"("seconds" should be from 1 to )" + std::to_string(most.count()));
  }
  const std::string last_part = percent_encoded(name.substr(name.rfind('/') + 1));
  http::Pairs query = {
      {"response-content-disposition", "attachment; filename*=UTF-8''" + last_part}};
  if (order->contains("version")) query.emplace_back("versionId", field(*order, "version"));
  return on_files::signed_document(
      status, request, {*order, "GET", std::move(query), std::chrono::seconds(seconds)}, now);
}

}  // namespace coterie::admin

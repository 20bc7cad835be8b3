#include "node/ports/admin/access.h"

#include <strings.h>

#include <algorithm>
#include <chrono>
#include <future>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <utility>

#include "base/env/posix/local_proof.h"
#include "base/limits.h"
#include "base/local_user.h"
#include "base/text/base64.h"
#include "node/accounts/visitor.h"
#include "node/ports/admin/api/json.h"
#include "node/ports/admin/api/orders.h"
#include "node/ports/admin/api/users_admin.h"
#include "node/ports/admin/indexes/index_orders.h"
#include "node/ports/admin/routes.h"

namespace coterie::admin {
namespace guard {
namespace {

using accounts::Role;
using accounts::User;

/// Users with the role `monitor` may GET these paths. The responses show a record's key only if
/// HttpRequest::may_read allows it.
constexpr std::string_view monitor_paths[] = {
    "/metrics",      "/v1/activity",  "/v1/changes", "/v1/compact", "/v1/config", "/v1/handoff",
    "/v1/keys",      "/v1/members",   "/v1/repair",  "/v1/ring",    "/v1/scrub",  "/v1/status",
    "/v1/transfers", "/v1/autopilot", "/v1/buckets", "/v1/indexes"};
/// The administrator of a bucket may POST these actions to /v1/changes.
constexpr std::string_view bucket_actions[] = {"create_bucket", "set_bucket", "delete_bucket",
                                               "empty_bucket"};
/// The fields of an order whose string values may appear in the audit log. Other fields may hold
/// secrets. Each name stands between spaces.
constexpr std::string_view shown_fields =
    " action address bucket by change compression durability evict feed_s fields hash id kind lost "
    "max_bytes max_bytes_per_second max_requests_per_second member name names node partition "
    "prefix r redis_database redis_layout replicas resolver role same_element site sloppy target "
    "terms "
    "time_to_live_s version w weight what zone ";

bool is_public(const HttpRequest& request) {
  return !request.is_post &&
         (request.path == "/healthz" || request.path == "/livez" || request.path == "/readyz" ||
          request.path == "/" || request.path.starts_with("/console/"));
}

bool asks_for_shown_terms(const HttpRequest& request) {
  const auto order = nlohmann::json::parse(request.body, nullptr, false);
  return order.contains("terms") && order.at("terms") == "shown";
}

std::optional<Error> objection(const User& user, const HttpRequest& request) {
  // The S3 port checks the user's rights when a signed URL is used.
  const bool is_of_files = request.path == "/v1/files" || request.path.starts_with("/v1/files/");
  if (user.is_administrator() || is_of_files) return std::nullopt;
  const auto unless = [&user](const accounts::Need& need) {
    return user.may(need) ? std::nullopt : std::optional(lacks(user, need));
  };
  if (!request.is_post) {
    // These handlers check for themselves whether the user may read the key.
    if (request.path == "/v1/explain" || request.path == "/v1/records") return std::nullopt;
    if (std::ranges::count(monitor_paths, request.path) > 0) return unless({.role = Role::monitor});
  } else if (request.path == "/v1/indexes") {
    if (asks_for_shown_terms(request)) {
      Error why = lacks(user, {.role = Role::admin});
      why.message.insert(0,
                         "only an administrator of the cluster may allow readable values on "
                         "encrypted disks (--plain-terms): ");
      return why;
    }
    const std::string bucket = bucket_of_index_order(request);
    if (!bucket.empty()) return unless({Role::admin, accounts::Scope::bucket, bucket});
  } else if (request.path == "/v1/changes") {
    const Order order = read_order(request).value_or(Order());
    if (std::ranges::count(bucket_actions, field(order, "action")) > 0) {
      return unless({Role::admin, accounts::Scope::bucket, field(order, "name")});
    }
  }
  return lacks(user, {.role = Role::admin});
}

void add_fields(accounts::Audit::Entry& entry, const std::string& body) {
  const Json order = Json::parse(body, nullptr, false);
  if (!order.is_object()) return;
  for (const auto& [key, value] : order.items()) {
    const bool is_listed = !key.contains(' ') && shown_fields.contains(" " + key + " ");
    if (!is_listed && entry.details.size() >= limits::audit_details) continue;
    std::string text = "(hidden)";
    if (value.is_string() && is_listed) text = value.get<std::string>();
    const auto is_text = [](const Json& each) { return each.is_string(); };
    if ((key == "fields" || key == "types") && value.is_array() &&
        std::all_of(value.begin(), value.end(), is_text))
      text = value.dump();
    if ((value.is_number() || value.is_boolean()) && key != "password" && key != "secret")
      text = value.dump();
    entry.details.emplace(key, std::move(text));
  }
}

std::string result_of(const HttpAnswer& answer) {
  if (answer.status < 300) return "ok";
  const Json document = Json::parse(answer.body, nullptr, false);
  return document.contains("error") ? document["error"].value("code", "internal") : "internal";
}

HttpAnswer who_am_i(const User* user, AccountsMode mode) {
  Json out = {{"format", 1}, {"user", nullptr}, {"mode", mode_name(mode)}};
  if (user != nullptr && !user->name.empty()) out["user"] = user->name;
  out["may_monitor"] = user != nullptr && user->may({.role = Role::monitor});
  out["may_administer"] = user != nullptr && user->is_administrator();
  return {.body = indented(out)};
}

class Guard {
 public:
  Guard(HttpServer::Handler routes, accounts::Accounts& accounts, std::string local_password,
        std::string proof_directory)
      : routes_(std::move(routes)),
        accounts_(accounts),
        local_password_(std::move(local_password)),
        proof_directory_(std::move(proof_directory)) {}

  HttpAnswer answer(const HttpRequest& request) {
    if (is_public(request)) return routes_(request);
    accounts::Visitor visitor(accounts_, {.door = "admin", .from = request.from},
                              request.certificate_user);
    const auto user = identify(request, visitor);
    if (!user) return refusal(user.error());
    if (request.path == "/v1/whoami" && !request.is_post) return who_am_i(*user, accounts_.mode());
    if (*user != &local_) visitor.note_request();
    if (*user == nullptr) return refusal(visitor.must_log_in());
    // The handler of this path checks the rights for each key, and records the writes.
    if (request.path == data_path) return serve(request, visitor, **user);
    accounts::Audit::Entry entry{.event = request.is_post ? "order" : "look",
                                 .user = (*user)->name,
                                 .origin = visitor.origin(),
                                 .details = {{"path", request.path}}};
    if (request.is_post) add_fields(entry, request.body);
    const auto forbidden = objection(**user, request);
    HttpAnswer out = forbidden ? refusal(*forbidden) : serve(request, visitor, **user);
    entry.result = result_of(out);
    if (out.status == 401 || out.status == 403) {
      accounts_.audit().record_limited(entry);
    } else if (request.is_post && request.path != "/v1/files/sign") {
      // Signing is not an order. The S3 port records a signed request if it manages a bucket.
      accounts_.audit().record(entry);
    }
    return out;
  }

 private:
  HttpAnswer serve(HttpRequest request, const accounts::Visitor& visitor, const User& user) {
    if (request.path == "/v1/users") {
      if (accounts_.mode() == AccountsMode::off) return refusal(accounts::accounts_off());
      // Managing users requires a login even if the accounts mode is `optional`. Otherwise anybody
      // could create an account now, and use it once logins are required.
      if (user.name.empty()) return refusal(visitor.must_log_in());
      auto document =
          request.is_post ? act_on_users(accounts_, request) : users_document(accounts_);
      return document ? HttpAnswer{.body = *std::move(document)} : refusal(document.error());
    }
    request.user = user.name;
    request.account = &user;
    request.visitor = &visitor;
    request.may_read = [&](std::string_view bucket, BytesView key) {
      return user.may({Role::read, accounts::Scope::bucket, bucket,
                       visitor.is_redis_bucket(bucket) ? "" : key});
    };
    return routes_(request);
  }

  /// Returns the user who sent the request, or null if a login is required and the client sent no
  /// credentials.
  Result<const User*> identify(const HttpRequest& request, accounts::Visitor& visitor) {
    const auto header = request.headers.find("authorization");
    if (header == request.headers.end() || accounts_.mode() == AccountsMode::off)
      return visitor.user();
    const bool is_basic = strncasecmp(header->second.c_str(), "basic ", 6) == 0;
    // Ignore authorization schemes other than Basic. A proxy in front of the node may use them for
    // its own purposes.
    if (!is_basic) return visitor.user();
    const Bytes pair = from_base64(BytesView(header->second).substr(6)).value_or("");
    const std::size_t colon = pair.find(':');
    if (colon == Bytes::npos) return refuse(visitor, "", "the header Authorization is malformed");
    const accounts::Credentials given{BytesView(pair).substr(0, colon),
                                      BytesView(pair).substr(colon + 1)};
    if (given.user == local_user) {
      if (is_local_password(given.password)) return &local_;
      return refuse(visitor, local_user,
                    "the password is not from the data directory of this node; name the right node "
                    "with --node");
    }
    const auto proof = log_in(given, visitor.origin());
    if (!proof) return std::unexpected(proof.error());
    (void)visitor.accept(*proof);
    return visitor.user();
  }

  [[nodiscard]] bool is_local_password(BytesView given) const {
    if (!local_password_.empty() &&
        accounts::fingerprint(given, secret_) == accounts::fingerprint(local_password_, secret_)) {
      return true;
    }
    if (proof_directory_.empty()) return false;
    // A data directory that hangs must not take all threads of the admin port.
    const std::unique_lock lock(proof_mutex_,
                                std::chrono::system_clock::now() + std::chrono::seconds(1));
    return lock.owns_lock() && LocalProof::exists(proof_directory_, given);
  }

  std::unexpected<Error> refuse(const accounts::Visitor& visitor, const char* user,
                                const char* why) {
    accounts_.audit().record_limited({.event = "log_in",
                                      .user = user,
                                      .origin = visitor.origin(),
                                      .details = {{"with", "password"}},
                                      .result = "unauthenticated"});
    return fail(ErrorCode::unauthenticated, why);
  }

  Result<accounts::Proof> log_in(const accounts::Credentials& given,
                                 const accounts::Origin& origin) {
    const auto promise = std::make_shared<std::promise<Result<accounts::Proof>>>();
    auto proof = promise->get_future();
    std::unique_lock lock(mutex_);
    const auto place = waiting_.insert(accounts::counted_host(origin.from.host));
    const bool may_wait = waiting_.size() <= limits::admin_log_ins &&
                          waiting_.count(*place) <= limits::admin_log_ins_a_host;
    lock.unlock();
    accounts_.log_in(
        given, origin,
        [promise](const Result<accounts::Proof>& outcome) { promise->set_value(outcome); },
        may_wait);
    const bool is_ready = proof.wait_for(limits::admin_patience) == std::future_status::ready;
    lock.lock();
    waiting_.erase(place);
    if (is_ready) return proof.get();
    return fail(ErrorCode::overloaded, "the password was not checked in time; try again");
  }

  const HttpServer::Handler routes_;
  accounts::Accounts& accounts_;
  const std::string local_password_;
  const std::string proof_directory_;
  mutable std::timed_mutex proof_mutex_;
  const std::string secret_ = accounts::random_secret();
  const User local_{.name = local_user, .grants = {{.role = Role::admin}}};
  std::mutex mutex_;
  std::multiset<Bytes> waiting_;  // the client host of each request whose password is being checked
};

}  // namespace
}  // namespace guard

HttpServer::Handler guarded(HttpServer::Handler routes, accounts::Accounts& accounts,
                            const std::string& local_password, const std::string& proof_directory) {
  const auto shared =
      std::make_shared<guard::Guard>(std::move(routes), accounts, local_password, proof_directory);
  return [shared](const HttpRequest& request) {
    HttpAnswer answer = shared->answer(request);
    // WWW-Authenticate makes a browser show its password dialog. The console has its own log-in
    // form, so its requests do not get that header.
    if (answer.status == 401 && !request.headers.contains("x-requested-with")) {
      answer.headers["WWW-Authenticate"] = R"(Basic realm="Coterie", charset="UTF-8")";
    }
    return answer;
  };
}

}  // namespace coterie::admin

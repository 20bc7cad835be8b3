#include "node/ports/rest/guard.h"

#include <algorithm>
#include <utility>

#include "base/text/base64.h"
#include "base/text/text.h"
#include "node/accounts/record_access.h"
#include "node/ports/rest/formats/texts.h"
#include "redis_formats/partition_key.h"

namespace coterie::rest {
namespace {

/// Returns the credentials in Base64, or nothing. A proxy may use other schemes for itself.
std::string_view basic_credentials(const http::Request& request) {
  const auto [scheme, rest] = cut_at(request.header("authorization"), ' ');
  return lower_case(scheme) == "basic" ? trimmed(rest) : std::string_view();
}

/// The time does not depend on where the texts differ.
bool is_same_secret(std::string_view one, std::string_view other) {
  if (one.size() != other.size()) return false;
  int difference = 0;
  for (std::size_t i = 0; i < one.size(); ++i) difference |= one[i] ^ other[i];
  return difference == 0;
}

}  // namespace

Guard::Guard(Context& context, const StreamEnds& ends)
    : context_(context),
      visitor_(context.accounts, {.door = context.port, .from = ends.theirs},
               ends.certificate_user),
      is_encrypted_(ends.is_encrypted) {}

Result<void> Guard::check_encryption(const http::Request& request) const {
  if (is_encrypted_ || !context_.requires_tls || basic_credentials(request).empty()) return {};
  return check_proxied_password(
      [&request](const std::string& name) { return request.header(name); });
}

Result<void> Guard::check_page(const http::Request& request) {
  const std::string_view host = request.header("host");
  // A page that has made its own host name point here has no password for that name.
  const bool needs_own_name = context_.accounts.mode() != AccountsMode::required;
  if (needs_own_name && good_host_ != host) {
    if (!context_.hosts.check(host, "")) {
      return fail(ErrorCode::forbidden,
                  "this node does not accept the host name " + shown(host) +
                      "; use its IP address, or add the name to http.allowed_hosts");
    }
    good_host_ = host;
  }
  const std::string* origin = http::find_value(request.headers, "origin");
  if (origin == nullptr) return {};
  const bool is_own_host = context_.hosts.check(host, "").has_value();
  if (origin->empty() || !context_.hosts.check(is_own_host ? host : "", *origin)) {
    return fail(ErrorCode::forbidden,
                "web pages of other sites may not use this port; this request came from " +
                    shown(*origin) +
                    ". If the site is yours, let its server pass the requests on, and add its name "
                    "to http.allowed_hosts");
  }
  // A page on another port of this host may send a form without asking first, but no JSON.
  const std::string type = lower_case(trimmed(cut_at(request.header("content-type"), ';').first));
  if (request.method == "POST" && type != "application/json") {
    return fail(ErrorCode::forbidden, "a web page must send Content-Type: application/json");
  }
  return {};
}

bool Guard::knows_sender(const http::Request& request) {
  if (context_.accounts.mode() == AccountsMode::off) return true;
  const bool has_lost = visitor_.refresh() == accounts::Visitor::Loss::log_in;
  const std::string_view given = basic_credentials(request);
  if (!given.empty() && !has_lost && visitor_.is_logged_in() &&
      is_same_secret(given, authorization_))
    return true;
  if (!std::exchange(authorization_, {}).empty()) visitor_.log_out();
  if (given.empty()) visitor_.note_request();
  return given.empty();
}

void Guard::log_in(const http::Request& request,
                   std::move_only_function<void(const Result<void>&)> done) {
  std::string header(basic_credentials(request));
  const Bytes pair = from_base64(header).value_or("");
  const auto [user, password] = cut_at(pair, ':');
  auto take = lifeline_.guard([this, kept = std::move(header), then = std::move(done)](
                                  const Result<accounts::Proof>& proof) mutable {
    then(on_checked(proof, std::move(kept)));
  });
  context_.accounts.log_in(
      {user, password}, visitor_.origin(),
      [mailbox = context_.mailbox, first = std::move(take)](Result<accounts::Proof> proof) mutable {
        // If the mailbox is full, the request's time runs out.
        (void)mailbox->post(
            [second = std::move(first), result = std::move(proof)]() mutable { second(result); });
      });
}

Result<void> Guard::on_checked(const Result<accounts::Proof>& proof, std::string header) {
  if (!proof) return std::unexpected(proof.error());
  (void)visitor_.accept(*proof);
  authorization_ = std::move(header);
  if (visitor_.is_logged_in()) return {};
  return fail(ErrorCode::unauthenticated, "the user has just been changed; log in again");
}

Result<void> Guard::may(accounts::Role role, const Bucket& bucket, BytesView key) {
  if (visitor_.refresh() == accounts::Visitor::Loss::log_in || !has_user()) {
    return fail(ErrorCode::unauthenticated,
                "the user is deleted or disabled, or has a new password");
  }
  const accounts::User& user = *visitor_.user();
  if (user.is_administrator()) return {};
  // The catalog holds the functions of all Redis databases, not only those of this bucket.
  const bool writes_catalog = role == accounts::Role::write &&
                              key == redis::catalog_partition_key &&
                              mixes_redis_keys(visitor_, bucket);
  const auto objection =
      writes_catalog ? lacks(user, {}) : objection_to_use(visitor_, user, role, bucket, key);
  if (!objection) return {};
  context_.accounts.audit().record_limited(
      {.event = role == accounts::Role::read ? "look" : "order",
       .user = user.name,
       .origin = visitor_.origin(),
       .details = {{"bucket", bucket.name}},
       .result = std::string(name(objection->code))});
  return std::unexpected(*objection);
}

bool Guard::sees(const Bucket& bucket) const {
  return has_user() && std::ranges::any_of(visitor_.user()->grants, [&bucket](const auto& grant) {
           return grant.covers(
               {accounts::Role::read, accounts::Scope::bucket, bucket.name, grant.prefix});
         });
}

}  // namespace coterie::rest

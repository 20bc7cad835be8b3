#include "node/ports/s3/server/exchange.h"

#include <algorithm>
#include <chrono>
#include <string_view>

#include "base/limits/s3_limits.h"
#include "base/text/name_rules.h"
#include "base/utf8.h"
#include "node/ports/s3/documents/cors.h"
#include "node/ports/s3/documents/encryption.h"
#include "node/ports/s3/formats/console_urls.h"
#include "node/ports/s3/formats/http.h"
#include "node/ports/s3/formats/signature.h"
#include "node/ports/s3/rights/policy.h"
#include "node/ports/s3/server/members.h"
#include "node/service/standing.h"

namespace coterie::s3 {
namespace {

/// Adds the elements that Amazon's errors have.
void add_details(Failure& failure, const Request& request, const Target& target,
                 std::uint64_t now_ms) {
  // An XML parser would refuse the whole error for one wrong byte.
  const auto add = [&failure](const char* name, std::string_view text) {
    const auto is_control = [](char c) { return static_cast<unsigned char>(c) < ' '; };
    if (text.empty() || !is_utf8(text) || std::ranges::any_of(text, is_control)) return;
    failure.details.emplace_back(name, text);
  };
  add("BucketName", target.bucket);
  add("Key", target.name);
  add("Resource", request.raw_path);
  add("VersionId", request.parameter("versionId"));
  add("UploadId", request.parameter("uploadId"));
  if (failure.fault == Fault::invalid_range) add("RangeRequested", request.header("range"));
  if (failure.fault == Fault::method_not_allowed) add("Method", request.method);
  if (failure.fault == Fault::precondition_failed && !request.has_header("x-amz-copy-source")) {
    add("Condition", request.has_header("if-match")              ? "If-Match"
                     : request.has_header("if-unmodified-since") ? "If-Unmodified-Since"
                     : request.has_header("if-none-match")       ? "If-None-Match"
                                                                 : "");
  }
  if (failure.fault == Fault::time_too_skewed) {
    add("RequestTime", request.header(request.has_header("x-amz-date") ? "x-amz-date" : "date"));
    add("ServerTime", iso_date(now_ms));
    add("MaxAllowedSkewMilliseconds",
        std::to_string(std::chrono::milliseconds(limits::s3_clock_skew).count()));
  }
}

/// Returns the message for a wrong signature in the request's headers or URL. It tries whether the
/// signature is right for the host that the client has used before a proxy.
std::string explain_mismatch(Request request, std::string_view host_bucket, BytesView secret,
                             std::uint64_t now_ms) {
  const auto header = std::ranges::find(request.headers, "host", &Pairs::value_type::first);
  if (header == request.headers.end() || !is_utf8(header->second)) return {};
  const std::string seen = header->second;
  const std::string remedy =
      "pass the header Host on unchanged (nginx: `proxy_set_header Host $http_host`)";
  for (std::string& host : hosts_before_proxy(request)) {
    header->second = std::move(host);
    const auto claim = claim_of(request, host_bucket, now_ms);
    if (!claim || !*claim || (*claim)->scope.empty()) return {};
    if (!(*claim)->verify(secret)) continue;
    return std::string("the signature was made for the host ")
        .append(header->second)
        .append(", but a proxy has changed that to ")
        .append(seen)
        .append("; it must ")
        .append(remedy);
  }
  return "the signature is wrong; check the secret key. This node has got the host " + seen +
         ". If the client has used another one, a proxy has changed it, and must " + remedy;
}

constexpr std::string_view liveness_path = "/minio/health/live";
constexpr std::string_view health_paths[] = {liveness_path, "/minio/health/ready",
                                             "/minio/health/cluster", "/minio/health/cluster/read",
                                             "/health"};

/// Returns true for an unsigned request for one of the health paths of MinIO and Garage.
bool is_health_check(const Request& request) {
  return std::ranges::count(health_paths, request.raw_path) > 0 &&
         (request.method == "GET" || request.method == "HEAD") && request.query.empty() &&
         !request.has_header("authorization");
}

Response health_response(const Request& request, service::Standing standing) {
  const bool is_good = standing == service::Standing::serving || request.raw_path == liveness_path;
  return {.status = is_good ? 200 : 503,
          .headers = {{"Content-Type", "text/plain"}, {"Cache-Control", "no-store"}},
          .body = Bytes(text_of(standing)) + "\n"};
}

/// A browser sends Sec-Fetch-Site only to some addresses. Its value `none` means that the user has
/// typed the URL. Without that header, any request of a browser may come from a page. The header
/// Referer proves nothing, because Hadoop sends it too.
bool is_from_page(const Request& request) {
  if (request.has_header("origin")) return true;
  if (request.has_header("sec-fetch-site")) return request.header("sec-fetch-site") != "none";
  return request.header("user-agent").starts_with("Mozilla/");
}

Level level_of(const Target& target) {
  if (target.bucket.empty()) return Level::service;
  return target.name.empty() ? Level::bucket : Level::object;
}

Outcome<void> check_host(const Context& context, std::string_view header) {
  if (context.hosts.check(header, "")) return {};
  const std::string host = host_of(header);
  if (context.is_certified(host)) return {};
  if (context.is_certified("*." + std::string(cut_at(host, '.').second))) {
    return refusal(
        Fault::access_denied,
        "this host name may or may not begin with a bucket; add the endpoint's name to s3.domains");
  }
  if (context.accounts.mode() != AccountsMode::off) return {};
  return refusal(Fault::access_denied,
                 "without accounts, this node accepts only its own host names; use its IP "
                 "address, or add the name to s3.domains in its configuration file");
}

}  // namespace

Exchange::Exchange(Context& context, Connection& connection, Request request)
    : context_(context),
      connection_(connection),
      request_(std::move(request)),
      id_(to_hex(context.random.next())) {}

void Exchange::start() {
  // The console names the bucket in the path, and may use any host name.
  const bool is_console = is_console_url(request_);
  if (is_console) headers_ = console_headers();
  is_allowed_page_ = is_console;
  auto target = target_of(request_, is_console ? std::span<std::string>() : context_.domains);
  // A public object may have the path of a health check, so the check is answered by refuse().
  is_health_check_ = target && !target->is_host_style && is_health_check(request_);
  if (is_health_check_ && context_.standing() != service::Standing::serving) {
    return refuse({Fault::service_unavailable});
  }
  if (is_health_check_) {
    context_.store.timers.start(limits::s3_health_look_up, lifeline_.guard([this] {
      if (!connection_.has_begun_answer()) refuse({Fault::slow_down});
    }));
  }
  if (!is_console && !accepts(check_host(context_, request_.header("host")))) return;
  if (!accepts(target)) return;
  target_ = *std::move(target);
  if (!target_.bucket.empty() && !is_s3_bucket_name(target_.bucket)) {
    const bool creates = request_.method == "PUT" && target_.name.empty();
    return refuse({creates ? Fault::invalid_bucket_name : Fault::no_such_bucket});
  }
  is_console ? authorize() : look_at_cors();
}

void Exchange::look_at_cors() {
  const bool has_origin = request_.has_header("origin") && !target_.bucket.empty();
  const auto ids = has_origin ? context_.opener.ids() : std::nullopt;
  if (!ids) return authorize();
  BucketClient(context_.store, *ids, target_.bucket)
      .call(ReadBucket{Setting::cors}, lifeline_.guard([this](const auto& reply) {
        if (!reply && reply.error().fault != Fault::no_such_bucket) return refuse(reply.error());
        if (reply && !reply->second.empty()) {
          headers_ = cors_headers(parse_xml(reply->second).value_or(Element()), request_);
          is_allowed_page_ = !headers_.empty();
        }
        authorize();
      }));
}

/// Returns true if accounts are off and the request comes from a web page that no CORS rule allows.
/// Without accounts any signature passes, so such a request is treated as unsigned.
bool Exchange::is_from_unnamed_page() const {
  return context_.accounts.mode() == AccountsMode::off && is_from_page(request_) &&
         !is_allowed_page_;
}

void Exchange::authorize() {
  const bool gets_object = (request_.method == "GET" || request_.method == "HEAD") &&
                           !target_.name.empty() && !request_.has_header("origin");
  if (is_from_unnamed_page() && !gets_object) return refuse({Fault::access_denied});
  // An object that ran as a page would have the node's origin, and with it all rights.
  if (is_from_unnamed_page()) add_header("Content-Security-Policy", "sandbox");
  const std::string_view host_bucket = target_.is_host_style ? target_.bucket : std::string_view();
  // A browser sends the signature of the request that it plans with its question about CORS.
  const auto claim = request_.method == "OPTIONS" || is_from_unnamed_page()
                         ? Outcome<std::optional<Claim>>()
                         : claim_of(request_, host_bucket, context_.now_ms());
  if (!accepts(claim) || !accepts_claim(*claim)) return;
  adopt_headers_of_url(request_);
  const auto operation = operation_of(request_, level_of(target_));
  if (!accepts(operation)) return;
  operation_ = *operation;
  const Action action = operation_->action;
  const bool is_listing = facts_of(action).resource == Resource::listing;
  asker_ = asker_for(target_.bucket, is_own_id(target_.version) ? on_version(action) : action,
                     is_listing ? request_.parameter("prefix") : target_.name);
  if (action != Action::none) return with_permission([this] { prepare(); });
  if (operation_->needs != Needs::document) return prepare();
  if (caller_.sees(target_.bucket)) return with_bucket([this] { prepare(); });
  if (operation_->trait != Trait::batch) return refuse({Fault::access_denied});
  with_permission([this] { prepare(); });
}

Asker Exchange::asker_for(std::string_view bucket, Action action, std::string_view name) const {
  Asker out{.sender = caller_.sender_for(bucket),
            .action = action,
            .name = Bytes(name),
            .known = known_by_members(context_.opener.view())};
  out.sender.facts = facts_in(request_, form_, action, connection_.is_encrypted());
  return out;
}

bool Exchange::accepts_claim(const std::optional<Claim>& claim) {
  if (!claim) return true;
  const auto explain = [this](BytesView secret) {
    const std::string_view bucket = target_.is_host_style ? target_.bucket : std::string_view();
    return explain_mismatch(request_, bucket, secret, context_.now_ms());
  };
  auto caller = identify(context_.accounts, {"s3", connection_.from()}, *claim, explain);
  if (is_allowed_page_ && context_.accounts.mode() == AccountsMode::off) {
    const Epoch& epoch = *context_.opener.view().epoch;
    const Bytes secret = secret_without_accounts(epoch.cluster(), epoch.hash_seed());
    if (!is_console_url(request_)) {
      caller = confined_to(target_.bucket);
    } else if (!claim->verify(secret)) {
      caller = refusal(Fault::signature_mismatch, explain(secret));
    }
  }
  if (!accepts(caller)) return false;
  caller_ = *std::move(caller);
  return true;
}

bool Exchange::accepts_form(const std::optional<Claim>& claim, Pairs fields) {
  form_ = std::move(fields);
  target_.name = value_in(form_, "key");
  if (!accepts(check_object_name(target_.name)) || !accepts_claim(claim)) return false;
  asker_ = asker_for(target_.bucket, Action::put_object, target_.name);
  return true;
}

void Exchange::note_acl(Acl acl) {
  if (!request_.has_header("x-amz-acl")) add_acl(asker_.sender.facts, acl);
}

void Exchange::with_permission(std::move_only_function<void()> then) {
  const bool is_granted = asker_.action != Action::none && asker_.is_granted();
  // A read of a public bucket gets its permission with its answer.
  if (is_granted || facts_of(asker_.action).acl == Acl::public_read)
    return with_bucket(std::move(then));
  // The index may run on a node of an earlier release, which does not know is_beyond_policy().
  if (!context_.opener.ids() || is_beyond_policy(asker_.sender, asker_.action))
    return refuse({Fault::access_denied});
  with_bucket([this, kept = std::move(then)]() mutable {
    attempt(Authorize{}, [this, go_on = std::move(kept)](const Outcome<Done>& done) mutable {
      const Fault fault = done ? Fault::none : done.error().fault;
      // not_implemented comes from a node of an earlier release, whose buckets have no policy.
      const bool lacks_policy = fault == Fault::no_such_bucket || fault == Fault::not_implemented;
      if (lacks_policy) return refuse({Fault::access_denied});
      if (accepts(done)) go_on();
    });
  });
}

void Exchange::with_bucket(std::move_only_function<void()> then) {
  // An anonymous client does not make the cluster create the file store.
  if (caller_.user == nullptr && !context_.opener.ids()) return refuse({Fault::no_such_bucket});
  if (!context_.opener.ids() && context_.standing() == service::Standing::cut_off) {
    return refuse({Fault::service_unavailable, Bytes(text_of(service::Standing::cut_off))});
  }
  context_.opener.open(
      lifeline_.guard([this, kept = std::move(then)](const Outcome<FileStore>& ids) mutable {
        if (!accepts(ids)) return;
        bucket_.emplace(context_.store, *ids, target_.bucket);
        kept();
      }));
}

void Exchange::prepare() {
  const bool stores = operation_->action == Action::put_object;
  if (stores && !accepts(check_members_can_store(context_.opener.view(), request_.headers))) return;
  if (operation_->needs == Needs::nothing) return operation_->handle(*this);
  with_slot(
      [this] { operation_->needs == Needs::slot ? operation_->handle(*this) : read_document(); });
}

Slots& Exchange::slots() const {
  return operation_->trait == Trait::download ? context_.download_slots : context_.slots;
}

void Exchange::with_slot(std::move_only_function<void()> then) {
  slots().request(connection_.id(),
                  lifeline_.guard([this, kept = std::move(then)](bool is_granted) mutable {
                    is_granted ? kept() : refuse({Fault::slow_down});
                  }));
}

void Exchange::read_document() {
  auto terms = terms_of(request_, caller_.signer);
  if (!accepts(terms)) return;
  terms->most_bytes = limits::s3_document_bytes;
  if (operation_->trait == Trait::assembly) terms->checksum.reset();
  receive(connection_, *std::move(terms), [this](const Received& /*facts*/, const Bytes& text) {
    const bool is_xml = operation_->needs == Needs::document && !text.empty();
    auto parsed = is_xml ? parse_xml(text) : Element{.text = text};
    if (!accepts(parsed)) return;
    document_ = *std::move(parsed);
    operation_->handle(*this);
  });
}

void Exchange::receive(Source& source, BodyTerms terms,
                       std::move_only_function<void(Received, Bytes)> then) {
  if (auto fine = check_size(terms.bytes.value_or(0), terms); !accepts(fine)) return;
  auto done = [this, kept = std::move(then)](Outcome<Received> facts, Bytes data) mutable {
    if (accepts(facts)) kept(*std::move(facts), std::move(data));
  };
  pump_ = std::make_unique<Pump>(source, upload_.get(), context_.hasher, std::move(terms),
                                 std::move(done));
  pump_->advance();
}

void Exchange::repeat(std::function<void()> step) {
  step_ = std::move(step);
  advance();
}

void Exchange::advance() {
  if (lifeline_.is_cut()) return;
  if (pump_ != nullptr) return pump_->advance();
  if (viewer_ != nullptr) return viewer_->advance();
  // The step may replace itself.
  if (const auto step = step_) step();
}

TransferHooks Exchange::hooks() {
  return {.window = [this] { return slots().window(); },
          .on_progress = [this] { advance(); },
          .on_failure = [this](const Failure& failure) { refuse(failure); }};
}

void Exchange::begin_upload(UploadId id, std::uint64_t reserved) {
  upload_ = std::make_unique<Upload>(*bucket_, std::move(id), reserved, hooks());
}

Download& Exchange::begin_download(const BucketClient& from, Found& found) {
  download_ = std::make_unique<Download>(from, found, hooks());
  return *download_;
}

void Exchange::send_blocks(Read read, Found found, Response head) {
  viewer_ = std::make_unique<Viewer>(*this, std::move(read), std::move(found), std::move(head));
  advance();
}

void Exchange::keep_client_waiting() {
  pulse_ = std::make_unique<Alarm>(context_.store.clock, context_.store.timers,
                                   lifeline_.guard([this] { pulse(); }));
  pulse_->set(context_.store.clock.now() + limits::s3_copy_pulse);
}

void Exchange::pulse() {
  if (!connection_.has_begun_answer()) {
    begin_answer({.headers = {{"Content-Type", "application/xml"}}, .body = Bytes(xml_declaration)},
                 std::nullopt);
  }
  connection_.send(" ");
  pulse_->set(context_.store.clock.now() + limits::s3_copy_pulse);
}

void Exchange::begin_answer(Response response, std::optional<std::uint64_t> length) {
  response.headers.insert(response.headers.end(), headers_.begin(), headers_.end());
  const bool is_of_data = asker_.action == Action::put_object ||
                          asker_.action == Action::get_object ||
                          asker_.action == Action::get_object_version;
  if (is_of_data && response.status < 400 && !is_health_check_ &&
      all_members_encrypt(context_.opener.view()))
    response.headers.emplace_back(encryption_header, own_cipher);
  response.headers.emplace_back("x-amz-request-id", id_);
  response.headers.emplace_back("Vary", "Origin");
  if (request_.method == "HEAD") response.body.clear();
  connection_.begin_answer(response, length);
}

void Exchange::respond(Response response) {
  if (lifeline_.is_cut()) return;
  const int status = response.status;
  const std::size_t length = response.body.size();
  if (!connection_.has_begun_answer()) {
    begin_answer(std::move(response), length);
  } else if (pulse_ != nullptr) {
    connection_.send(response.body.substr(xml_declaration.size()));
  } else {
    end(status);
    return connection_.break_off();
  }
  end(status);
}

void Exchange::respond(XmlWriter& xml, Pairs headers) {
  headers.emplace_back("Content-Type", "application/xml");
  respond({.headers = std::move(headers), .body = xml.finish()});
}

void Exchange::refuse(Failure failure, Pairs headers) {
  if (is_health_check_) return respond(health_response(request_, context_.standing()));
  // The index knows only that nothing allows the request. The caller wants to know what it lacks.
  if (lacks_only_grant(failure)) {
    const Wish wish = asker_.action == Action::none ? Wish{Action::get_location}
                                                    : Wish{asker_.action, asker_.name};
    if (is_from_unnamed_page()) {
      failure.message =
          "without accounts, a web page may use only a bucket whose CORS rules name it, and show "
          "public objects";
    } else if (!decide(caller_.sender_for(target_.bucket), wish, {})) {
      failure = caller_.lack_of_grant(target_.bucket, wish);
    }
  }
  if (failure.fault == Fault::storage_full) {
    context_.ledger.note_full_disk(context_.store.clock.now());
    failure.message += "; the garbage of deleted files is now erased without the usual wait";
  }
  add_details(failure, request_, target_, context_.now_ms());
  Response response = error_response(failure, id_);
  response.headers.insert(response.headers.end(), headers.begin(), headers.end());
  respond(std::move(response));
}

void Exchange::end(int status) {
  if (status < 400 && upload_ != nullptr) upload_->stop();
  cancel();
  context_.ledger.update([&](FileStatus& files) {
    if (is_health_check_) return;
    auto& answers = files.answers[operation_ == nullptr ? "Unknown" : operation_->name];
    ++(status < 400                    ? answers.good
       : status < 500 || status == 501 ? answers.refused
                                       : answers.failed);
  });
  audit(status);
  connection_.end_answer();
}

void Exchange::cancel() {
  lifeline_.cut();
  if (pump_ != nullptr) pump_->stop();
  if (viewer_ != nullptr) viewer_->stop();
  if (upload_ != nullptr) upload_->abandon();
}

void Exchange::audit(int status) const {
  if (operation_ == nullptr || caller_.user == nullptr) return;
  const bool needs_admin =
      operation_->action != Action::none && facts_of(operation_->action).role == Role::admin;
  const bool is_order = needs_admin || operation_->trait == Trait::audited ||
                        request_.has_header("x-amz-bypass-governance-retention");
  if (!is_order && status != 403) return;
  const accounts::Audit::Entry entry{
      .event = request_.method == "GET" || request_.method == "HEAD" ? "look" : "order",
      .user = caller_.user->name,
      .origin = {"s3", connection_.from()},
      .details = {{"action", std::string(operation_->name)}, {"bucket", target_.bucket}},
      .result = status < 400    ? "ok"
                : status == 403 ? "forbidden"
                                : "refused"};
  status < 400 ? context_.accounts.audit().record(entry)
               : context_.accounts.audit().record_limited(entry);
}

}  // namespace coterie::s3

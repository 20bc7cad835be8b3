#include "node/s3/server/exchange.h"

#include "base/text/name_rules.h"
#include "node/s3/documents/cors.h"
#include "node/s3/server/health_checks.h"

namespace coterie::s3 {
namespace {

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
  auto target = target_of(request_, context_.domains);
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
  if (!accepts(check_host(context_, request_.header("host"))) || !accepts(target)) return;
  target_ = *std::move(target);
  if (!target_.bucket.empty() && !is_s3_bucket_name(target_.bucket)) {
    const bool creates = request_.method == "PUT" && target_.name.empty();
    return refuse({creates ? Fault::invalid_bucket_name : Fault::no_such_bucket});
  }
  look_at_cors([this] { authorize(); });
}

void Exchange::look_at_cors(std::move_only_function<void()> then) {
  const bool has_origin = request_.has_header("origin") && !target_.bucket.empty();
  const auto ids = has_origin ? context_.opener.ids() : std::nullopt;
  if (!ids) return then();
  BucketClient(context_.store, *ids, target_.bucket)
      .call(ReadBucket{Setting::cors},
            lifeline_.guard([this, kept = std::move(then)](const auto& reply) mutable {
              if (!reply && reply.error().fault != Fault::no_such_bucket)
                return refuse(reply.error());
              if (reply && !reply->second.empty()) {
                cors_headers_ =
                    cors_headers(parse_xml(reply->second).value_or(Element()), request_);
                is_allowed_page_ = !cors_headers_.empty();
              }
              kept();
            }));
}

void Exchange::authorize() {
  if (context_.accounts.mode() == AccountsMode::off && is_from_page(request_) &&
      !is_allowed_page_) {
    return refuse({Fault::access_denied,
                   "without accounts, a web page may use only a bucket whose CORS rules name it"});
  }
  const std::string_view host_bucket = target_.is_host_style ? target_.bucket : std::string_view();
  // A browser sends the signature of the request that it plans with its question about CORS.
  const auto claim = request_.method == "OPTIONS"
                         ? Outcome<std::optional<Claim>>()
                         : claim_of(request_, host_bucket, context_.now_ms());
  if (!accepts(claim) || !accepts_claim(*claim)) return;
  adopt_headers_of_url(request_);
  const auto operation = operation_of(request_, level_of(target_));
  if (!accepts(operation)) return;
  operation_ = *operation;
  if (!accepts(check_right())) return;
  if (operation_->right == Right::own) return prepare();
  with_bucket([this] { prepare(); });
}

bool Exchange::accepts_claim(const std::optional<Claim>& claim) {
  if (!claim) return true;
  auto caller = identify(context_.accounts, {"s3", connection_.from()}, *claim);
  if (!accepts(caller)) return false;
  const bool is_confined = is_allowed_page_ && context_.accounts.mode() == AccountsMode::off;
  caller_ = is_confined ? confined_to(target_.bucket) : *std::move(caller);
  return true;
}

bool Exchange::accepts_form(const std::optional<Claim>& claim, Pairs fields) {
  form_ = std::move(fields);
  target_.name = value_in(form_, "key");
  return accepts(check_object_name(target_.name)) && accepts_claim(claim) &&
         accepts(caller_.may(accounts::Role::write, target_.bucket, target_.name));
}

Outcome<void> Exchange::check_right() {
  using accounts::Role;
  const Right right = operation_->right;
  if (right == Right::own || (right == Right::sees && caller_.sees(target_.bucket))) return {};
  if (right == Right::admin) return caller_.may(Role::admin, target_.bucket, {});
  if (right == Right::write) return caller_.may(Role::write, target_.bucket, target_.name);
  const bool is_listing = operation_->trait == Trait::listing;
  auto fine = caller_.may(Role::read, target_.bucket,
                          is_listing ? request_.parameter("prefix") : target_.name);
  needs_public_ = !fine && right == Right::anyone;
  return needs_public_ ? Outcome<void>() : fine;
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
  if (operation_->needs == Needs::nothing) return operation_->handle(*this);
  with_slot([this] {
    operation_->needs == Needs::document ? read_document() : operation_->handle(*this);
  });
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
    auto parsed = text.empty() ? Element() : parse_xml(text);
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
  if (is_over_) return;
  if (pump_ != nullptr) return pump_->advance();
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
  response.headers.insert(response.headers.end(), cors_headers_.begin(), cors_headers_.end());
  response.headers.emplace_back("x-amz-request-id", id_);
  response.headers.emplace_back("Vary", "Origin");
  if (request_.method == "HEAD") response.body.clear();
  connection_.begin_answer(response, length);
}

void Exchange::respond(Response response) {
  if (is_over_) return;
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

void Exchange::refuse(const Failure& failure, Pairs headers) {
  if (is_health_check_) return respond(health_response(request_, context_.standing()));
  // The index knows only that the bucket is not public. The caller wants to know what it lacks.
  const bool lacks_role =
      needs_public_ && failure.fault == Fault::access_denied && failure.message.empty();
  const auto own = caller_.may(accounts::Role::read, target_.bucket, target_.name);
  Response response = error_response(lacks_role && !own ? own.error() : failure, id_);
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
  is_over_ = true;
  lifeline_.cut();
  if (pump_ != nullptr) pump_->stop();
  if (upload_ != nullptr) upload_->abandon();
}

void Exchange::audit(int status) const {
  if (operation_ == nullptr || caller_.user == nullptr) return;
  const bool is_order = operation_->right == Right::admin || operation_->trait == Trait::audited;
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

#include "node/ports/rest/exchange.h"

#include <algorithm>
#include <string>
#include <vector>

#include "base/limits/account_limits.h"
#include "base/session/limits.h"
#include "base/text/text.h"
#include "node/ports/rest/formats/answers.h"
#include "node/ports/rest/formats/limits.h"
#include "node/ports/rest/formats/texts.h"

namespace coterie::rest {
namespace {

/// No cache may keep an answer, and no browser may run it or show it to another site.
constexpr std::string_view usual_lines =
    "Cache-Control: no-store\r\n"
    "X-Content-Type-Options: nosniff\r\n"
    "Content-Security-Policy: sandbox; default-src 'none'\r\n"
    "Cross-Origin-Resource-Policy: same-origin\r\n";

/// Returns true if other nodes may know a bucket that this node lacks. This is possible if a member
/// has announced a newer epoch, or if this node does not see a majority of the members alive.
bool may_lack_buckets(const RingView& view) {
  std::size_t alive = 0;
  for (const Member& member : view.epoch->members()) {
    const PeerView* peer = view.peer(member.id);
    if (peer == nullptr || peer->liveness != wire::Liveness::alive) continue;
    if (peer->epoch > view.epoch->number()) return true;
    ++alive;
  }
  return 2 * alive <= view.epoch->members().size();
}

}  // namespace

Exchange::Exchange(Context& context, http::Connection& connection, Guard& guard,
                   http::Request request)
    : context_(context),
      connection_(connection),
      guard_(guard),
      request_(std::move(request)),
      arrival_(context.loop.clock.wall_now()) {}

Exchange::~Exchange() {
  context_.body_bytes -= counted_bytes_;
  if (timer_.value != 0) context_.loop.timers.cancel(timer_);
}

void Exchange::start(std::function<void()> on_user) {
  if (!find_route()) return;
  if (route_->is_public) return route_->handle(*this);
  if (!accepts(guard_.check_page(request_)) || !accepts(guard_.check_encryption(request_))) return;
  if (guard_.knows_sender(request_)) {
    if (!guard_.has_user()) {
      return refuse(guard_.visitor().must_log_in("Basic authentication (curl -u USER)"));
    }
    on_user();
    return find_bucket({});
  }
  timer_ = context_.loop.timers.start(limits::log_in_time, lifeline_.guard([this] {
    refuse({ErrorCode::overloaded, "the password was not checked in time; try again"});
    // The check may still end, and must not change the user of a later request.
    connection_.drain();
  }));
  guard_.log_in(request_,
                lifeline_.guard([this, tell = std::move(on_user)](const Result<void>& done) {
                  context_.loop.timers.cancel(timer_);
                  if (!accepts(done)) return;
                  tell();
                  find_bucket({});
                }));
}

bool Exchange::find_route() {
  auto path = parse_path(request_.raw_path);
  if (!accepts(path)) return false;
  route_ = route_of(request_.method, path->shape);
  if (route_ == nullptr) {
    const std::string methods = methods_of(path->shape);
    if (methods.empty()) {
      refuse(
          {ErrorCode::not_found, "there is no such path; a key is at /v1/buckets/BUCKET/keys/KEY"});
    } else {
      refuse(invalid("this path takes the methods " + methods).error(),
             "Allow: " + methods + "\r\n", 405);
    }
    return false;
  }
  if (route_->handle != get_key && request_.has_header("coterie-at-least")) {
    refuse(invalid("only the get of one key takes Coterie-At-Least; use Coterie-Session").error());
    return false;
  }
  auto parameters = parse_parameters(request_.query, route_->parameters, std::move(path->name));
  if (!accepts(parameters)) return false;
  parameters_ = *std::move(parameters);
  parameters_.index = std::move(path->index);
  bucket_name_ = std::move(path->bucket);
  return true;
}

bool Exchange::read_session() {
  const std::string* lines = http::find_value(request_.headers, "coterie-session");
  if (lines == nullptr) return true;
  session_.emplace(limits::session_joined_bytes);
  // Several header lines arrive as one list with commas.
  for (std::size_t from = 0; from <= lines->size();) {
    const std::size_t end = std::min(lines->find(',', from), lines->size());
    const auto added =
        session_->add_token(trimmed(std::string_view(*lines).substr(from, end - from)));
    if (!added) {
      session_.reset();
      refuse(added.error());
      return false;
    }
    from = end + 1;
  }
  return true;
}

/// `other_bytes` is the size of the answer's other headers.
Bytes Exchange::session_line(std::size_t other_bytes) const {
  if (!session_) return {};
  constexpr std::size_t most = limits::session_answer_head_bytes;
  return "Coterie-Session: " + session_->token(most - std::min(most, other_bytes)) + "\r\n";
}

void Exchange::find_bucket(Duration waited) {
  if (waited == Duration() && !read_session()) return;
  if (!route_->has_bucket()) return read_body();
  epoch_ = context_.view().epoch;
  bucket_ = epoch_->bucket(bucket_name_);
  if (bucket_ != nullptr && is_offered(*bucket_)) return read_body();
  if (bucket_ != nullptr && bucket_->holds_files()) {
    return refuse({ErrorCode::refused, "this bucket holds files; use the S3 port"});
  }
  if (waited >= limits::rest_bucket_patience) {
    const bool is_final = !may_lack_buckets(context_.view());
    const Error error{ErrorCode::unknown_bucket,
                      "there is no bucket " + shown(bucket_name_) +
                          (is_final ? "" : ", or this node has not heard of it yet") +
                          "; see: cluster-admin bucket list"};
    return respond(status_of(error), head(), failure_document(error, is_final));
  }
  timer_ = context_.loop.timers.start(limits::rest_bucket_look, lifeline_.guard([this, waited] {
    find_bucket(waited + limits::rest_bucket_look);
  }));
}

bool Exchange::fits(std::uint64_t body_bytes) {
  const bool is_value = route_->body == Route::Body::value;
  const std::size_t most = is_value ? context_.value_bytes_in(*bucket_) : limits::rest_json_bytes;
  if (route_->body == Route::Body::none && body_bytes > 0) {
    refuse(invalid("this request takes no body; to write a value, use PUT").error());
  } else if (body_bytes > most) {
    refuse({ErrorCode::too_large,
            (is_value ? "a value (limits.value_bytes)" : std::string("a JSON body")) +
                " may have " + std::to_string(most) + " bytes"});
  }
  return !lifeline_.is_cut();
}

void Exchange::read_body() {
  if (!fits(request_.body_bytes.value_or(0))) return;
  const std::string_view encoding = request_.header("content-encoding");
  if (!encoding.empty() && encoding != "identity") {
    return refuse(
        invalid("this port does not decode Content-Encoding; leave the header out").error());
  }
  reads_body_ = true;
  advance();
}

void Exchange::advance() {
  if (lifeline_.is_cut()) return;
  if (job_ != nullptr && !is_sending()) return job_->on_sent();
  if (!reads_body_) return;
  while (!connection_.is_body_taken()) {
    Bytes piece = connection_.take_body();
    if (piece.empty()) break;
    if (!fits(body_.size() + piece.size())) return;
    counted_bytes_ += piece.size();
    context_.body_bytes += piece.size();
    if (body_.empty()) {
      body_.swap(piece);
    } else {
      body_ += piece;
    }
    if (body_.size() <= limits::http_early_body_bytes) continue;
    if (context_.memory.is_short()) return refuse(MemoryGauge::refusal());
    if (context_.body_bytes > limits::rest_body_bytes_a_shard) {
      return refuse(
          {ErrorCode::overloaded, "this node has too many large requests in progress", 100});
    }
  }
  if (!connection_.is_body_taken()) return;
  reads_body_ = false;
  route_->handle(*this);
}

void Exchange::hurry() {
  is_hurried_ = true;
  if (job_ != nullptr && !lifeline_.is_cut()) job_->hurry();
}

void Exchange::run(std::unique_ptr<Job> job) {
  job_ = std::move(job);
  job_->start();
}

Bytes Exchange::head(std::string_view content_type) {
  Bytes out;
  out.reserve(448);
  if (!content_type.empty()) out.append("Content-Type: ").append(content_type).append("\r\n");
  out += usual_lines;
  return out;
}

std::string Exchange::warning() const {
  if (bucket_ == nullptr || !bucket_->database_number || !bucket_->is_linearizable() ||
      !is_offered(*bucket_) || !route_->uses_records() || !guard_.sees(*bucket_)) {
    return {};
  }
  return "the bucket " + bucket_->name + " is the Redis database " +
         std::to_string(*bucket_->database_number) +
         ", but this request works on plain records, which Redis clients do not see; for Redis "
         "keys, use the Redis port";
}

void Exchange::warn(std::string_view text) {
  if (!text.empty()) warnings_.append(warnings_.empty() ? "" : ". Also, ").append(text);
}

void Exchange::respond(int status, std::string_view lines, BytesView body) {
  if (lifeline_.is_cut()) return;
  Bytes more;
  warn(warning());
  if (!warnings_.empty()) more.append("Coterie-Warning: ").append(warnings_).append("\r\n");
  if (session_) more += session_line(lines.size() + more.size());
  if (!more.empty()) lines = more.insert(0, lines);
  connection_.begin_answer(status, lines, request_.method == "HEAD" ? BytesView() : body,
                           body.size());
  end();
  if (body.size() > limits::http_early_body_bytes) bound_unread();
}

void Exchange::respond(Bytes json, bool is_weak) {
  respond(200, head().append(is_weak ? weak_line : ""), json += '\n');
}

void Exchange::refuse(const Error& error, std::string_view lines, int status) {
  if (lifeline_.is_cut()) return;
  if (connection_.has_begun_answer()) {
    connection_.send(failure_document(error));
    return end();
  }
  warnings_.clear();  // they describe what the request would have done
  if (status == 0) status = status_of(error);
  Bytes all = head().append(lines);
  if (status == 401) all += "WWW-Authenticate: Basic realm=\"Coterie\", charset=\"UTF-8\"\r\n";
  append_retry_header(all, error, status);
  respond(status, all, failure_document(error));
}

void Exchange::stream(Bytes line) {
  const bool is_large = line.size() > limits::http_early_body_bytes;
  if (connection_.has_begun_answer()) {
    connection_.send(std::move(line));
  } else {
    // The last header makes nginx pass each line on at once.
    const Bytes lines = head("application/x-ndjson") + "X-Accel-Buffering: no\r\n";
    connection_.begin_answer(200, lines + session_line(lines.size()), line, std::nullopt);
  }
  if (is_large) bound_unread();
}

void Exchange::end() {
  cancel();
  connection_.end_answer();
}

/// If clients have not read too much of their answers, closes the connections with the most.
void Exchange::bound_unread() {
  if (!is_sending()) return;
  context_.senders.emplace(connection_.id(), &connection_);
  std::vector<std::pair<std::size_t, ConnectionId>> unread;
  std::size_t together = 0;
  for (const auto& [id, sender] : context_.senders) {
    // The new answer may be larger than the limit, but its client had no time to read it yet.
    if (sender == &connection_) continue;
    together += unread.emplace_back(sender->unsent_bytes(), id).first;
  }
  std::ranges::sort(unread);
  for (; together > context_.unread_bytes; unread.pop_back()) {
    together -= unread.back().first;
    context_.senders.extract(unread.back().second).mapped()->break_off();
  }
}

}  // namespace coterie::rest

// Many requests for single records in one HTTP request.

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/ports/rest/exchange.h"
#include "node/ports/rest/formats/limits.h"
#include "node/ports/rest/records.h"

namespace coterie::rest {
namespace {

/// Returns true if the client may repeat the failed request, or if it may still take effect.
bool may_run_later(ErrorCode code) {
  return retryable(code) || code == ErrorCode::expired || executed(code) == Executed::unknown;
}

class BatchJob final : public Job {
 public:
  BatchJob(Exchange& exchange, BatchRequests requests)
      : exchange_(exchange),
        records_{exchange.context().requests, exchange.bucket(), exchange.lifeline(),
                 exchange.parameters().quorums, exchange.session()},
        requests_(std::move(requests)),
        followers_(requests_.size()),
        must_wait_(requests_.size()),
        results_(requests_.size()),
        until_(exchange.context().loop.clock.now() + limits::rest_batch_time) {
    std::map<std::pair<BytesView, BytesView>, std::size_t> last;
    for (std::size_t i = 0; i < requests_.size(); ++i) {
      if (!requests_[i]) {
        ready_.push_back(i);
        continue;
      }
      const auto [place, is_first] =
          last.try_emplace({requests_[i]->key, requests_[i]->sort_key}, i);
      if (is_first) ready_.push_back(i);
      if (!is_first) followers_[std::exchange(place->second, i)] = i;
    }
  }

  ~BatchJob() override { exchange_.context().result_bytes -= result_bytes_; }

  void start() override { go_on(); }

 private:
  using Kind = RecordRequest::Kind;

  void go_on() {
    while (!ready_.empty() && in_flight_ < limits::rest_batch_window) {
      const std::size_t index = ready_.front();
      ready_.pop_front();
      begin(index);
    }
    if (in_flight_ > 0) return;
    Bytes body;
    JsonWriter json(body);
    json.open('{').key("results").open('[');
    for (Bytes& result : results_) json.raw(std::exchange(result, {}));
    json.close(']').close('}');
    exchange_.context().result_bytes -= std::exchange(result_bytes_, 0);
    exchange_.respond(std::move(body));
  }

  [[nodiscard]] Result<void> check(std::size_t index) const {
    if (!requests_[index]) return std::unexpected(requests_[index].error());
    if (must_wait_[index] && !rate_error_) {
      return fail(ErrorCode::unavailable,
                  "an earlier request for this record has failed; send this one again after it");
    }
    const RecordRequest& request = *requests_[index];
    const auto role = request.kind == Kind::get ? accounts::Role::read : accounts::Role::write;
    if (auto fine = exchange_.guard().may(role, records_.bucket, request.key); !fine) return fine;
    if (exchange_.context().loop.clock.now() >= until_) {
      return fail(ErrorCode::expired, "the batch took too long to begin this request");
    }
    if (request.kind != Kind::put && request.kind != Kind::remove && is_full()) return too_much();
    if (request.kind == Kind::put && request.value.size() > exchange_.context().value_bytes) {
      return fail(ErrorCode::too_large, "a value (limits.value_bytes) may have " +
                                            std::to_string(exchange_.context().value_bytes) +
                                            " bytes");
    }
    if (auto fine = records_.check(request); !fine || !rate_error_) return fine;
    return std::unexpected(*rate_error_);
  }

  /// Each batch may have some results, so that all clients make progress.
  [[nodiscard]] bool is_full() const {
    const Context& context = exchange_.context();
    const bool is_crowded = context.result_bytes > context.unread_bytes / 2;
    return result_bytes_ >
           (is_crowded ? limits::rest_batch_answer_bytes_least : limits::rest_batch_answer_bytes);
  }
  static std::unexpected<Error> too_much() {
    return fail(ErrorCode::overloaded, "the answer of the batch is full; send this request again");
  }

  void begin(std::size_t index) {
    if (const auto fine = check(index); !fine) return end(index, std::unexpected(fine.error()));
    RecordRequest& request = *requests_[index];
    ++in_flight_;
    auto then = [this, index](const Result<RecordState>& state) {
      --in_flight_;
      if (!state && state.error().reason == ErrorReason::rate_limited) rate_error_ = state.error();
      end(index, requests_[index]->kind == Kind::get && is_full() ? too_much() : state);
      go_on();
    };
    if (request.kind == Kind::get) return records_.read(request.key, request.sort_key, then);
    if (request.expires_ms != 0)
      request.set_time_to_live(exchange_.context().loop.clock.wall_now());
    records_.write(std::exchange(request, {.kind = request.kind}), then);
  }

  void end(std::size_t index, const Result<RecordState>& state) {
    const Result<RecordRequest>& request = requests_[index];
    JsonWriter json(results_[index]);
    json.open('{');
    if (!state) {
      write_error(json.key("error"), state.error());
    } else if (request->kind == Kind::get) {
      write_record(json.key("record"), request->key, request->sort_key, *state);
    } else if (request->kind == Kind::change) {
      write_changed(json.key("changed"), *state);
    } else {
      write_written(json.key("written"), *state);
    }
    json.close('}');
    result_bytes_ += results_[index].size();
    exchange_.context().result_bytes += results_[index].size();
    const auto follower = followers_[index];
    if (!follower) return;
    must_wait_[*follower] = !state && may_run_later(state.error().code);
    ready_.push_back(*follower);
  }

  Exchange& exchange_;
  Records records_;
  BatchRequests requests_;
  std::vector<std::optional<std::size_t>> followers_;  // the next request for the same record
  std::vector<bool> must_wait_;  // true if the request before it for the same record may run later
  std::vector<Bytes> results_;
  std::optional<Error> rate_error_;  // once this is set, no further request begins
  Instant until_;
  std::deque<std::size_t> ready_;
  std::size_t in_flight_ = 0;
  std::size_t result_bytes_ = 0;
};

}  // namespace

void run_batch(Exchange& exchange) {
  auto requests = parse_batch(std::exchange(exchange.body(), {}));
  if (!exchange.accepts(requests)) return;
  const auto writes = [](const Result<RecordRequest>& request) {
    return request && request->kind != RecordRequest::Kind::get;
  };
  const bool is_blind = std::ranges::any_of(*requests, [](const Result<RecordRequest>& request) {
    return request && !request->context &&
           (request->kind == RecordRequest::Kind::put ||
            request->kind == RecordRequest::Kind::remove);
  });
  if (std::ranges::any_of(*requests, writes) &&
      !exchange.accepts(check_no_conditions(exchange.request(), is_blind)))
    return;
  exchange.run(std::make_unique<BatchJob>(exchange, *std::move(requests)));
}

}  // namespace coterie::rest

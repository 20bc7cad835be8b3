#include "node/shard/queries/queries.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "base/codec.h"
#include "base/planted.h"
#include "base/wire/codec.h"
#include "base/wire/feature_bits.h"
#include "base/wire/inspect.h"
#include "base/wire/stretched.h"
#include "node/common/features.h"
#include "node/index/query.h"
#include "node/shard/queries/record_reads.h"
#include "ring/indexes/definitions.h"
#include "ring/sites.h"

namespace coterie::queries {
namespace {

/// A shard seems to hang if a round takes this many times as long as the greeting, or as a hedge.
constexpr int hanging_factor = 4;

Error no_such_bucket() {
  return {.code = ErrorCode::unknown_bucket, .message = "the bucket does not exist"};
}

Error out_of_time() {
  return {
      .code = ErrorCode::expired,
      .message =
          "the query timed out before it had a result; try a smaller limit or a longer deadline"};
}

Result<void> check_value_sizes(const wire::Find& find) {
  std::size_t largest = 0;
  for (const wire::QueryValue& value : find.equal) largest = std::max(largest, value.text.size());
  for (const auto* value : {&find.from, &find.to, &find.prefix}) {
    if (*value) largest = std::max(largest, (*value)->text.size());
  }
  if (largest <= limits::query_value_bytes) return {};
  return fail(ErrorCode::too_large, "a value of the query has " + std::to_string(largest) +
                                        " bytes; the limit is " +
                                        std::to_string(limits::query_value_bytes));
}

}  // namespace

struct Queries::Running {
  index::Query query;
  BucketId bucket;
  Bytes partition_key;
  wire::Quorum r;
  Instant began;
  Instant deadline;
  Then then;
  TimerId timeout = {};
  // The candidates of the current round.
  std::vector<Bytes> keys = {};
  std::size_t next_key = 0;
  std::size_t gets = 0;  // in flight
  std::optional<Error> error = {};
  bool is_weak = false;
  bool is_over_rate = false;  // the gets have used up the bucket's rate, so the page ends
  bool is_linearizable = false;
  std::shared_ptr<const Gatherer::Greeting> greeting = {};
  Duration hang_timeout = {};  // with the shards of the first greeting
  bool has_greeted_again = false;
  bool reads_marks = false;  // `keys` are the marked registers, and no candidates
  // The rest is for a session.
  Bytes demand = {};
  std::optional<coordinator::Floors> floors = {};
  coordinator::Breadth breadth = coordinator::Breadth::none;
  bool needs_unexcused = false;
  session::Receipt receipt = {.horizon_ms = UINT64_MAX, .is_everywhere = true};
};

Queries::Queries(Parts parts)
    : clock_(parts.gatherer.clock),
      timers_(parts.gatherer.timers),
      service_(parts.service),
      connections_(parts.connections),
      requests_(std::move(parts.requests)),
      gatherer_(std::move(parts.gatherer)) {}

Queries::~Queries() = default;

void Queries::set_view(std::shared_ptr<const RingView> view) {
  epoch_ = view->epoch;
  finds_null_ = epoch_uses(epoch_->contents(), wire::typed_indexes_feature) ||
                all_members_know(epoch_->members(), *view, wire::typed_indexes_feature);
  gatherer_.set_view(std::move(view));
}

void Queries::on_frame(ConnectionId connection, const wire::FrameHeader& header, BytesView body) {
  auto* from = connections_.find(connection);
  if (from == nullptr) return;
  // While this count is not 0, a user who loses rights loses the connection, too.
  ++from->load.requests;
  auto answer = [this, connection, id = header.request_id](const Result<wire::FindReply>& reply) {
    auto* to = connections_.find(connection);
    if (to == nullptr) return;
    --to->load.requests;
    connections_.send(connection,
                      reply ? wire::encode(*reply, {.request_id = id})
                            : wire::encode(wire::to_reply(reply.error()), {.request_id = id}));
  };
  const auto asked = wire::decode<wire::Find>(body);
  if (!asked) return answer(std::unexpected(asked.error()));
  const Duration timeout = header.deadline_ms == 0 ? Duration(limits::request_deadline_default)
                                                   : std::chrono::milliseconds(header.deadline_ms);
  find(*asked, timeout, std::move(answer));
}

Result<index::Query> Queries::admit(const wire::Find& find) {
  const Bucket* bucket = epoch_->bucket(find.bucket);
  if (bucket == nullptr || bucket->is_system()) return std::unexpected(no_such_bucket());
  const auto index = find_index(*bucket, find.index);
  if (!index) return std::unexpected(index.error());
  if (auto fine = check_value_sizes(find); !fine) return std::unexpected(fine.error());
  if (auto own = session::check_cluster(find.session, epoch_->cluster()); !own)
    return std::unexpected(own.error());
  auto query = index::Query::make(find, *bucket, **index);
  if (!query) return query;
  if (query->asks_for_null() && !finds_null_) {
    return fail(ErrorCode::refused,
                "a query can ask for null only when all members run a version later than 0.4, and "
                "none holds the upgrade back");
  }
  if (running_.size() >= limits::queries_a_shard) {
    return std::unexpected(Error{.code = ErrorCode::overloaded,
                                 .message = "this node has too many queries in progress",
                                 .retry_after_ms = 100});
  }
  auto fine = find.r == wire::Quorum() ? service_.quorums().check_read(*bucket) : Result<void>();
  if (fine) fine = service_.admission().admit_query(*bucket);
  if (!fine) return std::unexpected(fine.error());
  return query;
}

void Queries::find(const wire::Find& find, Duration timeout, Then then) {
  auto query = admit(find);
  if (!query) return then(std::unexpected(query.error()));
  auto floors = coordinator::Floors::decode(find.session, {}, {});
  if (!floors) return then(std::unexpected(floors.error()));
  const Instant now = clock_.now();
  // The answer needs some of the time to reach the client.
  const Duration time = std::min<Duration>(timeout, limits::request_deadline_most) * 9 / 10;
  const std::uint64_t id = ++last_id_;
  running_[id] = std::make_unique<Running>(Running{.query = *std::move(query),
                                                   .bucket = find.bucket,
                                                   .partition_key = Bytes(find.partition_key),
                                                   .r = find.r,
                                                   .began = now,
                                                   .deadline = now + time,
                                                   .then = std::move(then),
                                                   .timeout = after(time, id, &Queries::time_out)});
  Running& running = *running_[id];
  running.is_linearizable = epoch_->bucket(find.bucket)->is_linearizable();
  if (running.is_linearizable) {
    running.r = {wire::Quorum::quorum};
  } else if (floors->is_session()) {
    running.demand = find.session;
    running.floors = *std::move(floors);
    // A later read of the session must not show a record that the query has shown as deleted.
    running.breadth = coordinator::Breadth::own_site;
  }
  gather(id);
  service_.settle();
}

/// Takes the entries of a round for a session. Returns false if more owners must be asked.
bool Queries::meets_floors(Running& running, const Gatherer::Answered& answered) {
  const std::uint64_t horizon_ms = answered.horizon_ms;
  const coordinator::SessionStanding standing{
      .cluster = session::tag_of(epoch_->cluster()),
      .epoch = epoch_->number().number,
      .own_site = session::Holders::majority_in(site_in_ring(*epoch_, gatherer_.self())),
      .horizon_ms = horizon_ms,
      .lowest_horizon_ms = horizon_ms == UINT64_MAX ? 0 : horizon_ms};
  running.floors->set_standing(standing);
  const coordinator::Floors::Found found{.has_own_copy = true};
  const auto before = std::pair(running.breadth, running.needs_unexcused);
  if (!is_planted("query ignores floors")) {
    running.breadth = std::max(running.breadth, running.floors->breadth(found));
    running.needs_unexcused = running.needs_unexcused || running.floors->needs_unexcused(found);
  }
  if (before != std::pair(running.breadth, running.needs_unexcused)) return false;
  session::Receipt receipt = receipt_of(standing, service_.now(), true);
  receipt.unheard = answered.unheard;
  running.receipt.add(receipt);
  return true;
}

/// Runs a step in an event of its own, unless the query has ended by then.
TimerId Queries::after(Duration pause, std::uint64_t id, void (Queries::*step)(std::uint64_t)) {
  return timers_.start(pause, lifeline_.guard([this, id, step] {
    if (running_.contains(id)) (this->*step)(id);
    service_.settle();
  }));
}

void Queries::time_out(std::uint64_t id) {
  finish(id, out_of_time());
}

void Queries::gather(std::uint64_t id) {
  Running& running = *running_.at(id);
  const Instant now = clock_.now();
  const Duration page_time =
      std::min<Duration>(limits::query_page_time, (running.deadline - running.began) / 2);
  if (running.query.is_complete() ||
      (running.query.has_advanced() && now >= running.began + page_time)) {
    return finish(id);
  }
  if (now >= running.deadline) return finish(id, out_of_time());
  const Bucket* bucket = epoch_->bucket(running.bucket);
  if (bucket == nullptr) return finish(id, no_such_bucket());
  const Index& index = running.query.index();
  if (std::ranges::count(bucket->indexes, index.id, &Index::id) == 0) {
    return finish(id, Error{.code = ErrorCode::invalid_argument,
                            .message = "the index " + index.name + " was dropped"});
  }
  if (running.is_over_rate && running.query.has_advanced()) return finish(id);
  service_.admission().shares().work_for(running.bucket);
  if (running.greeting != nullptr && running.greeting->epoch_hash != epoch_->hash()) {
    running.greeting.reset();
  }
  wire::IndexScan scan = running.query.scan();
  scan.asks_for_marks = running.is_linearizable && running.greeting == nullptr;
  scan.for_session = running.floors.has_value();
  // A second greeting asks all owners, so that its rounds can hedge.
  const bool asks_all = scan.asks_for_marks && running.has_greeted_again;
  const coordinator::Now time = service_.now();
  if (time.is_clock_verified && time.is_clock_agreed) {
    scan.now_ms = coordinator::milliseconds_of(std::min(time.wall, time.trusted_until));
  }
  if (running.needs_unexcused)
    running.floors->set_standing({.ring = epoch_->sum_of_configurations()});
  gatherer_.gather(
      {.bucket = *bucket,
       .scan = std::move(scan),
       .r = running.r,
       .partition_key = running.partition_key,
       .timeout = std::min<Duration>(stretched(limits::query_try_time), running.deadline - now),
       .breadth = running.breadth,
       .floors = running.needs_unexcused ? &*running.floors : nullptr,
       .greeting = is_planted("index without greeting") ? nullptr : running.greeting,
       .hang_timeout = running.greeting != nullptr && !running.has_greeted_again
                           ? running.hang_timeout
                           : Duration(),
       .asks_all = asks_all},
      [this, id](Result<index::Candidates> found, const Gatherer::Answered& answered) {
        on_gathered(id, std::move(found), answered);
      });
}

void Queries::on_gathered(std::uint64_t id, Result<index::Candidates> candidates,
                          const Gatherer::Answered& answered) {
  if (!running_.contains(id)) return;
  Running& running = *running_.at(id);
  if (!candidates) {
    if (std::exchange(running.greeting, nullptr) != nullptr &&
        !std::exchange(running.has_greeted_again, true)) {
      after({}, id, &Queries::gather);
      return;
    }
    // A short build or a change of owners ends soon.
    const Instant until = std::min(running.began + stretched(limits::query_try_time),
                                   running.began + (running.deadline - running.began) / 2);
    const Instant now = clock_.now();
    const Duration pause = std::max<Duration>(limits::query_retry_pause, now - running.began);
    if (!retryable(candidates.error().code) || now + pause >= until) {
      Error& error = candidates.error();
      const auto breadth = running.needs_unexcused ? coordinator::Breadth::all : running.breadth;
      if (running.floors && error.code == ErrorCode::unavailable && error.retry_after_ms == 0)
        error.message = coordinator::Floors::why(breadth) + "; " + error.message;
      return finish(id, std::move(error));
    }
    after(pause, id, &Queries::gather);
    return;
  }
  if (answered.greeting != nullptr) {
    running.greeting = answered.greeting;
    running.hang_timeout = hanging_factor * std::max<Duration>(clock_.now() - running.began,
                                                               stretched(limits::query_hedge_time));
    running.keys.assign(answered.greeting->marks.begin(), answered.greeting->marks.end());
    if (is_planted("query ignores marks")) running.keys.clear();
    std::erase_if(running.keys, [](const Bytes& key) { return !index::parts_of_record(key); });
    running.next_key = 0;
    running.reads_marks = true;
    after({}, id, &Queries::get_records);
    return;
  }
  running.is_weak = running.is_weak || (answered.is_weak && !running.is_linearizable);
  if (running.floors && !meets_floors(running, answered)) {
    after({}, id, &Queries::gather);
    return;
  }
  auto keys = running.query.choose(*std::move(candidates));
  if (!keys) return finish(id, std::move(keys).error());
  const bool has_keys = keys->has_value();
  if (has_keys) running.keys = **std::move(keys);
  running.next_key = 0;
  // An answer may arrive within Shard::settle(), which a get would call again.
  after({}, id, has_keys ? &Queries::get_records : &Queries::gather);
}

void Queries::get_records(std::uint64_t id) {
  Running& running = *running_.at(id);
  while (!running.error && running.next_key < running.keys.size() &&
         running.gets < limits::query_gets &&
         (running.reads_marks || running.query.needs(running.next_key))) {
    ++running.gets;
    get_record(id, running, running.next_key++);
  }
  if (running.gets > 0) return;
  if (const Bucket* bucket = epoch_->bucket(running.bucket)) {
    const double requests = static_cast<double>(running.next_key) / limits::query_records_a_request;
    running.is_over_rate = !service_.admission().charge_query(*bucket, requests);
  }
  if (running.error) return finish(id, std::move(running.error));
  if (!std::exchange(running.reads_marks, false)) running.query.end_round();
  gather(id);
  service_.settle();
}

void Queries::get_record(std::uint64_t id, Running& running, std::size_t place) {
  if (running.is_linearizable) {
    auto take = [this, id, place](const Result<wire::ApplyReply>& reply) {
      const auto found = record_in(reply);
      if (!found) return on_record(id, place, std::unexpected(found.error()));
      Bytes context;
      ByteWriter(context).u64(found->revision);
      wire::GetReply record{.context = context};
      if (found->is_present) {
        record.siblings.push_back(
            {.value = found->value, .timestamp = {}, .expires_ms = found->expires_ms});
      }
      on_record(id, place, record);
    };
    const BytesView function = running.reads_marks ? wire::inspect_function : "batch";
    return requests_->apply(read_of(running.keys[place], function), lifeline_.guard(take));
  }
  const KeyParts key = index::parts_of_record(running.keys[place]).value();
  requests_->get_after_read(
      {.key = {key.bucket, key.partition_key, key.sort_key},
       .r = is_planted("index weak get") ? wire::Quorum{1} : running.r,
       // A fallback may not know that the record exists.
       .sloppy = wire::Sloppy::no,
       .session = running.demand},
      lifeline_.guard([this, id, place](const auto& reply) { on_record(id, place, reply); }));
}

void Queries::on_record(std::uint64_t id, std::size_t place, const Result<wire::GetReply>& reply) {
  const auto found = running_.find(id);
  if (found == running_.end()) return;
  Running& running = *found->second;
  --running.gets;
  std::optional<Error> error = reply ? std::nullopt : std::optional(reply.error());
  if (reply && running.floors) {
    const auto receipt = session::decode_receipt(reply->receipt);
    receipt ? running.receipt.add(*receipt) : void(error = receipt.error());
  }
  if (!error && !running.reads_marks) running.query.on_record(running.keys[place], *reply, reader_);
  if (!running.error) running.error = std::move(error);
  get_records(id);
}

void Queries::finish(std::uint64_t id, std::optional<Error> error) {
  auto ended = running_.extract(id);
  Running& running = *ended.mapped();
  timers_.cancel(running.timeout);
  running.query.abandon_round();
  if (error && !running.query.has_advanced()) return running.then(std::unexpected(*error));
  wire::FindReply page = running.query.page();
  // A query that is complete from its start has asked nobody.
  if (running.receipt.is_everywhere)
    running.receipt = {.is_everywhere = true, .floor = {.time_ms = session::unknown_time}};
  const Bytes receipt = running.floors ? encode(running.receipt) : Bytes();
  page.receipt = receipt;
  page.weak = running.is_weak;
  running.then(page);
}

}  // namespace coterie::queries

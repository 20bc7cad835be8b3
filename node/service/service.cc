#include "node/service/service.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/limits.h"
#include "base/session/floors.h"
#include "base/spare_buffers.h"
#include "node/coordinator/common/memory_gauge.h"
#include "node/coordinator/reads/scan_range.h"
#include "node/service/put_checks.h"
#include "node/service/range_checks.h"
#include "ring/bucket_kinds.h"
#include "storage/records/key.h"

namespace coterie::service {
namespace {

/// How long past a request's deadline this shard waits for another shard's answer.
constexpr auto answer_grace = std::chrono::milliseconds(100);

/// A request leaves a silent owner at most this often. Then it waits: an answer that is too large
/// for a slow link makes every owner look silent.
constexpr std::uint8_t moves_most = 2;

/// Returns the error for a change that another owner may have executed. A refusal that may pass
/// says nothing about that owner. A final refusal does, because the register knows all attempts.
Error in_doubt(Error error) {
  if (retryable(error.code) || error.code == ErrorCode::expired) {
    if (error.code == ErrorCode::expired) error.retry_after_ms = 0;  // see check_window()
    error.code = ErrorCode::unknown_outcome;
    error.message =
        "an owner that got the change does not answer, and the next try failed: " + error.message;
  }
  return error;
}

Instant deadline_of(const Call& call) {
  const Duration asked = std::chrono::milliseconds(call.deadline_ms);
  const Duration left = call.deadline_ms == 0
                            ? Duration(limits::request_deadline_default)
                            : std::min<Duration>(asked, limits::request_deadline_most);
  return call.arrived.latest + left;
}

bool has_bounds(const wire::Apply& apply, const registers::Function& function) {
  const auto all = registers::steps_of(function, apply.arguments);
  return all && all->batch.has_bounds();
}

/// If `apply` is a retry, its first attempt may have run before there was a reason to refuse it.
Error refusal_of_change(const wire::Apply& apply, Error why) {
  if (apply.age_ms == 0) return why;
  why.code = ErrorCode::unknown_outcome;
  why.reason = ErrorReason::not_repeatable;
  return why;
}

Result<Bytes> stored_key(Token token, const wire::Key& key) {
  return encode_key({.token = token,
                     .bucket = key.bucket,
                     .partition_key = key.partition_key,
                     .sort_key = key.sort_key});
}

/// A session never reads from fallbacks, because horizons do not cover the writes in their hints.
wire::Sloppy sloppy_of(const auto& read) {
  return read.session.empty() ? read.sloppy : wire::Sloppy::no;
}

/// Returns Admission::Request::tokens. Backups and restores are the operator's work, so no tenant's
/// rate limit applies to them.
template <class Request>
std::optional<double> rate_tokens(const Call& call, const Request& request, const Bucket& bucket,
                                  const Epoch& epoch) {
  if (!call.is_metered || bucket.is_staging()) return std::nullopt;
  double tokens = 1;
  if constexpr (std::is_same_v<Request, wire::Scan>) {
    if (!request.backup.empty()) return std::nullopt;
    // A listing of a bucket scans every partition, so all these scans together take one token.
    if (request.partition_key.empty()) tokens /= epoch.partitions();
  }
  return call.is_admitted ? 0 : tokens;
}

}  // namespace

Service::Service(const Parts& parts, const Options& options)
    : parts_(parts),
      options_(options),
      admission_(parts.admission, options.admission),
      forwards_({.clock = parts.clock,
                 .timers = parts.timers,
                 .links = parts.links,
                 .answer = [this](const auto&... args) { relay(args...); },
                 .failed = [this](const auto&... args) { fail(args...); },
                 .stuck = [this](const auto&... args) { return start_anew(args...); },
                 .settle = parts.settle}),
      meter_(parts.log, options.slow),
      quorums_(options.node, parts.clock, parts.links),
      router_({parts.links, parts.placements, forwards_, quorums_, parts.coordinator}) {}

Service::~Service() {
  clients_.for_each(
      [this](std::uint64_t id) { parts_.timers.cancel(clients_.find(id)->patience); });
}

ProtocolId Service::add(ClientProtocol& protocol, activity::Caller caller) {
  protocols_.push_back(&protocol);
  meter_.add_protocol(caller);
  return ProtocolId{static_cast<std::uint8_t>(protocols_.size() - 1)};
}

void Service::serve(const Call& call, const wire::Apply& apply,
                    const registers::Function& function) {
  if (needs_new_ranges(apply)) {
    if (auto known = check_shapes_known(*view_, options_.node); !known) {
      return refuse(call, known.error());
    }
  }
  if (!is_write(apply)) return execute(from_here(call), apply, function);
  // An older coordinator would refuse the retry of such a change, although it may have run.
  if (!router_.do_members_know(wire::conditions_feature) && has_bounds(apply, function)) {
    return refuse(call, refusal_of_change(apply, {.code = ErrorCode::refused,
                                                  .message = router_.upgrade_advice(
                                                      wire::conditions_feature, "bounds")}));
  }
  Bytes arguments;
  const Bucket* bucket = epoch().bucket(apply.key.bucket);
  if (bucket != nullptr && !bucket->indexes.empty()) {
    const auto all = registers::steps_of(function, apply.arguments);
    const auto fits = all ? parts_.check_terms(all->batch, *bucket) : Result<void>();
    if (!fits) return refuse(call, refusal_of_change(apply, fits.error()));
  }
  const auto bounded = with_value_limit(apply, function, parts_.roles, bucket,
                                        options_.register_value_bytes, arguments);
  bounded ? execute(from_here(call), *bounded, function) : refuse(call, bounded.error());
}

void Service::execute(const Incoming& in, const wire::Get& get) {
  const ClampedClock::Hold hold(parts_.clock);
  if (auto goes = admission_.on_arrival(policy()); !goes) return refuse(in, goes.error());
  const auto place =
      router_.find(get.key, sloppy_of(get), {.asked = get.r, .is_for_feed = get.for_feed});
  if (!place) return refuse(in, place.error());
  if (!is_ours(in, *place, get)) return;
  auto key = stored_key(place->token, get.key);
  if (!key) return refuse(in, key.error());
  const auto client = admit(in, *place, get);
  if (!client) return;
  if (!is_at_hand(in, *key)) return park(in, get, *client, {{.key = *key}});
  if (waits_for_share(in, *place, get, *client)) return;
  ++counters_.gets;
  Evictions* evictions = admission_.evictions_of(*place->bucket);
  if (evictions != nullptr && !get.for_feed) evictions->note_get(*place->bucket, *key);
  parts_.coordinator.get({.client = *client,
                          .deadline = deadline_of(in.call),
                          .bucket = *place->bucket,
                          .placement = parts_.placements.of(place->asked)},
                         *key, get, now());
  give_back(*std::move(key));
}

void Service::execute(const Incoming& in, const wire::Put& put) {
  const ClampedClock::Hold hold(parts_.clock);
  if (auto goes = admission_.on_arrival(policy()); !goes) return refuse(in, goes.error());
  auto place = router_.find(put, in.call.is_from_port);
  if (!place) return refuse(in, place.error());
  if (auto fits = check_put(put, *place->bucket, options_.value_bytes); !fits) {
    return refuse(in, fits.error());
  }
  if (!is_ours(in, *place, put)) return;
  // Only the shard that holds the key knows whether it has begun an earlier attempt.
  // A full store takes most deletes, and a client of the native port can ask another owner itself.
  if (parts_.store.is_too_full_for(put.value.size()) && (!put.is_delete || in.call.is_from_port) &&
      router_.do_others_take(*place, put) && !parts_.coordinator.remembers(put.id, now())) {
    return forward(in, *place, put);
  }
  auto key = stored_key(place->token, put.key);
  if (!key) return refuse(in, key.error());
  const auto client = admit(in, *place, put);
  if (!client) return;
  if (!is_at_hand(in, *key)) {
    // A put without a context may keep the old values as siblings. The others here read first.
    const bool needs_values =
        put.context.empty() || place->bucket->is_merging() || put.precheck != wire::Precheck::none;
    const Detail detail = needs_values ? Detail::whole : Detail::outline;
    return park(in, put, *client, {{.key = *key, .detail = detail}});
  }
  if (waits_for_share(in, *place, put, *client)) return;
  if (const Bucket& bucket = *place->bucket; bucket.max_bytes != 0) {
    const auto verdict = admission_.on_write(ticket_of(*client), bucket, *key, put);
    if (!verdict) return fail(*client, verdict.error());
    if (*verdict == Admission::Verdict::wait) return delay(in, put, *client);
    if (auto* evictions = admission_.evictions_of(bucket)) evictions->note_put(bucket, *key, put);
  }
  ++counters_.puts;
  parts_.coordinator.put({.client = *client,
                          .deadline = deadline_of(in.call),
                          .bucket = *place->bucket,
                          .placement = parts_.placements.of(place->asked)},
                         *key, put, now());
  give_back(*std::move(key));
}

void Service::execute(const Incoming& in, const wire::Scan& scan) {
  if (auto goes = admission_.on_arrival(policy()); !goes) return refuse(in, goes.error());
  // A scan without a partition key reads a whole partition, and works in a bucket of any kind. A
  // scan with a partition key is refused in a linearizable bucket.
  const Bucket* bucket = scan.partition_key.empty() ? epoch().bucket(scan.bucket) : nullptr;
  auto place =
      router_.find(key_of(scan), sloppy_of(scan),
                   {.asked = scan.backup.empty() ? scan.r : wire::Quorum{wire::Quorum::all},
                    .is_for_feed = scan.for_feed},
                   bucket != nullptr ? bucket->kind : BucketKind::eventual);
  if (!place) return refuse(in, place.error());
  const std::uint32_t partitions = epoch().partitions();
  if (scan.partition_key.empty()) place->asked.partition = scan.partition;
  if (place->asked.partition.value >= partitions) {
    return refuse(in, {.code = ErrorCode::invalid_argument,
                       .message = "the partition does not exist; the cluster has partitions 0 to " +
                                  std::to_string(partitions - 1)});
  }
  if (scan.is_shaped()) {
    if (auto known = check_shapes_known(*view_, options_.node); !known)
      return refuse(in, known.error());
  }
  if (!is_ours(in, *place, scan)) return;
  wire::Scan placed = scan;
  placed.partition = place->asked.partition;
  const auto range = scan.backup.empty() ? coordinator::scan_range(placed, place->token, partitions)
                                         : backup_range(placed, epoch());
  if (!range) return refuse(in, range.error());
  const auto client = admit(in, *place, scan);
  if (!client) return;
  if (!is_at_hand(in, {})) {
    const KeyRange unread = coordinator::unread_range(*range, placed).value_or(*range);
    auto wanted = parts_.wanted_by(own_page_of(placed, unread, wall_now()));
    if (!wanted.empty()) return park(in, scan, *client, std::move(wanted));
  }
  if (waits_for_share(in, *place, scan, *client)) return;
  ++counters_.scans;
  if (!scan.backup.empty()) {
    place->bucket = &bucket_with_highest_r(epoch(), placed.partition);
    if (has_site_quorums(epoch().buckets())) placed.r = {wire::Quorum::each};
  }
  parts_.coordinator.scan({.client = *client,
                           .deadline = deadline_of(in.call),
                           .bucket = *place->bucket,
                           .placement = parts_.placements.of(place->asked),
                           .hides_other_buckets = epoch().bucket(system_bucket_name) != nullptr},
                          *range, placed, now());
}

void Service::execute(const Incoming& in, const wire::Apply& apply,
                      const registers::Function& function) {
  const ClampedClock::Hold hold(parts_.clock);
  const auto place =
      router_.find(apply.key, wire::Sloppy::bucket_default, {}, BucketKind::linearizable);
  if (!place) return refuse(in, place.error());
  if (!is_ours(in, *place, apply)) return;
  auto key = stored_key(place->token, apply.key);
  if (!key) return refuse(in, key.error());
  const auto client = admit(in, *place, apply);
  if (!client) return;
  if (!is_at_hand(in, *key)) return park(in, apply, *client, {{.key = *key}});
  using Pacing = registers::Function::Pacing;
  // The steps of a transaction must not wait, because others wait for its locks.
  if (function.pacing == Pacing::paced && waits_for_share(in, *place, apply, *client)) return;
  Evictions* evictions =
      function.pacing == Pacing::unseen ? nullptr : admission_.evictions_of(*place->bucket);
  if (evictions != nullptr && is_write(apply) && function.pacing == Pacing::paced) {
    const auto verdict =
        admission_.on_write(ticket_of(*client), *place->bucket, apply.key.partition_key);
    if (verdict == Admission::Verdict::wait) return delay(in, apply, *client);
  }
  const coordinator::Placement placement = parts_.placements.of(place->asked);
  const coordinator::Coordinator::Request request{
      .client = *client,
      .deadline = deadline_of(in.call),
      .bucket = *place->bucket,
      .placement = placement,
      .has_transactions = epoch().contents().has_transactions,
      .has_large_changes = epoch().contents().has_large_changes,
      .uses = evictions};
  if (park_for_pages(in, request, *key, apply)) return;
  ++counters_.applies;
  if (in.call.followers == Followers::none)
    return parts_.coordinator.apply(request, *key, apply, function, now());
  auto call = parts_.coordinator.follower_call(request, *key, apply, function, now());
  if (!call) return fail(*client, call.error());
  call->request = client->value;
  parts_.read_as_follower({.call = *std::move(call),
                           .key = *std::move(key),
                           .deadline = request.deadline,
                           .has_others = in.call.followers == Followers::any_node});
}

/// Parks a call that needs pages of its register which are not in memory. Returns false if it needs
/// none. A page names the pages below it, so a call may be parked once for each level of the tree.
bool Service::park_for_pages(const Incoming& in, const coordinator::Coordinator::Request& request,
                             BytesView key, const wire::Apply& apply) {
  const Store& store = parts_.store;
  if (store.is_at_hand(Space::records, {}) || in.page_fetches >= limits::register_page_fetches ||
      in.rehearsed >= limits::register_rehearsals) {
    return false;
  }
  std::vector<Wanted> cold;
  const auto stored = [&](BytesView name) {
    if (name == key || store.is_at_hand(Space::records, name) ||
        std::ranges::binary_search(in.fetched_pages, name)) {
      return store.get(Space::records, name).value_or(std::nullopt).value_or(Bytes());
    }
    const bool is_new = std::ranges::find(cold, name, &Wanted::key) == cold.end();
    if (is_new && cold.size() < limits::register_step) cold.push_back({.key = Bytes(name)});
    return Bytes();
  };
  const Instant began = parts_.clock.running_now();
  parts_.coordinator.rehearse(request, key, apply, stored, now());
  if (cold.empty()) return false;
  Incoming next = in;
  ++next.page_fetches;
  next.rehearsed += parts_.clock.running_now() - began;
  for (const Wanted& page : cold) next.fetched_pages.push_back(page.key);
  std::ranges::sort(next.fetched_pages);
  park(next, apply, request.client, std::move(cold));
  return true;
}

void Service::execute(const Incoming& in, const AnyRequest& request) {
  std::visit([&](const auto& typed) { execute(in, typed); }, request);
}

bool Service::start_anew(ClientHandle handle, const AnyRequest& request, Instant deadline) {
  Client* client = clients_.find(handle.value);
  const Instant now = parts_.clock.now();
  const auto left = std::chrono::floor<std::chrono::milliseconds>(deadline - now);
  if (client == nullptr || left.count() <= 0 ||
      !router_.may_leave_owner(request, client->timing.subject.partition)) {
    return false;
  }
  // A call that this node has tried to coordinate may always leave.
  if (client->moves >= moves_most && client->timing.route == activity::Route::other_node)
    return false;
  if (std::holds_alternative<wire::Put>(request)) {
    // Only the client can repeat a put safely, so the put ends here.
    if (!client->call.is_repeatable) return false;
    fail(handle, {.code = ErrorCode::unknown_outcome, .message = "the owner does not answer"});
    return true;
  }
  ++client->moves;
  client->may_have_run = std::visit([](const auto& typed) { return is_write(typed); }, request);
  Incoming in{client->call, client->from, handle, client->may_have_run};
  in.call.deadline_ms = static_cast<std::uint32_t>(left.count());
  in.call.arrived = {.earliest = now, .latest = now};
  in.call.followers = Followers::none;
  execute(in, request);
  return true;
}

/// Passes an owner's answer to a forwarded request on to the client.
void Service::relay(ClientHandle handle, const wire::FrameHeader& header, BytesView body) {
  const Client* client = clients_.find(handle.value);
  if (client == nullptr) return;
  if (client->may_have_run && header.kind == wire::Kind::error) {
    if (const auto error = wire::decode<wire::ErrorReply>(body)) {
      return fail(handle, wire::to_error(*error));
    }
  }
  Answer answer = protocol_of(client->call).translate(header, body);
  if (client->ticket.is_metered && header.kind == wire::Kind::scan_reply) {
    const auto page = wire::decode<wire::ScanReply>(body);
    answer.has_records = page && has_records(*page);
  }
  send(handle, *client, std::move(answer), {});
}

template <class Request>
bool Service::is_ours(const Incoming& in, const Place& place, const Request& request) {
  if constexpr (requires { request.session; }) {
    if (!request.session.empty()) {
      if (auto own = session::check_cluster(request.session, epoch().cluster()); !own) {
        refuse(in, own.error());
        return false;
      }
    }
  }
  if (!router_.is_for_this_node(place, request, in.call.followers)) {
    forward(in, place, request);
    return false;
  }
  const ShardIndex shard{static_cast<std::uint16_t>(place.asked.partition.value % options_.shards)};
  if (shard == options_.shard) return true;
  pass_to(shard, in, place, request);
  return false;
}

/// Forwards a request to another node.
template <class Request>
void Service::forward(const Incoming& in, Place place, Request request) {
  if constexpr (std::is_same_v<Request, wire::Put>) {
    // The first attempt may have run on any shard of this node. Another owner never runs a retry,
    // but confirms it if it has the value.
    const bool is_new = !forwards_.has_passed_on(request.id);
    if (is_new && request.age_ms != 0 && request.repetition == 0 && router_.are_names_known()) {
      request.is_retry = true;
    }
    if (is_new && !request.is_retry && parts_.coordinator.remembers(request.id, now())) {
      return refuse(in, {.code = ErrorCode::unknown_outcome,
                         .message = "this node began the write, but does not own the key any more; "
                                    "read the key to see the result"});
    }
  }
  if (auto fine = router_.prepare_forward(place, request); !fine) return refuse(in, fine.error());
  const auto client = admit(in, place, request, activity::Route::other_node);
  if (!client) return;
  if (in.call.must_stay) {
    return fail(*client, {.code = ErrorCode::not_owner,
                          .message = "this node cannot coordinate the write, which has not run"});
  }
  // A register is fastest if all its requests go to the same owner.
  const bool prefers_own_site = !std::is_same_v<Request, wire::Apply> && !place.wants_first_owner;
  forwards_.pass_on(*client, request, parts_.placements.others(place.asked, prefers_own_site),
                    deadline_of(in.call));
}

/// Forwards a request to another shard of this node. Both shards apply admission control to it.
/// Per-connection limits are checked only here, because the other shard does not know the client's
/// connection.
template <class Request>
void Service::pass_to(ShardIndex shard, const Incoming& in, const Place& place,
                      const Request& request) {
  const auto client = admit(in, place, request, activity::Route::other_shard);
  if (!client) return;
  ++counters_.passed_between_shards;
  PassedRequest passed{options_.shard, *client, in.call, OwnedRequest(request), in.may_have_run};
  // Only this shard charges the rate limit, and only its client can repeat the request.
  passed.call.is_metered = passed.call.is_repeatable = false;
  if (!parts_.mesh.pass_on(shard, std::move(passed))) {
    return fail(*client, {.code = ErrorCode::overloaded,
                          .message = "the shard that owns the key is stuck, or its queue is full",
                          .retry_after_ms = 10});
  }
  const Duration left = deadline_of(in.call) - parts_.clock.now() + answer_grace;
  clients_.find(client->value)->patience = parts_.timers.start(left, [this, client] {
    constexpr bool is_put =
        std::is_same_v<Request, wire::Put> || std::is_same_v<Request, wire::Apply>;
    fail(*client, {.code = is_put ? ErrorCode::unknown_outcome : ErrorCode::unavailable,
                   .message = "the shard that owns the key did not answer in time"});
  });
}

template <class Request>
std::optional<Service::ClientHandle> Service::admit(const Incoming& in, const Place& place,
                                                    const Request& request, activity::Route route) {
  const Instant now = parts_.clock.now();
  Admission::Request asked{.bucket = *place.bucket,
                           .bytes = in.call.bytes,
                           .arrived = in.call.arrived,
                           .deadline = deadline_of(in.call),
                           .only_reads = !is_write(request)};
  if (route == activity::Route::here) {
    if (!asked.only_reads) asked.backlog = parts_.store.backlog();
    // The window of a put is checked against its timestamp, in node/replica/mint.cc.
    if constexpr (std::is_same_v<Request, wire::Apply>) asked.not_after_ms = request.not_after_ms;
  }
  if (place.bucket->has_max_rate())
    asked.tokens = rate_tokens(in.call, request, *place.bucket, epoch());
  // A dummy connection, used if the client is connected to another shard. That shard counts the
  // request against the real connection's limits.
  ConnectionLoad elsewhere;
  const bool is_here = in.from.shard == options_.shard;
  auto* load = is_here ? protocol_of(in.call).load(in.call.connection) : nullptr;
  const auto goes = in.client ? admission_.admit_again(asked, now)
                              : admission_.admit(asked, load != nullptr ? *load : elsewhere, now);
  if (!goes) {
    refuse(in, goes.error());
    return std::nullopt;
  }
  if (in.client) {
    clients_.find(in.client->value)->timing.route = route;
    return in.client;
  }
  parts_.budget.note_request(place.bucket->id);
  parts_.coordinator.set_under_pressure(admission_.is_under_pressure(now));
  // Admission counts every request in the slab against this limit, so a slot is free.
  const std::uint64_t id = clients_.take(options_.admission.requests_a_shard).value();
  Client& client = *clients_.find(id);
  client.from = in.from;
  client.call = in.call;
  client.ticket = {
      .bucket = place.bucket->id, .is_metered = asked.tokens.has_value(), .bytes = asked.bytes};
  client.latency = nullptr;
  if (is_here && std::is_same_v<Request, wire::Get>) client.latency = &counters_.get_latency;
  if (is_here && std::is_same_v<Request, wire::Put>) client.latency = &counters_.put_latency;
  client.patience = {};
  client.moves = 0;
  client.may_have_run = in.may_have_run;
  client.timing.begin(request, route, now);
  // Any owner serves a follower read, and a request to an eventual bucket. But a node that is no
  // owner forwards them to the first one, unless the read names further registers.
  client.timing.is_led = request.forwarded || (std::is_same_v<Request, wire::Apply> &&
                                               in.call.followers == Followers::none);
  client.timing.subject.token = place.token;
  client.timing.subject.partition = place.asked.partition;
  return ClientHandle{id};
}

/// Parks an admitted request until another thread has read its records from disk, then restarts the
/// request.
template <class Request>
void Service::park(const Incoming& in, const Request& request, ClientHandle client,
                   std::vector<Wanted> wanted) {
  ParkedFrames::Request waiting{.wanted = std::move(wanted),
                                .bytes = in.call.bytes,
                                .whose = ParkedFrames::Whose::clients,
                                .until = deadline_of(in.call)};
  if (!parts_.parked.park(std::move(waiting), resumption(in, request, client))) {
    fail(client, ParkedFrames::no_room());
  }
}

/// Holds a request back while its bucket takes more than its share of this shard, then restarts it.
/// Returns false if the request may go on now.
template <class Request>
bool Service::waits_for_share(const Incoming& in, const Place& place, const Request& request,
                              ClientHandle client) {
  if (place.bucket->is_staging() && !in.has_share) [[unlikely]] {
    if (waits_as_background(in, request, client)) return true;
  }
  std::uint64_t not_after_ms = 0;
  if constexpr (requires { request.not_after_ms; }) not_after_ms = request.not_after_ms;
  const auto verdict = admission_.on_begin(place.bucket->id, in.has_share, not_after_ms);
  if (verdict && *verdict == Admission::Verdict::go) return false;
  if (!verdict) {
    fail(client, verdict.error());
    return true;
  }
  Incoming next = in;
  next.has_share = true;
  const auto waits = admission_.wait_for_share(
      ticket_of(client), deadline_of(in.call), not_after_ms,
      [resume = resumption(next, request, client)]() mutable { resume(true); });
  if (!waits) fail(client, waits.error());
  return true;
}

/// Lets a request of a restore wait for the budget of background work, if there are other clients.
template <class Request>
bool Service::waits_as_background(Incoming in, const Request& request, ClientHandle client) {
  if (!parts_.budget.has_clients()) return false;
  in.has_share = true;
  parts_.budget.serve([resume = resumption(in, request, client)]() mutable { resume(true); });
  return true;
}

/// Holds a write back while eviction is behind, then restarts it.
template <class Request>
void Service::delay(const Incoming& in, const Request& request, ClientHandle client) {
  admission_.delay(ticket_of(client), deadline_of(in.call), request.not_after_ms,
                   [resume = resumption(in, request, client)]() mutable { resume(true); });
}

/// Returns the callback that restarts an admitted request after a wait.
template <class Request>
ParkedFrames::Serve Service::resumption(const Incoming& in, const Request& request,
                                        ClientHandle client) {
  return [this, in = in, client, owned = OwnedRequest(request)](bool is_in_time) mutable {
    const ClampedClock::Hold hold(parts_.clock);
    activity::Timing& timing = clients_.find(client.value)->timing;
    timing.parked = parts_.clock.now() - timing.admitted;
    const bool is_here = in.from.shard == options_.shard;
    if (is_here && protocol_of(in.call).load(in.call.connection) == nullptr) {
      fail(client, {.code = ErrorCode::closed, .message = "the client has disconnected"});
    } else if (!is_in_time) {
      ++counters_.expired;
      fail(client,
           {.code = ErrorCode::expired,
            .message =
                "the deadline passed while the record was read from disk; nothing was executed"});
    } else {
      in.client = client;
      execute(in, owned.request());
    }
    parts_.settle();
  };
}

void Service::on_passed(const PassedRequest& passed) {
  const Incoming in{.call = passed.call,
                    .from = {passed.from, passed.client},
                    .may_have_run = passed.may_have_run};
  execute(in, passed.request.request());
  parts_.settle();
}

void Service::on_passed_answer(ClientHandle client, Answer answer) {
  if (const Client* found = clients_.find(client.value))
    send(client, *found, std::move(answer), {});
}

void Service::fail(ClientHandle client, const Error& error) {
  const Client* found = clients_.find(client.value);
  const bool is_dismissed = found != nullptr && error.code == ErrorCode::not_owner &&
                            (found->call.followers != Followers::none || found->call.must_stay);
  if (!is_dismissed) ++counters_.failed;
  if (found == nullptr) return;
  const Error told = found->may_have_run ? in_doubt(error) : error;
  send(client, *found, protocol_of(found->call).to_answer(told),
       {.error = &told, .is_dismissed = is_dismissed});
}

void Service::refuse(const Incoming& in, const Error& error) {
  if (in.client) return fail(*in.client, error);
  if (error.reason != ErrorReason::rate_limited) ++counters_.failed;
  auto& protocol = protocol_of(in.call);
  Answer answer = protocol.to_answer(in.may_have_run ? in_doubt(error) : error);
  if (in.from.shard == options_.shard) {
    protocol.send(in.call.connection, in.call.request_id, std::move(answer));
  } else {
    parts_.mesh.answer(in.from.shard, in.from.client, std::move(answer));
  }
}

void Service::send(ClientHandle handle, const Client& client, Answer&& answer, Ending ending) {
  const bool is_read = ending.error == nullptr && !client.timing.is_write();
  if (!admission_.may_answer(answer.bytes.size(), is_read)) {
    return fail(handle, MemoryGauge::refusal());
  }
  // The reference `client` stays valid after its slot is released, because only the next request
  // overwrites the slot.
  clients_.release(handle.value);
  if (client.patience.value != 0) parts_.timers.cancel(client.patience);
  auto& protocol = protocol_of(client.call);
  const bool is_here = client.from.shard == options_.shard;
  ConnectionLoad elsewhere{.requests = 1, .bytes = client.ticket.bytes};
  auto* load = is_here ? protocol.load(client.call.connection) : &elsewhere;
  admission_.finish(client.ticket, load != nullptr ? *load : elsewhere, answer.bytes.size(),
                    answer.has_records && client.timing.subject.key.view().empty());
  measure(client, ending);
  if (is_here) {
    protocol.send(client.call.connection, client.call.request_id, std::move(answer));
  } else {
    parts_.mesh.answer(client.from.shard, client.from.client, std::move(answer));
  }
}

void Service::measure(const Client& client, Ending ending) {
  const activity::Timing& timing = client.timing;
  // If another shard has served the request, that shard has already added it to the metrics.
  const bool is_measured = timing.route == activity::Route::other_shard && ending.error == nullptr;
  if (timing.is_watch || ending.is_dismissed || (is_measured && client.latency == nullptr)) return;
  const Instant end = parts_.clock.now();
  const Duration total = end - client.call.arrived.latest;
  if (client.latency != nullptr) client.latency->add(total);
  if (is_measured) return;
  meter_.count(timing, client.call.protocol.value, total, end);
  if (ending.siblings != 0) meter_.note_siblings(timing.subject, ending.siblings, end);
  if (!meter_.is_slow(total)) return;
  meter_.note_slow(timing,
                   {.protocol = client.call.protocol.value,
                    .total = total,
                    .waits = ending.waits ? ending.waits : parts_.coordinator.answered_waits(),
                    .forwarded_to = forwards_.last_owner(),
                    .error = ending.error},
                   end, parts_.clock.wall_now());
}

coordinator::Now Service::now() const {
  return {parts_.clock.now(), wall_now(), parts_.clock.trusted_until(), parts_.clock.is_verified(),
          parts_.clock.is_agreed()};
}

}  // namespace coterie::service

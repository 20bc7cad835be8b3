#include "node/shard/shard.h"

#include <algorithm>
#include <array>
#include <initializer_list>
#include <utility>

#include "base/hash.h"
#include "base/wire/feature_bits.h"
#include "node/service/retrying_client.h"
#include "node/shard/copies/key_bucket.h"
#include "node/shard/packing_rules.h"
#include "node/shard/relay_requests.h"

namespace coterie {

namespace {

void warn_of_doubt(std::size_t in_doubt, ShardIndex shard, Log& log) {
  if (in_doubt == 0) return;
  log.warn("repair", "shard " + std::to_string(shard.value) +
                         ": the machine restarted while this node ran, so the last writes "
                         "to interval buckets may be lost. " +
                         std::to_string(in_doubt) +
                         " partition copies answer no reads of these buckets until they "
                         "have been compared with the other owners");
}

std::vector<BucketId> staging_buckets(const Epoch& epoch) {
  std::vector<BucketId> out;
  for (const Bucket& bucket : epoch.buckets()) {
    if (bucket.is_staging()) out.push_back(bucket.id);
  }
  return out;
}

/// Returns a seed for the request ids of range deletes. It differs for each shard and each run.
std::uint64_t removal_seed(const Shard::Options& options) {
  return hash64(to_hex(options.node) + std::to_string(options.shard.value), options.run.value);
}

}  // namespace

Shard::Shard(const Environment& environment, Options options, Random random,
             std::shared_ptr<const RingView> view)
    : clock_(environment.clock),
      env_{.roles = environment.roles,
           .clock = clock_,
           .timers = environment.timers,
           .turns = environment.turns,
           .store = environment.store,
           .mesh = environment.mesh,
           .log = environment.log,
           .on_evidence = environment.on_evidence},
      options_(std::move(options)),
      transport_(options_.node, env_.clock, env_.timers),
      connections_(options_.memory.unread_bytes),
      links_(
          env_.clock, random.fork(), [this](ShardIndex theirs) { return hello(theirs); },
          options_.memory.link_bytes),
      gate_(
          env_.store,
          [this](ConnectionId to, Bytes&& frame) { connections_.send(to, std::move(frame)); },
          [this](coordinator::Tag tag) {
            const ClampedClock::Hold hold(clock_);
            coordinator_.on_local_durable(tag, now());
            service_.admission().shares().end_event();
          }),
      replicas_(env_.store, gate_, options_.upkeep.handoff.book, options_.doubt, random),
      waiting_{
          .parked = ParkedFrames(env_.store, env_.timers, env_.clock, options_.memory.parked_bytes),
          .budget = BackgroundBudget(budget_parts(environment.clock))},
      calls_({env_.clock, env_.timers, links_, options_.node}, options_.upkeep.far_bytes_a_second),
      shard_calls_(shard_calls_parts()),
      placements_(options_.node, env_.clock, links_, replicas_.hints()),
      service_(service_parts(environment.clock), service_options()),
      native_{
          .protocol = NativeProtocol({.self = options_.node,
                                      .turns = env_.turns,
                                      .connections = connections_,
                                      .service = service_,
                                      .file_rules = options_.file_rules}),
          .removals = {clock_, connections_, make_local_client("ranges", removal_seed(options_))}},
      port_(port_parts()),
      coordinator_(options_.node, env_.roles, replicas_, port_, coordinator_options()),
      quorum_reads_(quorum_reads_parts()),
      upkeep_(upkeep_parts(), options_.node, options_.shard, options_.shards, options_.upkeep,
              random),
      derived_{
          .feeds = ShardFeeds(
              note_requests_parts(),
              {.self = options_.node, .stamp = options_.run.value, .power_loss = options_.doubt},
              options_.note_bytes),
          .indexes = queries::ShardIndexes(indexes_parts()),
          .queries = queries::Queries(queries_parts())},
      peer_requests_(peer_requests_parts()),
      backups_{.snapshots = snapshots::Requests(snapshots_parts()),
               .restores = RestoreRequests({clock_, env_.store, replicas_, gate_, connections_,
                                            waiting_.budget, options_.value_bytes})},
      wakeup_(env_.clock, env_.timers,
              [this] {
                if (links_.next_look() <= env_.clock.now()) look_at_links();
                coordinator_.on_time(now());
                settle();
              }),
      hosted_{.drain = Drain({env_.clock, env_.timers, [this] { return is_idle(); }})} {
  replicas_.registers().set_change_handler(
      [this](BytesView key) { coordinator_.on_register_changed(key); });
  purges().set_clock_check([this] { return coordinator_.is_clock_steady(now()); });
  copies().set_gain_handler(
      [this](PartitionId partition) { upkeep_.on_gained(partition, *view_->epoch); });
  derived_.feeds.serve_journal(shard_calls_);
  scrub().set_begin_handler([this] { derived_.indexes.indexes().begin_scrub(); });
  set_view(std::move(view));
  warn_of_doubt(copies().copies_in_doubt(), options_.shard, env_.log);
  env_.store.set_progress_handler([this] { on_store_progress(); });
  store_news_.tell_encryption(env_.store.status().encryption, options_.shard, env_.log);
}

Shard::~Shard() {
  env_.store.set_progress_handler({});
}

std::unique_ptr<service::LocalClient> Shard::make_local_client(
    std::string_view name, std::uint64_t seed, std::shared_ptr<service::ChangeNumbers> numbers) {
  const service::RetryingClient::Parts parts{clock_, env_.timers, env_.turns, service_};
  return std::make_unique<service::RetryingClient>(parts, activity::Caller{.name = name}, seed,
                                                   std::move(numbers));
}

std::unique_ptr<service::LocalClient> Shard::make_background_client(
    std::uint64_t seed, std::shared_ptr<service::ChangeNumbers> numbers) {
  const service::RetryingClient::Parts parts{clock_, env_.timers, env_.turns, service_};
  return std::make_unique<service::RetryingClient>(parts, activity::Caller{.is_background = true},
                                                   seed, std::move(numbers));
}

ShardCalls::Parts Shard::shard_calls_parts() {
  return {.self = {options_.node, options_.shard},
          .shards = options_.shards,
          .clock = clock_,
          .timers = env_.timers,
          .peers = calls_,
          .connections = connections_,
          .post = std::bind_front(&Mesh::run_on, &env_.mesh),
          .on_frame = std::bind_front(&Shard::on_frame, this, Connections::inner),
          .settle = [this] { settle(); }};
}

service::Service::Parts Shard::service_parts(const Clock& own_clock) {
  const ShardCalls::Target self{options_.node, options_.shard};
  const auto check_room = [this](auto key, const auto& put) { return sizes().check_put(key, put); };
  return {.roles = env_.roles,
          .clock = clock_,
          .timers = env_.timers,
          .store = env_.store,
          .mesh = env_.mesh,
          .links = links_,
          .parked = waiting_.parked,
          .budget = waiting_.budget,
          .placements = placements_,
          .coordinator = coordinator_,
          .admission = {clock_, own_clock, env_.timers, env_.turns, shard_calls_, self,
                        options_.memory_gauge, check_room},
          .log = env_.log,
          .settle = [this] { settle(); },
          .read_as_follower =
              [this](service::FollowerRead read) { quorum_reads_.add(std::move(read)); },
          .wanted_by = std::bind_front(&LocalCopies::wanted_by, &replicas_.copies()),
          .check_terms =
              [this](const wire::Batch& batch, const Bucket& bucket) {
                return derived_.indexes.indexes().reader().check_batch(batch, bucket);
              }};
}

service::Service::Options Shard::service_options() const {
  return {.node = options_.node,
          .shard = options_.shard,
          .shards = options_.shards,
          .value_bytes = options_.value_bytes,
          .register_value_bytes = options_.register_value_bytes,
          .admission = options_.admission,
          .slow = options_.slow};
}

CoordinatorPort::Parts Shard::port_parts() {
  return {.clock = clock_,
          .mesh = env_.mesh,
          .links = links_,
          .relays = calls_.relays(),
          .placements = placements_,
          .service = service_,
          .leave_hint = std::bind_front(&Shard::leave_hint, this),
          .mark = [this](PartitionId partition, NodeId target,
                         Duration age) { upkeep_.handoff().mark(partition, target, age); },
          .compare_soon =
              [this](PartitionId partition, NodeId target) {
                // Without anti-entropy, nothing would remove the mark.
                if (options_.upkeep.anti_entropy.enabled) upkeep_.handoff().mark(partition, target);
              },
          .coordinator = coordinator_,
          .timers = env_.timers,
          .rpcs = make_background_client(0)};
}

void Shard::leave_hint(PartitionId partition, BytesView key, NodeId target, Duration age) {
  if (is_of_deleted_bucket(*view_->epoch, key)) return;
  upkeep_.handoff().leave(partition, key, target, age);
}

bool Shard::keep_hint_as_relay(const wire::ReplicaWrite& write, NodeId target) {
  const Epoch& epoch = *view_->epoch;
  const PartitionId partition = write.scope.partition;
  if (partition.value >= epoch.partitions() || !epoch.holds(target, partition)) return false;
  // If this node's own write waits for an epoch or the disk, handoff could send the old record.
  if (write.scope.configuration > epoch.configuration(partition) ||
      !env_.store.is_at_hand(Space::records, write.key))
    return false;
  // Handoff cannot deliver a register, because the owner may have promised a higher ballot.
  const Bucket* bucket = bucket_of(epoch, write.key);
  if (bucket == nullptr || bucket->is_linearizable()) return false;
  leave_hint(partition, write.key, target, {});
  return true;
}

quorum_reads::QuorumReads::Parts Shard::quorum_reads_parts() {
  return {.roles = env_.roles,
          .questions = {.self = options_.node,
                        .run = options_.run,
                        .shard = options_.shard,
                        .store = env_.store,
                        .replicas = replicas_,
                        .gate = gate_,
                        .calls = shard_calls_},
          .shards = options_.shards,
          .clock = clock_,
          .timers = env_.timers,
          .links = links_,
          .placements = placements_,
          .service = service_,
          .memory = options_.memory_gauge};
}

BackgroundBudget::Parts Shard::budget_parts(const Clock& own_clock) {
  return {
      .clock = own_clock,
      .timers = env_.timers,
      .is_under_pressure = [this] { return service_.admission().is_under_pressure(clock_.now()); },
      .is_disk_behind = [this] { return env_.store.backlog() != Backlog::none; }};
}

Upkeep::Parts Shard::upkeep_parts() {
  return {.clock = clock_,
          .timers = env_.timers,
          .budget = waiting_.budget,
          .store = env_.store,
          .log = env_.log,
          .replicas = replicas_,
          .gate = gate_,
          .links = links_,
          .calls = calls_,
          .shard_calls = shard_calls_,
          .parked = waiting_.parked,
          .admission = service_.admission(),
          .on_evidence = env_.on_evidence,
          .settle = [this](PartitionId partition, BytesView key) {
            coordinator_.repair(partition, key, now());
          }};
}

coordinator::Options Shard::coordinator_options() {
  coordinator::Options out = options_.coordinator;
  out.run = options_.run;
  out.running_now = [this] { return clock_.running_now(); };
  out.turn_began = [this] { return env_.turns.began(); };
  out.memory = options_.memory_gauge;
  out.bucket_refusal = [this](BucketId bucket) { return sizes().refusal(bucket); };
  return out;
}

PeerRequests::Parts Shard::peer_requests_parts() {
  return {.run = options_.run,
          .clock = clock_,
          .turns = env_.turns,
          .store = env_.store,
          .replicas = replicas_,
          .quorum_reads = quorum_reads_.questions().own_votes(),
          .indexes = derived_.indexes,
          .comparisons = upkeep_.repair().answers(),
          .streams = upkeep_.streams().source(),
          .gate = gate_,
          .parked = waiting_.parked,
          .budget = waiting_.budget,
          .shares = service_.admission().shares(),
          .connections = connections_,
          .mesh = env_.mesh,
          .settle = [this] { settle(); },
          .memory = options_.memory_gauge};
}

NoteRequests::Parts Shard::note_requests_parts() {
  return {.clock = clock_,
          .timers = env_.timers,
          .store = env_.store,
          .held = replicas_.held(),
          .gate = gate_,
          .parked = waiting_.parked,
          .connections = connections_};
}

queries::ShardIndexes::Parts Shard::indexes_parts() {
  return {.self = options_.node,
          .run = options_.run,
          .shard = options_.shard,
          .clock = clock_,
          .timers = waiting_.budget,
          .store = env_.store,
          .log = env_.log,
          .held = replicas_.held(),
          .fill_secret = options_.fill_secret,
          .requests = make_background_client(0)};
}

queries::Queries::Parts Shard::queries_parts() {
  return {.gatherer = {.self = options_.node,
                       .shards = options_.shards,
                       .clock = clock_,
                       .timers = env_.timers,
                       .placements = placements_,
                       .calls = shard_calls_,
                       .settle = [this] { settle(); }},
          .service = service_,
          .connections = connections_,
          .requests = make_local_client("indexes", 0)};
}

snapshots::Requests::Parts Shard::snapshots_parts() {
  return {.self = options_.node,
          .clock = clock_,
          .timers = env_.timers,
          .held = replicas_.held(),
          .gate = gate_,
          .connections = connections_,
          .reads = {env_.roles, clock_, env_.store, waiting_.parked, waiting_.budget, calls_,
                    [this] { settle(); }}};
}

void Shard::attach(Transport& transport) {
  transport_.attach(transport);
  connections_.attach(transport_);
  links_.attach(transport_);
  upkeep_.set_view_of_senders();
}

void Shard::set_view(std::shared_ptr<const RingView> view) {
  const bool has_new_epoch = view_ == nullptr || view_->epoch != view->epoch;
  const auto is_deleted = [&view](const Bucket& old) { return view->epoch->was_deleted(old.id); };
  if (view_ != nullptr && has_new_epoch &&
      std::ranges::any_of(view_->epoch->buckets(), is_deleted)) {
    coordinator_.on_bucket_deleted();
  }
  view_ = std::move(view);
  env_.store.set_packing(packing_rules(*view_));
  clock_.set_bounds(view_->clock, view_->clock_trust);
  coordinator_.on_clock(now());
  if (has_new_epoch) transport_.set_epoch(view_->epoch);
  const std::vector<SlowNode> slow_before = links_.slow_nodes();
  links_.set_view(view_);
  links_.paces().set_view(options_.node, *view_);
  calls_.relays().set_view(view_);
  placements_.set_view(view_);
  service_.set_view(view_);
  native_.protocol.set_view(view_);
  port_.set_view(view_);
  quorum_reads_.set_view(view_);
  peer_requests_.set_view(view_);
  derived_.queries.set_view(view_);
  if (has_new_epoch) {
    waiting_.budget.set_restored(staging_buckets(*view_->epoch));
    derived_.indexes.set_epoch(view_->epoch);
    derived_.feeds.set_epoch(view_->epoch);
    backups_.snapshots.set_epoch(view_->epoch);
    replicas_.set_epoch(view_->epoch, options_.node, options_.shard, options_.shards, clock_.now());
  }
  upkeep_.set_view(view_);
  if (connections_.is_attached()) {
    // Handle lost links before the calls below send new requests. report_lost_links() fails every
    // request that is pending on such a link, so calling it later would fail the new ones, too.
    report_lost_links();
    leave_slow_nodes(slow_before);
    if (has_new_epoch) {
      peer_requests_.on_epoch();
      coordinator_.on_ring(now());
    }
    upkeep_.set_view_of_senders();
  }
  settle();
}

wire::Hello Shard::hello(ShardIndex theirs) const {
  return {.role = wire::Role::peer,
          .cluster = view_->epoch->cluster(),
          .node = options_.node,
          .run = options_.run,
          .shard = theirs,
          .shards = options_.shards,
          .features = wire::own_features,
          .build = options_.build};
}

void Shard::on_open(ConnectionId connection, const wire::Hello& theirs) {
  transport_.on_open(connection, theirs);
  if (!links_.target_of(connection)) return connections_.on_open(connection, theirs);
  links_.on_open(connection, theirs);
  // If the address belongs to a different node than expected, the call above has closed the link.
  // Report the lost link to any requests that were waiting on it.
  settle();
}

void Shard::on_closed(ConnectionId connection, const Error& /*why*/) {
  transport_.on_closed(connection);
  connections_.on_closed(connection);
  peer_requests_.on_closed(connection);
  links_.on_closed(connection);
  settle();
}

void Shard::on_frame(ConnectionId connection, const wire::FrameHeader& header, BytesView body) {
  if (connections_.holds_back(connection, header, body)) return;
  const bool is_wrapped = header.kind == wire::Kind::packed ||
                          (header.kind == wire::Kind::bundle && transport_.is_node(connection));
  if (is_wrapped) return on_wrapped_frame(connection, header, body);
  on_plain_frame(connection, header, body);
}

void Shard::on_wrapped_frame(ConnectionId connection, const wire::FrameHeader& header,
                             BytesView body) {
  if (header.kind == wire::Kind::bundle) {
    const auto take = std::bind_front(&Shard::on_plain_frame, this, connection);
    if (!Bundles::open(body, take)) port_.count_undecodable();
    return;
  }
  const auto plain = transport_.unpack(connection, header, body);
  if (plain) return on_plain_frame(connection, plain->header, plain->body);
  port_.count_undecodable();
}

/// Says which part of the shard gets each kind of frame. PeerRequests has its own table.
struct Shard::Table {
  using Header = wire::FrameHeader;
  using Handler = void (*)(Shard&, ConnectionId, const Header&, BytesView);

  static void to_client_port(Shard& self, ConnectionId from, const Header& header, BytesView body) {
    self.native_.protocol.on_frame(from, header, body);
  }
  static void to_removals(Shard& self, ConnectionId from, const Header& header, BytesView body) {
    self.native_.removals.on_frame(from, header, body, *self.view_->epoch);
  }
  static void to_queries(Shard& self, ConnectionId from, const Header& header, BytesView body) {
    self.derived_.queries.on_frame(from, header, body);
  }
  static void to_feeds(Shard& self, ConnectionId from, const Header& header, BytesView body) {
    self.derived_.feeds.requests().on_frame(from, header, body);
  }
  static void to_snapshots(Shard& self, ConnectionId from, const Header& header, BytesView body) {
    self.backups_.snapshots.on_frame(from, header, body);
  }
  static void to_restores(Shard& self, ConnectionId from, const Header& header, BytesView body) {
    self.backups_.restores.on_frame(from, header, body);
  }
  static void to_relay(Shard& self, ConnectionId from, const Header& header, BytesView body) {
    const RelayParts parts{self.options_.node, self.connections_, self.calls_, self.peer_requests_,
                           std::bind_front(&Shard::keep_hint_as_relay, &self)};
    if (!serve_relay(parts, from, header, body)) self.port_.count_undecodable();
  }
  static void to_calls(Shard& self, ConnectionId from, const Header& header, BytesView body) {
    if (self.connections_.peer(from) == nullptr) return self.on_answer(from, header, body);
    if (!self.shard_calls_.on_request(from, header.request_id, body))
      self.port_.count_undecodable();
  }
  static void to_links(Shard& self, ConnectionId from, const Header& /*header*/,
                       BytesView /*body*/) {
    self.links_.on_go_away(from);
  }
  /// Handling these answers reads the time several times. `hold` caches the time, so that the
  /// system clock is read only once.
  static void to_reads(Shard& self, ConnectionId from, const Header& header, BytesView body) {
    const ClampedClock::Hold hold(self.clock_);
    self.on_answer(from, header, body);
  }

  /// Returns null if the kind has no row.
  static Handler handler_of(wire::Kind kind) {
    // This lookup runs for every frame, so the rows become an array with the kind as its index.
    static constexpr auto handlers = [] {
      using enum wire::Kind;
      std::array<Handler, 128> out{};
      const auto row = [&out](std::initializer_list<wire::Kind> kinds, Handler handler) {
        for (const wire::Kind each : kinds) out.at(std::to_underlying(each)) = handler;
      };
      row({get, put, scan, apply, ring, log_in}, to_client_port);
      row({remove_range}, to_removals);
      row({find}, to_queries);
      row({notes}, to_feeds);
      row({snapshot_step, snapshot_read, snapshot_scan}, to_snapshots);
      row({restore_batch}, to_restores);
      row({relay, relay_later}, to_relay);
      row({broadcast}, to_calls);
      row({go_away}, to_links);
      row({apply_reply, glance_reply, replica_read_reply}, to_reads);
      return out;
    }();
    const std::size_t number = std::to_underlying(kind);
    return number < handlers.size() ? handlers[number] : nullptr;
  }
};

void Shard::on_plain_frame(ConnectionId connection, const wire::FrameHeader& header,
                           BytesView body) {
  transport_.on_frame(connection, header, body);
  if (const Table::Handler handler = Table::handler_of(header.kind)) {
    handler(*this, connection, header, body);
  } else if (PeerRequests::takes(header.kind)) {
    peer_requests_.on_frame(connection, header, body);
  } else {
    on_answer(connection, header, body);
  }
  settle();
}

void Shard::on_answer(ConnectionId connection, const wire::FrameHeader& header, BytesView body) {
  const auto from = links_.on_heard(connection);
  if (from && header.kind == wire::Kind::ring_reply) return links_.on_probe_answered(connection);
  if (from && header.kind == wire::Kind::relayed && on_relayed(*from, header, body)) return;
  if (from && (service_.forwards().on_frame(header, body) || calls_.on_frame(header, body))) return;
  if (!from || !port_.on_frame(*from, header, body)) port_.count_undecodable();
}

/// Handles the answer as if the recipient had sent it directly. Returns false if it is malformed.
bool Shard::on_relayed(NodeId relay, const wire::FrameHeader& header, BytesView body) {
  const auto relayed = wire::decode<wire::Relayed>(body);
  if (!relayed) return false;
  const bool is_stored = relayed->refusal.empty();
  const Bytes answer = is_stored
                           ? wire::encode(wire::ReplicaWriteReply{}, {}).substr(wire::header_bytes)
                           : Bytes(relayed->refusal);
  const wire::FrameHeader direct{
      .kind = is_stored ? wire::Kind::replica_write_reply : wire::Kind::error,
      .request_id = header.request_id};
  if (relayed->is_hinted && calls_.on_hinted(header.request_id)) return true;
  if (calls_.on_frame(direct, answer)) return true;
  if (!relayed->is_hinted) return port_.on_frame(relayed->from, direct, answer);
  coordinator_.on_hinted(coordinator::Tag{header.request_id},
                         {.owner = relayed->from, .relay = relay}, now());
  return true;
}

void Shard::on_store_progress() {
  const auto status = env_.store.status();
  if (store_news_.tell(status, options_.shard, env_.log)) {
    upkeep_.purge().set_disk_full(status.state == StoreState::read_only);
    derived_.feeds.set_disk_full(status.state == StoreState::read_only);
  }
  if (store_news_.needs_scrub(status)) {
    // A running scrub may have passed the record while it could still be read.
    (void)scrub().cancel();
    (void)scrub().start();
  }
  gate_.release();
  if (status.state == StoreState::stopped) {
    replicas_.stop_serving("the disk of node " + short_name(options_.node) +
                           " has failed: " + status.reason);
    gate_.drop_all();
  }
  settle();
}

void Shard::settle() {
  if (links_.has_lost()) report_lost_links();
  const Instant next =
      std::min(coordinator_.next_wakeup().value_or(Instant::max()), links_.next_look());
  if (next != Instant::max()) wakeup_.set(next);
  service_.admission().shares().end_event();
}

std::vector<Unreached> Shard::check_links() {
  service_.note_running();
  // Gossip may have lacked room for the last report.
  if (links_.paces().take_news() || !links_.paces().findings().empty()) report_slow();
  links_.look_at_idle();
  if (options_.shard == ShardIndex{0}) links_.look_at_sites(options_.node);
  settle();
  return links_.unreached();
}

std::optional<WallTime> Shard::unconfirmed_since() const {
  if (view_->epoch->sites().size() < 2) return std::nullopt;
  WallTime out = upkeep_.handoff().unconfirmed_since();
  const Instant sent = std::min(coordinator_.oldest_unconfirmed(), port_.unconfirmed().oldest());
  if (sent != Instant::max()) {
    const auto age = std::chrono::ceil<std::chrono::milliseconds>(clock_.now() - sent);
    out = std::min(out, clock_.wall_now() - age);
  }
  return out == WallTime::max() ? std::nullopt : std::optional(out);
}

RiskGaps Shard::risk_gaps() const {
  if (view_->epoch->sites().size() < 2) return {};
  const auto& repair = upkeep_.repair().anti_entropy();
  return {.has_unchecked = repair.unchecked().size() > 0,
          .has_lost_data = copies().unsure_copies() + copies().copies_in_doubt() > 0 ||
                           repair.has_unchecked_loss()};
}

void Shard::doubt(NodeId node) {
  links_.doubt(node);
  settle();
}

void Shard::look_at_links() {
  // A link that is opened again must not be mistaken for the one that was lost.
  report_lost_links();
  for (const auto& [target, is_news] : links_.look()) {
    if (is_news) {
      links_.doubt(target.node);
      env_.mesh.doubt(target.node);
    }
    coordinator_.on_peer_silent(target.node, carried_by(target), now());
    service_.forwards().on_peer_silent(target);
    calls_.on_peer_silent(target);
  }
  if (links_.paces().take_news()) report_slow();
}

void Shard::report_slow() {
  if (!env_.mesh.report_slow(options_.shard, links_.paces().findings())) links_.paces().keep_news();
}

void Shard::leave_slow_nodes(const std::vector<SlowNode>& before) {
  for (const SlowNode& slow : links_.slow_nodes()) {
    const PeerView* peer = view_->peer(slow.node);
    if (peer == nullptr || has_node(before, slow.node)) continue;
    for (std::uint16_t shard = 0; shard < peer->meta.shards; ++shard) {
      service_.forwards().on_peer_silent({.node = slow.node, .shard = ShardIndex{shard}});
    }
  }
}

/// If the link's node has left the view, there is no way to tell which partitions used the link, so
/// every partition counts as affected.
coordinator::Carried Shard::carried_by(const PeerLinks::Target& target) const {
  return [this, target](PartitionId partition) {
    return links_.shard_of(target.node, partition).value_or(target) == target;
  };
}

void Shard::report_lost_links() {
  // Handling a lost link may end another link, so this repeats until none is left.
  for (auto lost = links_.take_lost(); !lost.empty(); lost = links_.take_lost()) {
    for (const auto& target : lost) {
      coordinator_.on_peer_lost(target.node, carried_by(target), now());
      service_.forwards().on_peer_lost(target);
      calls_.on_peer_lost(target);
    }
  }
}

bool Shard::is_idle() const {
  return !connections_.has_clients() && service_.in_progress() == 0 && gate_.waiting() == 0 &&
         waiting_.parked.size() == 0 && !service_.admission().shares().has_waiting() &&
         native_.removals.is_idle() && derived_.queries.is_idle() &&
         std::ranges::all_of(hosted_.servers, &PortServer::is_drained);
}

void Shard::drain(std::move_only_function<void()> done) {
  connections_.say_goodbye();
  for (const auto& server : hosted_.servers) server->drain();
  for (const auto& each : hosted_.tasks) each->stop();
  hosted_.drain.start([this, then = std::move(done)]() mutable {
    derived_.indexes.indexes().save();
    then();
  });
}

void Shard::inspect(BytesView key, InspectionsDone done) {
  inspect_owners(key,
                 {.self = options_.node,
                  .epoch = *view_->epoch,
                  .copies = replicas_.copies(),
                  .calls = calls_},
                 std::move(done));
}

std::vector<PartitionBytes> Shard::partition_bytes() const {
  auto out = env_.store.partition_bytes();
  std::erase_if(out, [this](const PartitionBytes& each) {
    return !view_->epoch->holds(options_.node, each.partition);
  });
  const ShardCounts* counts = env_.store.counts();
  if (counts == nullptr) return out;
  for (const Bucket& bucket : view_->epoch->buckets()) {
    if (bucket.indexes.empty()) continue;
    for (PartitionBytes& each : out) {
      for (const ShardCounts::Row& row : std::ranges::equal_range(
               counts->rows(each.partition), bucket.id, {}, &ShardCounts::Row::bucket)) {
        each.bytes += counts->index_share(row.bucket, row.sum.counts.bytes);
      }
    }
  }
  return out;
}

ShardStatus Shard::status() const {
  ShardStatus out;
  out.shard = options_.shard;
  out.store = env_.store.status();
  out.copies = copies().copies();
  out.unsure_copies = copies().unsure_copies();
  out.copies_in_doubt = copies().copies_in_doubt();
  out.standing = service_.quorums().standing(service::Audience::everybody);
  out.connections = connections_.size();
  out.operations = coordinator_.operations();
  out.waiting_for_log = gate_.waiting();
  out.served = service_.counters();
  out.requests = service_.meter().report(clock_.now(), clock_.wall_now());
  out.owner_times = coordinator_.owner_times().owners();
  out.traffic = thread_traffic();
  out.expired = out.served.expired + service_.admission().expired() + peer_requests_.expired();
  out.refused = service_.admission().refused();
  out.forwarded = service_.forwards().passed_on();
  out.hints_left = port_.hints_left();
  if (const auto* evictions = service_.admission().evictions()) {
    out.evicted = evictions->evicted();
    out.leftover_bytes = evictions->leftover_bytes();
  }
  out.parked = waiting_.parked.size();
  out.snapshots = backups_.snapshots.size();
  out.parked_refused = waiting_.parked.refused();
  out.frames_undecodable = port_.undecodable();
  out.compression_saved_bytes = transport_.saved_bytes();
  out.feeds = notes().status();
  out.indexes = derived_.indexes.indexes().status();
  out.clients_cut_off = connections_.cut_off();
  if (const auto* turns = env_.turns.lengths()) out.turns = *turns;
  out.local = replicas_.copies().counters();
  out.held = replicas_.held().counters();
  out.purged = replicas_.purges().counters();
  out.fallback = replicas_.fallbacks().counters();
  out.handoff = upkeep_.handoff().status();
  out.purge = upkeep_.purge().status();
  out.anti_entropy = upkeep_.repair().anti_entropy().status();
  out.scrub = upkeep_.repair().scrub().status();
  out.streams = upkeep_.streams().status();
  out.coordinator = coordinator_.counters();
  out.coordinator.hedges += quorum_reads_.hedges();
  out.clock_readings_clamped = clock_.readings_clamped();
  out.wall = clock_.wall_now();
  out.unconfirmed_since = unconfirmed_since();
  out.are_owners_new = upkeep_.repair().anti_entropy().unchecked().are_owners_new(clock_.now());
  out.unreached = links_.unreached();
  out.full_buckets = upkeep_.sizes().full_buckets();
  out.held_back = service_.admission().held_back();
  return out;
}

}  // namespace coterie

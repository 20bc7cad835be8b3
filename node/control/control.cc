#include "node/control/control.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <set>
#include <utility>

#include "base/hash.h"
#include "base/host.h"
#include "base/wire/error_texts.h"
#include "base/wire/feature_bits.h"
#include "base/wire/upgrade_hold.h"
#include "node/common/copy_health.h"
#include "node/config/cluster_settings.h"
#include "ring/flush/steps.h"
#include "ring/transition/entries.h"

namespace coterie {
namespace {

/// The least timeout of a call in a cluster with several sites. The first call to a node also opens
/// the connection, which makes it up to four round trips.
constexpr auto wide_area_call_timeout = std::chrono::seconds(2);

/// Returns true if the members are in different places. A witness is always in a place of its own.
bool spans_sites(const Epoch& epoch) {
  return std::ranges::any_of(epoch.members(), [&epoch](const Member& member) {
    return member.is_witness || member.site != epoch.members().front().site;
  });
}

/// Returns true if an owner of the partition is away, or has the partition on a bad disk.
bool has_lost_owner(const RingView& view, PartitionId partition) {
  return std::ranges::any_of(view.epoch->owners(partition), [&](NodeId owner) {
    const CopyHealth health = copy_health(view, owner, partition);
    return health.trouble == CopyTrouble::away || health.has_bad_disk();
  });
}

std::optional<TlsMode> tls_mode_of(const Config& config) {
  if (config.tls.certificate.empty()) return std::nullopt;
  return config.tls.mode;
}

const std::string& own_name(const Control::Options& options) {
  return options.config.node.name.empty() ? options.host_name : options.config.node.name;
}

/// Adds the name to a node's gossip metadata, unless long addresses leave no room for it. The marks
/// of unsure copies must always fit.
MemberMeta with_name(const MemberMeta& meta, const std::string& name) {
  MemberMeta named = meta;
  named.name = name;
  constexpr std::size_t room_for_marks = 32;
  const bool fits = encode_meta(named).size() + room_for_marks <= limits::gossip_meta_bytes;
  return fits ? named : meta;
}

gossip::Gossip::Options gossip_options(const Control::Options& options) {
  const auto& config = options.config;
  const Announced own = announced(config);
  const MemberMeta meta{.client = own.client,
                        .peer = own.peer,
                        .admin = own.admin,
                        .shards = options.identity.shards,
                        .run = options.run,
                        .zone = config.node.zone,
                        .weight = config.node.weight,
                        .build = options.build,
                        .redis = own.redis,
                        .features = wire::announced_features(config.cluster.hold_upgrade),
                        .settings_hash = hash64(encode_settings(shared_settings_of(config))),
                        .http = own.http,
                        .sentinel = own.sentinel,
                        .replica = own.replica};
  gossip::Gossip::Options out;
  out.id = options.identity.node;
  out.address = own.gossip;
  out.incarnation = options.identity.incarnation;
  out.meta = encode_meta(with_name(meta, own_name(options)));
  out.cluster.name_hash = hash64(config.cluster.name);
  out.settings = options.gossip;
  if (tls_mode_of(config)) out.settings.packet_bytes -= gossip::encryption_bytes;
  return out;
}

std::unique_ptr<gossip::PacketSeal> seal_of(const Config& config) {
  if (config.cluster.gossip_key.empty()) return std::make_unique<gossip::SipSeal>();
  return std::make_unique<gossip::SipSeal>(std::uint8_t{1},
                                           gossip::sip_key_from(config.cluster.gossip_key));
}

/// Returns this node's description of itself: its id, zone, weight and so on. Only the fields that
/// stay constant while the node runs are set.
NodeFacts facts_of(const Control::Options& options) {
  const auto& config = options.config;
  NodeFacts out;
  out.node = options.identity.node;
  out.cluster_name = config.cluster.name;
  out.gossip_address = announced(config).gossip.text();
  out.zone = config.node.zone;
  out.site = config.node.site;
  out.is_witness = config.node.is_witness;
  out.is_spare = config.node.is_spare;
  out.weight = config.node.weight;
  out.shards = options.identity.shards;
  out.build = options.build;
  out.features = wire::announced_features(config.cluster.hold_upgrade);
  out.settings = encode_settings(shared_settings_of(config));
  return out;
}

/// Returns true if this node listens for gossip on exactly the IP address and port that it
/// announces. No other process can then listen there.
bool is_bound_at_door(const Config& config) {
  const Address door = announced(config).gossip;
  return config.doors.gossip == door && is_numeric_host(door.host);
}

/// Returns the addresses at which this node looks for other nodes.
std::vector<Address> contacts_of(const Config& config) {
  std::vector<Address> out = config.cluster.initial_members;
  out.insert(out.end(), config.cluster.seeds.begin(), config.cluster.seeds.end());
  std::erase(out, announced(config).gossip);
  return out;
}

}  // namespace

// Each data member gets references to the members that are constructed before it. If it must call a
// member that is constructed later, it gets a callback.
Control::Control(Environment environment, Options options, Random random, OnView on_view)
    : env_(std::move(environment)),
      options_(std::move(options)),
      epochs_(env_.files),
      voting_(options_.identity.node, env_.files, epochs_, env_.log),
      calls_(env_.timers, [this] { return hello(); }),
      keys_({env_.files, env_.log, calls_, options_.secret_bits, options_.config.storage.keys},
            tls_mode_of(options_.config)),
      gossip_({.clock = env_.clock,
               .timers = env_.timers,
               .calls = calls_,
               .keys = keys_,
               .on_event = [this](const auto& event) { on_gossip(event); },
               .on_step =
                   [this](bool has_events) {
                     views_.on_step(has_events);
                     gossip_.note_agreed_time(views_.clock().time().agreed());
                   },
               .on_ping_refused = [this] { views_.on_step(views_.clock().give_up_check()); }},
              gossip_options(options_), seal_of(options_.config), random.fork()),
      members_(options_.identity.node, epochs_, gossip_.gossip()),
      names_({env_.files, env_.log, calls_, gossip_.gossip()}, own_name(options_)),
      unheard_nodes_({env_.clock, env_.timers, env_.log, calls_, epochs_, members_, gossip_,
                      [this](std::string why) { restore_.end(std::move(why)); },
                      [this](const Address& door, auto why) { on_unheard(door, why); },
                      [this] { return hello(); }},
                     {.cluster_name = options_.config.cluster.name,
                      .contacts = contacts_of(options_.config),
                      .run = options_.run,
                      .is_bound_at_door = is_bound_at_door(options_.config)}),
      views_({env_.clock, env_.files}, gossip_.gossip(), epochs_, std::move(on_view)),
      mark_keeper_({env_.files, env_.log, options_.mark_keepers > 0}),
      restore_(restore_seams(), {options_.identity, options_.run, env_.files, voting_},
               options_.mark_keepers),
      founding_(founding_seams(),
                {{.self = options_.identity.node, .config = options_.config}, random.fork()}),
      status_({env_.log, members_, restore_, founding_, unheard_nodes_.silent_nodes()},
              {.address = announced(options_.config).gossip.text(),
               .has_data = options_.has_data,
               .has_initial_members = !options_.config.cluster.initial_members.empty(),
               .is_spare = options_.config.node.is_spare,
               .contacts = contacts_of(options_.config)}),
      decisions_({env_.timers, env_.log, calls_, voting_, members_, restore_,
                  std::bind_front(&Control::learn, this)},
                 random.fork()),
      fetcher_({env_.log, calls_, members_,
                [this](const auto& epoch, EpochLog::Adopted then) {
                  learn(epoch, [this, done = std::move(then)]() mutable {
                    done();
                    restore_.seek_missed_epoch();
                  });
                }}),
      changes_({env_.clock, env_.timers, env_.log, calls_, members_, decisions_},
               options_.identity.shards),
      survey_(
          {calls_, env_.files.blocking(), epochs_, unheard_nodes_.questions(), names_,
           [this] { return status_.get(); }, env_.sizes,
           [this](NodeFacts& facts, bool is_lasting) { autopilot_.complete(facts, is_lasting); }},
          facts_of(options_)),
      orders_(orders_seams(),
              {options_.config.cluster.name, options_.config.streams.bytes_a_second}),
      autopilot_(autopilot_seams(),
                 {env_.clock, env_.timers, gossip_, names_, survey_, status_, env_.on_comeback},
                 facts_of(options_),
                 std::chrono::seconds(options_.config.autopilot.replace_stopped_after_s)),
      address_({env_.clock, env_.log, members_, decisions_},
               announced(options_.config).gossip.text(), random.fork()),
      fences_({env_.clock, env_.log, members_, voting_, decisions_}),
      requests_({calls_, env_.files, epochs_, gossip_, keys_, founding_, fetcher_, voting_,
                 decisions_, changes_, restore_, mark_keeper_, survey_, orders_.pushes()}) {}

RestoreCheck::Seams Control::restore_seams() {
  return {.clock = env_.clock,
          .timers = env_.timers,
          .files = env_.files,
          .log = env_.log,
          .calls = calls_,
          .voting = voting_,
          .members = members_,
          .seek_epoch = [this](NodeId from) { fetcher_.seek(from); },
          .on_compared = env_.on_compared,
          .on_restored = env_.on_restored,
          .on_interval = [this] { on_interval(); }};
}

Founding::Seams Control::founding_seams() {
  const auto is_empty = [this] {
    return epochs_.newest() == nullptr && !options_.has_data && !recovery();
  };
  return {.timers = env_.timers,
          .files = env_.files,
          .log = env_.log,
          .calls = calls_,
          .epochs = epochs_,
          .questions = unheard_nodes_.questions(),
          .is_empty = is_empty,
          .adopt = std::bind_front(&Control::adopt, this),
          .on_round = [this] { status_.report(); },
          .on_foreign = [this](const auto& epoch) { note_foreign(epoch); },
          .on_mistake = [this] { views_.repeat(); }};
}

EpochPushes::Seams Control::pushes_seams() {
  const auto epoch_in_use = [this](std::function<void(EpochNumber)> then) {
    env_.epoch_in_use ? env_.epoch_in_use(std::move(then)) : then(epochs_.newest()->number());
  };
  // A node that has not begun yet may turn out to be the double of another.
  const auto take = [this](const auto& epoch, EpochLog::Adopted then) {
    view() != nullptr ? learn(epoch, std::move(then)) : then();
  };
  return {.calls = calls_, .members = members_, .learn = take, .epoch_in_use = epoch_in_use};
}

Orders::Seams Control::orders_seams() {
  return {.clock = env_.clock,
          .timers = env_.timers,
          .files = env_.files,
          .log = env_.log,
          .epochs = epochs_,
          .members = members_,
          .decisions = decisions_,
          .changes = changes_,
          .survey = survey_,
          .adopt = std::bind_front(&Control::adopt, this),
          .view = [this] { return look(); },
          .pushes = pushes_seams()};
}

Autopilot::Seams Control::autopilot_seams() {
  return {.clock = env_.clock,
          .files = env_.files,
          .log = env_.log,
          .gossip = gossip_.gossip(),
          .epochs = epochs_,
          .members = members_,
          .names = names_,
          .own = restore_.own(),
          .survey = survey_,
          .orders = orders_,
          .decisions = decisions_,
          .view = [this] { return look(); },
          .sizes = env_.sizes,
          .on_action = env_.on_action};
}

Result<void> Control::open() {
  keys_.open();
  names_.open();
  views_.clock().open();
  if (auto opened = epochs_.open(); !opened) return opened;
  choose_times();
  if (auto opened = voting_.open(); !opened) return opened;
  if (auto opened = orders_.open(); !opened) return opened;
  autopilot_.open();
  if (auto opened = restore_.open(); !opened) return opened;
  if (auto opened = mark_keeper_.open(); !opened) return opened;
  return founding_.open();
}

void Control::start(Transport& transport, Datagrams& datagrams) {
  calls_.attach(transport);
  unheard_nodes_.claims().calls().attach(transport);
  requests_.attach(transport);
  gossip_.attach(datagrams);
  views_.clock().start();
  address_.start();
  const auto* self =
      epochs_.newest() == nullptr ? nullptr : epochs_.newest()->member(options_.identity.node);
  const auto known_at =
      self == nullptr ? std::nullopt : std::optional(Address::parse(self->address));
  if (!known_at || !*known_at) return begin();
  unheard_nodes_.duplicate_ids().begin(**known_at, [this] { begin(); });
}

/// Begins to take part in the cluster. Called after DuplicateIds::begin() has checked whether
/// another process uses this node's id.
void Control::begin() {
  const auto& initial_members = options_.config.cluster.initial_members;
  fetcher_.start();
  unheard_nodes_.silent_nodes().start();
  if (epochs_.newest() != nullptr) {
    restore_.begin(true);
    on_adopted(view() == nullptr);
    decisions_.finish_later();
  } else if (recovery() || initial_members.empty()) {
    status_.report();
  } else {
    founding_.begin();
  }
  gossip_.join(contacts_of(options_.config));
}

/// Gives gossip and calls longer times if other nodes may be far away. A node without an epoch can
/// only tell that from its own configuration.
void Control::choose_times() {
  const auto& own = options_.config.node;
  const auto& epoch = epochs_.newest();
  const bool is_wide = epoch != nullptr ? spans_sites(*epoch) : !own.site.empty() || own.is_witness;
  gossip_.set_wide_area(is_wide);
  calls_.set_least_timeout(is_wide ? Duration{wide_area_call_timeout} : Duration{0});
}

void Control::leave(std::function<void()> done) {
  mark_keeper_.keep();
  gossip_.leave(std::move(done));
}

/// Runs about once a second. Checks whether this node's disk was restored to an older state, keeps
/// its address in the epoch up to date, and sends and saves the nodes' marks.
void Control::on_interval() {
  env_.files.tick();
  if (env_.look_at_logs) env_.look_at_logs();
  restore_.look_further();
  status_.report();
  if (!is_member() || restored()) return;
  // A process that runs on a cloned data directory must not write its address into the epoch, or
  // the clone and the original would keep overwriting each other's address. So wait until the logs
  // are open: logs that are shorter than other nodes remember reveal a clone.
  if (is_compared() && restore_.own().are_logs_open() && !double_trouble()) address_.look();
  settings_.look();
  if (is_compared() && !double_trouble()) autopilot_.on_interval();
  restore_.tell_members();
  mark_keeper_.on_interval();
  names_.ask_for_missing();
}

void Control::on_gossip(const gossip::Event& event) {
  // A waiting node is behind all members. It would fetch the same epoch again every second.
  if (event.kind == gossip::EventKind::epoch_ahead && status_.has_seen(event.member.epoch)) {
    return names_.ask_for_missing();
  }
  names_.heard(event.member);
  autopilot_.on_gossip(event);
  GossipNews({env_.log, unheard_nodes_, fetcher_}, options_.identity.node).take(event);
}

OpenOrders Control::open_orders() const {
  // Several nodes may each have made a first key. That is no rotation.
  const auto& keys = keys_.set().all();
  return {.staged_changes = orders_.staged().size(),
          .is_rotating_keys = keys.size() > 1 && keys.back().number > 1 &&
                              keys.back().stage != gossip::KeyStage::sole};
}

/// Runs when a member's address answers over TCP, although no gossip comes from there.
void Control::on_unheard(const Address& door, std::optional<Silence> why) {
  if (!is_member()) return status_.report();
  // A member that recovers from a lost disk has no keys, and may know no node to ask for them.
  if (!why) keys_.share_with(door);
  if (why) unheard_nodes_.claims().claim(door, *why);
}

void Control::note_copies(const WeakCopies& copies, std::vector<PartitionId> damaged) {
  const auto partitions = epochs_.newest()->partitions();
  // A repair waits until a lost owner is removed, and the mark would block that removal.
  std::erase_if(damaged, [this](PartitionId partition) {
    return view() == nullptr || has_lost_owner(*view(), partition);
  });
  if (!damaged.empty()) damaged.insert(damaged.end(), copies.unsure.begin(), copies.unsure.end());
  gossip_.note_unsure(mark_partitions(copies.unsure, partitions),
                      mark_partitions(copies.without_votes, partitions),
                      mark_partitions(damaged, partitions));
  if (!is_member() || restored()) return;
  fences_.look(copies);
  orders_.look_at_versions();
}

void Control::order(topology::Order order, Answered done) {
  // Even a node that was removed as dead may force a new lineage: it may be the last one alive.
  const bool may_order =
      is_member() || (members_.is_named() && std::holds_alternative<topology::ForceLineage>(order));
  if (may_order) return orders_.take(std::move(order), std::move(done));
  const auto why = blockers();
  done(fail(ErrorCode::unavailable,
            why.empty() ? "this node does not belong to a cluster yet" : why.front()));
}

void Control::order_keys(const KeyOrder& order, KeysAnswered done) {
  if (order.action == KeyOrder::Action::list)
    return carry_out(order, keys_, members_, std::move(done));
  // The operator hears of a change only when this node's keys are written.
  carry_out(order, keys_, members_,
            [this, then = std::move(done)](Result<KeyReport> report) mutable {
              env_.files.wait([answer = std::move(then), told = std::move(report)](
                                  const Result<void>&) mutable { answer(std::move(told)); });
            });
}

void Control::flush(std::vector<BucketId> buckets, FlushOrders::Done done) {
  if (is_member()) return orders_.flushes().flush(std::move(buckets), std::move(done));
  done(fail(ErrorCode::unavailable, "this node is not a member of the cluster"));
}

void Control::advise(Autopilot::Advised done) {
  if (is_member()) return autopilot_.advise(std::move(done));
  const auto why = blockers();
  done(fail(ErrorCode::unavailable,
            why.empty() ? "this node does not belong to a cluster yet" : why.front()));
}

/// Stores an epoch, and then uses it. Until it is durable, the node acts as if it had not heard of
/// it.
void Control::adopt(const std::shared_ptr<const Epoch>& epoch, EpochLog::Adopted then) {
  if (epochs_.is_storing()) {
    return env_.files.wait(
        [this, epoch, done = std::move(then)](const Result<void>& waited) mutable {
          waited ? learn(epoch, std::move(done)) : done();
        });
  }
  // Test suites flush before each test, which would fill the log.
  const bool is_news = view() == nullptr || !differs_only_by_flushes(*epochs_.newest(), *epoch);
  epochs_.add(epoch,
              [this, epoch, is_news, done = std::move(then)](const Result<void>& kept) mutable {
                if (kept) {
                  on_adopted(is_news);
                } else {
                  env_.log.error("epochs", kept.error().message);
                  if (kept.error().code == ErrorCode::io) end_if_removed_by(*epoch);
                }
                done();
              });
}

void Control::on_adopted(bool is_news) {
  const auto& newest = *epochs_.newest();
  choose_times();
  voting_.on_epoch();
  std::set<NodeId> members;
  for (const Member& member : newest.members()) members.insert(member.id);
  mark_keeper_.forget_others(members);
  restore_.on_epoch();
  orders_.on_epoch();
  autopilot_.on_epoch();
  std::vector<NodeId> staged;
  for (const auto& change : orders_.staged()) {
    for (const NodeId node : plan::nodes_of(change)) staged.push_back(node);
  }
  names_.on_epoch(epochs_.newest(), staged);
  if (is_news) {
    env_.log.info("epochs", "this node uses epoch " + std::to_string(newest.number().lineage) +
                                "." + std::to_string(newest.number().number) + " of cluster " +
                                to_hex(newest.cluster()));
  }
  if (view() == nullptr) {
    for (const auto& line : ignored_settings(options_.config, newest)) env_.log.warn("node", line);
  }
  gossip_.on_epoch(newest);
  views_.publish();
  changes_.on_epoch();
  status_.report();
  if (members_.is_named()) gossip_.greet(newest);
  restore_.look();
}

/// A node whose disk has failed or hangs cannot adopt the epoch that removes it. It would take
/// itself for a member for ever.
void Control::end_if_removed_by(const Epoch& unstored) {
  const NodeId self = options_.identity.node;
  const bool stays = unstored.member(self) != nullptr && !transition::is_removed(unstored, self);
  if (stays || !is_member() || !env_.on_restored) return;
  const char* why =
      "this node ends, because the cluster has removed it and its disk has failed or hangs; to use "
      "the "
      "machine again, start it as a new node with an empty data directory on a sound disk";
  env_.log.error("node", why);
  env_.on_restored({.code = ErrorCode::unavailable, .message = why});
}

/// Adopts an epoch received from another node. The voters have already agreed on it, so no vote is
/// needed.
void Control::learn(const std::shared_ptr<const Epoch>& epoch, EpochLog::Adopted then) {
  const auto& known = epochs_.newest();
  if (known == nullptr && epoch->member(options_.identity.node) == nullptr) {
    note_foreign(epoch);
    return then();
  }
  if (known != nullptr && epoch->number() == known->number() && epoch->hash() == known->hash()) {
    return then();
  }
  adopt(epoch, std::move(then));
}

void Control::note_foreign(const std::shared_ptr<const Epoch>& epoch) {
  names_.on_foreign_epoch(epoch);
  founding_.note_foreign(*epoch);
  status_.note_foreign(epoch);
  autopilot_.comeback().on_foreign_epoch();
}

wire::Hello Control::hello() const {
  const auto& epoch = epochs_.newest();
  return {.role = wire::Role::control,
          .cluster = epoch == nullptr ? ClusterId{} : epoch->cluster(),
          .node = options_.identity.node,
          .run = options_.run,
          .shards = options_.identity.shards,
          .features = wire::announced_features(options_.config.cluster.hold_upgrade),
          .build = options_.build};
}

Result<void> Control::admits(const wire::Hello& theirs) const {
  const auto& epoch = epochs_.newest();
  const bool is_peer = theirs.role == wire::Role::peer;
  if (epoch == nullptr) {
    const auto& own = options_.config.node;
    const bool has_place = (!own.site.empty() || own.is_witness) && !recovery();
    if (has_place && theirs.role == wire::Role::control &&
        (theirs.features & wire::sites_feature) == 0) {
      return fail(ErrorCode::refused,
                  "that node runs an earlier release, which would ignore node.site and "
                  "node.witness of this node; upgrade it first");
    }
    if (!is_peer) return {};
    return fail(ErrorCode::unavailable,
                "this node does not belong to a cluster yet; try again later");
  }
  // The peer door accepts only members of this cluster, because only they may replicate records.
  // The gossip door also accepts nodes that have no cluster yet, so that they can join.
  const bool is_foreign = theirs.cluster != epoch->cluster();
  if (is_foreign && (is_peer || !theirs.cluster.is_zero())) {
    return std::unexpected(wire::error_with(
        ErrorReason::other_cluster, "; check the addresses in the configurations of both nodes"));
  }
  if (is_peer && epoch->member(theirs.node) == nullptr) {
    return fail(ErrorCode::refused, "this cluster has no member " + to_hex(theirs.node) +
                                        "; only members may connect to the peer port");
  }
  if (is_peer && transition::is_removed(*epoch, theirs.node)) {
    return fail(ErrorCode::refused, "node " + to_hex(theirs.node) +
                                        " is being removed as dead and must not serve; stop it");
  }
  return {};
}

void Control::on_open(ConnectionId connection, const wire::Hello& theirs) {
  if (unheard_nodes_.claims().calls().on_open(connection, theirs)) return;
  if (!theirs.cluster.is_zero()) founding_.note_contact();
  if (auto admitted = admits(theirs); !admitted) {
    env_.log.warn("gossip", short_name(theirs.node) + ": " + admitted.error().message);
    requests_.close(connection);
    calls_.on_closed(connection, admitted.error());
    return;
  }
  const bool is_dialled = calls_.on_open(connection, theirs);
  if (!is_dialled || !is_member() || !theirs.cluster.is_zero()) return;
  // Gossip may need many seconds to miss a member, and an empty node does not wait that long.
  for (const Member& member : epochs_.newest()->members()) {
    const auto door = members_.address_of(member.id);
    if (door && member.id != theirs.node && calls_.node_at(*door) == theirs.node) {
      unheard_nodes_.claims().claim(*door, Silence::other_node);
    }
  }
}

void Control::on_closed(ConnectionId connection, const Error& why) {
  if (!unheard_nodes_.claims().calls().on_closed(connection, why))
    calls_.on_closed(connection, why);
}

void Control::on_frame(ConnectionId connection, const wire::FrameHeader& header, BytesView body) {
  if (unheard_nodes_.claims().calls().on_frame(connection, header, body)) return;
  requests_.on_frame(connection, header, body);
}

void Control::on_datagram(const Address& from, BytesView packet) {
  // A node that is to be a cluster of its own expects no packets, not even unreadable ones.
  if (options_.config.cluster.initial_members.size() == 1) founding_.note_contact();
  gossip_.on_datagram(from, packet);
}

}  // namespace coterie

#include "node/process/lifecycle.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <string>
#include <utility>

#include "base/check.h"
#include "base/hash.h"
#include "base/limits.h"
#include "base/planted.h"
#include "node/common/file_jobs.h"
#include "node/process/node_sizes.h"

namespace coterie {
namespace {

// The timeout for the shards to report their data sizes. It must be shorter than
// limits::facts_patience, the timeout of the node that requested the sizes.
constexpr auto sizes_patience = limits::facts_patience / 2;

Upkeep::Options upkeep_of(const Config& config, std::uint16_t shards) {
  Upkeep::Options out;
  out.purge = {.is_enabled = config.purge.enabled,
               .interval = std::chrono::seconds(config.purge.interval_seconds)};
  if (!config.stated.contains("purge.interval_seconds")) {
    out.purge.longest_interval = std::chrono::days(1);
  }
  out.handoff.bytes_a_second = config.handoff.bytes_a_second / shards;
  out.handoff.window = config.handoff.window;
  out.stream_bytes_a_second = config.streams.bytes_a_second / shards;
  out.far_bytes_a_second = config.sites.bytes_a_second / shards;
  out.anti_entropy = options_of(config.anti_entropy);
  out.scrub = {.interval = std::chrono::seconds(config.scrub.interval_s),
               .bytes_a_second = config.scrub.bytes_a_second / shards};
  if (!config.stated.contains("scrub.bytes_per_second")) out.scrub.longest = std::chrono::days(2);
  return out;
}

}  // namespace

Lifecycle::Lifecycle(Parts parts, Control::Options options, Random random)
    : parts_(std::move(parts)),
      options_(std::move(options)),
      control_(environment(), options_, random,
               [this](const std::shared_ptr<const RingView>& view) { on_view(view); }) {}

Control::Environment Lifecycle::environment() {
  return {.clock = parts_.clock,
          .timers = parts_.timers,
          .files = FileJobs(parts_.files, parts_.worker),
          .log = parts_.log,
          .sizes =
              [this](bool with_partitions, std::function<void(NodeSizes)> done) {
                collect_sizes(with_partitions, std::move(done));
              },
          .look_at_logs = [this] { look_at_logs(); },
          .on_compared = [this] { on_compared(); },
          .on_restored = [this](const Error& why) { on_restored(why); },
          .on_action = parts_.on_action,
          .on_comeback = [this](Comeback::Order order) { on_comeback(std::move(order)); },
          .epoch_in_use = std::bind_front(&Lifecycle::find_epoch_in_use, this)};
}

void Lifecycle::start(Transport& transport, Datagrams& datagrams) {
  // The shards have not started yet, so announce all copies as unsure to keep them out of quorums.
  // The shards later report which copies really are unsure.
  if (control_.recovery() || control_.is_member()) control_.note_unsure(all_partitions);
  is_new_ = !control_.recovery() && !control_.is_member();
  control_.start(transport, datagrams);
}

void Lifecycle::on_view(const std::shared_ptr<const RingView>& view) {
  if (is_stopping_) return;
  if (is_retired_) return look_at_return();
  if (!control_.is_member()) {
    // This node appears to have been removed from the cluster. Do not stop the shards before
    // checking with the peers, which may know a newer epoch that aborted the removal.
    if (control_.is_compared()) retire(view);
    return;
  }
  review(*view);
  if (stage_ == Stage::none) return open_shards(*view->epoch);
  for_each_shard([&](ShardIndex shard) {
    // A stuck shard gets the newest view when it runs again.
    if (disks_.is_stuck(shard)) return;
    if (!post(shard, [view](Shard& running) { running.set_view(view); })) {
      parts_.log.warn("node",
                      "the queue of a shard is full, so it misses this change of the ring and gets "
                      "the next one");
    }
  });
}

bool Lifecycle::review(const RingView& view) {
  const ViewVerdict verdict = parts_.review ? parts_.review(view) : ViewVerdict::serve;
  if (verdict == ViewVerdict::restart && !std::exchange(wants_restart_, true)) {
    // Defer stop() to a later turn, because a method of Control may be on the call stack.
    parts_.timers.start(Duration{0}, [this] { stop(); });
  }
  return verdict == ViewVerdict::serve;
}

void Lifecycle::open_shards(const Epoch& epoch) {
  stage_ = Stage::opening;
  for_each_shard([&](ShardIndex shard) {
    parts_.shards.start(
        options_of(shard, epoch), *this, [this, shard](const Result<OwnLog>& result) {
          (void)parts_.mailbox.post([this, shard, result] { on_shard_opened(shard, result); });
        });
  });
}

ShardLifecycle::Options Lifecycle::options_of(ShardIndex shard, const Epoch& epoch) {
  const Config& config = options_.config;
  ShardLifecycle::Options out;
  out.partitions = epoch.partitions();
  for (const Bucket& bucket : epoch.buckets()) {
    if (!bucket.indexes.empty()) out.indexed_buckets.push_back(bucket);
  }
  out.has_lost_all = control_.recovery().has_value();
  out.has_other_copies = std::min(epoch.replicas(), epoch.new_replicas()) > 1;
  out.store.encryption.keys = config.storage.keys;
  out.store.spread_checkpoints(hash64({}, options_.run.value + shard.value));
  out.shard.node = options_.identity.node;
  out.shard.run = options_.run;
  out.shard.shard = shard;
  out.shard.shards = options_.identity.shards;
  out.shard.build = options_.build;
  out.shard.value_bytes = config.limits.value_bytes;
  if (config.stated.contains("limits.value_bytes"))
    out.shard.register_value_bytes = config.limits.value_bytes;
  out.shard.admission.bytes_a_shard = config.limits.in_flight_bytes;
  out.shard.slow = std::chrono::milliseconds(config.log.slow_ms);
  out.shard.upkeep = upkeep_of(config, options_.identity.shards);
  out.feed_disk_percent = config.feed.disk_percent;
  out.on_evidence = [this](ShardEvidence evidence) {
    // A change of owners waits for this report of what the shard has stored durably. It is safe to
    // ignore a failure of post(), because the shard repeats the report later.
    (void)parts_.mailbox.post(
        [this, evidence = std::move(evidence)] { control_.note_evidence(evidence); });
  };
  return out;
}

void Lifecycle::on_shard_opened(ShardIndex shard, const Result<OwnLog>& result) {
  if (stage_ != Stage::opening || is_stopping_) return;
  if (!result) {
    parts_.log.error("node", result.error().message);
    // The shard has given its table up, and the next start lets it begin anew.
    if (result.error().code == ErrorCode::unsure) return restart();
    outcome_ = std::unexpected(result.error());
    stop();
    return;
  }
  control_.note_log(shard, *result);
  if (is_stopping_) return;
  const auto count = [this] {
    ++shards_opened_;
    begin_shards();
  };
  const bool is_last = shards_opened_ + 1U == options_.identity.shards;
  if (is_last && parts_.on_shards_opened) return parts_.on_shards_opened(count);
  count();
}

void Lifecycle::on_compared() {
  const auto& view = control_.view();  // nullptr if there is no view yet
  if (view != nullptr && !control_.is_member()) on_view(view);
  begin_shards();
}

/// Tells the shards to start serving requests. Does nothing until all shards have read their logs
/// and this node has checked with its peers that its data directory is not outdated
/// (Control::is_compared()).
void Lifecycle::begin_shards() {
  if (stage_ != Stage::opening || is_stopping_) return;
  if (shards_opened_ < options_.identity.shards || !control_.is_compared()) return;
  if (is_retired_) return end_shards();
  if (!review(*control_.view())) {
    parts_.timers.start(std::chrono::milliseconds(20), [this] { begin_shards(); });
    return;
  }
  for_each_shard([this](ShardIndex shard) {
    check(parts_.shards.post(
              shard, [view = control_.view()](ShardLifecycle& opened) { opened.begin(view); }),
          "the mailbox of a shard that has not begun is empty");
  });
  stage_ = Stage::serving;
  look_at_unconfirmed();
  look_at_copies();
  if (parts_.look_at_machine) parts_.look_at_machine();  // reserves disk space for small files
  log_when_ready();
}

void Lifecycle::log_when_ready() {
  if (is_stopping_ || !has_begun()) return;
  if (obstacle().empty()) return parts_.log.info("node", "ready");
  parts_.timers.start(std::chrono::milliseconds(20), [this] { log_when_ready(); });
}

void Lifecycle::look_at_logs() {
  if (parts_.look_at_machine) parts_.look_at_machine();
  if (!has_begun()) return;
  for_each_shard([this](ShardIndex shard) {
    // If post() fails because the shard is too busy, the next call of this function tries again.
    (void)parts_.shards.post(shard, [this, shard](const ShardLifecycle& running) {
      if (running.is_closing()) return;
      if (running.store().needs_restart()) (void)parts_.mailbox.post([this] { restart(); });
      (void)parts_.mailbox.post([this, shard, log = running.own_log()] {
        if (!is_stopping_) control_.note_log(shard, log);
      });
    });
  });
  check_disks();
  look_at_copies();
  look_at_links();
  look_at_unconfirmed();
}

void Lifecycle::check_loop(ShardIndex shard) {
  const bool was_stuck = disks_.is_stuck(shard);
  const LoopState loop = parts_.shards.poll(shard);
  // A shard that is about to end is asked for no reports.
  if ((is_stopping_ || is_retired_) && loop == LoopState::answers) return;
  disks_.tick(shard, loop);
  if (disks_.is_stuck(shard) == was_stuck) return;
  parts_.shards.set_stuck(shard, !was_stuck);
  if (was_stuck) on_view(control_.view());
}

/// A node that cannot store epochs cannot follow the ring, so all its copies count as away.
void Lifecycle::announce_disks() {
  const bool hang = control_.files().is_hung();
  if (std::exchange(do_files_hang_, hang) != hang) {
    parts_.log.write(hang ? LogLevel::error : LogLevel::info, "storage",
                     hang ? "the disk of the data directory hangs; the copies of this node count "
                            "as away until it answers"
                          : "the disk of the data directory answers again");
  }
  DiskTrouble trouble = disks_.trouble();
  if (hang && !is_planted("hung disk counts")) {
    for_each_shard([&](ShardIndex shard) { trouble.hung |= std::uint64_t{1} << shard.value; });
  }
  control_.note_disks(trouble);
}

void Lifecycle::check_disks() {
  for_each_shard([this](ShardIndex shard) { check_loop(shard); });
  if (is_stopping_ || is_retired_) return;
  for_each_shard([this](ShardIndex shard) {
    (void)parts_.shards.post(shard, [this, shard](ShardLifecycle& running) {
      // A store that has stopped only in order to be opened again has no failed disk. One that is
      // closed while the node runs stays closed.
      if (running.store().needs_restart() && !running.is_closing()) return;
      (void)parts_.mailbox.post([this, shard, report = running.check_disk()] {
        if (is_stopping_) return;
        disks_.note(shard, report);
        announce_disks();
      });
    });
  });
  announce_disks();
}

/// A shard that has lost records must be opened again. Its copies, streams, hints and feeds look
/// for damage only then.
void Lifecycle::restart() {
  if (is_stopping_) return;
  parts_.log.warn("node", "this node starts again, to refill what a damaged file has lost");
  wants_restart_ = true;
  stop();
}

void Lifecycle::on_comeback(Comeback::Order order) {
  if (is_stopping_) return;
  parts_.log.warn("node", "this node starts again, to recover as node " + to_hex(order.member));
  comeback_ = std::move(order);
  wants_restart_ = true;
  // Defer stop() to a later turn, because a method of Control is still on the call stack.
  parts_.timers.start(Duration{0}, [this] { stop(); });
}

void Lifecycle::look_at_unconfirmed() {
  for_each_shard([this](ShardIndex shard) {
    (void)post(shard, [this, shard, known = unconfirmed_[shard]](const Shard& running) {
      WallTime since = running.unconfirmed_since().value_or(WallTime::max());
      const WallTime now = running.clock().wall_now();
      if (since > now - limits::unconfirmed_announced_after) since = {};
      since = std::chrono::floor<std::chrono::seconds>(since);
      // Zero means that there is nothing to announce. Each announcement reaches all nodes, so a
      // step forward by less than a tenth of the age is left out.
      if (known.since != WallTime() && since > known.since &&
          since - known.since < (now - known.since) / 10)
        since = known.since;
      const Unconfirmed news{.since = since, .gaps = running.risk_gaps()};
      if (news.since == known.since && news.gaps == known.gaps) return;
      (void)parts_.mailbox.post([this, shard, news] {
        if (!is_stopping_) note_unconfirmed(shard, news);
      });
    });
  });
}

void Lifecycle::note_unconfirmed(ShardIndex shard, Unconfirmed news) {
  unconfirmed_[shard] = news;
  std::optional<WallTime> oldest;
  RiskGaps gaps;
  for (const auto& [at, each] : unconfirmed_) {
    if (each.since != WallTime()) oldest = std::min(each.since, oldest.value_or(each.since));
    gaps.has_unchecked |= each.gaps.has_unchecked;
    gaps.has_lost_data |= each.gaps.has_lost_data;
  }
  control_.note_unconfirmed(oldest, gaps);
}

void Lifecycle::look_at_links() {
  for_each_shard([this](ShardIndex shard) {
    (void)post(shard, [this, shard, had_any = !unreached_[shard].empty()](Shard& running) {
      auto nodes = running.check_links();
      if (nodes.empty() && !had_any) return;
      (void)parts_.mailbox.post([this, shard, nodes = std::move(nodes)]() mutable {
        if (!is_stopping_) note_unreached(shard, std::move(nodes));
      });
    });
  });
}

void Lifecycle::note_unreached(ShardIndex shard, std::vector<Unreached> nodes) {
  unreached_[shard] = std::move(nodes);
  std::vector<Unreached> all;
  for (const auto& [at, some] : unreached_) all.insert(all.end(), some.begin(), some.end());
  std::ranges::sort(all);
  all.erase(std::ranges::unique(all, {}, &Unreached::node).begin(), all.end());
  control_.note_unreached(std::move(all));
}

void Lifecycle::look_at_copies() {
  for_each_shard([this](ShardIndex shard) {
    (void)post(shard, [this, shard](Shard& running) {
      const auto& held = running.copies();
      WeakCopies weak{.epoch = held.epoch().number(),
                      .unsure = held.unsure_partitions(),
                      .without_votes = held.partitions_without_votes()};
      weak.catching_up = held.partitions_catching_up(weak.without_votes);
      (void)parts_.mailbox.post([this, shard, weak = std::move(weak),
                                 damaged = running.anti_entropy().damaged_partitions()]() mutable {
        if (is_stopping_) return;
        disks_.note_damaged(shard, damaged);
        note_copies(shard, std::move(weak));
      });
    });
  });
}

void Lifecycle::note_copies(ShardIndex shard, WeakCopies copies) {
  WeakCopies all{.epoch = copies.epoch};
  weak_[shard] = std::move(copies);
  if (weak_.size() < options_.identity.shards) return;
  for (const auto& [at, some] : weak_) {
    all.epoch = std::min(all.epoch, some.epoch);
    std::ranges::copy(some.unsure, std::back_inserter(all.unsure));
    std::ranges::copy(some.without_votes, std::back_inserter(all.without_votes));
    std::ranges::copy(some.catching_up, std::back_inserter(all.catching_up));
  }
  control_.note_copies(all, disks_.damaged());
}

void Lifecycle::collect_sizes(bool with_partitions, std::function<void(NodeSizes)> done) {
  ask_shards<ShardSizes>(
      [with_partitions](const Shard& shard) { return measure(shard, with_partitions); },
      sizes_patience,
      [this, done = std::move(done)](const std::vector<ShardSizes>& shards) {
        NodeSizes sizes = sum_of(shards);
        sizes.kept_writes = kept_writes(shards, disks_.trouble());
        auto finish = [done, whole = std::move(sizes)](std::uint64_t free_bytes) mutable {
          whole.free_bytes = free_bytes;
          done(std::move(whole));
        };
        if (parts_.disk_free) return parts_.disk_free(std::move(finish));
        finish(parts_.files.free_bytes().value_or(0));
      });
}

void Lifecycle::find_epoch_in_use(std::function<void(EpochNumber)> done) {
  const auto& view = control_.view();
  if (is_stopping_ || is_retired_ || view == nullptr) return done({});
  // Shards that have not begun will do so with the newest view.
  if (!has_begun()) return done(view->epoch->number());
  ask_shards<EpochNumber>(
      [](const Shard& shard) { return shard.view().epoch->number(); }, limits::epoch_vote_patience,
      [this, then = std::move(done)](const std::vector<EpochNumber>& shards) {
        then(shards.size() == options_.identity.shards ? std::ranges::min(shards) : EpochNumber{});
      });
}

Result<ShardIndex> Lifecycle::admit(const wire::Hello& hello, wire::Role role) const {
  if (auto admitted = control_.admits(hello); !admitted) return std::unexpected(admitted.error());
  if (hello.role != role) {
    return fail(ErrorCode::refused,
                "this is another port of the node; use the address that its configuration names "
                "for this purpose");
  }
  if (!is_serving())
    return fail(ErrorCode::unavailable, "the node is still starting; try again later");
  // Clients choose a shard, so that they can talk to the one that holds their data. A client that
  // does not know the number of shards may name one that does not exist.
  return ShardIndex{static_cast<std::uint16_t>(hello.shard.value % options_.identity.shards)};
}

bool Lifecycle::post(ShardIndex shard, std::move_only_function<void(Shard&)> task) {
  return parts_.shards.post(shard, [task = std::move(task)](const ShardLifecycle& running) mutable {
    if (running.shard() != nullptr) task(*running.shard());
  });
}

bool Lifecycle::pass_on(ShardIndex to, PassedRequest request) {
  return parts_.shards.post(to, [request = std::move(request)](const ShardLifecycle& running) {
    if (running.shard() != nullptr) running.shard()->on_passed(request);
  });
}

void Lifecycle::answer(ShardIndex to, coordinator::ClientHandle client, service::Answer answer) {
  (void)parts_.shards.post(
      to, [client, passed = std::move(answer)](const ShardLifecycle& running) mutable {
        if (running.shard() != nullptr)
          running.shard()->on_passed_answer(client, std::move(passed));
      });
}

bool Lifecycle::run_on(ShardIndex to, std::function<void(ShardCalls&)> task) {
  return parts_.shards.post(to, [run = std::move(task)](const ShardLifecycle& running) {
    if (running.shard() != nullptr) run(running.shard()->shard_calls());
  });
}

void Lifecycle::seek_epoch(NodeId from) {
  (void)parts_.mailbox.post([this, from] {
    if (!is_stopping_) control_.seek_epoch(from);
  });
}

void Lifecycle::doubt(NodeId node) {
  for_each_shard([&](ShardIndex shard) {
    // A shard that misses this message finds out by itself.
    (void)post(shard, [node](Shard& running) { running.doubt(node); });
  });
}

bool Lifecycle::report_slow(ShardIndex from, const std::vector<SlowNode>& nodes) {
  return parts_.mailbox.post([this, from, nodes] {
    slow_[from] = nodes;
    std::vector<SlowNode> all;
    for (const auto& [at, some] : slow_) all.insert(all.end(), some.begin(), some.end());
    // In this order, a lasting finding is the first of its node, and stays.
    std::ranges::sort(all, std::greater());
    all.erase(std::ranges::unique(all, {}, &SlowNode::node).begin(), all.end());
    if (!is_stopping_) control_.note_slow(std::move(all));
  });
}

void Lifecycle::stop_after_delay() {
  if (std::exchange(is_stop_announced_, true)) return;
  if (!has_begun() || is_stopping_) return stop();
  for_each_shard([this](ShardIndex shard) { (void)post(shard, &Shard::announce_stop); });
  const std::uint32_t seconds = options_.config.node.stop_delay_s;
  if (seconds == 0) return stop();
  parts_.log.info("node",
                  "this node is no longer ready, and stops in " + std::to_string(seconds) + " s");
  parts_.timers.start(std::chrono::seconds(seconds), [this] { stop(); });
}

void Lifecycle::stop() {
  if (std::exchange(is_stopping_, true)) return;
  parts_.log.info("node", "stopping");
  parts_.close_doors();
  parts_to_end_ = 1;
  if (has_begun() && !is_retired_) parts_to_end_ += drain_shards([this] { on_part_ended(); });
  // This timeout completes the shutdown even if the shards do not finish.
  stop_timer_ = parts_.timers.start(2 * Duration(limits::drain_most), [this] {
    parts_to_end_ = 1;
    on_part_ended();
  });
  control_.leave([this] { on_part_ended(); });
}

std::size_t Lifecycle::drain_shards(const std::function<void()>& drained) {
  std::size_t shards = 0;
  for_each_shard([&](ShardIndex shard) {
    const bool posted = post(shard, [this, drained](Shard& running) {
      running.drain([this, drained] { (void)parts_.mailbox.post(drained); });
    });
    if (posted) ++shards;
  });
  return shards;
}

void Lifecycle::on_part_ended() {
  if (parts_to_end_ == 0) return;
  if (--parts_to_end_ > 0) return;
  parts_.timers.cancel(stop_timer_);
  finish();
}

/// Stops serving, because this node is no longer a member or is being removed as dead. Clients are
/// told to use other nodes, and requests in flight are completed. The control loop keeps running,
/// so that operators can ask the node why it has stopped serving.
void Lifecycle::retire(const std::shared_ptr<const RingView>& view) {
  is_retired_ = true;
  parts_.log.warn("node",
                  "this node stops serving, because it is no longer a member of the cluster");
  parts_.close_doors();
  // If the shards are not serving yet, they have no requests to complete. begin_shards() will end
  // them instead of starting them.
  if (!has_begun()) return;
  for_each_shard([&](ShardIndex shard) {
    (void)post(shard, [view](Shard& running) { running.set_view(view); });
  });
  const auto on_drained = [this] {
    if (--parts_to_retire_ == 0 && !is_stopping_) end_shards();
  };
  parts_to_retire_ = 1 + drain_shards(on_drained);
  on_drained();
}

/// Ends the process if this removed node has become a member again, for example because its removal
/// was aborted. After a restart, the node catches up like any node that was down for a while.
void Lifecycle::look_at_return() {
  if (!control_.is_member() || !outcome_) return;
  const char* why = "this node is a member of the cluster again; start it again";
  parts_.log.warn("node", why);
  outcome_ = fail(ErrorCode::unavailable, why);
  // Defer stop() to a later turn, because a method of Control is still on the call stack.
  if (!parts_.mailbox.post([this] { stop(); })) parts_.exit();
}

/// Shuts this node down immediately, because its data directory was restored to an older state.
/// Requests in flight are dropped, because their answers could be wrong.
void Lifecycle::on_restored(const Error& why) {
  outcome_ = std::unexpected(why);
  is_stopping_ = true;
  parts_.close_doors();
  // Defer shutting down the shards to a later turn, because a method of Control is still on the
  // call stack.
  const bool posted = parts_.mailbox.post([this] {
    parts_.shards.drop();
    // drop() has cancelled the callback of end_shards(), for which finish() may be waiting.
    if (std::exchange(stage_, Stage::none) == Stage::ending) is_finished_ = false;
    finish();
  });
  check(posted, "a node that must end can tell itself so");
}

void Lifecycle::finish() {
  if (std::exchange(is_finished_, true)) return;
  if (stage_ == Stage::none) return exit_when_stored();
  end_shards();
}

void Lifecycle::end_shards() {
  if (std::exchange(stage_, Stage::ending) == Stage::ending) return;
  parts_.shards.end([this] {
    stage_ = Stage::none;
    shards_opened_ = 0;
    if (is_finished_) exit_when_stored();
  });
}

void Lifecycle::exit_when_stored() {
  control_.files().wait([this](const Result<void>&) { parts_.exit(); });
}

}  // namespace coterie

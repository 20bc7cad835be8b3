#include "node/transfer/anti_entropy/anti_entropy.h"

#include <algorithm>
#include <iterator>
#include <span>
#include <utility>

#include "base/limits.h"
#include "base/session/limits.h"
#include "node/replica/catch_up.h"
#include "ring/sites.h"
#include "ring/transition/entries.h"

namespace coterie::transfer {

namespace {

using namespace std::chrono_literals;

constexpr std::size_t steps_a_turn = 16;
constexpr Duration refill_pause = 1s;
constexpr Duration streamed_refill_pause = 200ms;
/// News of damage and of marks often comes in bursts, which one step can handle together.
constexpr Duration news_pause = 50ms;
constexpr std::uint64_t cpu_burst_ns = 5'000'000;
constexpr std::uint64_t ns_a_percent = 10'000'000;  // one percent of a second, in nanoseconds
/// The number of times that a copy which may be missing data is compared with each owner.
/// Comparisons use shortened record hashes, so a collision could hide a difference. The second
/// comparison shortens the hashes differently to catch that. It is skipped if the first one finds
/// the Merkle trees equal.
constexpr unsigned passes_of_a_refill = 2;
/// This key exists in Space::meta from a loss of data until all copies are checked.
constexpr BytesView unchecked_loss_key = "rl";

bool is_loss_stored(const Store& store) {
  const auto stored = store.get(Space::meta, unchecked_loss_key);
  return !stored || stored->has_value();
}

bool has_lost_data(const replica::PartitionCopy& copy) {
  return copy.state() == replica::CopyState::unsure || copy.is_in_doubt();
}

/// A majority has accepted each chosen register, so these owners must meet every majority.
RefillQuorum catch_up_quorum(const Epoch& epoch, PartitionId partition, NodeId self) {
  return {.groups = {{.others = replica::catch_up_sources(epoch, partition, self),
                      .needed = transition::meeting_majority(epoch.readers(partition).size())}}};
}

}  // namespace

AntiEntropy::AntiEntropy(const Environment& environment, const Options& options, Random random)
    : env_(environment),
      options_(options),
      random_(random),
      bytes_(options.schedule.bytes_a_second),
      cpu_(std::max<std::uint64_t>(1, options.schedule.cpu_percent * ns_a_percent), cpu_burst_ns),
      damaged_({.copies = env_.copies,
                .others = env_.others,
                .owners = [this](PartitionId partition) { return refill_sources(partition); },
                .quorum = [this](PartitionId partition) { return quorum(partition); }}),
      verified_(env_.store),
      unchecked_(options.self),
      schedule_({.clock = env_.clock,
                 .copies = env_.copies,
                 .unchecked = unchecked_,
                 .random = random_,
                 .marks = env_.marks,
                 .is_refilling = [this](PartitionId copy) { return refills_.contains(copy); }},
                options.self, options.schedule) {
  // Load the times at which each partition's copies were last known to be equal. An error can be
  // ignored, because the next comparisons set these times again.
  (void)verified_.load();
  if (replica::Horizons* horizons = env_.copies.horizons()) {
    horizons->set_demand_handler([this] { alarm_.set(env_.clock.now()); });
  }
}

AntiEntropy::~AntiEntropy() {
  if (replica::Horizons* horizons = env_.copies.horizons()) horizons->set_demand_handler({});
}

void AntiEntropy::on_view(std::shared_ptr<const Epoch> epoch, const std::vector<NodeId>& alive) {
  const Instant now = env_.clock.now();
  if (epoch_ != epoch) {
    const auto before = std::exchange(epoch_, std::move(epoch));
    find_unchecked(before == nullptr, now);
    schedule_.set_epoch(epoch_);
    // A refill also begins again if an owner has been removed. It may have waited only for that
    // one.
    std::erase_if(refills_, [&](const auto& refill) {
      return !epoch_->holds(options_.self, refill.first) ||
             epoch_->configuration(refill.first) != refill.second.configuration ||
             epoch_->readers(refill.first).size() == 1 ||
             replica::catch_up_sources(*epoch_, refill.first, options_.self) !=
                 replica::catch_up_sources(*before, refill.first, options_.self);
    });
    find_unsure(now);
    forget_verified();
  }
  look_at_marks();
  schedule_.set_alive(alive, now);
  pump();
}

/// Erases the entries of verified_ that this node is no longer responsible for. An entry says when
/// all copies of a partition were last known to be equal. Only the owner with the lowest node id
/// keeps it.
void AntiEntropy::forget_verified() {
  std::vector<PartitionId> stale;
  for (const auto& [partition, through] : verified_.all()) {
    const auto others = other_owners(partition);
    const bool is_lowest =
        std::ranges::all_of(others, [this](NodeId other) { return options_.self < other; });
    if (others.empty() || !is_lowest) stale.push_back(partition);
  }
  for (const auto partition : stale) verified_.forget(partition);
}

void AntiEntropy::find_unchecked(bool is_start, Instant now) {
  auto partitions = unchecked_.set_epoch(epoch_, now);
  // A first run may begin after the change that made this node an owner.
  if (is_start) partitions = epoch_->partitions_held_by(options_.self);
  for (const auto partition : partitions) {
    const bool is_new =
        is_start && !options_.has_run_before && epoch_->configuration(partition).value == 1;
    if (!is_new && env_.copies.copy(partition) != nullptr) unchecked_.add(partition, now);
  }
}

void AntiEntropy::find_unsure(Instant now) {
  for (const auto partition : epoch_->partitions_held_by(options_.self)) {
    const auto* copy = env_.copies.copy(partition);
    if (copy == nullptr || other_owners(partition).empty()) continue;
    if (!has_lost_data(*copy) && !copy->must_catch_up()) continue;
    if (has_lost_data(*copy)) {
      unchecked_.add(partition, now);
      store_loss(true);
    }
    const auto [refill, is_new] = refills_.try_emplace(partition);
    refill->second.configuration = epoch_->configuration(partition);
    if (is_new) refill_due_ = now;
  }
}

bool AntiEntropy::has_unchecked_loss() const {
  return unchecked_.size() > 0 && is_loss_stored(env_.store);
}

void AntiEntropy::store_loss(bool has_loss) {
  if (epoch_->sites().size() < 2 || is_loss_stored(env_.store) == has_loss) return;
  Write write{.space = Space::meta, .key = Bytes(unchecked_loss_key), .frees_room = true};
  if (has_loss) write.value.emplace();
  // A store that fails here cannot note the end of the refill either.
  (void)env_.store.append(std::span(&write, 1));
}

std::vector<NodeId> AntiEntropy::refill_sources(PartitionId partition) const {
  const auto readers = epoch_->readers(partition);
  std::vector<NodeId> out(readers.begin(), readers.end());
  std::erase(out, options_.self);
  return out;
}

RefillQuorum AntiEntropy::quorum(PartitionId partition) const {
  const auto smallest = transition::smallest_quorums(*epoch_);
  const auto w = epoch_->stage(partition) == Stage::cut_over ? smallest.new_w : smallest.w;
  const auto readers = epoch_->readers(partition);
  RefillQuorum out{
      .groups = {{.others = refill_sources(partition), .needed = readers.size() - w + 1}}};
  for (const auto site : transition::by_site(readers, epoch_->at(partition).reading_sites())) {
    out.groups.push_back({.others = {site.begin(), site.end()},
                          .needed = transition::meeting_majority(site.size())});
    std::erase(out.groups.back().others, options_.self);
  }
  // An owner that is removed as dead never answers. The change that removes it needs this copy.
  if (const Change* change = epoch_->change(partition)) {
    for (RefillQuorum::Group& group : out.groups) {
      for (const NodeId node : change->removed) std::erase(group.others, node);
    }
  }
  return out;
}

void AntiEntropy::on_damaged(PartitionId partition, BytesView key) {
  const Instant now = env_.clock.now();
  if (key.empty()) {
    // The copy was emptied, so the comparisons of an earlier refill count no longer.
    refills_.erase(partition);
    if (epoch_ != nullptr) find_unsure(now);
  } else {
    damaged_.add(partition, key);
  }
  alarm_.set(now + news_pause);
}

void AntiEntropy::look_at_marks() {
  if (!options_.schedule.enabled || !env_.marks) return;
  const Instant now = env_.clock.now();
  const Instant due = schedule_.note_new_marks(now);
  if (!schedule_.is_paused()) alarm_.set(std::max(due, now + news_pause));
}

void AntiEntropy::resume() {
  schedule_.set_paused(false);
  pump();
}

void AntiEntropy::set_rate(std::uint64_t bytes_a_second) {
  const Throttle wanted(bytes_a_second != 0 ? bytes_a_second : options_.schedule.bytes_a_second);
  if (wanted.bytes_a_second() != bytes_.bytes_a_second()) bytes_ = wanted;
}

void AntiEntropy::on_answer(Instant began) {
  const Instant now = env_.clock.now();
  cpu_.take(now, static_cast<std::uint64_t>((now - began).count()));
  alarm_.set(now);
}

void AntiEntropy::pump() {
  if (is_pumping_ || epoch_ == nullptr) return;
  is_pumping_ = true;
  const Instant now = env_.clock.now();
  count_bytes(now);
  auto held = held_until(now);
  bool goes_on = !held;
  for (std::size_t steps = 0; goes_on && steps < steps_a_turn; ++steps) {
    goes_on = step(now);
    count_bytes(now);
    if (const Instant ready = bytes_.ready(now); goes_on && ready > now) {
      held = ready;
      break;
    }
  }
  const Instant end = env_.clock.now();
  cpu_.take(end, static_cast<std::uint64_t>((end - now).count()));
  is_pumping_ = false;
  if (held) {
    alarm_.set(*held);
  } else if (goes_on) {
    alarm_.set(end);
  } else if (const Instant due = next_due(); due > now && due != Instant::max()) {
    alarm_.set(due);
  }
}

void AntiEntropy::count_bytes(Instant now) {
  const auto bytes = env_.others.bytes();
  const auto fresh = bytes - std::exchange(bytes_seen_, bytes);
  if (fresh == 0) return;
  bytes_.take(now, fresh);
  counts_.bytes += fresh;
  if (running_ && is_command(running_->job)) command_->bytes += fresh;
}

std::optional<Instant> AntiEntropy::held_until(Instant now) {
  const Instant ready = std::max(bytes_.ready(now), cpu_.ready(now));
  return ready > now ? std::optional(ready) : std::nullopt;
}

bool AntiEntropy::step(Instant now) {
  if (damaged_.step(now)) return true;
  if (!running_) return begin_job(now);
  if (running_->round->step(now)) return true;
  if (!running_->round->is_done()) return false;
  finish_job(now);
  return true;
}

/// Returns the time at which anti-entropy next has work to do. Work that is waiting for another
/// node's answer does not count.
Instant AntiEntropy::next_due() const {
  Instant due = Instant::max();
  if (damaged_.size() > 0) due = std::min(due, damaged_.due());
  if (running_) return std::min(due, running_->round->due());
  if (!refills_.empty()) due = std::min(due, refill_due_);
  return std::min(due, schedule_.due());
}

bool AntiEntropy::begin_job(Instant now) {
  add_refills(now);
  if (std::ranges::count(jobs_, RepairReason::marked, &Job::reason) == 0) {
    std::ranges::move(schedule_.marked_jobs(now), std::back_inserter(jobs_));
  }
  // Alternate between comparisons of marked copies and regular comparisons. Otherwise a mark that
  // cannot be cleared, for example because a disk is full, would starve the regular ones.
  const bool is_turn =
      jobs_.empty() || (was_marked_ && jobs_.front().reason == RepairReason::marked);
  auto job = is_turn ? schedule_.next_job(now) : std::nullopt;
  if (!job) {
    if (jobs_.empty()) return false;
    job = std::move(jobs_.front());
    jobs_.pop_front();
  }
  was_marked_ = job->reason == RepairReason::marked;
  start_round(*std::move(job), now);
  return true;
}

/// For the local copies that may be missing data, queues a comparison with each live owner. These
/// go ahead of all other comparisons.
void AntiEntropy::add_refills(Instant now) {
  if (refills_.empty() || refill_due_ > now) return;
  refill_due_ = now + refill_pause;
  for (const NodeId node : schedule_.live_peers()) {
    Job job{.reason = RepairReason::refilling, .other = node, .bucket = {}};
    for (auto& [partition, refill] : refills_) {
      // The store would refuse the records.
      if (env_.store.is_dropping(partition)) continue;
      const auto owners = other_owners(partition);
      const bool may_stream = env_.begin_stream && std::ranges::count(owners, node) != 0;
      if (may_stream && !std::exchange(refill.has_tried_stream, true)) env_.begin_stream(partition);
      if (env_.copies.is_streamed(partition)) {
        refill_due_ = now + streamed_refill_pause;
        continue;
      }
      const auto passes = refill.passes.find(node);
      const bool is_done = passes != refill.passes.end() && passes->second >= passes_of_a_refill;
      if (!is_done && std::ranges::find(owners, node) != owners.end()) {
        job.partitions.push_back(partition);
      }
    }
    if (!job.partitions.empty()) jobs_.push_front(std::move(job));
  }
}

replica::Horizons::Round AntiEntropy::begin_horizon_round(const Job& job) {
  replica::Horizons* horizons = env_.copies.horizons();
  if (horizons == nullptr) return {};
  std::vector<const replica::PartitionCopy*> copies;
  for (const PartitionId partition : job.partitions) {
    if (const auto* copy = env_.copies.copy(partition)) copies.push_back(copy);
  }
  return {.number = horizons->begin_round(copies), .time_ms = env_.copies.agreed_ms()};
}

void AntiEntropy::start_round(Job job, Instant now) {
  const bool is_refill = job.reason == RepairReason::refilling;
  // A comparison would fetch the records of a running stream once more, and one by one.
  const auto is_streamed = [this](PartitionId copy) { return env_.copies.is_streamed(copy); };
  const bool is_partial = !is_command(job) && std::erase_if(job.partitions, is_streamed) > 0;
  Duration pause = is_refill ? Duration::zero() : options_.schedule.pause;
  if (job.reason == RepairReason::sessions)
    pause = std::min<Duration>(pause, limits::horizon_key_pause);
  const replica::Horizons::Round horizon = begin_horizon_round(job);
  const RepairRound::Options options{
      .repair = {.changes = job.action == RepairAction::repair,
                 .pushes = !is_refill,
                 // Pause before rechecking a key that differs, so that writes in flight can arrive.
                 // Refilling a copy that may be missing data needs no pause: it only fetches
                 // records, and an unnecessary fetch is harmless.
                 .pause = pause},
      .bucket = job.bucket,
      .salt = random_.next()};
  running_.emplace(Running{.job = std::move(job),
                           .began = now,
                           .began_wall = env_.clock.wall_now(),
                           .epoch = epoch_,
                           .horizon = horizon});
  running_->has_failed = is_partial;
  running_->round = std::make_unique<RepairRound>(
      Comparison::Environment{.store = env_.store, .copies = env_.copies, .others = env_.others},
      running_->job.other, running_->job.partitions, options,
      RepairRound::Events{.partition = [this](const RoundResult& result) { on_partition(result); },
                          .key = [this](const RepairedKey& key) { on_key(key); }});
}

void AntiEntropy::finish_job(Instant now) {
  ++counts_.rounds;
  if (running_->has_failed) ++counts_.rounds_failed;
  schedule_.note_end(running_->job,
                     {.took = now - running_->began,
                      .has_failed = running_->has_failed,
                      .made_equal = running_->made_equal},
                     now);
  const bool was_command = is_command(running_->job);
  running_.reset();
  if (was_command) end_command_if_done();
}

void AntiEntropy::on_partition(const RoundResult& result) {
  auto& running = *running_;
  ++running.done;
  ++counts_.partitions_compared;
  if (result.is_equal) ++counts_.partitions_equal;
  if (!result.outcome) running.has_failed = true;
  const auto& job = running.job;
  if (is_command(job)) count_for_command(result);
  if (job.reason == RepairReason::refilling) return on_refilled_from(result);
  const auto* copy = env_.copies.copy(result.partition);
  const bool is_made_equal = result.outcome && job.action == RepairAction::repair && !job.bucket &&
                             !result.is_unsure && copy != nullptr && !copy->may_lack_data();
  if (!is_made_equal) return;
  ++running.made_equal;
  unchecked_.note_equal(result.partition, job.other, running.began, env_.clock.now());
  if (unchecked_.size() == 0) store_loss(false);
  if (env_.made_equal) env_.made_equal(result.partition, job.other, running.began);
  replica::Horizons* horizons = env_.copies.horizons();
  if (horizons != nullptr && epoch_->stage(result.partition) == Stage::stable) {
    replica::Horizons::Round round = running.horizon;
    round.time_ms = std::min(round.time_ms, result.their_clock_ms);
    horizons->note_equal(*copy, job.other, round, other_owners(result.partition));
  }
  if (result.pulled > 0) spread(result);
  const auto* tree = env_.store.tree(result.partition);
  verified_.note({.partition = result.partition,
                  .other = job.other,
                  .began = running.began_wall,
                  .is_equal = result.is_equal,
                  .root = tree == nullptr ? 0 : tree->root().hash},
                 other_owners(result.partition), env_.clock.wall_now());
}

/// Call this when a comparison with one owner has brought this node new writes. Marks the copies of
/// the remaining owners for another comparison, because they may lack these writes, too. After
/// other comparisons than those of marked copies, only writes from another site are passed on, and
/// only in this site. Then they need not cross the link again.
void AntiEntropy::spread(const RoundResult& result) {
  if (!env_.may_lack) return;
  const Job& job = running_->job;
  const auto is_far = [this](NodeId node) { return are_apart(*epoch_, options_.self, node); };
  for (const auto owner : other_owners(result.partition)) {
    // A far owner passes its writes on inside its own site. Comparing with its neighbours in turn
    // would never end while that site keeps writing a key.
    if (is_far(owner) && !are_apart(*epoch_, job.other, owner)) continue;
    const bool is_due = job.reason == RepairReason::marked || (is_far(job.other) && !is_far(owner));
    if (is_due && owner != job.other) env_.may_lack(result.partition, owner);
  }
}

void AntiEntropy::on_refilled_from(const RoundResult& result) {
  const auto refill = refills_.find(result.partition);
  if (refill == refills_.end() || !result.outcome) return;
  auto& [partition, state] = *refill;
  const auto* copy = env_.copies.copy(partition);
  if (copy == nullptr || running_->epoch->configuration(partition) != state.configuration) return;
  const auto other = running_->job.other;
  state.passes[other] += result.is_equal ? passes_of_a_refill : 1;
  if (result.is_unsure) {
    state.unsure.insert(other);
  } else {
    state.unsure.erase(other);
  }
  std::set<NodeId> full;
  std::set<NodeId> definite;
  const auto owners = other_owners(partition);
  for (const auto& [node, passes] : state.passes) {
    // Count only current owners with which this copy has completed the required number of
    // comparisons.
    if (passes < passes_of_a_refill || std::ranges::count(owners, node) == 0) continue;
    definite.insert(node);
    if (!state.unsure.contains(node)) full.insert(node);
  }
  const bool is_refill = has_lost_data(*copy);
  const RefillQuorum needed =
      is_refill ? quorum(partition) : catch_up_quorum(*epoch_, partition, options_.self);
  if (!needed.is_reached(full, definite)) return;
  // If the store cannot record that the copy is complete again, repeat the comparisons.
  if (!env_.copies.refilled(partition)) {
    state.passes.clear();
    return;
  }
  if (is_refill) ++counts_.copies_refilled;
  refills_.erase(refill);
}

void AntiEntropy::on_key(const RepairedKey& key) {
  ++counts_.keys_looked_at;
  if (key.outcome == RepairedKey::Outcome::repaired) ++counts_.keys_differing;
  if (key.outcome == RepairedKey::Outcome::failed) ++counts_.keys_failed;
  if (key.is_pulled) ++counts_.records_pulled;
  if (key.is_pushed) ++counts_.records_pushed;
  if (is_command(running_->job)) count_for_command(key);
}

AntiEntropyStatus AntiEntropy::status() const {
  AntiEntropyStatus out = counts_;
  out.is_enabled = options_.schedule.enabled;
  out.is_paused = schedule_.is_paused();
  if (running_) {
    out.running = {.reason = running_->job.reason,
                   .other = running_->job.other,
                   .partitions = running_->job.partitions.size(),
                   .partitions_done = running_->done};
  }
  out.command = command_;
  if (out.command && !out.command->ended && out.command->partitions_done > 0) {
    const auto passed = env_.clock.now() - command_began_;
    const auto undone = out.command->partitions - out.command->partitions_done;
    out.command->left = std::chrono::duration_cast<std::chrono::seconds>(
        passed * static_cast<std::int64_t>(undone) /
        static_cast<std::int64_t>(out.command->partitions_done));
  }
  out.waiting_rounds = jobs_.size();
  out.verified = verified_.all();
  for (const auto& [partition, refill] : refills_) out.refilling.push_back(partition);
  out.damaged_waiting = damaged_.size();
  out.damaged_refilled = damaged_.refilled();
  return out;
}

const char* name(RepairReason reason) {
  switch (reason) {
    case RepairReason::started:
      return "started";
    case RepairReason::scheduled:
      return "scheduled";
    case RepairReason::returned:
      return "returned";
    case RepairReason::marked:
      return "marked";
    case RepairReason::refilling:
      return "refilling";
    case RepairReason::command:
      return "command";
    case RepairReason::unchecked:
      return "unchecked";
    case RepairReason::sessions:
      return "sessions";
  }
  return "?";
}

bool AntiEntropy::is_in(const RepairScope& scope, PartitionId partition) const {
  const auto* one = std::get_if<PartitionId>(&scope);
  return env_.copies.copy(partition) != nullptr && (one == nullptr || *one == partition);
}

Result<std::size_t> AntiEntropy::start(const RepairScope& scope, RepairAction action) {
  if (epoch_ == nullptr)
    return fail(ErrorCode::unavailable, "the node is still starting; try again later");
  if (command_ && !command_->ended) {
    return fail(ErrorCode::refused,
                "another repair or verify is running; wait until it has ended, or cancel it");
  }
  const auto* bucket = std::get_if<BucketId>(&scope);
  if (bucket != nullptr && epoch_->bucket(*bucket) == nullptr) {
    return fail(ErrorCode::unknown_bucket, "the bucket does not exist");
  }
  const auto* node = std::get_if<NodeId>(&scope);
  std::map<NodeId, std::vector<PartitionId>> shared;
  std::size_t partitions = 0;
  for (const auto partition : epoch_->partitions_held_by(options_.self)) {
    if (!is_in(scope, partition)) continue;
    for (const auto other : other_owners(partition)) {
      if (node != nullptr && *node != other && *node != options_.self) continue;
      shared[other].push_back(partition);
      ++partitions;
    }
  }
  if (partitions == 0) {
    return fail(ErrorCode::not_found, "this shard has no such data in common with another owner");
  }
  for (auto& [other, list] : shared) {
    jobs_.push_back({.reason = RepairReason::command,
                     .other = other,
                     .partitions = std::move(list),
                     .action = action,
                     .bucket = bucket == nullptr ? std::nullopt : std::optional(*bucket)});
  }
  // The owners in this site come first, so that the other sites get their writes, too.
  std::stable_partition(jobs_.end() - std::ssize(shared), jobs_.end(), [this](const Job& job) {
    return !are_apart(*epoch_, options_.self, job.other);
  });
  command_ = RepairCommand{
      .scope = scope, .action = action, .began = env_.clock.wall_now(), .partitions = partitions};
  command_began_ = env_.clock.now();
  // A comparison clears only the marks that were read before it, and the schedule may be off.
  if (env_.marks) (void)env_.marks(command_began_);
  pump();
  return partitions;
}

bool AntiEntropy::cancel() {
  if (!command_ || command_->ended) return false;
  std::erase_if(jobs_, is_command);
  if (running_ && is_command(running_->job)) running_.reset();
  command_->is_cancelled = true;
  command_->ended = env_.clock.wall_now();
  pump();
  return true;
}

Result<std::size_t> AntiEntropy::accept_loss(std::optional<PartitionId> only) {
  if (epoch_ == nullptr)
    return fail(ErrorCode::unavailable, "the node is still starting; try again later");
  std::size_t changed = 0;
  for (const auto partition : epoch_->partitions_held_by(options_.self)) {
    const auto* copy = env_.copies.copy(partition);
    if (copy == nullptr || (only && *only != partition)) continue;
    const auto dropped = damaged_.give_up(partition);
    if (!dropped) return std::unexpected(dropped.error());
    if (*dropped > 0) {
      unchecked_.add(partition, env_.clock.now());
      store_loss(true);
    }
    const bool is_unsure = has_lost_data(*copy) || copy->must_catch_up();
    if (is_unsure) {
      if (const auto taken = env_.copies.refilled(partition); !taken) {
        return std::unexpected(taken.error());
      }
      refills_.erase(partition);
    }
    if (is_unsure || *dropped > 0) ++changed;
  }
  return changed;
}

void AntiEntropy::count_for_command(const RoundResult& result) {
  ++command_->partitions_done;
  if (result.outcome) return;
  ++command_->partitions_failed;
  command_->last_failure = result.outcome.error().message;
}

void AntiEntropy::count_for_command(const RepairedKey& key) {
  using Outcome = RepairedKey::Outcome;
  if (key.outcome == Outcome::failed) ++command_->failed_keys;
  if (key.outcome != Outcome::repaired) return;
  ++command_->differing;
  if (command_->action == RepairAction::repair) {
    ++command_->repaired;
  } else if (command_->keys.size() < limits::verify_keys) {
    command_->keys.push_back(
        {.partition = key.partition, .other = running_->job.other, .key = key.key});
  }
}

void AntiEntropy::end_command_if_done() {
  const bool goes_on = std::ranges::any_of(jobs_, is_command);
  if (!goes_on) command_->ended = env_.clock.wall_now();
}

}  // namespace coterie::transfer

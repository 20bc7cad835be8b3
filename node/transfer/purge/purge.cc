#include "node/transfer/purge/purge.h"

#include <algorithm>
#include <utility>

#include "base/backoff.h"
#include "base/planted.h"

namespace coterie::transfer {
namespace {

constexpr Duration full_disk_purge_interval = std::chrono::seconds(2);
/// For each full page with fewer than ten entries to purge, the pause after the pass grows by this
/// time. So a shard spends at most about a tenth of its time on such pages.
constexpr Duration pause_for_empty_page = 12 * Duration(limits::purge_pause);

/// Urgent rounds have a budget, because a round may raise the generation. A new generation makes
/// the writes in flight fail, and uses up revisions of registers. A partition starts with
/// `urgent_burst` rounds, and regains one after each `urgent_refill`. Without other writes, 10,000
/// removed counters need six rounds.
constexpr int urgent_burst = 32;
constexpr Duration urgent_refill = std::chrono::minutes(1);
/// The pause before an urgent round. It doubles with each such round, and starts over when a round
/// seals or folds a record. The longest pause exceeds `urgent_refill`, so the budget recovers even
/// if a key always stays urgent.
constexpr Backoff urgent_backoff{std::chrono::milliseconds(20), std::chrono::milliseconds(81'920)};
static_assert(urgent_backoff.most > urgent_refill);

bool seals_or_folds(const PurgeRound& round) {
  if (round.step() != PurgeRound::Step::apply) return round.step() == PurgeRound::Step::fold;
  return std::ranges::count(round.batch(), wire::Purging::seal, &PurgeEntry::what) > 0;
}

/// In a sloppy bucket, a write may exist only as a hint on a fallback, and any member can be a
/// fallback. So the purge must ask every member, and cannot run while one is down.
std::vector<NodeId> bystanders_of(const Epoch& epoch, PartitionId partition) {
  std::vector<NodeId> out;
  if (std::ranges::none_of(epoch.buckets(), &Bucket::sloppy)) return out;
  for (const auto& member : epoch.members()) {
    if (!member.is_witness && !epoch.owns(member.id, partition)) out.push_back(member.id);
  }
  return out;
}

}  // namespace

Purge::Purge(Timers& timers, PurgePort& port, const Options& options)
    : timers_(timers), port_(port), options_(options) {
  status_.is_enabled = options_.is_enabled;
  if (options_.is_enabled) next_pass_.restart(options_.interval);
}

Purge::~Purge() {
  timers_.cancel(timer_);
  for (const auto& [partition, hurry] : hurries_) timers_.cancel(hurry.timer);
}

void Purge::later(std::move_only_function<void()> call) {
  timers_.cancel(timer_);
  timer_ = timers_.start(limits::purge_pause, std::move(call));
}

void Purge::set_epoch(std::shared_ptr<const Epoch> epoch) {
  const bool is_changed =
      round_ && (epoch->configuration(partition_) != epoch_->configuration(partition_) ||
                 bystanders_of(*epoch, partition_) != bystanders_);
  epoch_ = std::move(epoch);
  if (!is_changed) return;
  ++serial_;
  ++status_.abandoned;
  round_.reset();
  later([this] { next_partition(); });
}

void Purge::start_now() {
  if (status_.is_running || status_.is_paused) return;
  next_pass_.restart(Duration{0});
}

void Purge::hurry(PartitionId partition) {
  if (!options_.is_enabled || status_.is_paused || epoch_ == nullptr) return;
  hurries_[partition].is_asked = true;
  arm_hurry(partition);
}

/// Begins the pause before an urgent round, if one was asked for and the budget allows it.
void Purge::arm_hurry(PartitionId partition) {
  Hurry& own = hurries_[partition];
  if (!own.is_asked || own.is_waiting || hurried_ == partition || own.spent >= urgent_burst) return;
  own.is_waiting = true;
  own.timer = timers_.start(urgent_backoff.doubled(own.doublings), [this, partition] {
    ready_.push_back(partition);
    if (!is_busy_) next_partition();
  });
}

void Purge::refill() {
  for (auto& [partition, own] : hurries_) {
    if (own.spent == 0) continue;
    if (--own.spent > 0) next_refill_.start(urgent_refill);
    if (own.spent == 0 && !own.is_asked) own.doublings = 0;
    arm_hurry(partition);
  }
}

/// Returns true if a round has begun.
bool Purge::begin_urgent_partition() {
  while (!ready_.empty()) {
    hurried_ = ready_.front();
    ready_.pop_front();
    Hurry& own = hurries_[*hurried_];
    own.is_asked = false;
    own.is_waiting = false;
    if (status_.is_paused || !begin_partition(*hurried_)) continue;
    ++own.spent;
    ++own.doublings;
    next_refill_.start(urgent_refill);
    return true;
  }
  hurried_.reset();
  return false;
}

void Purge::resume() {
  if (!std::exchange(status_.is_paused, false) || status_.is_running) return;
  arm_next_pass();
}

void Purge::set_disk_full(bool is_full) {
  is_disk_full_ = is_full;
  if (is_full && !is_armed_early_ && !status_.is_running) arm_next_pass();
}

void Purge::arm_next_pass() {
  if (!options_.is_enabled || status_.is_paused) return;
  is_armed_early_ = is_disk_full_;
  const Duration longer = std::min(options_.longest_interval, empty_pages_ * pause_for_empty_page);
  next_pass_.restart(is_disk_full_ ? std::min(options_.interval, full_disk_purge_interval)
                                   : std::max(options_.interval, longer));
}

void Purge::count_page(const PurgeListing& listing) {
  const bool is_full = !listing.reach.empty() && !hurried_;
  if (is_full && listing.entries.size() < limits::scan_page_records / 100) ++empty_pages_;
}

void Purge::begin_pass() {
  if (status_.is_paused) return;
  left_.clear();
  waiting_.clear();
  differing_ = 0;
  empty_pages_ = 0;
  if (epoch_ != nullptr) {
    for (const auto partition : epoch_->partitions_of(options_.self)) {
      if (partition.value % options_.shards == options_.shard.value) left_.push_back(partition);
    }
    std::ranges::reverse(left_);
  }
  status_.is_running = true;
  if (!is_busy_) next_partition();
}

void Purge::next_partition() {
  is_busy_ = true;
  // Urgent rounds take turns with the rounds of a pass.
  if (const auto ended = std::exchange(hurried_, std::nullopt)) {
    arm_hurry(*ended);
  } else if (begin_urgent_partition()) {
    return;
  }
  while (!left_.empty() && !status_.is_paused) {
    const auto partition = left_.back();
    left_.pop_back();
    if (begin_partition(partition)) return;
  }
  if (std::exchange(status_.is_running, false)) end_pass();
  is_busy_ = begin_urgent_partition();
}

void Purge::end_pass() {
  left_.clear();
  ++status_.passes;
  end_count();
  status_.differing = std::exchange(differing_, 0);
  arm_next_pass();
}

void Purge::end_count() {
  const auto before = std::exchange(status_.waiting, {});
  for (const auto& [node, records] : std::exchange(waiting_, {})) {
    if (records == 0) continue;
    const auto known = before.find(node);
    const auto since = known == before.end() ? port_.wall_now() : known->second.since;
    status_.waiting[node] = {.records = records, .since = since};
  }
}

/// Starts purging a partition. If an owner is down, this function only counts the records that are
/// waiting to be purged. Returns false if another owner is responsible for the purge, or if the
/// partition is changing owners.
bool Purge::begin_partition(PartitionId partition) {
  if (epoch_->stage(partition) != Stage::stable) return false;
  const auto owners = epoch_->owners(partition);
  if (std::ranges::find(owners, options_.self) == owners.end()) return false;
  std::optional<NodeId> lowest;
  std::optional<NodeId> away;
  for (const auto owner : owners) {
    if (owner != options_.self && !port_.is_alive(owner)) {
      away = owner;
    } else {
      lowest = lowest ? std::min(*lowest, owner) : owner;
    }
  }
  if (lowest != options_.self) return false;
  bystanders_ = bystanders_of(*epoch_, partition);
  for (const NodeId bystander : bystanders_) {
    if (!away && !port_.is_alive(bystander)) away = bystander;
  }
  if (away && hurried_) return false;
  ++serial_;
  partition_ = partition;
  if (away && !is_planted("purge away")) {
    count_waiting(partition, *away, {});
    return true;
  }
  owners_.assign(owners.begin(), owners.end());
  round_.emplace(owners_.size(), bystanders_.size());
  owners_.insert(owners_.end(), bystanders_.begin(), bystanders_.end());
  ask();
  return true;
}

void Purge::count_waiting(PartitionId partition, NodeId away, const Bytes& from) {
  port_.list(options_.self, partition, from,
             [this, partition, away, from, serial = serial_](Result<PurgeListing> listing) {
               if (serial != serial_) return;
               if (!listing) return later([this] { next_partition(); });
               count_page(*listing);
               waiting_[away] += static_cast<std::uint64_t>(
                   std::ranges::count(listing->entries, wire::Purging::erase, &PurgeEntry::what));
               if (listing->reach.empty() || listing->reach <= from) {
                 return later([this] { next_partition(); });
               }
               later([this, partition, away, reach = std::move(listing->reach)] {
                 count_waiting(partition, away, reach);
               });
             });
}

void Purge::ask() {
  for (const auto& question : round_->take_questions()) ask(question);
}

void Purge::ask(const PurgeRound::Question& question) {
  const auto owner = owners_[question.owner];
  const auto id = question.id;
  // Handles an owner's answer. The purge's next step is deferred to a later turn of the loop, so
  // that other work can run in between.
  const auto answered = [this, serial = serial_](const auto& take) {
    if (serial != serial_ || !round_) return;
    const auto before = round_->step();
    const auto from = round_->from();
    take(*round_);
    if (round_->step() == before && round_->from() == from) return;
    later([this] { end_round(); });
  };
  switch (round_->step()) {
    case PurgeRound::Step::list:
      return port_.list(owner, partition_, round_->from(),
                        [this, answered, id, owner](Result<PurgeListing> listing) {
                          answered([&](PurgeRound& round) {
                            if (!listing) return round.on_failed(id, listing.error());
                            if (owner == options_.self) count_page(*listing);
                            round.on_listed(id, *std::move(listing));
                          });
                        });
    case PurgeRound::Step::raise:
    case PurgeRound::Step::clear:
      return port_.raise(owner, partition_,
                         {.generation = round_->generation(),
                          .purged = round_->purged(),
                          .actor = round_->actor(question.owner)},
                         [answered, id](Result<Generation> raised) {
                           answered([&](PurgeRound& round) {
                             if (!raised) return round.on_failed(id, raised.error());
                             round.on_raised(id, *raised);
                           });
                         });
    case PurgeRound::Step::apply:
    case PurgeRound::Step::fold:
      return port_.apply(owner, partition_, round_->generation(), round_->batch(),
                         round_->step() == PurgeRound::Step::fold,
                         [answered, id](Result<PurgeCompared> applied) {
                           answered([&](PurgeRound& round) {
                             if (!applied) return round.on_failed(id, applied.error());
                             round.on_applied(id, *applied);
                           });
                         });
    case PurgeRound::Step::done:
    case PurgeRound::Step::abandoned:
      return;
  }
}

/// Starts the next step of the current partition's purge. If that purge is done or abandoned, moves
/// on to the next partition.
void Purge::end_round() {
  const auto step = round_->step();
  if (hurried_ && seals_or_folds(*round_)) hurries_[*hurried_].doublings = 0;
  if (step != PurgeRound::Step::done && step != PurgeRound::Step::abandoned) return ask();
  if (!hurried_) differing_ += round_->unequal();
  if (step == PurgeRound::Step::done) {
    ++status_.rounds;
  } else {
    ++status_.abandoned;
    status_.last_trouble = "partition " + std::to_string(partition_.value) + ", " +
                           short_name(owners_[round_->blamed()]) + ": " + round_->reason();
  }
  round_.reset();
  next_partition();
}

}  // namespace coterie::transfer

#include "tests/sim/feed/run.h"

#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include "node/redis/commands/run.h"
#include "ring/bucket_entries.h"
#include "ring/plan/plan.h"
#include "tests/sim/shuffled_owners.h"

namespace coterie::sim {
namespace {

/// After the last fault, the cluster has this long to become whole and to finish its change.
constexpr Duration feed_rest_bound = 180s;
/// After that, the readers' copies have this long to become equal to their buckets.
constexpr Duration equal_bound = 120s;

void propose_at(SimNode& node, const EpochContents& next) {
  if (auto epoch = Epoch::make(next)) {
    node.propose(std::make_shared<const Epoch>(*std::move(epoch)), [](const Result<void>&) {});
  }
}

std::string first_difference(const Contents& bucket, const Contents& copy) {
  const auto [ours, theirs] = std::ranges::mismatch(bucket, copy);
  const bool is_in_bucket = theirs == copy.end() || (ours != bucket.end() && *ours < *theirs);
  const auto& [name, values] = is_in_bucket ? *ours : *theirs;
  return (is_in_bucket ? "the bucket has " : "the copy has ") + name.first + "/" +
         name.second.substr(0, 20) + " = " + values.begin()->substr(0, 20);
}

}  // namespace

FeedRun::FeedRun(std::uint64_t seed)
    : random_(seed ^ 0x66656564),
      changes_ring_(seed % 2 == 0),
      has_short_feed_(seed % 5 == 0),
      starts_in_peace_(seed % 7 != 0),
      cluster_(seed, draw_cluster(seed)),
      buckets_{seed % 3 == 0 ? "lww" : "commit", "interval", register_bucket_name,
               redis_bucket_name} {
  // A change of the ring would wait for a wiped node for ever.
  Nemesis::Selection strikes{.only = {}, .without = {FaultKind::older_version}};
  if (changes_ring_) strikes.without.insert(FaultKind::wipe);
  nemesis_.emplace(cluster_, history_, strikes);
}

Cluster::Settings FeedRun::draw_cluster(std::uint64_t seed) {
  static const std::array functions = {
      registers::Function{.name = "redis",
                          .run = [](registers::Draft& draft,
                                    BytesView arguments) { return redis::run(draft, arguments); },
                          .only_reads = redis::only_reads}};
  Cluster::Settings settings{.partitions = 16, .shards = {1, 2, 1}, .has_registers = true};
  settings.nodes = static_cast<std::size_t>(3 + random_.below(3));
  settings.sloppy = settings.nodes > 3 && random_.chance(0.3);
  settings.has_cold_reads = random_.chance(0.3);
  settings.anti_entropy.interval_s = 5;
  settings.scrub = {.interval_s = 10, .bytes_a_second = 1'000'000};
  settings.vary_values(seed);
  settings.draw_checkpoints(random_);
  settings.port = {.functions = functions};
  return settings;
}

std::optional<Violation> FeedRun::run(const Story::Line& listen) {
  cluster_.story().listen(listen);
  auto& world = cluster_.world();
  for (const auto& node : cluster_.nodes()) check(node->start().has_value(), "a new node starts");
  if (!turn_feeds_on()) return Violation{"progress", "the feeds are not turned on"};
  if (starts_in_peace_) start_readers();
  nemesis_->start();
  for (int second = 0; second < 25; ++second) {
    if (second == 5 && !starts_in_peace_) start_readers();
    if (changes_ring_ && random_.chance(0.25)) change_ring();
    disturb_readers();
    world.run_for(1s);
  }
  writers_->stop();
  nemesis_->heal();
  if (!world.run_until([this] { return is_at_rest(); }, feed_rest_bound)) {
    return Violation{"progress", "the healed cluster does not come to rest"};
  }
  for (const auto& node : cluster_.nodes()) {
    // If an owner is gone for good, an operator must accept the copies after a power loss.
    if (history_.wiped_at && node->is_ready()) (void)node->accept_doubts();
  }
  tally_["faults"] += nemesis_->strikes().size();
  tally_["departures"] += newest_epoch()->contents().departures;
  for (Mirror& mirror : mirrors_) {
    if (!mirror.is_running()) mirror.start(writers_->lasting(mirror.bucket()));
  }
  for (const std::string& bucket : buckets_) {
    if (auto bad = compare(bucket)) return bad;
  }
  for (const Mirror& mirror : mirrors_) {
    if (auto bad = judge(mirror)) return bad;
  }
  return std::nullopt;
}

std::optional<Violation> FeedRun::run_two_losses(const Story::Line& listen) {
  cluster_.story().listen(listen);
  auto& world = cluster_.world();
  for (const auto& node : cluster_.nodes()) check(node->start().has_value(), "a new node starts");
  if (!turn_feeds_on()) return Violation{"progress", "the feeds are not turned on"};
  start_readers();
  world.run_for(3s);
  for (Mirror& mirror : mirrors_) mirror.kill();
  world.run_for(2s);
  writers_->stop();
  const std::vector<plan::StagedChange> leave = {plan::Leave{cluster_.nodes().back()->id()}};
  const auto planned = plan::make_plan(*newest_epoch(), leave, {});
  if (!planned) return Violation{"progress", "no node can leave: " + planned.error().message};
  propose_at(*cluster_.nodes().front(), planned->next.contents());
  const auto has_left = [this] {
    return is_at_rest() && newest_epoch()->contents().departures > 0;
  };
  if (!world.run_until(has_left, feed_rest_bound)) return Violation{"progress", "no node leaves"};
  cluster_.nodes()[1]->crash(Crash::process);
  // The gap must arrive in time even if the program pauses long between pages.
  mirrors_.front().pause_in_trouble(8s);
  for (Mirror& mirror : mirrors_) mirror.start(writers_->lasting(mirror.bucket()));
  for (const std::string& bucket : buckets_) {
    if (auto bad = compare(bucket)) return bad;
  }
  return std::nullopt;
}

/// The buckets have records already, and are written while they get their feeds.
bool FeedRun::turn_feeds_on() {
  auto& world = cluster_.world();
  if (!world.run_until([this] { return cluster_.is_whole(); }, feed_rest_bound)) return false;
  writers_.emplace(cluster_, buckets_, random_.fork(), tally_);
  writers_->start();
  world.run_for(2s);
  const auto is_known = [](const auto& node) {
    return node->view()->epoch->bucket(redis_bucket_name) != nullptr;
  };
  for (int tries = 0; tries < 5; ++tries) {
    SimNode& node = *cluster_.nodes().front();
    EpochContents next = transition::following(*node.view()->epoch);
    (void)create_bucket(next, {.name = redis_bucket_name,
                               .kind = BucketKind::linearizable,
                               .redis_layout = RedisLayout::atomic});
    for (const std::string& name : buckets_) {
      (void)set_bucket(next, name, {.feed_keep = has_short_feed_ ? 3s : 1h});
    }
    if (!is_known(&node)) propose_at(node, next);
    if (world.run_until([&] { return std::ranges::all_of(cluster_.nodes(), is_known); }, 3s)) {
      return true;
    }
  }
  return false;
}

void FeedRun::start_readers() {
  for (const std::string& bucket : buckets_) {
    const std::uint32_t parts = random_.chance(0.3) ? 2 : 1;
    for (std::uint32_t part = 1; part <= parts; ++part) {
      const client::FeedOptions options{.bucket = bucket, .part = part, .parts = parts};
      mirrors_.emplace_back(cluster_, options, random_.fork(), tally_)
          .start(writers_->lasting(bucket));
    }
  }
  if (!starts_in_peace_) return;
  cluster_.world().run_until(
      [this] { return std::ranges::all_of(mirrors_, &Mirror::is_caught_up); }, 10s);
}

void FeedRun::disturb_readers() {
  for (Mirror& mirror : mirrors_) {
    if (mirror.is_running() && random_.chance(0.2)) {
      mirror.kill();
    } else if (!mirror.is_running() && random_.chance(0.25)) {
      mirror.start(writers_->lasting(mirror.bucket()));
    }
  }
}

void FeedRun::change_ring() {
  SimNode& node = *cluster_.nodes()[random_.below(cluster_.nodes().size())];
  const auto epoch = node.is_ready() ? node.view()->epoch : nullptr;
  if (epoch == nullptr || !epoch->changes().empty()) return;
  const std::uint64_t wish = random_.below(4);
  const bool has_spare = epoch->members().size() > epoch->replicas();
  std::vector<plan::StagedChange> staged;
  if (wish == 0 || !has_spare) {
    if (cluster_.nodes().size() >= 7) return;
    SimNode& newcomer = cluster_.add_node();
    if (!newcomer.start()) return;
    staged = {plan::Join{{.id = newcomer.id(), .address = newcomer.config().doors.gossip.text()}}};
  } else if (wish == 1) {
    staged = {plan::Leave{epoch->members()[random_.below(epoch->members().size())].id}};
  } else if (wish == 2) {
    staged = {plan::Replicas{epoch->replicas() == 3 ? 4U : 3U}};
  } else {
    ++tally_["changes of the ring proposed"];
    return propose_at(node, with_shuffled_owners(*epoch, {}, random_));
  }
  const auto planned = plan::make_plan(*epoch, staged, {});
  if (!planned) return;
  ++tally_["changes of the ring proposed"];
  propose_at(node, planned->next.contents());
}

std::shared_ptr<const Epoch> FeedRun::newest_epoch() {
  std::shared_ptr<const Epoch> newest = cluster_.epoch();
  for (const auto& node : cluster_.nodes()) {
    const auto view = node->view();
    if (view != nullptr && view->epoch->number() > newest->number()) newest = view->epoch;
  }
  return newest;
}

bool FeedRun::is_at_rest() {
  const auto epoch = newest_epoch();
  const auto serves = [&](const auto& node) {
    return node->is_gone() || epoch->member(node->id()) == nullptr ||
           (node->is_ready() && !node->is_broken() &&
            node->view()->epoch->number() == epoch->number());
  };
  return writers_->is_idle() && epoch->changes().empty() &&
         std::ranges::all_of(cluster_.nodes(), serves);
}

/// Reads a bucket with plain scans. Redis data needs decoding, so a new reader reads it.
std::optional<Contents> FeedRun::contents_of(const std::string& bucket) {
  auto& world = cluster_.world();
  if (bucket == redis_bucket_name) {
    Tally unused;
    Mirror fresh(cluster_, {.bucket = bucket}, random_.fork(), unused);
    fresh.start({});
    const bool is_read = world.run_until([&] { return fresh.is_caught_up(); }, 20s);
    return is_read ? std::optional(fresh.contents()) : std::nullopt;
  }
  Contents out;
  std::vector<std::pair<client::Range, client::Cursor>> places = {{{.bucket = bucket}, {}}};
  while (!places.empty()) {
    const auto [range, cursor] = places.back();
    places.pop_back();
    std::optional<Result<client::ScanPage>> page;
    writers_->core().scan(range, cursor, {}, [&page](auto got) { page = std::move(got); });
    check(world.run_until([&] { return page.has_value(); }, 60s), "a scan ends at its deadline");
    if (!*page) return std::nullopt;
    if (!(*page)->is_last) places.emplace_back(range, (*page)->next);
    for (const client::ScanRecord& record : (*page)->records) {
      if (record.siblings.empty()) places.push_back({{bucket, record.partition_key}, {}});
      for (const client::Sibling& value : record.siblings) {
        out[{record.partition_key, record.sort_key}].insert(value.value + "  0");
      }
    }
  }
  return out;
}

std::optional<Violation> FeedRun::compare(const std::string& bucket) {
  auto& world = cluster_.world();
  for (const Instant end = world.now() + equal_bound;; world.run_for(2s)) {
    const auto truth = contents_of(bucket);
    Contents copy;
    bool is_caught_up = true;
    for (const Mirror& mirror : mirrors_) {
      if (mirror.bucket() != bucket) continue;
      copy.merge(mirror.contents());
      is_caught_up = is_caught_up && mirror.is_caught_up();
    }
    if (truth == copy && is_caught_up) {
      tally_["records compared"] += copy.size();
      return std::nullopt;
    }
    if (world.now() < end) continue;
    if (!truth) return Violation{"progress", "the healed cluster does not read " + bucket};
    if (!is_caught_up) return Violation{"progress", "the reader of " + bucket + " is behind"};
    return Violation{"equal", "in " + bucket + ", " + first_difference(*truth, copy)};
  }
}

std::optional<Violation> FeedRun::judge(const Mirror& mirror) {
  const bool may_forget = mirror.bucket() == "interval" && !history_.power_losses.empty();
  const bool has_lost_silently = std::ranges::any_of(history_.damages, &Damage::is_silent);
  if (mirror.disorder() && !may_forget && !has_lost_silently) return mirror.disorder();

  // With W = 2, the notes of one node may be lost. Only one node is ever damaged.
  const std::uint64_t losses =
      newest_epoch()->contents().departures + (history_.damages.empty() ? 0 : 1);
  const bool may_have_gap = has_short_feed_ || !starts_in_peace_ || may_forget || losses >= 2;
  ++tally_[may_have_gap ? "readers that may have gaps" : "readers that must have no gap"];
  if (!may_have_gap && losses == 1) ++tally_["losses without a gap"];
  tally_["gaps"] += mirror.gaps().size();
  if (may_have_gap || mirror.gaps().empty()) return std::nullopt;
  return Violation{"no needless gap", "in " + mirror.bucket() + ": " + mirror.gaps().front()};
}

}  // namespace coterie::sim

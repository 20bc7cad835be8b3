#include "tests/sim/feed/activity.h"

#include <algorithm>
#include <utility>

#include "ring/bucket_entries.h"

namespace coterie::sim {
namespace {

/// In the healed cluster, the readers' copies have this long to become equal to their buckets.
constexpr Duration equal_bound = 120s;

std::string first_difference(const Contents& bucket, const Contents& copy) {
  const auto [ours, theirs] = std::ranges::mismatch(bucket, copy);
  const bool is_in_bucket = theirs == copy.end() || (ours != bucket.end() && *ours < *theirs);
  const auto& [name, values] = is_in_bucket ? *ours : *theirs;
  return (is_in_bucket ? "the bucket has " : "the copy has ") + name.first + "/" +
         name.second.substr(0, 20) + " = " + values.begin()->substr(0, 20);
}

}  // namespace

FeedActivity::FeedActivity(Scene& scene)
    : scene_(scene),
      feeds_(scene.recipe.feeds),
      random_(scene.random.fork()),
      buckets_{feeds_.uses_lww ? "lww" : "commit", "interval", register_bucket_name,
               redis_bucket_name} {
  for (const std::string& bucket : buckets_) {
    const std::uint32_t parts = random_.chance(0.3) ? 2 : 1;
    for (std::uint32_t part = 1; part <= parts; ++part) {
      const client::FeedOptions options{.bucket = bucket, .part = part, .parts = parts};
      mirrors_.emplace_back(scene, options, scene.tally);
    }
  }
}

/// The buckets have records already, and are written while they get their feeds.
void FeedActivity::prepare() {
  writers_.emplace(scene_, buckets_);
  writers_->start();
  scene_.run_for(2s);
  scene_.amend([this](EpochContents& next) {
    Bucket database{.name = redis_bucket_name,
                    .kind = BucketKind::linearizable,
                    .key_layout = KeyLayout::atomic};
    database.r = database.w = scene_.epoch().replicas() / 2 + 1;
    const auto created = create_bucket(next, database);
    if (!created) scene_.give_up(created.error().message);
    for (const std::string& name : buckets_) {
      const auto changed = set_bucket(next, name, {.feed_keep = feeds_.is_short ? 3s : 1h});
      if (!changed) scene_.give_up(changed.error().message);
    }
  });
  if (!feeds_.starts_in_peace) return;
  start_readers();
  scene_.run_until([this] { return std::ranges::all_of(mirrors_, &Mirror::is_caught_up); }, 10s);
}

void FeedActivity::start() {
  scene_.later(feeds_.starts_in_peace ? 0s : 5s, [this] {
    start_readers();
    disturb_readers();
  });
}

void FeedActivity::stop() {
  is_stopped_ = true;
  if (writers_) writers_->stop();
}

void FeedActivity::judge() {
  // A gap must arrive in time even if the program pauses long between pages.
  if (scene_.are_readers_away) mirrors_.front().pause_in_trouble(8s);
  start_readers();
  for (const std::string& bucket : buckets_) {
    if (const auto bad = compare(bucket)) return scene_.report(bad);
  }
  for (const Mirror& mirror : mirrors_) scene_.report(check_events(mirror));
}

void FeedActivity::start_readers() {
  for (Mirror& mirror : mirrors_) {
    if (!mirror.is_running()) mirror.start(writers_->lasting(mirror.bucket()));
  }
}

void FeedActivity::disturb_readers() {
  if (is_stopped_) return;
  for (Mirror& mirror : mirrors_) {
    if (scene_.are_readers_away || (mirror.is_running() && random_.chance(0.2))) {
      mirror.kill();
    } else if (!mirror.is_running() && random_.chance(0.25)) {
      mirror.start(writers_->lasting(mirror.bucket()));
    }
  }
  scene_.later(1s * scene_.recipe.leisure, [this] { disturb_readers(); });
}

/// Reads a bucket with plain scans. Redis data needs decoding, so a new reader reads it.
std::optional<Contents> FeedActivity::contents_of(const std::string& bucket) {
  if (bucket == redis_bucket_name) {
    Tally unused;
    Mirror fresh(scene_, {.bucket = bucket}, unused);
    fresh.start({});
    const bool is_read = scene_.run_until([&] { return fresh.is_caught_up(); }, 20s);
    return is_read ? std::optional(fresh.contents()) : std::nullopt;
  }
  Contents out;
  std::vector<std::pair<client::Range, client::Cursor>> places = {{{.bucket = bucket}, {}}};
  while (!places.empty()) {
    const auto [range, cursor] = places.back();
    places.pop_back();
    std::optional<Result<client::ScanPage>> page;
    writers_->core().scan(range, cursor, {}, [&page](auto got) { page = std::move(got); });
    check(scene_.run_until([&] { return page.has_value(); }, 60s), "a scan ends at its deadline");
    if (!*page) return std::nullopt;
    if (!(*page)->is_last) places.emplace_back(range, (*page)->next);
    for (const client::ScanRecord& record : (*page)->records) {
      if (record.siblings.empty()) places.push_back({{bucket, record.partition_key}, {}});
      for (const client::Sibling& value : record.siblings) {
        if (value.expires_ms != 0) continue;  // as in a Mirror
        out[{record.partition_key, record.sort_key}].insert(value.value + "  0");
      }
    }
  }
  return out;
}

std::optional<Violation> FeedActivity::compare(const std::string& bucket) {
  for (const Instant end = scene_.now() + equal_bound;; scene_.run_for(2s)) {
    const auto truth = contents_of(bucket);
    Contents copy;
    bool is_caught_up = true;
    for (const Mirror& mirror : mirrors_) {
      if (mirror.bucket() != bucket) continue;
      copy.merge(mirror.contents());
      is_caught_up = is_caught_up && mirror.is_caught_up();
    }
    if (truth == copy && is_caught_up) {
      scene_.tally["records compared"] += copy.size();
      return std::nullopt;
    }
    if (scene_.now() < end) continue;
    if (!truth) return Violation{"progress", "the healed cluster does not read " + bucket};
    if (!is_caught_up) return Violation{"progress", "the reader of " + bucket + " is behind"};
    return Violation{"equal", "in " + bucket + ", " + first_difference(*truth, copy)};
  }
}

std::optional<Violation> FeedActivity::check_events(const Mirror& mirror) {
  const bool may_forget = mirror.bucket() == "interval" && !scene_.history.power_losses.empty();
  if (mirror.disorder() && !may_forget && !scene_.has_silent_loss()) return mirror.disorder();

  // With W = 2, the notes of one node may be lost. Other faults damage only one node.
  const std::uint64_t damaged =
      std::max<std::uint64_t>(scene_.lost_disks.size(), scene_.history.damages.empty() ? 0 : 1);
  const std::uint64_t losses = scene_.epoch().contents().departures + damaged;
  const bool may_have_gap = feeds_.is_short || !feeds_.starts_in_peace || may_forget || losses >= 2;
  ++scene_.tally[may_have_gap ? "readers that may have gaps" : "readers that must have no gap"];
  if (!may_have_gap && losses == 1) ++scene_.tally["losses without a gap"];
  scene_.tally["gaps"] += mirror.gaps().size();
  if (may_have_gap || mirror.gaps().empty()) return std::nullopt;
  return Violation{"no needless gap", "in " + mirror.bucket() + ": " + mirror.gaps().front()};
}

}  // namespace coterie::sim

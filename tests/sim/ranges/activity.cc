#include "tests/sim/ranges/activity.h"

#include <algorithm>
#include <chrono>
#include <deque>
#include <functional>
#include <string>
#include <utility>

#include "ring/bucket_entries.h"
#include "tests/sim/nodes/sdk_host.h"
#include "tests/sim/ranges/series.h"

namespace coterie::sim {
namespace {

constexpr std::chrono::milliseconds range_call_time = 3s;
/// With a majority of all owners, each read meets each write, also between sites.
constexpr client::Quorum range_quorum{client::Quorum::quorum};
/// Appends use every third sort key, so that later puts can fill gaps between dead records.
constexpr std::uint64_t sort_key_gap = 3;

Bytes sort_key_at(std::uint64_t number) {
  return std::to_string(100'000 + number);
}

/// The writer, the reader and the remover of one Series.
class SeriesClients {
 public:
  SeriesClients(Scene& scene, SdkHost& host, Series series)
      : scene_(scene), host_(host), random_(scene.random.fork()), series_(std::move(series)) {}

  void start() {
    repeat(100ms, &SeriesClients::put);
    repeat(200ms, &SeriesClients::scan);
    repeat(3s, &SeriesClients::remove);
  }
  void stop() { is_stopped_ = true; }
  [[nodiscard]] const Series& series() const { return series_; }

  /// Begins a scan of all records, and returns it.
  const Series::Call& scan_all(wire::RangeShape shape, bool descends) {
    Series::Scan& scan = series_.scans.emplace_back();
    scan.begin = scene_.now();
    scan.shape = shape;
    read_page(scan, {}, {.r = range_quorum, .descending = descends, .shape = shape}, false);
    return scan;
  }
  const Series::Call& remove_all() {
    remove_range({});
    return series_.removals.back();
  }

 private:
  void repeat(Duration pause_most, void (SeriesClients::*step)()) {
    host_.timers.start(draw(random_, 1ms, pause_most * scene_.recipe.leisure), [=, this] {
      if (is_stopped_) return;
      (this->*step)();
      repeat(pause_most, step);
    });
  }

  void tell(const std::string& what) const { scene_.cluster.story().tell(series_.bucket, what); }
  [[nodiscard]] client::Range range_in_bucket(const wire::SortKeyRange& range) const {
    return {series_.bucket, "series", range.from, range.to};
  }

  /// Overwrites only values that are clearly older and never expire. So the later put must win.
  [[nodiscard]] bool may_overwrite(const std::deque<Series::Put>& puts) const {
    return std::ranges::all_of(puts, [this](const Series::Put& put) {
      return put.outcome == Outcome::done && put.time_to_live == Duration() &&
             put.end + 2 * Series::clock_slack < scene_.now();
    });
  }

  void put() {
    const bool appends = random_.chance(0.85);
    const Bytes key = sort_key_at(appends ? last_ += sort_key_gap : random_.below(last_ + 1));
    auto& puts = series_.puts[key];
    if (!may_overwrite(puts)) return;
    const bool expires = puts.empty() && random_.chance(0.3);
    const std::chrono::milliseconds time_to_live(expires ? 200 + random_.below(4000) : 0);
    Series::Put& put = puts.emplace_back(
        Series::Put{{.begin = scene_.now()}, std::to_string(++values_), time_to_live});
    tell("put " + key + " = " + put.value + (expires ? ", expiring" : ""));
    host_.core.write(
        client::Write::put_blind({series_.bucket, "series", key}, put.value),
        {.deadline = range_call_time,
         .w = range_quorum,
         .sloppy = client::Sloppy::no,
         .time_to_live = time_to_live,
         .r = range_quorum},
        [this, &put](const Result<client::PutResult>& result) {
          tell("put of " + put.value + (result ? "" : ": " + result.error().message));
          const bool is_refused = !result && executed(result.error().code) == Executed::no;
          put.end = scene_.now();
          put.outcome = result ? Outcome::done : is_refused ? Outcome::refused : Outcome::unknown;
        });
  }

  void remove() {
    const std::uint64_t to = last_ - random_.below(std::min<std::uint64_t>(last_, 100) + 1);
    const Bytes from = random_.chance(0.7) ? "" : sort_key_at(random_.below(to + 1));
    remove_range({from, sort_key_at(to + 1)});
  }

  /// Repeats a failed removal now and then, as a client would.
  void remove_range(const wire::SortKeyRange& range) {
    Series::Removal& removal = series_.removals.emplace_back(Series::Removal{
        {.begin = scene_.now(), .end = scene_.now() + range_call_time + Series::clock_slack},
        range});
    tell("remove " + range.from + " to " + range.to);
    host_.core.remove_range(
        range_in_bucket(range),
        {.deadline = range_call_time,
         .r = range_quorum,
         .w = range_quorum,
         .sloppy = client::Sloppy::no},
        [this, &removal, range](const Result<client::RemovedRange>& result) {
          tell("removal to " + range.to + ": " +
               (result ? "next " + result->next_sort_key : result.error().message));
          if (result && result->is_done) {
            removal.outcome = Outcome::done;
            removal.end = scene_.now();
          } else if (result && !result->next_sort_key.empty()) {
            series_.removals.push_back({{removal.begin, scene_.now(), Outcome::done},
                                        {range.from, result->next_sort_key}});
          }
          if (result) scene_.tally["records removed with ranges"] += result->removed;
          if (removal.outcome == Outcome::done) return;
          ++scene_.tally["range removals that did not finish"];
          if (!is_stopped_ && random_.chance(0.5)) remove_range(range);
        });
  }

  void scan() {
    Series::Scan& scan = series_.scans.emplace_back();
    scan.begin = scene_.now();
    scan.shape = static_cast<wire::RangeShape>(random_.below(3));
    const std::uint64_t middle = random_.below(last_ + 1);
    if (random_.chance(0.2)) scan.range.from = sort_key_at(middle);
    if (random_.chance(0.2)) scan.range.to = sort_key_at(middle + 1 + random_.below(200));
    const bool wants_first = scan.shape != wire::RangeShape::count && random_.chance(0.6);
    read_page(scan, {},
              {.deadline = range_call_time,
               .r = range_quorum,
               .page_records = static_cast<std::uint32_t>(wants_first ? 1 + random_.below(3) : 40),
               .descending = random_.chance(0.4),
               .shape = scan.shape},
              wants_first);
  }

  void read_page(Series::Scan& scan, const client::Cursor& cursor,
                 const client::ScanOptions& options, bool wants_first) {
    const auto take = [=, this, &scan](const Result<client::ScanPage>& page) {
      if (!page) {
        scan.outcome = Outcome::refused;
        return;
      }
      take_records(scan, *page, options.descending);
      if (!page->is_last && (!wants_first || scan.shown.empty())) {
        return read_page(scan, page->next, options, wants_first);
      }
      if (!page->is_last && options.descending) scan.range.from = scan.shown.begin()->first;
      if (!page->is_last && !options.descending) scan.range.to = scan.shown.rbegin()->first + '\0';
      scan.end = scene_.now();
      scan.outcome = Outcome::done;
    };
    host_.core.scan(range_in_bucket(scan.range), cursor, options, take);
  }

  void take_records(Series::Scan& scan, const client::ScanPage& page, bool descends) {
    scan.count += page.count;
    for (const client::ScanRecord& record : page.records) {
      const bool is_in_order =
          scan.shown.empty() || (descends ? record.sort_key < scan.shown.begin()->first
                                          : record.sort_key > scan.shown.rbegin()->first);
      if (!is_in_order) scene_.report(Violation{"range order", "at " + record.sort_key});
      auto& values = scan.shown[record.sort_key];
      for (const client::Sibling& each : record.siblings) values.insert(each.value);
    }
  }

  Scene& scene_;
  SdkHost& host_;
  Random random_;
  Series series_;
  std::uint64_t last_ = 0;  // the number of the highest sort key
  std::uint64_t values_ = 0;
  bool is_stopped_ = false;
};

class RangeActivity final : public Activity {
 public:
  explicit RangeActivity(Scene& scene)
      : scene_(scene), host_(scene.cluster, 0, scene.random.fork(), scene.lasting_site()) {}
  ~RangeActivity() override { host_.core.close(); }

  void prepare() override {
    add_bucket("ranges-siblings", lww_bucket, Resolver::siblings);
    add_bucket("ranges-lww", lww_bucket, Resolver::lww);
    add_bucket("ranges-merging", lww_bucket, Resolver::merge);
    add_bucket("ranges-ordered", register_bucket, Resolver::siblings);
  }
  void start() override { std::ranges::for_each(clients_, &SeriesClients::start); }
  void stop() override { std::ranges::for_each(clients_, &SeriesClients::stop); }
  [[nodiscard]] bool is_idle() const override { return host_.core.pending() == 0; }

  void judge() override {
    for (SeriesClients& clients : clients_) {
      using enum wire::RangeShape;
      repeat_until_done(
          "a scan", [&]() -> auto& { return clients.scan_all(records, false); });
      repeat_until_done(
          "a scan", [&]() -> auto& { return clients.scan_all(keys, true); });
      repeat_until_done(
          "a removal", [&]() -> auto& { return clients.remove_all(); });
      repeat_until_done(
          "a count", [&]() -> auto& { return clients.scan_all(count, false); });
      // Quorums need not meet if a node has lost data.
      if (!scene_.history.damages.empty()) continue;
      for (const Series::Scan& scan : clients.series().scans) {
        if (scan.outcome != Outcome::done) continue;
        scene_.report(clients.series().judge(scan, scene_.history.has_wrong_clocks));
        ++scene_.tally["scans judged"];
      }
    }
    for (const SimNode* node : scene_.members()) {
      if (!node->is_ready()) continue;
      for (const auto& each : node->status(ShardIndex{0}).held_back) {
        scene_.tally["requests that waited for their share"] += each.delayed;
      }
    }
  }

 private:
  void add_bucket(const char* name, BucketId like, Resolver resolver) {
    Bucket bucket = *scene_.epoch().bucket(like);
    bucket.name = name;
    bucket.sloppy = false;
    bucket.feed = {};
    if (!bucket.is_linearizable()) bucket.resolver = resolver;
    scene_.amend([&](EpochContents& next) {
      check(create_bucket(next, bucket).has_value(), "the bucket can be created");
    });
    const bool keeps_siblings = !bucket.is_linearizable() && resolver == Resolver::siblings;
    clients_.emplace_back(scene_, host_, Series{name, keeps_siblings});
  }

  void repeat_until_done(const std::string& what, const std::function<const Series::Call&()>& ask) {
    for (const Instant end = scene_.now() + 120s; !scene_.is_over();) {
      const Series::Call& call = ask();
      scene_.wait_for([this] { return is_idle(); }, 60s, what + " hangs");
      scene_.run_for(1s);
      if (call.outcome == Outcome::done) return;
      if (scene_.now() > end) scene_.give_up("the healed cluster does not serve " + what);
    }
  }

  Scene& scene_;
  SdkHost host_;
  std::deque<SeriesClients> clients_;
};

}  // namespace

std::unique_ptr<Activity> make_ranges(Scene& scene) {
  return std::make_unique<RangeActivity>(scene);
}

}  // namespace coterie::sim

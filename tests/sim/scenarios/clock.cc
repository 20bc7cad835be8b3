// Simulates a cluster in which one node's clock is wrong by up to an hour. The clock is set while
// the node runs, or before it starts. The node's timestamps and expiry times must stay close to
// those of the other nodes. No value may expire early or late because of this clock.
//
// In a second cluster, the wrong clock starts beside a dead node, so that no majority of the clocks
// can outvote it. No value may be lost.

#include <cstdio>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/limits.h"
#include "base/wire/batch.h"
#include "base/wire/codec.h"
#include "storage/records/key.h"
#include "storage/records/record.h"
#include "tests/sim/nodes/cluster.h"
#include "tests/sim/oracles/oracles.h"
#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/workload.h"

namespace coterie::sim::clock_scenario {
namespace {

constexpr Duration whole_bound = 60s;
constexpr Duration time_to_live = 20s;
/// The largest allowed difference between a timestamp and the true time. It is the sum of the
/// allowed skew, the error with which clocks are compared, and the step in which the node's clock
/// is corrected.
constexpr Duration slack =
    limits::max_clock_skew + Duration(limits::clock_error_most) + limits::clock_step;

class WrongClock {
 public:
  explicit WrongClock(std::uint64_t seed)
      : random_(seed ^ 0x636c6f636b), cluster_(seed, draw_cluster()) {
    Workload::Settings settings;
    settings.keys = 12;
    workload_ = std::make_unique<Workload>(cluster_, history_, settings);
  }

  void listen(const Story::Line& line) { cluster_.story().listen(line); }

  [[nodiscard]] std::optional<Violation> run() {
    auto& world = cluster_.world();
    for (const auto& node : cluster_.nodes()) {
      if (!node->start()) return Violation{"progress", node->name() + " does not start"};
    }
    if (!become_whole()) return Violation{"progress", "the cluster is not whole"};
    place_ = static_cast<std::size_t>(random_.below(cluster_.nodes().size()));
    auto& wrong = *cluster_.nodes()[place_];
    const bool restarts = random_.chance(0.5);
    if (restarts) wrong.crash(Crash::process);
    const Duration ahead = draw(random_, 1s, 1h);
    world.faults(wrong.index()).wall_skew = random_.chance(0.5) ? ahead : -ahead;
    if (restarts) {
      if (!wrong.start()) return Violation{"progress", wrong.name() + " does not start"};
      // Does not wait until the other nodes see this one alive again, so that it also has to handle
      // writes before that.
      world.run_until([&] { return wrong.is_ready(); }, whole_bound);
    }
    if (auto bad = write()) return bad;
    if (!become_whole()) return Violation{"progress", "the cluster is not whole again"};
    clamped_ += wrong.status(ShardIndex{0}).clock_readings_clamped;
    if (auto bad = read("lives", 1)) return bad;
    world.run_for(time_to_live + 2 * slack);
    return read("has expired", 0);
  }

  [[nodiscard]] std::uint64_t clamped() const { return clamped_; }
  [[nodiscard]] std::uint64_t written() const { return written_; }

 private:
  [[nodiscard]] Cluster::Settings draw_cluster() {
    Cluster::Settings settings;
    settings.nodes = static_cast<std::size_t>(3 + random_.below(3));
    settings.shards = {static_cast<std::uint16_t>(1 + random_.below(2))};
    return settings;
  }

  bool become_whole() {
    return cluster_.world().run_until([this] { return cluster_.is_whole(); }, whole_bound);
  }

  OperationIndex ask(const Workload::Request& request) {
    bool is_done = false;
    const auto index = workload_->issue(request, [&is_done](OperationIndex) { is_done = true; });
    cluster_.world().run_until([&is_done] { return is_done; }, whole_bound);
    return index;
  }

  /// Writes each key through the node whose clock is wrong.
  [[nodiscard]] std::optional<Violation> write() {
    for (KeyIndex key = 0; key < history_.keys.size(); ++key) {
      const auto index = ask({.kind = OperationKind::put,
                              .key = key,
                              .node = place_,
                              .quorum = cluster_.replicas(),
                              .context_of = {},
                              .range = {},
                              .time_to_live = time_to_live});
      const auto& put = history_.operations[index];
      if (put.outcome != Outcome::done) continue;
      ++written_;
      is_written_.insert(key);
      if (auto bad = check(key, put)) return bad;
      if (history_.keys[key].resolver != Resolver::lww) continue;
      if (auto bad = replace(key)) return bad;
    }
    return std::nullopt;
  }

  /// Writes the key again, without a context and through a node whose clock is right. All owners
  /// have the first write by then. So the second one must win, whatever the clocks say.
  [[nodiscard]] std::optional<Violation> replace(KeyIndex key) {
    const auto put = ask({.kind = OperationKind::put,
                          .key = key,
                          .node = (place_ + 1) % cluster_.nodes().size(),
                          .context_of = {},
                          .range = {},
                          .time_to_live = time_to_live});
    if (history_.operations[put].outcome != Outcome::done) return std::nullopt;
    const auto get = ask({.key = key, .node = place_, .context_of = {}, .range = {}});
    const auto& got = history_.operations[get];
    if (got.outcome != Outcome::done || got.values == std::vector{put}) return std::nullopt;
    return Violation{"the later write wins", "another than what replaced it"};
  }

  [[nodiscard]] std::optional<Violation> check(KeyIndex index, const Operation& put) {
    const auto& key = history_.keys[index];
    const auto epoch = cluster_.epoch();
    const Token token = epoch->token(key.bucket, key.partition_key);
    const Bytes bytes = *encode_key({.token = token,
                                     .bucket = key.bucket,
                                     .partition_key = key.partition_key,
                                     .sort_key = key.sort_key});
    for (const auto* node : cluster_.owners(epoch->partition(token))) {
      if (!node->is_ready()) continue;
      const auto stored = node->store(epoch->partition(token)).get(Space::records, bytes);
      if (!stored || !*stored) continue;
      const auto record = decode_record(bytes, **stored);
      if (!record || record->siblings.empty()) continue;
      const auto& made = record->siblings.front();
      const Duration expires = std::chrono::milliseconds(made.expires_ms) - time_to_live;
      for (const Duration shown :
           {Duration(std::chrono::milliseconds(made.timestamp.wall_ms())), expires}) {
        if (shown >= true_wall(put.begin) - slack && shown <= true_wall(put.end) + slack) continue;
        return Violation{
            "timestamps keep to the median",
            "one that node " + std::to_string(place_) + " made is off by " +
                std::to_string((shown - true_wall(put.end)) / std::chrono::milliseconds(1)) +
                " ms"};
      }
      return std::nullopt;
    }
    return Violation{"acknowledged means readable", "no owner holds what was written"};
  }

  [[nodiscard]] std::optional<Violation> read(const std::string& what, std::size_t values) {
    for (KeyIndex key = 0; key < history_.keys.size(); ++key) {
      if (!is_written_.contains(key)) continue;
      for (std::size_t node = 0; node < cluster_.nodes().size(); ++node) {
        const auto& get =
            history_.operations[ask({.key = key, .node = node, .context_of = {}, .range = {}})];
        if (get.outcome == Outcome::done && get.values.size() == values) continue;
        return Violation{what, "node " + std::to_string(node) + " shows " +
                                   std::to_string(get.values.size()) + " values; " + get.error};
      }
    }
    return std::nullopt;
  }

  /// Returns the time that a correct wall clock showed at `when`.
  [[nodiscard]] Duration true_wall(Instant when) {
    const SimClock right(cluster_.world(), cluster_.clients().front()->index());
    return right.wall_now().time_since_epoch() - (cluster_.world().now() - when);
  }

  Random random_;
  Cluster cluster_;
  History history_;
  std::unique_ptr<Workload> workload_;
  std::size_t place_ = 0;
  std::set<KeyIndex> is_written_;
  std::uint64_t clamped_ = 0;
  std::uint64_t written_ = 0;
};

/// Uses a linearizable bucket, in which even a read erases what has expired.
class BesideDeadNode {
 public:
  explicit BesideDeadNode(std::uint64_t seed)
      : random_(seed ^ 0x64656164), cluster_(seed, draw_cluster()) {}

  void listen(const Story::Line& line) { cluster_.story().listen(line); }

  [[nodiscard]] std::optional<Violation> run() {
    if (!start_all()) return Violation{"progress", "the cluster is not whole"};
    for (const auto& node : cluster_.nodes()) write(*node, long_life, kept_);
    cluster_.world().run_for(draw(random_, 1s, 8s));

    const std::size_t count = cluster_.nodes().size();
    const auto first = static_cast<std::size_t>(random_.below(count));
    SimNode& wrong = *cluster_.nodes()[first];
    SimNode& right = *cluster_.nodes()[(first + 1) % count];
    cluster_.nodes()[(first + 2) % count]->crash(Crash::process);
    if (!restart(wrong, right)) return Violation{"progress", "a node does not start"};
    if (auto bad = use(wrong, right)) return bad;

    wrong.crash(Crash::process);
    cluster_.world().faults(wrong.index()).wall_skew = 0s;
    if (!start_all()) return Violation{"progress", "the cluster is not whole again"};
    for (const std::string& key : kept_) {
      if (is_present(right, key) != true)
        return Violation{"a wrong clock destroys nothing", key + " is gone"};
    }
    return std::nullopt;
  }

 private:
  static constexpr Duration long_life = 30min;
  static constexpr Duration short_life = 2s;

  [[nodiscard]] Cluster::Settings draw_cluster() {
    Cluster::Settings settings;
    settings.nodes = static_cast<std::size_t>(3 + random_.below(2));
    settings.has_registers = true;
    return settings;
  }

  bool start_all() {
    for (const auto& node : cluster_.nodes()) {
      if (!node->is_ready() && !node->start()) return false;
    }
    return cluster_.world().run_until([this] { return cluster_.is_whole(); }, whole_bound);
  }

  /// Restarts `wrong` with a wrong clock. Sometimes all other nodes restart after it, so that it is
  /// alone at first, and no node remembers an agreed time.
  bool restart(SimNode& wrong, SimNode& right) {
    SimWorld& world = cluster_.world();
    wrong.crash(Crash::process);
    std::vector<SimNode*> later;
    const bool restarts_all = random_.chance(0.5);
    for (const auto& node : cluster_.nodes()) {
      if (!restarts_all || !node->is_ready()) continue;
      node->crash(Crash::process);
      later.push_back(node.get());
    }
    const Duration off = draw(random_, long_life, 48h);
    world.faults(wrong.index()).wall_skew = random_.chance(0.5) ? off : -off;
    if (!wrong.start()) return false;
    world.run_for(draw(random_, 0s, 6s));
    for (SimNode* node : later) {
      if (!node->start()) return false;
    }
    return world.run_until([&] { return wrong.is_ready() && right.is_ready(); }, whole_bound);
  }

  /// Reads and writes at both nodes. Expiry must go on working.
  [[nodiscard]] std::optional<Violation> use(SimNode& wrong, SimNode& right) {
    for (const std::string& key : kept_) (void)is_present(wrong, key);
    cluster_.world().run_for(5s);
    std::vector<std::string> fleeting;
    for (SimNode* node : {&wrong, &right}) {
      write(*node, long_life, kept_);
      write(*node, short_life, fleeting);
    }
    if (fleeting.empty()) return Violation{"progress", "no write succeeds beside the dead node"};
    cluster_.world().run_for(short_life + 2 * slack);
    for (const std::string& key : fleeting) {
      if (is_present(right, key) == true) return Violation{"has expired", key + " is still there"};
    }
    return std::nullopt;
  }

  /// Writes some new keys, and adds the acknowledged ones to `written`.
  void write(const SimNode& node, Duration life, std::vector<std::string>& written) {
    for (int i = 0; i < 4; ++i) {
      const std::string key = "key-" + std::to_string(++writes_);
      const wire::Step put{.action = wire::Action::put,
                           .value = "v",
                           .time_to_live_ms = static_cast<std::uint64_t>(life / 1ms)};
      if (apply(node, key, put, {.high = 1, .low = writes_})) written.push_back(key);
    }
  }

  /// Returns nullopt if the reads fail.
  std::optional<bool> is_present(const SimNode& node, const std::string& key) {
    for (int tries = 0; tries < 5; ++tries) {
      if (const auto found = apply(node, key, {}, {})) return found;
      cluster_.world().run_for(200ms);
    }
    return std::nullopt;
  }

  /// Returns whether the record exists after the step, or nullopt if the request fails.
  std::optional<bool> apply(const SimNode& node, const std::string& key, const wire::Step& step,
                            RequestId id) {
    const Bytes batch = wire::encode(wire::Batch{.steps = {step}});
    const wire::Apply request{
        .id = id, .key = {register_bucket, key, {}}, .function = "batch", .arguments = batch};
    bool is_done = false;
    std::optional<bool> found;
    cluster_.clients()[0]->call(
        {.address = node.config().doors.client},
        [&](const wire::Envelope& envelope) { return wire::encode(request, envelope); }, 3s, 1s,
        [&](const Result<SimClient::Reply>& reply) {
          is_done = true;
          if (!reply || reply->header.kind == wire::Kind::error) return;
          const auto applied = wire::decode<wire::ApplyReply>(reply->body).value();
          found = wire::decode_batch_reply(applied.result).value().results.at(0).is_present;
        });
    cluster_.world().run_until([&is_done] { return is_done; }, whole_bound);
    return found;
  }

  Random random_;
  Cluster cluster_;
  std::vector<std::string> kept_;
  std::uint64_t writes_ = 0;
};

}  // namespace

int run(const SeedArguments& arguments) {
  std::uint64_t clamped = 0;
  std::uint64_t written = 0;
  const auto done = run_seeds(arguments, [&](std::uint64_t seed, const Story::Line& listen) {
    WrongClock world(seed);
    world.listen(listen);
    auto violation = world.run();
    clamped += world.clamped();
    written += world.written();
    if (violation) return violation;
    BesideDeadNode second(seed);
    second.listen(listen);
    return second.run();
  });
  std::printf("%llu seeds, %llu written, %llu readings clamped, %llu violations\n",
              static_cast<unsigned long long>(done.seeds), static_cast<unsigned long long>(written),
              static_cast<unsigned long long>(clamped),
              static_cast<unsigned long long>(done.failed));
  return done.failed == 0 && clamped > 0 && written > 0 ? 0 : 1;
}

}  // namespace coterie::sim::clock_scenario

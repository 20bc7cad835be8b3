#include "tests/sim/ports/transactions.h"

#include <algorithm>
#include <array>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/env/alarm.h"
#include "base/wire/batch.h"
#include "node/shard/shard.h"

namespace coterie::sim {
namespace {

constexpr std::size_t key_groups = 4;
/// The slow node may cost a second. The rest is for the transaction itself and its rivals.
constexpr Duration transaction_bound = 1500ms;
/// Between sites, a transaction and each rival before it need several slow round trips.
constexpr Duration far_transaction_bound = 5s;

/// What all clients know about the counters of one group.
struct CounterGroup {
  std::int64_t sent = 0;
  std::set<std::int64_t> results = {0};
};

class CounterServer;

struct CounterWorld {
  bool is_working = false;
  std::array<CounterGroup, key_groups> groups{};
  std::vector<CounterServer*> servers;
};

/// Adds 1 to all three counters of a group of keys, with one session for each group. One more
/// session reads them.
class CounterServer final : public ShardTask {
 public:
  CounterServer(Scene& scene, CounterWorld& world, Shard& shard, Timers& timers)
      : scene_(scene),
        world_(world),
        node_(*scene.cluster.find(shard.options().node)),
        random_(scene.random.fork()),
        requests_(shard.make_local_client("counters", random_.next())),
        works_while_slow_(random_.chance(0.5)),
        alarm_(shard.clock(), timers, [this] { wake(); }) {
    world_.servers.push_back(this);
    if (shard.options().shard.value == 0 && !node_.config().node.is_witness) alarm_.set(Instant());
  }
  ~CounterServer() override { std::erase(world_.servers, this); }

  [[nodiscard]] bool is_idle() const {
    return std::ranges::count(is_busy_, true) == 0 && !is_reading_;
  }

 private:
  void wake() {
    const bool works = world_.is_working && (scene_.slow != &node_ || works_while_slow_);
    const auto group = static_cast<std::size_t>(random_.below(key_groups));
    if (works && !is_busy_.at(group)) send(group);
    if (works && !is_reading_) read(static_cast<std::size_t>(random_.below(key_groups)), 3);
    const Duration pause_most = scene_.recipe.sites               ? 3s
                                : works && scene_.slow != nullptr ? 150ms
                                                                  : 1s;
    alarm_.set(scene_.now() + draw(random_, 1ms, pause_most));
  }

  static service::LocalClient::Call call_on(std::size_t group, wire::Action action) {
    const Bytes prefix = "counter-" + std::to_string(group);
    const std::array keys = {prefix + "a", prefix + "b", prefix + "c"};
    wire::Transact transact;
    for (const Bytes& key : keys) {
      transact.partition_keys.emplace_back(key);
      transact.batch.steps.push_back({.action = action, .amount = 1});
    }
    return {.bucket = register_bucket,
            .partition_key = std::ranges::min(keys, wire::is_better_home),
            .function = wire::transact_function,
            .arguments = wire::encode(transact),
            .only_reads = action == wire::Action::read,
            .transaction_keys = keys.size(),
            .is_plain_read = action == wire::Action::read};
  }

  /// Reads a group several times in a row, so that some reads meet a transaction.
  void read(std::size_t group, int times) {
    is_reading_ = times > 0;
    if (!is_reading_) return;
    requests_->apply(call_on(group, wire::Action::read),
                     [this, group, times, known = *world_.groups.at(group).results.rbegin()](
                         const Result<wire::ApplyReply>& reply) {
                       const auto value = reply ? value_in(reply->result) : std::nullopt;
                       if (value && (*value < known || *value > world_.groups.at(group).sent)) {
                         scene_.report(Violation{"serializable",
                                                 node_.name() + " reads " + std::to_string(*value) +
                                                     " after " + std::to_string(known)});
                       }
                       if (value) ++scene_.tally["reads of several keys at a port"];
                       read(group, value ? times - 1 : 0);
                     });
  }

  void send(std::size_t group) {
    is_busy_.at(group) = true;
    ++world_.groups.at(group).sent;
    requests_->apply(
        call_on(group, wire::Action::add),
        [this, group, begin = scene_.now(), known = *world_.groups.at(group).results.rbegin(),
         slow = scene_.slow](const Result<wire::ApplyReply>& reply) {
          is_busy_.at(group) = false;
          if (reply) check_counters(reply->result, world_.groups.at(group), known);
          if (slow != nullptr && slow != &node_) check_time(begin, *slow, reply);
        });
  }

  /// Checks that the counters are equal. Returns nullopt if the run may have lost data.
  std::optional<std::int64_t> value_in(BytesView result) {
    if (scene_.has_silent_loss()) return std::nullopt;
    const auto counters = wire::decode_batch_reply(result).value().results;
    const auto equal = std::ranges::count(counters, counters.at(0).value, &wire::StepResult::value);
    if (equal != std::ssize(counters)) {
      scene_.report(Violation{"serializable", node_.name() + " sees counters that differ"});
    }
    return counters[0].is_present ? std::stoll(Bytes(counters[0].value)) : 0;
  }

  /// `known` is the greatest result that a client had got before the transaction was sent.
  void check_counters(BytesView result, CounterGroup& group, std::int64_t known) {
    const auto found = value_in(result);
    if (!found) return;
    const std::int64_t value = *found;
    if (value > known && value <= group.sent && group.results.insert(value).second) return;
    scene_.report(Violation{"a transaction happens once",
                            "at " + seconds_text(scene_.now()) + ", " + node_.name() + " counts " +
                                std::to_string(value) + " after " + std::to_string(known) +
                                ", of " + std::to_string(group.sent) + " that were sent"});
  }

  void check_time(Instant begin, const SimNode& slow, const Result<wire::ApplyReply>& reply) {
    ++scene_.tally["transactions beside a slow node"];
    const Duration took = scene_.now() - begin;
    if (reply && took <= (scene_.recipe.sites ? far_transaction_bound : transaction_bound)) return;
    scene_.report(Violation{"a slow node slows nobody else",
                            "while " + slow.name() + " was slow, a transaction at " + node_.name() +
                                " took " + seconds_text(Instant(took)) + " s from " +
                                seconds_text(begin) +
                                (reply ? "" : ", and failed: " + reply.error().message)});
  }

  Scene& scene_;
  CounterWorld& world_;
  const SimNode& node_;
  Random random_;
  std::unique_ptr<service::LocalClient> requests_;
  bool works_while_slow_;
  std::array<bool, key_groups> is_busy_{};
  bool is_reading_ = false;
  Alarm alarm_;
};

class PortTransactions final : public Activity {
 public:
  explicit PortTransactions(Scene& scene) : scene_(scene) {}

  void serve(Shard& shard, Timers& timers, Log& /*log*/) override {
    shard.add(std::make_unique<CounterServer>(scene_, world_, shard, timers));
  }
  void start() override { world_.is_working = true; }
  void stop() override { world_.is_working = false; }
  [[nodiscard]] bool is_idle() const override {
    return std::ranges::all_of(world_.servers, &CounterServer::is_idle);
  }

 private:
  Scene& scene_;
  CounterWorld world_;
};

}  // namespace

std::unique_ptr<Activity> make_port_transactions(Scene& scene) {
  return std::make_unique<PortTransactions>(scene);
}

}  // namespace coterie::sim

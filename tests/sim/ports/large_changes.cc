#include "tests/sim/ports/large_changes.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "node/service/large_changes.h"
#include "node/shard/shard.h"
#include "redis_formats/record_roles.h"

namespace coterie::sim {
namespace {

constexpr std::size_t large_groups = 2;
constexpr std::size_t large_records = 24;

/// The arguments are "r" or "w", and the group's name. Returns the records' value, or "differ".
Result<Bytes> count_in_all_records(registers::Draft& home, BytesView arguments) {
  std::set<Bytes> values;
  for (const char* ending : {"a", "b"}) {
    registers::Draft& draft = home.other(Bytes(arguments.substr(1)) + ending);
    for (std::size_t i = 0; i < large_records; ++i) {
      const auto entry = draft.get(std::to_string(i));
      const int value =
          (entry ? std::stoi(Bytes(entry->value)) : 0) + (arguments[0] == 'w' ? 1 : 0);
      if (arguments[0] == 'w') draft.put(std::to_string(i), std::to_string(value), 0);
      values.insert(std::to_string(value));
    }
  }
  return values.size() == 1 ? *values.begin() : "differ";
}
constexpr registers::Function counting_function{
    .name = "count", .run = count_in_all_records, .only_reads = {}};

/// Does each job after a random time, which may be long enough to need a renewal of the locks.
class LateWorker final : public Worker {
 public:
  LateWorker(Timers& timers, Random random) : timers_(timers), random_(random) {}
  void submit(std::move_only_function<void()> work, std::move_only_function<void()> done) override {
    const Duration most = random_.chance(0.02) ? Duration(4s) : Duration(5ms);
    timers_.start(draw(random_, 1ms, most),
                  lifeline_.guard([job = std::move(work), then = std::move(done)]() mutable {
                    job();
                    then();
                  }));
  }

 private:
  Timers& timers_;
  Random random_;
  Lifeline lifeline_;
};

struct LargeWorld {
  struct Group {
    int sent = 0;  // the additions that were not refused
    int highest = 0;
    std::set<int> results;
  };
  bool is_working = false;
  std::vector<Group> groups{large_groups};
  std::size_t busy = 0;
};

class LargeServer final : public ShardTask {
 public:
  LargeServer(Scene& scene, LargeWorld& world, Shard& shard, Timers& timers)
      : scene_(scene),
        world_(world),
        random_(scene.random.fork()),
        requests_(shard.make_local_client("large", random_.next())),
        changes_(
            {.roles = redis::record_roles,
             .clock = shard.clock(),
             .timers = timers,
             .requests = *requests_,
             .function = counting_function,
             .make_worker =
                 [this, &timers] { return std::make_unique<LateWorker>(timers, random_.fork()); },
             .seed = random_.next(),
             .sizes = {.journal_bytes = 0, .store_bytes = 400, .page_bytes = 80}}),
        alarm_(shard.clock(), timers, [this] { wake(); }) {
    const bool is_witness = scene.cluster.find(shard.options().node)->config().node.is_witness;
    if (shard.options().shard.value == 0 && !is_witness) alarm_.set(Instant());
  }
  ~LargeServer() override { set_busy(false); }

 private:
  void set_busy(bool is_busy) {
    if (std::exchange(is_busy_, is_busy) != is_busy) is_busy ? ++world_.busy : --world_.busy;
  }

  void wake() {
    alarm_.set(scene_.now() + draw(random_, 1ms, 8s));
    if (!world_.is_working || is_busy_) return;
    const auto number = static_cast<std::size_t>(random_.below(large_groups));
    LargeWorld::Group& group = world_.groups[number];
    const bool writes = random_.chance(0.6);
    const Bytes name = "large-" + std::to_string(number);
    set_busy(true);
    if (writes) ++group.sent;
    changes_.apply(
        {.bucket = register_bucket,
         .partition_key = name + (random_.chance(0.5) ? "a" : "b"),
         .arguments = (writes ? "w" : "r") + name,
         .only_reads = !writes},
        [this, &group, writes, known = group.highest](const Result<wire::ApplyReply>& reply) {
          set_busy(false);
          if (scene_.has_silent_loss()) return;
          if (reply) return judge(Bytes(reply->result), group, writes, known);
          if (reply.error().code == ErrorCode::corrupt) {
            scene_.report(Violation{"a large change keeps its pages", reply.error().message});
          }
          if (writes && executed(reply.error().code) == Executed::no) --group.sent;
        });
  }

  /// `known` is the highest value that a client had got before the change was sent.
  void judge(const Bytes& result, LargeWorld::Group& group, bool writes, int known) {
    ++scene_.tally["large changes"];
    const int value = result == "differ" ? -1 : std::stoi(result);
    group.highest = std::max(group.highest, value);
    const bool is_new = !writes || (value > known && group.results.insert(value).second);
    if (is_new && value >= known && value <= group.sent) return;
    scene_.report(Violation{"a large change happens once, and whole",
                            "at " + seconds_text(scene_.now()) + ", the records are " + result +
                                " after " + std::to_string(known) + ", and " +
                                std::to_string(group.sent) + " additions were sent"});
  }

  Scene& scene_;
  LargeWorld& world_;
  Random random_;
  std::unique_ptr<service::LocalClient> requests_;
  service::LargeChanges changes_;
  bool is_busy_ = false;
  Alarm alarm_;
};

class LargeActivity final : public Activity {
 public:
  explicit LargeActivity(Scene& scene) : scene_(scene) {}

  void serve(Shard& shard, Timers& timers, Log& /*log*/) override {
    shard.add(std::make_unique<LargeServer>(scene_, world_, shard, timers));
  }
  void start() override { world_.is_working = true; }
  void stop() override { world_.is_working = false; }
  [[nodiscard]] bool is_idle() const override { return world_.busy == 0; }

 private:
  Scene& scene_;
  LargeWorld world_;
};

}  // namespace

std::unique_ptr<Activity> make_large_changes(Scene& scene) {
  return std::make_unique<LargeActivity>(scene);
}

}  // namespace coterie::sim

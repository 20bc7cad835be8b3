#include "tests/sim/ports/overwrites.h"

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/env/alarm.h"
#include "base/limits.h"
#include "node/shard/shard.h"
#include "ring/sites.h"
#include "tests/sim/nodes/sdk_host.h"
#include "tests/sim/ports/key_journal.h"

namespace coterie::sim {
namespace {

constexpr std::size_t keys_of_writer = 24;
/// Timestamps have whole milliseconds. Two writes that are this far apart have a certain order.
constexpr Duration write_gap = 5ms;

bool are_most_clocks_right(Scene& scene) {
  const auto members = scene.members();
  const auto is_right = [&scene](const SimNode* node) {
    return scene.cluster.world().faults(node->index()).wall_skew == 0s;
  };
  return 2 * std::ranges::count_if(members, is_right) > std::ssize(members);
}

class Overwriter;

/// What the writers share. The journals outlive the runs of a node.
struct OverwriteWorld {
  Scene& scene;
  bool is_writing = false;
  bool is_healed = false;
  /// Most clocks have disagreed. In a bucket with siblings, a late attempt is then not recognized.
  bool has_lost_time = false;
  std::map<std::string, KeyJournal> journals = {};
  std::vector<Overwriter*> writers = {};
};

/// The only client of some keys. It uses many of them at the same time, so that a fault meets
/// writes that are on their way. Now and then a deleted key rests until it can have been purged.
class Overwriter {
 public:
  Overwriter(OverwriteWorld& world, const std::string& name, const Clock& clock, Timers& timers)
      : world_(world),
        random_(world.scene.random.fork()),
        alarm_(clock, timers, [this] { wake(); }) {
    for (std::size_t i = 0; i < keys_of_writer; ++i) {
      const std::string key = name + "/" + std::to_string(i);
      const Resolver resolver = i % 2 == 0 ? Resolver::lww : Resolver::siblings;
      KeyJournal& journal = world.journals.try_emplace(key, key, resolver).first->second;
      slots_.push_back({.key = key, .is_lww = resolver == Resolver::lww, .journal = &journal});
    }
    world_.writers.push_back(this);
    alarm_.set(Instant());
  }
  Overwriter(const Overwriter&) = delete;
  Overwriter& operator=(const Overwriter&) = delete;
  virtual ~Overwriter() { std::erase(world_.writers, this); }

  [[nodiscard]] bool is_idle() const { return std::ranges::none_of(slots_, &Slot::is_busy); }
  void read_all() {
    for (Slot& slot : slots_) {
      slot.is_busy = true;
      get(slot);
    }
  }

 protected:
  struct Slot {
    Bytes key;
    bool is_lww = false;
    KeyJournal* journal = nullptr;
    std::optional<Bytes> context = {};  // set if the last call was a read that succeeded
    bool is_busy = false;
    Instant next_write = {};
    Instant sent = {};      // of the last write
    bool was_slow = false;  // the last write may have been repeated
  };

  /// A site that was taken away rightly refuses local reads.
  [[nodiscard]] virtual bool has_copies_in_site() const { return true; }
  /// These functions must end in on_read() and on_written().
  virtual void get(Slot& slot) = 0;
  virtual void put(Slot& slot, const std::optional<Bytes>& value, const Bytes& context) = 0;

  template <class Reply>
  void on_read(Slot& slot, const Result<Reply>& reply, BytesView context) {
    Scene& scene = world_.scene;
    slot.is_busy = false;
    if (!reply && world_.is_healed && scene.history.damages.empty() && has_copies_in_site()) {
      scene.report(Violation{"progress", "a last read fails: " + reply.error().message});
    }
    if (!reply || reply->stand_ins != 0) return;
    if (slot.was_slow && context.empty()) ++scene.tally["keys purged after a slow write"];
    slot.context = Bytes(context);
    std::vector<Bytes> values;
    for (const auto& sibling : reply->siblings) values.emplace_back(sibling.value);
    tell(slot, "has " + std::to_string(values.size()) + " values");
    const auto bad = slot.journal->read(values, !context.empty(), scene.now());
    if (scene.has_silent_loss() || (world_.has_lost_time && !slot.is_lww)) return;
    ++scene.tally["overwritten keys read"];
    scene.report(bad);
  }

  template <class Reply>
  void on_written(Slot& slot, const Result<Reply>& reply) {
    Scene& scene = world_.scene;
    slot.is_busy = false;
    slot.was_slow = scene.now() - slot.sent > 200ms;
    slot.next_write = std::max(slot.next_write, scene.now() + write_gap);
    tell(slot, reply ? "is written" : reply.error().message);
    if (!reply) return slot.journal->give_up(scene.now());
    if (reply->stand_ins != 0) return;
    if (slot.was_slow) ++scene.tally["slow writes answered"];
    const Duration skew = scene.history.has_wrong_clocks ? 2 * limits::max_clock_skew : 0ms;
    slot.journal->acknowledge(scene.now(), world_.has_lost_time ? Duration::max() : skew);
  }

 private:
  void wake() {
    Scene& scene = world_.scene;
    Slot& slot = slots_[static_cast<std::size_t>(random_.below(slots_.size()))];
    const Duration pause_most = world_.is_writing ? 30ms * scene.recipe.leisure : 1s;
    alarm_.set(scene.now() + draw(random_, 1ms, pause_most));
    if (scene.history.has_wrong_clocks && !are_most_clocks_right(scene))
      world_.has_lost_time = true;
    if (!world_.is_writing || slot.is_busy) return;
    slot.is_busy = true;
    if (!slot.context || scene.now() < slot.next_write) return get(slot);
    const Bytes context = *std::exchange(slot.context, std::nullopt);
    const bool is_delete = random_.chance(slot.was_slow ? 0.7 : 0.3);
    const bool has_context = !slot.is_lww || random_.chance(0.4);
    if (is_delete && random_.chance(slot.was_slow ? 0.8 : 0.1)) {
      slot.next_write = scene.now() + 10s;
    }
    slot.sent = scene.now();
    const Bytes value = slot.journal->begin_write(is_delete, has_context, scene.now());
    tell(slot, (is_delete ? "delete " : "put ") + value + (has_context ? "" : " without context"));
    put(slot, is_delete ? std::nullopt : std::optional(value), has_context ? context : Bytes());
  }

  void tell(const Slot& slot, const std::string& what) const {
    const Story& story = world_.scene.cluster.story();
    if (story.is_heard()) story.tell("client", slot.key + " " + what);
  }

  OverwriteWorld& world_;
  Random random_;
  std::vector<Slot> slots_;
  Alarm alarm_;
};

class PortOverwriter final : public Overwriter {
 public:
  PortOverwriter(OverwriteWorld& world, const SimNode& node, Shard& shard, Timers& timers,
                 service::LocalClient& requests)
      : Overwriter(world, "port-" + std::to_string(node.index().value), shard.clock(), timers),
        scene_(world.scene),
        node_(node),
        requests_(requests) {}

 private:
  [[nodiscard]] bool has_copies_in_site() const override {
    const auto sites = scene_.epoch().sites();
    return sites.empty() || has_site(sites, scene_.site_of(node_));
  }
  static wire::Key key_of(const Slot& slot) {
    return {.bucket = slot.is_lww ? lww_bucket : commit_bucket, .partition_key = slot.key};
  }
  void get(Slot& slot) override {
    requests_.get({.key = key_of(slot)}, [this, &slot](const Result<wire::GetReply>& reply) {
      on_read(slot, reply, reply ? reply->context : BytesView());
    });
  }
  void put(Slot& slot, const std::optional<Bytes>& value, const Bytes& context) override {
    const Bytes bytes = value.value_or("");
    requests_.put({.key = key_of(slot), .context = context, .value = bytes, .is_delete = !value},
                  [this, &slot](const Result<wire::PutReply>& reply) { on_written(slot, reply); });
  }

  Scene& scene_;
  const SimNode& node_;
  service::LocalClient& requests_;
};

class SdkOverwriter final : public Overwriter {
 public:
  SdkOverwriter(OverwriteWorld& world, SdkHost& host)
      : Overwriter(world, "sdk", host.clock, host.timers),
        core_(host.core),
        tally_(world.scene.tally) {}
  ~SdkOverwriter() override { core_.close(); }

 private:
  static client::Key key_of(const Slot& slot) {
    return {.bucket = slot.is_lww ? "lww" : "commit", .partition_key = slot.key};
  }
  void get(Slot& slot) override {
    core_.get(key_of(slot), {}, [this, &slot](const Result<client::GetResult>& reply) {
      on_read(slot, reply, reply ? BytesView(reply->context.bytes()) : BytesView());
    });
  }
  void put(Slot& slot, const std::optional<Bytes>& value, const Bytes& context) override {
    const auto seen = client::Context::from_bytes(context);
    write(slot,
          value ? client::Write::put(key_of(slot), *value, seen)
                : client::Write::remove(key_of(slot), seen),
          slot.key.back() < '5' ? 3 : 0);
  }
  /// Repeats a write in doubt, as `import` does.
  void write(Slot& slot, const client::Write& what, int attempts) {
    client::PutOptions options{.replaces_in_doubt = attempts > 0};
    if (attempts > 0) options.deadline = 500ms;
    core_.write(what, options,
                [this, &slot, what, attempts](const Result<client::PutResult>& reply) {
                  if (reply || attempts <= 1 || reply.error().code != ErrorCode::unknown_outcome)
                    return on_written(slot, reply);
                  ++tally_["writes repeated with the SDK"];
                  write(slot, what, attempts - 1);
                });
  }

  client::ClientCore& core_;
  Tally& tally_;
};

/// Each shard needs the same clients, but only the last shard of a node has a writer.
struct OverwriteServer final : ShardTask {
  std::unique_ptr<service::LocalClient> requests;
  std::optional<PortOverwriter> writer;
};

class Overwrites final : public Activity {
 public:
  explicit Overwrites(Scene& scene)
      : world_{scene},
        host_(scene.cluster, 0, scene.random.fork(), scene.lasting_site()),
        sdk_(world_, host_) {}

  void serve(Shard& shard, Timers& timers, Log& /*log*/) override {
    const SimNode& node = *world_.scene.cluster.find(shard.options().node);
    auto server = std::make_unique<OverwriteServer>();
    server->requests = shard.make_local_client("overwrites", world_.scene.random.next());
    if (shard.options().shard.value + 1 == node.shards() && !node.config().node.is_witness) {
      server->writer.emplace(world_, node, shard, timers, *server->requests);
    }
    shard.add(std::move(server));
  }
  void start() override { world_.is_writing = true; }
  void stop() override { world_.is_writing = false; }
  [[nodiscard]] bool is_idle() const override {
    return std::ranges::all_of(world_.writers, &Overwriter::is_idle);
  }
  void judge() override {
    world_.scene.run_for(3s);  // the last late frames arrive
    world_.is_healed = true;
    for (Overwriter* writer : world_.writers) writer->read_all();
    world_.scene.wait_for([this] { return is_idle(); }, 60s, "a read hangs");
  }

 private:
  OverwriteWorld world_;
  SdkHost host_;
  SdkOverwriter sdk_;
};

}  // namespace

std::unique_ptr<Activity> make_overwrites(Scene& scene) {
  return std::make_unique<Overwrites>(scene);
}

}  // namespace coterie::sim

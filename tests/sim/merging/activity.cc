#include "tests/sim/merging/activity.h"

#include <algorithm>
#include <array>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/env/alarm.h"
#include "node/shard/shard.h"
#include "ring/bucket_entries.h"
#include "storage/merging/tidying.h"
#include "storage/records/key.h"
#include "storage/records/versions.h"
#include "tests/sim/feed/mirror.h"
#include "tests/sim/merging/ledger.h"
#include "tests/sim/merging/restore.h"
#include "tests/sim/nodes/sdk_host.h"

namespace coterie::sim {
namespace {

constexpr const char* merging_bucket_name = "merging";
/// With this many keys in use, each lasts for several purges.
constexpr std::size_t ledgers_in_use = 16;
constexpr std::size_t calls_of_changer = 8;
/// The healed cluster has this long to show the right values.
constexpr Duration merging_bound = 120s;

class Changer;

/// What the clients share. The ledgers outlive the runs of a node.
struct MergingWorld {
  Scene& scene;
  BucketId bucket = {};
  bool is_changing = false;
  std::deque<Ledger> ledgers = {};
  std::array<Ledger*, ledgers_in_use> in_use = {};
  std::vector<const Changer*> changers = {};

  /// Returns a key in use. A new key takes the place of one that has all its additions.
  Ledger& ledger_at(std::size_t place) {
    constexpr std::array types = {wire::ValueType::counter, wire::ValueType::map,
                                  wire::ValueType::set};
    if (in_use[place] == nullptr || in_use[place]->is_full()) {
      in_use[place] = &ledgers.emplace_back("merging-" + std::to_string(ledgers.size()),
                                            types[place % types.size()]);
    }
    return *in_use[place];
  }
};

/// A client that has several calls under way, on keys that all clients use.
class Changer {
 public:
  struct Settings {
    std::string name;
    Duration pause_most;
    bool repeats_removals = false;
  };

  Changer(MergingWorld& world, Settings settings, const Clock& clock, Timers& timers)
      : world_(world),
        settings_(std::move(settings)),
        random_(world.scene.random.fork()),
        alarm_(clock, timers, [this] { wake(); }) {
    world_.changers.push_back(this);
    alarm_.set(Instant());
  }
  Changer(const Changer&) = delete;
  Changer& operator=(const Changer&) = delete;
  virtual ~Changer() { std::erase(world_.changers, this); }

  [[nodiscard]] bool is_idle() const { return open_calls_ == 0; }

 protected:
  /// This function must end in on_answer() or on_error().
  virtual void send(Ledger& ledger, const Ledger::Request& request) = 0;

  void on_answer(Ledger& ledger, std::size_t call, const std::optional<wire::SiblingView>& value,
                 bool has_stand_ins) {
    Scene& scene = world_.scene;
    --open_calls_;
    scene.report(ledger.answer(call, value, has_stand_ins, scene.now()));
    const Ledger::Call& done = ledger.calls()[call];
    tell(ledger, call, "sees " + std::to_string(done.saw));
    if (done.adds != 0) ++scene.tally["additions acknowledged"];
    if (done.adds != 0 && has_stand_ins) ++scene.tally["additions that fallbacks hold"];
    if ((done.removes & done.saw) != 0) ++scene.tally["removals acknowledged"];
  }

  void on_error(Ledger& ledger, std::size_t call, const Error& error) {
    --open_calls_;
    ledger.fail(call, error, world_.scene.now());
    tell(ledger, call, error.message);
    const Ledger::Call& failed = ledger.calls()[call];
    if (failed.adds != 0 && failed.outcome == Outcome::unknown) {
      ++world_.scene.tally["additions in doubt"];
    }
  }

 private:
  void wake() {
    Scene& scene = world_.scene;
    const Duration pause_most = settings_.pause_most * scene.recipe.leisure;
    alarm_.set(scene.now() + draw(random_, 1ms, world_.is_changing ? pause_most : 1s));
    if (!world_.is_changing || open_calls_ == calls_of_changer) return;
    const auto place = static_cast<std::size_t>(random_.below(ledgers_in_use));
    Ledger& ledger = world_.ledger_at(place);
    const Ledger::Request request = draw_request(ledger, place < ledgers_in_use / 4);
    const Ledger::Call& call = ledger.calls()[request.call];
    tell(ledger, request.call,
         "adds " + std::to_string(call.adds) + ", removes " + std::to_string(call.removes));
    ++open_calls_;
    send(ledger, request);
  }

  Ledger::Request draw_request(Ledger& ledger, bool may_expire) {
    const Instant now = world_.scene.now();
    if (random_.chance(0.2)) return ledger.read(now);
    if (may_expire && random_.chance(0.1)) return ledger.expire(draw(random_, 10ms, 5s), now);
    if (!random_.chance(0.12)) return ledger.add(now);
    std::optional<std::size_t> which;
    if (random_.chance(0.8)) which = random_.below(1000);
    return ledger.remove(which, settings_.repeats_removals, now);
  }

  void tell(const Ledger& ledger, std::size_t call, const std::string& what) const {
    const Story& story = world_.scene.cluster.story();
    if (!story.is_heard()) return;
    story.tell(settings_.name, ledger.key() + " call " + std::to_string(call) + " " + what);
  }

  MergingWorld& world_;
  Settings settings_;
  Random random_;
  std::size_t open_calls_ = 0;
  Alarm alarm_;
};

class PortChanger final : public Changer {
 public:
  PortChanger(MergingWorld& world, const SimNode& node, Shard& shard, Timers& timers,
              service::LocalClient& requests)
      : Changer(world, {.name = node.name(), .pause_most = 400ms, .repeats_removals = true},
                shard.clock(), timers),
        bucket_(world.bucket),
        requests_(requests) {}

 private:
  void send(Ledger& ledger, const Ledger::Request& request) override {
    const wire::Key key{.bucket = bucket_, .partition_key = ledger.key()};
    const std::size_t call = request.call;
    if (request.change.empty()) {
      return requests_.get({.key = key}, [this, &ledger, call](const auto& reply) {
        if (!reply) return on_error(ledger, call, reply.error());
        std::optional<wire::SiblingView> value;
        if (!reply->siblings.empty()) value = reply->siblings.front();
        on_answer(ledger, call, value, reply->stand_ins != 0);
        ledger.keep_context(call, reply->context);
      });
    }
    requests_.put(
        {.key = key, .context = request.context, .value = request.change, .is_change = true},
        [this, &ledger, call](const Result<wire::PutReply>& reply) {
          if (!reply) return on_error(ledger, call, reply.error());
          const auto outcomes = merging::decode_outcomes(reply->outcomes);
          on_answer(ledger, call, outcomes.value().front().value, reply->stand_ins != 0);
        });
  }

  const BucketId& bucket_;
  service::LocalClient& requests_;
};

wire::SiblingView view_of_value(const client::Sibling& value) {
  return {.value = value.value, .timestamp = value.timestamp, .type = value.type};
}

std::optional<wire::SiblingView> value_read_by(const client::GetResult& read) {
  if (read.siblings.empty()) return std::nullopt;
  return view_of_value(read.siblings.front());
}

client::Key key_of_ledger(const Ledger& ledger) {
  return {.bucket = merging_bucket_name, .partition_key = ledger.key()};
}

class SdkChanger final : public Changer {
 public:
  SdkChanger(MergingWorld& world, SdkHost& host)
      : Changer(world, {.name = "sdk", .pause_most = 80ms}, host.clock, host.timers),
        core_(host.core) {}
  ~SdkChanger() override { core_.close(); }

 private:
  void send(Ledger& ledger, const Ledger::Request& request) override {
    const std::size_t call = request.call;
    if (request.change.empty()) {
      return core_.get(key_of_ledger(ledger), {}, [this, &ledger, call](const auto& reply) {
        if (!reply) return on_error(ledger, call, reply.error());
        on_answer(ledger, call, value_read_by(*reply), reply->stand_ins != 0);
        ledger.keep_context(call, reply->context.bytes());
      });
    }
    core_.write({.key = key_of_ledger(ledger),
                 .value = request.change,
                 .context = client::Context::from_bytes(request.context),
                 .is_change = true},
                {}, [this, &ledger, call](const Result<client::PutResult>& reply) {
                  if (!reply) return on_error(ledger, call, reply.error());
                  const auto& value = reply->outcomes.front().value;
                  on_answer(ledger, call,
                            value ? std::optional(view_of_value(*value)) : std::nullopt,
                            reply->stand_ins != 0);
                });
  }

  client::ClientCore& core_;
};

/// Each shard needs the same clients, but only the first shard of a node has a changer.
struct MergingServer final : ShardTask {
  std::unique_ptr<service::LocalClient> requests;
  std::optional<PortChanger> changer;
};

class MergingActivity final : public Activity {
 public:
  explicit MergingActivity(Scene& scene)
      : scene_(scene),
        world_{scene},
        host_(scene.cluster, 0, scene.random.fork(), scene.lasting_site()),
        sdk_(world_, host_),
        mirror_(scene, {.bucket = merging_bucket_name}, mirror_tally_) {}

  void serve(Shard& shard, Timers& timers, Log& /*log*/) override {
    const SimNode& node = *scene_.cluster.find(shard.options().node);
    auto server = std::make_unique<MergingServer>();
    server->requests = shard.make_local_client("merging", scene_.random.next());
    if (shard.options().shard.value == 0 && !node.config().node.is_witness) {
      server->changer.emplace(world_, node, shard, timers, *server->requests);
    }
    shard.add(std::move(server));
  }

  void prepare() override {
    const bool has_feed = scene_.recipe.feeds.of_merging;
    scene_.amend([&](EpochContents& next) {
      Bucket bucket = *scene_.epoch().bucket(lww_bucket);
      bucket.name = merging_bucket_name;
      bucket.resolver = Resolver::merge;
      bucket.feed.keep = has_feed ? 1h : 0h;
      check(create_bucket(next, bucket).has_value(), "the bucket can be created");
    });
    if (scene_.is_over()) return;
    world_.bucket = scene_.epoch().bucket(merging_bucket_name)->id;
    if (has_feed) mirror_.start({});
  }

  void start() override { world_.is_changing = true; }
  void stop() override { world_.is_changing = false; }
  [[nodiscard]] bool is_idle() const override {
    return std::ranges::all_of(world_.changers, &Changer::is_idle);
  }

  void judge() override {
    scene_.run_for(3s);  // the last late frames arrive
    if (scene_.cluster.is_sloppy() && !scene_.history.wiped_at) {
      scene_.wait_for([this] { return scene_.cluster.counted_hints() == 0; }, merging_bound,
                      "fallbacks still keep hints");
    }
    const Instant end = scene_.now() + merging_bound;
    for (Ledger& ledger : world_.ledgers) {
      for (std::size_t call = 0; call < ledger.calls().size(); ++call) {
        scene_.report(ledger.judge(call, promises()));
      }
      std::optional<Violation> bad;
      while ((bad = judge_last_read(ledger)) && scene_.now() < end && !scene_.is_over()) {
        scene_.run_for(2s);
      }
      scene_.report(bad);
    }
    if (scene_.recipe.restores_merging && !scene_.history.wiped_at && !scene_.is_over()) {
      check_restore(scene_, host_.core, world_.bucket, last_values_);
    }
  }

 private:
  [[nodiscard]] Ledger::Promises promises() const {
    const History& history = scene_.history;
    const bool is_sloppy = scene_.cluster.is_sloppy();
    const Cluster::Settings& cluster = scene_.recipe.cluster;
    const bool is_local =
        cluster.r_sites == SiteQuorum::local && cluster.w_sites == SiteQuorum::local;
    // The answer to a change does not say whether fallbacks took part in its read.
    return {.quorums_meet = !is_sloppy && !is_local && history.damages.empty(),
            .keeps_writes = !scene_.has_silent_loss() && !history.is_loss_accepted &&
                            !(is_sloppy && history.wiped_at),
            .has_wrong_clocks = history.has_wrong_clocks};
  }

  Result<client::GetResult> get(const Ledger& ledger, const client::GetOptions& options) {
    const auto reply = std::make_shared<std::optional<Result<client::GetResult>>>();
    host_.core.get(key_of_ledger(ledger), options, [reply](auto got) { *reply = std::move(got); });
    scene_.wait_for([&reply] { return reply->has_value(); }, 60s, "a read hangs");
    return reply->value_or(fail(ErrorCode::expired, "no answer"));
  }

  /// Reads all owners, which must be right at once. If one is gone for good, it reads a quorum,
  /// which may need repairs first. Returns a violation that waiting may end.
  std::optional<Violation> judge_last_read(Ledger& ledger) {
    const bool reads_all = !scene_.history.wiped_at;
    const std::size_t call = ledger.read(scene_.now()).call;
    const auto read =
        get(ledger, {.r = reads_all ? client::Quorum{client::Quorum::all} : client::Quorum{},
                     .sloppy = client::Sloppy::no});
    if (!read) return Violation{"progress", "a last read fails: " + read.error().message};
    const auto value = value_read_by(*read);
    scene_.report(ledger.answer(call, value, false, scene_.now()));
    auto bad = ledger.judge(call, promises(), true);
    if (bad && !reads_all) return bad;
    scene_.report(bad);
    if (mirror_.is_running() && !ledger.may_expire()) {
      Contents copy = mirror_.contents();
      const std::set<Bytes>& row = copy[{ledger.key(), ""}];
      if (value ? row != std::set{Bytes(value->value) + "  0"} : !row.empty()) {
        return Violation{"equal", "the feed's copy of " + ledger.key() + " differs"};
      }
      ++scene_.tally["merging keys compared with the feed"];
    }
    if (!ledger.may_expire()) {
      last_values_[ledger.key()] = value ? std::optional(read->siblings.front()) : std::nullopt;
    }
    ++scene_.tally["merging keys judged"];
    if (is_folded(ledger, read->context)) ++scene_.tally["merging keys folded"];
    return std::nullopt;
  }

  [[nodiscard]] bool is_folded(const Ledger& ledger, const client::Context& context) {
    const auto key = encode_key({.token = scene_.epoch().token(world_.bucket, ledger.key()),
                                 .bucket = world_.bucket,
                                 .partition_key = ledger.key(),
                                 .sort_key = {}});
    const auto decoded = decode_context(key.value(), context.bytes());
    return decoded.value().seen.sequence(merging::folding_actor) != 0;
  }

  Scene& scene_;
  MergingWorld world_;
  SdkHost host_;
  SdkChanger sdk_;
  Tally mirror_tally_;
  Mirror mirror_;
  std::map<Bytes, std::optional<client::Sibling>> last_values_;
};

}  // namespace

std::unique_ptr<Activity> make_merging(Scene& scene) {
  return std::make_unique<MergingActivity>(scene);
}

}  // namespace coterie::sim

#include "tests/sim/ports/races.h"

#include <algorithm>
#include <array>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/env/alarm.h"
#include "base/lifeline.h"
#include "node/ports/rest/records.h"
#include "node/service/local_client_limits.h"
#include "node/service/range_removal.h"
#include "node/service/request.h"
#include "node/shard/shard.h"
#include "ring/bucket_entries.h"
#include "tests/sim/nodes/sdk_host.h"
#include "tests/sim/ports/race_journal.h"

namespace coterie::sim {
namespace {

constexpr std::array raced_resolvers = {Resolver::siblings, Resolver::lww, Resolver::merge};
/// Few records are in use at a time, so that a client often meets a write that is on its way.
constexpr std::size_t races_in_use = 6;
constexpr std::size_t calls_of_racer = 24;
constexpr const char* raced_sort_key = "s";
/// The healed cluster has this long to answer a read of all owners for each record.
constexpr Duration races_bound = 120s;

class Racer;

/// What the clients share. The journals outlive the runs of a node.
struct RaceWorld {
  struct Race {
    RaceJournal* journal = nullptr;
    std::size_t calls_most = 0;
  };

  Scene& scene;
  bool is_racing = false;
  std::vector<Bucket> buckets = {};
  std::deque<RaceJournal> journals = {};
  std::array<Race, races_in_use> in_use = {};
  std::vector<const Racer*> racers = {};

  /// Returns a record in use. After a few calls, a record rests, so that nothing hides its state
  /// and a purge can reach it.
  RaceJournal& draw_journal(Random& random) {
    const auto place = static_cast<std::size_t>(random.below(races_in_use));
    Race& race = in_use.at(place);
    if (race.journal == nullptr || race.journal->calls().size() >= race.calls_most) {
      race = {&journals.emplace_back("race-" + std::to_string(journals.size()),
                                     raced_resolvers.at(place % raced_resolvers.size())),
              static_cast<std::size_t>(4 + random.below(20))};
    }
    return *race.journal;
  }
  [[nodiscard]] const Bucket& bucket_of(const RaceJournal& journal) const {
    return *std::ranges::find(buckets, journal.resolver(), &Bucket::resolver);
  }
  [[nodiscard]] RaceJournal::Faults faults() const {
    return {scene.history.has_wrong_clocks, !scene.history.damages.empty()};
  }

  /// Reads the owners' stores. The owners must be those of the first epoch.
  [[nodiscard]] RaceJournal::Copies copies_of(const RaceJournal& journal) const {
    const auto [partition, key] = scene.cluster.place_of({.partition_key = journal.name(),
                                                          .sort_key = raced_sort_key,
                                                          .bucket = bucket_of(journal).id,
                                                          .operations = {}});
    RaceJournal::Copies copies{.key = key, .records = {}, .unknown = RaceJournal::all_owners};
    for (const SimNode* owner : scene.cluster.owners(partition)) {
      if (!owner->is_ready()) continue;
      const auto stored = owner->store(partition).get(Space::records, key);
      if (stored) --copies.unknown;
      if (stored && *stored) copies.records.push_back(**stored);
    }
    return copies;
  }
};

/// A client that has several calls under way.
class Racer {
 public:
  Racer(RaceWorld& world, std::string name, const Clock& clock, Timers& timers)
      : world_(world),
        name_(std::move(name)),
        random_(world.scene.random.fork()),
        alarm_(clock, timers, [this] { wake(); }) {
    world_.racers.push_back(this);
    alarm_.set(Instant());
  }
  Racer(const Racer&) = delete;
  Racer& operator=(const Racer&) = delete;
  virtual ~Racer() { std::erase(world_.racers, this); }

  [[nodiscard]] bool is_idle() const { return open_calls_ == 0; }
  void read_last(RaceJournal& journal) {
    begin(journal, {.r = world_.scene.recipe.changes_owners() ? 2U : 3U, .is_last = true},
          {.r = {wire::Quorum::all}, .sloppy = wire::Sloppy::no});
  }

 protected:
  using Kind = RaceJournal::Kind;
  using Basis = RaceJournal::Basis;

  struct Request {
    RaceJournal* journal = nullptr;
    std::size_t call = 0;
    Kind kind = Kind::get;
    std::optional<Bytes> context = {};
    rest::Quorums quorums = {};
  };

  /// This function must end in on_read(), on_written(), on_range() or on_error().
  virtual void send(const Request& request) = 0;
  /// Returns true if the client can leave it to the node to find the context of a write.
  [[nodiscard]] virtual bool may_omit_context() const = 0;

  void on_read(const Request& request, const std::vector<Bytes>& values, BytesView context,
               bool has_stand_ins) {
    Scene& scene = world_.scene;
    RaceJournal& journal = *request.journal;
    std::string shown = "shows";
    for (const Bytes& value : values) shown += " " + value;
    end(request, shown);
    scene.report(journal.answer(request.call, values, has_stand_ins, scene.now(), world_.faults()));
    ++scene.tally["raced records read"];
    const bool is_early = std::ranges::any_of(
        journal.calls()[request.call].shown,
        [&journal](std::size_t put) { return journal.calls()[put].outcome != Outcome::done; });
    if (!world_.is_racing || !random_.chance(is_early ? 0.9 : 0.3)) return;
    if (is_early) ++scene.tally["values replaced before their put had an answer"];
    const Kind kind = random_.chance(0.5) ? Kind::remove : Kind::put;
    draw_quorums_and_begin(journal, {.kind = kind, .basis = Basis::read, .read = request.call},
                           Bytes(context));
  }

  void on_written(const Request& request, bool has_stand_ins) {
    Scene& scene = world_.scene;
    RaceJournal& journal = *request.journal;
    end(request, "is acknowledged");
    journal.acknowledge(request.call, has_stand_ins, scene.now());
    if (request.kind == Kind::remove && !request.context)
      ++scene.tally["deletes without a context"];
    if (request.kind == Kind::put) return;
    if (!scene.recipe.changes_owners()) {
      scene.report(journal.check_copies(request.call, world_.copies_of(journal), world_.faults()));
      ++scene.tally["deletes compared with the owners' records"];
    }
    // The next delete may find a tombstone that fewer owners have than it needs.
    if (!world_.is_racing || !random_.chance(0.4)) return;
    begin_without_read(journal, random_.chance(0.5) ? Kind::remove : Kind::remove_range);
  }

  void on_range(const Request& request, bool is_done) {
    if (!is_done) return on_error(request, {.code = ErrorCode::unknown_outcome, .message = "more"});
    ++world_.scene.tally["raced ranges deleted"];
    on_written(request, may_have_stand_ins(request.quorums));
  }

  void on_error(const Request& request, const Error& error) {
    end(request, error.message);
    const bool is_refused = executed(error.code) == Executed::no;
    world_.scene.report(request.journal->fail(request.call, is_refused));
    if (request.kind != Kind::get && !is_refused) ++world_.scene.tally["raced writes in doubt"];
  }

 private:
  void wake() {
    Scene& scene = world_.scene;
    alarm_.set(scene.now() +
               draw(random_, 1ms, world_.is_racing ? 80ms * scene.recipe.leisure : 1s));
    if (!world_.is_racing || open_calls_ >= calls_of_racer) return;
    RaceJournal& journal = world_.draw_journal(random_);
    const double which = random_.unit();
    const Kind kind = which < 0.45   ? Kind::get
                      : which < 0.8  ? Kind::put
                      : which < 0.92 ? Kind::remove
                                     : Kind::remove_range;
    begin_without_read(journal, kind);
  }

  void begin_without_read(RaceJournal& journal, Kind kind) {
    const bool omits = may_omit_context() && random_.chance(kind == Kind::put ? 0.5 : 0.9);
    if (kind == Kind::get || kind == Kind::remove_range || !omits) {
      return draw_quorums_and_begin(journal, {.kind = kind}, Bytes());
    }
    draw_quorums_and_begin(journal, {.kind = kind, .basis = Basis::present}, std::nullopt);
  }

  [[nodiscard]] bool may_have_stand_ins(const rest::Quorums& quorums) const {
    return world_.scene.cluster.is_sloppy() && quorums.sloppy != wire::Sloppy::no;
  }

  [[nodiscard]] RaceJournal::Reach reach_of(wire::Quorum quorum) const {
    if (quorum.count == wire::Quorum::quorum) return 2;
    if (world_.scene.recipe.changes_owners()) return quorum.count == wire::Quorum::all ? 2 : 0;
    if (quorum.count == wire::Quorum::all) return RaceJournal::all_owners;
    return quorum.is_number() && quorum.count != 0 ? quorum.count : 2;
  }

  void draw_quorums_and_begin(RaceJournal& journal, RaceJournal::Call call,
                              std::optional<Bytes> context) {
    constexpr wire::Quorum majority{wire::Quorum::quorum};
    constexpr wire::Quorum all{wire::Quorum::all};
    const wire::Quorum few{world_.scene.recipe.sites ? wire::Quorum::local : std::uint8_t{1}};
    const std::array<rest::Quorums, 8> choices = {{{},
                                                   {},
                                                   {},
                                                   {majority, majority},
                                                   {majority, majority},
                                                   {few, all},
                                                   {all, few},
                                                   {few, few}}};
    rest::Quorums quorums = choices.at(static_cast<std::size_t>(random_.below(choices.size())));
    if (random_.chance(0.5)) quorums.sloppy = wire::Sloppy::no;
    // The answer to a write does not say whether fallbacks took part in its read.
    call.r = call.kind != Kind::get && may_have_stand_ins(quorums) ? 0 : reach_of(quorums.r);
    call.w = reach_of(quorums.w);
    begin(journal, std::move(call), quorums, std::move(context));
  }

  void begin(RaceJournal& journal, RaceJournal::Call call, const rest::Quorums& quorums,
             std::optional<Bytes> context = {}) {
    call.begin = world_.scene.now();
    const Kind kind = call.kind;
    const Request request{&journal, journal.begin(std::move(call)), kind, std::move(context),
                          quorums};
    ++open_calls_;
    tell(request, "begins");
    send(request);
  }

  void end(const Request& request, const std::string& how) {
    --open_calls_;
    tell(request, how);
  }

  void tell(const Request& request, const std::string& what) const {
    const Story& story = world_.scene.cluster.story();
    if (!story.is_heard()) return;
    story.tell(name_,
               request.journal->name() + " " + request.journal->text(request.call) + " " + what);
  }

  RaceWorld& world_;
  std::string name_;
  Random random_;
  std::size_t open_calls_ = 0;
  Alarm alarm_;
};

/// Calls the functions with which the HTTP port serves requests for records and range deletes.
class PortRacer final : public Racer {
 public:
  PortRacer(RaceWorld& world, const SimNode& node, Shard& shard, Timers& timers,
            service::LocalClient& requests)
      : Racer(world, node.name(), shard.clock(), timers),
        shared_(world),
        clock_(shard.clock()),
        requests_(requests) {}

 private:
  [[nodiscard]] bool may_omit_context() const override { return true; }

  void send(const Request& request) override {
    if (request.kind == Kind::remove_range) return remove_range(request);
    const rest::Records records{requests_, shared_.bucket_of(*request.journal), lifeline_,
                                request.quorums};
    auto take = [this, request](const Result<rest::RecordState>& state) {
      if (!state) return on_error(request, state.error());
      if (request.kind != Kind::get) return on_written(request, state->stand_ins != 0);
      std::vector<Bytes> values;
      for (const auto& sibling : state->values) values.emplace_back(sibling.value);
      on_read(request, values, state->context, state->stand_ins != 0);
    };
    const std::string& key = request.journal->name();
    if (request.kind == Kind::get) return records.read(key, raced_sort_key, std::move(take));
    const bool is_put = request.kind == Kind::put;
    using PortKind = rest::RecordRequest::Kind;
    records.write({.kind = is_put ? PortKind::put : PortKind::remove,
                   .key = key,
                   .sort_key = raced_sort_key,
                   .context = request.context,
                   .value = is_put ? RaceJournal::value_of(request.call) : Bytes()},
                  std::move(take));
  }

  void remove_range(const Request& request) {
    const Bucket& bucket = shared_.bucket_of(*request.journal);
    service::remove_range(
        requests_, clock_, bucket, shared_.scene.epoch().replicas(),
        {.bucket = bucket.id,
         .partition_key = request.journal->name(),
         .r = request.quorums.r,
         .w = request.quorums.w,
         .sloppy = request.quorums.sloppy,
         .not_after_ms = service::ms_since_1970(clock_.wall_now() + limits::local_retry_time)},
        clock_.now() + 1s, [this, request](const Result<wire::RemoveRangeReply>& reply) {
          reply ? on_range(request, !reply->has_more) : on_error(request, reply.error());
        });
  }

  RaceWorld& shared_;
  const Clock& clock_;
  service::LocalClient& requests_;
  Lifeline lifeline_;
};

class SdkRacer final : public Racer {
 public:
  SdkRacer(RaceWorld& world, SdkHost& host)
      : Racer(world, "sdk", host.clock, host.timers), shared_(world), core_(host.core) {}
  ~SdkRacer() override { core_.close(); }

 private:
  [[nodiscard]] bool may_omit_context() const override { return false; }

  void send(const Request& request) override {
    const client::Key key{shared_.bucket_of(*request.journal).name, request.journal->name(),
                          raced_sort_key};
    const rest::Quorums& asked = request.quorums;
    if (request.kind == Kind::get) {
      return core_.get(key, {.r = asked.r, .sloppy = asked.sloppy},
                       [this, request](const Result<client::GetResult>& reply) {
                         if (!reply) return on_error(request, reply.error());
                         std::vector<Bytes> values;
                         for (const auto& sibling : reply->siblings)
                           values.push_back(sibling.value);
                         on_read(request, values, reply->context.bytes(), reply->stand_ins != 0);
                       });
    }
    if (request.kind == Kind::remove_range) {
      return core_.remove_range(
          {key.bucket, key.partition_key}, {.r = asked.r, .w = asked.w, .sloppy = asked.sloppy},
          [this, request](const Result<client::RemovedRange>& reply) {
            reply ? on_range(request, reply->is_done) : on_error(request, reply.error());
          });
    }
    const auto seen = client::Context::from_bytes(request.context.value_or(""));
    core_.write(request.kind == Kind::put
                    ? client::Write::put(key, RaceJournal::value_of(request.call), seen)
                    : client::Write::remove(key, seen),
                {.w = asked.w, .sloppy = asked.sloppy, .r = asked.r},
                [this, request](const Result<client::PutResult>& reply) {
                  reply ? on_written(request, reply->stand_ins != 0)
                        : on_error(request, reply.error());
                });
  }

  RaceWorld& shared_;
  client::ClientCore& core_;
};

/// While another node is away, puts keys of its own through the HTTP port's code, with the
/// bucket's quorums. Some keys are new, and some have a value.
class PlainPutter {
 public:
  PlainPutter(RaceWorld& world, const SimNode& node, Shard& shard, Timers& timers,
              service::LocalClient& requests)
      : world_(world),
        node_(node),
        requests_(requests),
        random_(world.scene.random.fork()),
        alarm_(shard.clock(), timers, [this] { wake(); }) {
    alarm_.set(Instant());
  }

 private:
  void wake() {
    Scene& scene = world_.scene;
    const bool works = scene.away != nullptr && scene.away != &node_;
    alarm_.set(scene.now() + draw(random_, 1ms, works ? 40ms : 200ms));
    if (!works) return;
    const std::uint64_t number = random_.below(200);
    if (!busy_.insert(number).second) return;
    const Bucket& bucket = world_.buckets.at(number % world_.buckets.size());
    rest::Records{requests_, bucket, lifeline_}.write(
        {.kind = rest::RecordRequest::Kind::put,
         .key = node_.name() + "/" + std::to_string(number),
         .value = "plain"},
        [this, number, &bucket, &away = *scene.away,
         begin = scene.now()](const Result<rest::RecordState>& reply) {
          busy_.erase(number);
          Tally& tally = world_.scene.tally;
          ++tally["plain puts beside a node that is away"];
          if (world_.scene.now() - begin > 200ms) ++tally["plain puts that waited for that node"];
          if (reply) return;
          ++tally["plain puts that failed with " + std::string(name(reply.error().code))];
          world_.scene.report(Violation{"one node that is away fails no put",
                                        "while " + away.name() + " was away, a put to " +
                                            bucket.name + " at " + node_.name() + " from " +
                                            seconds_text(begin) +
                                            " got: " + reply.error().message});
        });
  }

  RaceWorld& world_;
  const SimNode& node_;
  service::LocalClient& requests_;
  Random random_;
  std::set<std::uint64_t> busy_;
  Alarm alarm_;
  Lifeline lifeline_;
};

/// Each shard needs the same clients, but only the last shard of a node uses them.
struct RaceServer final : ShardTask {
  std::unique_ptr<service::LocalClient> requests;
  std::optional<PortRacer> racer;
  std::optional<PlainPutter> putter;
};

class Races final : public Activity {
 public:
  explicit Races(Scene& scene)
      : scene_(scene),
        world_{scene},
        host_(scene.cluster, 0, scene.random.fork(), scene.lasting_site()),
        sdk_(world_, host_) {}

  void serve(Shard& shard, Timers& timers, Log& /*log*/) override {
    const SimNode& node = *scene_.cluster.find(shard.options().node);
    auto server = std::make_unique<RaceServer>();
    server->requests = shard.make_local_client("races", scene_.random.next());
    if (shard.options().shard.value + 1 == node.shards() && !node.config().node.is_witness) {
      server->racer.emplace(world_, node, shard, timers, *server->requests);
      server->putter.emplace(world_, node, shard, timers, *server->requests);
    }
    shard.add(std::move(server));
  }

  void prepare() override {
    constexpr std::array names = {"races-siblings", "races-lww", "races-merge"};
    for (std::size_t i = 0; i < names.size(); ++i) {
      Bucket bucket = *scene_.epoch().bucket(lww_bucket);
      bucket.name = names.at(i);
      bucket.resolver = raced_resolvers.at(i);
      bucket.feed = {};
      scene_.amend([&](EpochContents& next) {
        check(create_bucket(next, bucket).has_value(), "the bucket can be created");
      });
      if (scene_.is_over()) return;
      world_.buckets.push_back(*scene_.epoch().bucket(bucket.name));
    }
  }

  void start() override { world_.is_racing = true; }
  void stop() override { world_.is_racing = false; }
  [[nodiscard]] bool is_idle() const override {
    return std::ranges::all_of(world_.racers, &Racer::is_idle);
  }

  /// Reads each record from all owners, unless one of them has lost data.
  void judge() override {
    if (world_.faults().has_lost_data) return;
    scene_.run_for(3s);  // the last late frames arrive
    if (scene_.cluster.is_sloppy()) {
      scene_.wait_for([this] { return scene_.cluster.counted_hints() == 0; }, races_bound,
                      "fallbacks still keep hints");
    }
    for (const Instant end = scene_.now() + races_bound; !scene_.is_over(); scene_.run_for(1s)) {
      if (read_the_rest() == 0) return;
      if (scene_.now() > end) scene_.give_up("the healed cluster does not serve a last read");
    }
  }

 private:
  /// Reads the records that have had no last read yet, and returns their number.
  std::size_t read_the_rest() {
    const auto wait = [this] {
      scene_.wait_for([this] { return is_idle(); }, 60s, "a read hangs");
    };
    std::size_t count = 0;
    for (RaceJournal& journal : world_.journals) {
      const RaceJournal::Call& last = journal.calls().back();
      if (last.is_last && last.outcome == Outcome::done) continue;
      sdk_.read_last(journal);
      if (++count % calls_of_racer == 0) wait();
    }
    wait();
    return count;
  }

  Scene& scene_;
  RaceWorld world_;
  SdkHost host_;
  SdkRacer sdk_;
};

}  // namespace

std::unique_ptr<Activity> make_races(Scene& scene) {
  return std::make_unique<Races>(scene);
}

}  // namespace coterie::sim

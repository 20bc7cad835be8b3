#include "tests/sim/sessions/activity.h"

#include <algorithm>
#include <array>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/limits/index_limits.h"
#include "base/session/limits.h"
#include "client/values.h"
#include "ring/bucket_entries.h"
#include "ring/transition/entries.h"
#include "tests/sim/nodes/sdk_host.h"
#include "tests/sim/sessions/ladder.h"

namespace coterie::sim {
namespace {

constexpr std::chrono::milliseconds session_call_time = 2s;
constexpr client::Quorum one_owner{1};
constexpr std::size_t session_count = 3;
constexpr std::size_t ladders_in_use = 90;
constexpr std::size_t ladder_partition_keys = 12;
constexpr const char* ladder_index = "by_tag";
constexpr std::array<std::pair<const char*, Resolver>, 3> ladder_buckets = {
    {{"sessions-siblings", Resolver::siblings},
     {"sessions-lww", Resolver::lww},
     {"sessions-merging", Resolver::merge}}};

/// Returns the versions that a value names: `{"n":7,"tag":"x"}`, or a set with `x` and `7`.
std::vector<std::size_t> versions_in(const std::vector<client::Sibling>& siblings) {
  std::vector<std::size_t> out;
  for (const client::Sibling& sibling : siblings) {
    if (!sibling.is_collection()) {
      out.push_back(std::stoul(sibling.value.substr(5)));
      continue;
    }
    const client::TypedValue value = client::decode_value(sibling).value();
    for (const Bytes& member : value.members) {
      if (member != "x") out.push_back(std::stoul(member));
    }
  }
  return out;
}

class SessionActivity final : public Activity {
 public:
  explicit SessionActivity(Scene& scene) : scene_(scene), random_(scene.random.fork()) {
    const std::string site = scene.lasting_site();
    hosts_.emplace_back(scene.cluster, 0, scene.random.fork(), site);
    hosts_.emplace_back(scene.cluster, 0, scene.random.fork(),
                        site.empty()     ? site
                        : site == "east" ? "west"
                                         : "east");
  }

  void prepare() override {
    scene_.amend([this](EpochContents& next) {
      for (const auto& [name, resolver] : ladder_buckets) {
        Bucket bucket = *scene_.epoch().bucket(lww_bucket);
        bucket.name = name;
        bucket.resolver = resolver;
        bucket.durability = Durability::commit;
        bucket.feed = {};
        check(create_bucket(next, bucket).has_value(), "the bucket can be created");
      }
    });
    for (const auto& [name, resolver] : ladder_buckets) create_index(name, resolver);
    for (std::size_t i = 0; i < ladders_in_use; ++i) in_use_.push_back(&new_ladder(i));
  }
  void start() override {
    for (std::size_t user = 0; user < session_count; ++user) repeat(user);
  }
  void stop() override { is_stopped_ = true; }
  [[nodiscard]] bool is_idle() const override {
    return std::ranges::all_of(users_, [](const User& user) { return user.calls == 0; });
  }

  void judge() override {
    if (scene_.recipe.cluster.anti_entropy.enabled && scene_.dead == nullptr)
      wait_for_cheap_reads();
    // The only copy of a version that a session has seen may be destroyed.
    if (!scene_.history.damages.empty()) return;
    for (const Violation& violation : violations_) scene_.report(violation);
    scene_.tally["reads of sessions judged"] += reads_;
  }

 private:
  enum class Read : std::uint8_t { get, range, query };
  struct User {
    client::Session session = client::Session::begin();
    std::size_t host = 0;
    std::size_t calls = 0;
  };

  void create_index(const char* bucket, Resolver resolver) {
    Index index;
    index.name = ladder_index;
    index.form = TermForm::shown;
    index.fields.emplace_back(resolver == Resolver::merge ? whole_value_field : "tag");
    const auto exists = [&] { return !scene_.epoch().bucket(bucket)->indexes.empty(); };
    while (!scene_.is_over() && !exists()) {
      scene_.some_member().order(topology::CreateIndex{bucket, index},
                                 [](const Result<topology::Answer>&) {});
      scene_.run_until(exists, 5s);
      scene_.become_alike();
    }
  }

  Ladder& new_ladder(std::size_t slot) {
    const std::size_t group = slot / ladder_buckets.size();
    return ladders_.emplace_back(
        Ladder{.key = {ladder_buckets.at(slot % ladder_buckets.size()).first,
                       "group-" + std::to_string(group % ladder_partition_keys),
                       std::to_string(ladders_.size())},
               .writer = static_cast<std::size_t>(random_.below(session_count))});
  }

  void repeat(std::size_t user) {
    hosts_[0].timers.start(draw(random_, 1ms, 60ms * scene_.recipe.leisure), [this, user] {
      if (is_stopped_) return;
      if (users_.at(user).calls < 8) step(user);
      repeat(user);
    });
  }

  void step(std::size_t user) {
    if (users_.at(user).calls == 0 && random_.chance(0.05)) return travel(user);
    // Half of the calls go to a few keys, so that reads follow closely on writes.
    const auto slot =
        static_cast<std::size_t>(random_.below(random_.chance(0.5) ? 9 : in_use_.size()));
    if (in_use_[slot]->is_retired) in_use_[slot] = &new_ladder(slot);
    Ladder& ladder = *in_use_[slot];
    if (ladder.writer == user && !ladder.is_busy && random_.chance(0.7)) return write(user, ladder);
    if (random_.chance(0.92)) return get(user, ladder, {});
    read_many(user, ladder.key, random_.chance(0.5));
  }

  void travel(std::size_t user) {
    User& moved = users_.at(user);
    const std::string token = moved.session.token();
    if (token.size() > limits::session_token_bytes) violate("session token", "it is too long");
    if (token.size() > limits::session_token_bytes - 100) ++scene_.tally["full tokens of sessions"];
    moved.session = client::Session::resume(token).value();
    moved.host = random_.chance(0.7) ? 0 : 1;
    tell(user, "goes on at client " + std::to_string(moved.host));
  }

  /// Counts a call as open until its callback has run.
  template <class T, class Then>
  client::Callback<T> counted(std::size_t user, Then then) {
    ++users_.at(user).calls;
    return [this, user, then = std::move(then)](const Result<T>& result) {
      if (!result) tell(user, "fails: " + result.error().message);
      if (!result) ++scene_.tally["calls of sessions that failed"];
      then(result);
      --users_.at(user).calls;
    };
  }
  [[nodiscard]] client::ClientCore& core_of(std::size_t user) {
    return hosts_[users_.at(user).host].core;
  }

  void get(std::size_t user, Ladder& ladder,
           const std::function<void(const client::Context*)>& then) {
    const auto take = [=, this, &ladder,
                       floor = ladder.floors[user]](const Result<client::GetResult>& read) {
      if (read) observe(user, ladder, floor, read->siblings, Read::get);
      if (then) then(read ? &read->context : nullptr);
    };
    core_of(user).get(
        ladder.key,
        {.deadline = session_call_time, .r = one_owner, .session = users_.at(user).session},
        counted<client::GetResult>(user, take));
  }

  void write(std::size_t user, Ladder& ladder) {
    ladder.is_busy = true;
    if (ladder.key.bucket != ladder_buckets[0].first) return send(user, ladder, {});
    get(user, ladder, [this, user, &ladder](const client::Context* context) {
      if (context != nullptr) return send(user, ladder, *context);
      ladder.is_busy = false;
    });
  }

  [[nodiscard]] static client::Write write_of(const Ladder& ladder,
                                              const client::Context& context) {
    const bool deletes = ladder.deletes.contains(ladder.top);
    const std::string number = std::to_string(ladder.top);
    if (ladder.key.bucket == ladder_buckets[2].first) {
      client::ValueChange change;
      change.remove_key();
      if (!deletes) change.add_member("x").add_member(number);
      return change.of(ladder.key);
    }
    if (deletes) return client::Write::remove(ladder.key, context);
    return client::Write::put(ladder.key, "{\"n\":" + number + ",\"tag\":\"x\"}", context);
  }

  /// A change of the ring may drop a write that only one owner has.
  [[nodiscard]] bool may_write_weakly() const {
    return scene_.recipe.storm.change_chance == 0 && !scene_.recipe.sites &&
           !scene_.recipe.has_trials();
  }

  void send(std::size_t user, Ladder& ladder, const client::Context& context) {
    const std::size_t version = ++ladder.top;
    ladder.epoch_of_top = scene_.epoch().number().number;
    if (random_.chance(0.2)) ladder.deletes.insert(version);
    tell(user, "writes version " + std::to_string(version) + " of " + name_of(ladder) +
                   (ladder.deletes.contains(version) ? ", a delete" : ""));
    const auto take = [this, user, &ladder, version](const Result<client::PutResult>& written) {
      ladder.is_busy = false;
      ladder.is_retired = !written && client::in_doubt(written.error());
      if (written) ladder.floors[user] = version;
      if (written) tell(user, "has written " + name_of(ladder));
      if (!written && !ladder.is_retired) ladder.deletes.erase(ladder.top--);
    };
    core_of(user).write(
        write_of(ladder, context),
        {.deadline = session_call_time,
         .w = may_write_weakly() && random_.chance(0.1) ? one_owner : client::Quorum(),
         .r = one_owner,
         .session = users_.at(user).session},
        counted<client::PutResult>(user, take));
  }

  /// Reads all records of a partition key. One page holds them, unless the node ends it early.
  void read_many(std::size_t user, const client::Key& key, bool is_query) {
    std::vector<std::pair<Ladder*, std::size_t>> floors;
    for (Ladder& ladder : ladders_) {
      if (ladder.key.bucket == key.bucket && ladder.key.partition_key == key.partition_key) {
        floors.emplace_back(&ladder, ladder.floors[user]);
      }
    }
    const auto take = [=, this](const Result<client::ScanPage>& page) {
      if (!page) return;
      const Read read = is_query ? Read::query : Read::range;
      ++scene_.tally[is_query ? "queries of sessions" : "ranges of sessions"];
      for (const auto& [ladder, floor] : floors) {
        const auto found =
            std::ranges::find(page->records, ladder->key.sort_key, &client::ScanRecord::sort_key);
        if (found != page->records.end()) observe(user, *ladder, floor, found->siblings, read);
        if (found == page->records.end() && page->is_last) observe(user, *ladder, floor, {}, read);
      }
    };
    const client::Session& session = users_.at(user).session;
    if (is_query) {
      client::Query query{
          .bucket = key.bucket, .index = ladder_index, .partition_key = key.partition_key};
      query.equal.emplace_back("x");
      return core_of(user).find(std::move(query), {},
                                {.deadline = session_call_time, .r = one_owner, .session = session},
                                counted<client::ScanPage>(user, take));
    }
    core_of(user).scan({key.bucket, key.partition_key}, {},
                       {.deadline = session_call_time, .r = one_owner, .session = session},
                       counted<client::ScanPage>(user, take));
  }

  /// A write in doubt may lie on one owner only, and is lost if that node is removed.
  [[nodiscard]] bool may_have_lost_top(const Ladder& ladder) const {
    if (!ladder.is_retired) return false;
    const Epoch& now = scene_.epoch();
    const PartitionId partition =
        now.partition(now.token(*now.bucket(ladder.key.bucket), ladder.key.partition_key));
    for (std::uint64_t number = ladder.epoch_of_top; number <= now.number().number; ++number) {
      const Epoch* epoch = scene_.epoch(number);
      if (epoch == nullptr) continue;
      const auto is_removed = [epoch](NodeId node) { return transition::is_removed(*epoch, node); };
      if (std::ranges::any_of(epoch->holders(partition), is_removed)) return true;
    }
    return false;
  }

  /// Judges what a read has shown. `floor` is that of the session when the read began. A query that
  /// leaves a record out sets no floor, because an older value may still be on its way to an owner.
  void observe(std::size_t user, Ladder& ladder, std::size_t floor,
               const std::vector<client::Sibling>& siblings, Read read) {
    ++reads_;
    if (floor == ladder.top && may_have_lost_top(ladder)) --floor;
    const std::vector<std::size_t> versions = versions_in(siblings);
    const auto version = versions.empty() ? ladder.absent_from(floor) : versions.front();
    const std::string what = std::string(read == Read::get ? "gets " : "lists ") + name_of(ladder) +
                             " as " +
                             (versions.empty() ? "absent" : std::to_string(versions.front()));
    tell(user, what);
    const std::string story = "session " + std::to_string(user) + " " + what + " at " +
                              seconds_text(scene_.now()) + ", after version " +
                              std::to_string(floor);
    if (versions.size() > 1) return violate("session order", story + ", and has further values");
    if (!version || *version < floor) return violate("session floor", story);
    if (read != Read::query || !versions.empty())
      ladder.floors[user] = std::max(ladder.floors[user], *version);
  }

  [[nodiscard]] std::uint64_t reads_beyond_one_owner() {
    std::uint64_t sum = 0;
    for (const SimNode* node : scene_.members()) {
      for (ShardIndex shard; node->is_ready() && shard.value < node->config().node.shards;
           ++shard.value) {
        const auto counters = node->status(shard).coordinator;
        sum += counters.widened + counters.spread;
      }
    }
    return sum;
  }

  void wait_for_cheap_reads() {
    for (const Instant end = scene_.now() + 400s; !scene_.is_over(); scene_.run_for(2s)) {
      const std::uint64_t before = reads_beyond_one_owner();
      const std::uint64_t wanted = reads_ + session_count * in_use_.size();
      for (std::size_t user = 0; user < session_count; ++user) {
        users_.at(user).host = 0;
        for (Ladder* ladder : in_use_) get(user, *ladder, {});
      }
      scene_.wait_for([this] { return is_idle(); }, 60s, "the gets of a session hang");
      if (reads_ == wanted && reads_beyond_one_owner() == before) break;
      if (scene_.now() > end)
        scene_.give_up("the reads of sessions stay dear in the healed cluster");
    }
    ++scene_.tally["runs in which sessions got cheap again"];
  }

  [[nodiscard]] static std::string name_of(const Ladder& ladder) {
    return ladder.key.bucket + "/" + ladder.key.partition_key + "/" + ladder.key.sort_key;
  }
  void tell(std::size_t user, const std::string& what) {
    scene_.cluster.story().tell("session " + std::to_string(user), what);
  }
  void violate(const char* oracle, const std::string& story) {
    violations_.push_back({oracle, story});
  }

  Scene& scene_;
  Random random_;
  std::deque<Ladder> ladders_;
  std::vector<Ladder*> in_use_;
  std::array<User, session_count> users_;
  std::vector<Violation> violations_;
  std::uint64_t reads_ = 0;
  bool is_stopped_ = false;
  std::deque<SdkHost> hosts_;  // last, because its clients call back when they close
};

}  // namespace

std::unique_ptr<Activity> make_sessions(Scene& scene) {
  return std::make_unique<SessionActivity>(scene);
}

}  // namespace coterie::sim

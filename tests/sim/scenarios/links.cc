// Breaks one link of a key's first owner, or freezes or slows that owner, while clients use the key
// at every node. No request may fail, a delay must be short and must not return, no change may be
// applied twice, and every node must know of a broken link or a slow node.

#include <algorithm>
#include <array>
#include <cstdio>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/wire/batch.h"
#include "client/core/core.h"
#include "tests/sim/nodes/cluster.h"
#include "tests/sim/scenarios/scenarios.h"

namespace coterie::sim::links_scenario {
namespace {

/// The faults between the first owner and one other node.
enum class Trouble : std::uint8_t {
  all_dropped,
  dropped_to_owner,
  dropped_from_owner,
  port_of_owner,  // only the peer port, and only for connections in this direction
  port_of_other,
  port_refuses,
  frozen,
  client_port,      // only between the SDK and the owner
  late_from_owner,  // from here on, the owner is slow for all other nodes
  late_to_owner,
  late_both_ways,
  stutter,  // it pauses again and again
  late_and_stutter,
  far_and_stutter,  // its packets are up to 200 ms late, which alone may not count as slow
  borderline,       // the same with pauses that may be too short to notice; only errors count
  all_late,         // from here on, no node is slower than the others
  all_stutter,
  far_site,
};
constexpr std::array trouble_names = {"all dropped",      "dropped to owner", "dropped from owner",
                                      "port of owner",    "port of other",    "port refuses",
                                      "frozen",           "client port",      "late from owner",
                                      "late to owner",    "late both ways",   "stutter",
                                      "late and stutter", "far and stutter",  "borderline",
                                      "all late",         "all stutter",      "far site"};

enum class Ask : std::uint8_t {
  add,
  read,
  get,
  scan,
  put,
  transact,
  sdk_add,
  sdk_get,
  sdk_transact
};
constexpr std::array ask_names = {"add",         "read",    "get",     "scan",           "put",
                                  "transaction", "SDK add", "SDK get", "SDK transaction"};

constexpr Duration trouble_time = 14s;
/// A request may take `delay_most` if it begins within `settling` of the fault. By then gossip has
/// spread the news, and all nodes have agreed on another coordinator.
constexpr Duration delay_most = 500ms;
constexpr Duration settling = 5s;
constexpr Duration usual_most = 70ms;
/// A transaction makes several rounds, and waits for its rivals.
constexpr Duration usual_transaction_most = 150ms;
/// With a slow owner, this bounds the sum of all delays of a client at another node.
constexpr Duration lost_most = 1s;

Cluster::Settings settings_of(std::uint64_t seed, Trouble trouble) {
  Cluster::Settings out{.nodes = static_cast<std::size_t>(3 + seed / trouble_names.size() % 3),
                        .shards = {2, 1, 3},
                        .has_registers = true};
  if (trouble == Trouble::far_site) {
    out.sites.assign(out.nodes - 1, "near");
    out.sites.emplace_back("far");
  }
  return out;
}

/// A client that sends one kind of request to one node, one after the other.
struct User {
  Ask ask = Ask::add;
  SimNode* at = nullptr;  // null for the SDK, which chooses its nodes
  std::uint64_t id = 0;
  std::uint64_t sent = 0;
  ShardIndex shard{};                // of the last request
  std::set<ShardIndex> lost_puts{};  // the shards at which a put was lost
  Duration lost{0};                  // how much longer than usual its requests have taken
  std::uint32_t age_ms = 0;          // not 0 while it repeats a transaction

  [[nodiscard]] bool transacts() const { return ask == Ask::transact || ask == Ask::sdk_transact; }
};

class LinkRun {
 public:
  explicit LinkRun(std::uint64_t seed)
      : random_(seed),
        trouble_(static_cast<Trouble>(seed % trouble_names.size())),
        cluster_(seed, settings_of(seed, trouble_)),
        clock_(cluster_.world(), cluster_.clients()[1]->index()),
        timers_(cluster_.world(), cluster_.clients()[1]->index()),
        sdk_({.clock = clock_, .timers = timers_}, {}, ports(), random_.fork()),
        transport_(cluster_.network(), cluster_.clients()[1]->index(), sdk_) {
    sdk_.attach(transport_);
  }
  LinkRun(const LinkRun&) = delete;
  LinkRun& operator=(const LinkRun&) = delete;
  ~LinkRun() { sdk_.close(); }

  [[nodiscard]] std::optional<Violation> run(const Story::Line& listen) {
    SimWorld& world = cluster_.world();
    cluster_.story().listen(listen);
    for (const auto& node : cluster_.nodes()) check(node->start().has_value(), "a node starts");
    if (!world.run_until([this] { return cluster_.is_whole(); }, 60s)) {
      return Violation{"progress", "the cluster does not form"};
    }
    world.run_for(3s);
    choose_nodes_and_keys();
    choose_accounts();
    start_users();
    world.run_for(draw(random_, 500ms, 1500ms));
    make_trouble();
    while (world.now() < *began_ + trouble_time - 1s) {
      world.run_for(100ms);
      check_slow_nodes(false);
    }
    check_slow_nodes(is_owner_slow() && trouble_ != Trouble::borderline);
    check_reports(trouble_ < Trouble::frozen);
    is_stopped_ = true;
    world.run_for(1s);
    world.reset_links();
    cluster_.network().mend_cuts();
    world.run_for(15s);
    check_reports(false);
    check_none_is_avoided();
    check_counter(counter_, added_);
    for (const std::string& account : accounts_) check_counter(account, transacted_);
    std::printf("%-18s %zu nodes: %5llu requests, worst %4lld ms, later %4lld ms, lost %4lld ms\n",
                name(), cluster_.nodes().size(), static_cast<unsigned long long>(requests_),
                ms(worst_), ms(worst_later_), ms(std::ranges::max(users_, {}, &User::lost).lost));
    return violation_;
  }

 private:
  [[nodiscard]] const char* name() const {
    return trouble_names.at(static_cast<std::size_t>(trouble_));
  }
  [[nodiscard]] bool is_owner_slow() const {
    return trouble_ >= Trouble::late_from_owner && !are_all_slow();
  }
  [[nodiscard]] bool are_all_slow() const { return trouble_ >= Trouble::all_late; }
  static long long ms(Duration time) {
    return std::chrono::ceil<std::chrono::milliseconds>(time).count();
  }
  void violate(const char* oracle, const std::string& story) {
    cluster_.story().tell("oracle", story);
    if (!violation_) violation_ = Violation{oracle, std::string(name()) + ": " + story};
  }
  std::vector<Address> ports() {
    std::vector<Address> out;
    for (const auto& node : cluster_.nodes()) out.push_back(node->config().doors.client);
    return out;
  }

  /// Finds a register and a key of an eventual bucket in the same partition.
  void choose_nodes_and_keys() {
    const auto epoch = cluster_.epoch();
    counter_ = std::to_string(random_.next());
    const PartitionId partition = epoch->partition(epoch->token(register_bucket, counter_));
    while (key_.empty() || epoch->partition(epoch->token(lww_bucket, key_)) != partition) {
      key_ = std::to_string(random_.next());
    }
    owners_ = cluster_.owners(partition);
    while (other_ == nullptr || other_ == owners_[0]) {
      other_ = cluster_.nodes()[random_.below(cluster_.nodes().size())].get();
    }
  }

  /// The owner is the first owner of at least one key of the transactions, which may be their home.
  void choose_accounts() {
    const auto epoch = cluster_.epoch();
    while (accounts_.size() < 3) {
      std::string key = std::to_string(random_.next());
      const auto owners = cluster_.owners(epoch->partition(epoch->token(register_bucket, key)));
      if (!accounts_.empty() || owners[0] == owners_[0]) accounts_.push_back(std::move(key));
    }
    std::ranges::sort(accounts_, wire::is_better_home);
  }

  void start_users() {
    for (const auto& node : cluster_.nodes()) {
      if (trouble_ == Trouble::frozen && node.get() == owners_[0]) continue;
      for (const Ask ask : {Ask::add, Ask::read, Ask::get, Ask::scan, Ask::put, Ask::transact}) {
        users_.push_back({.ask = ask, .at = node.get(), .id = users_.size() + 1});
      }
    }
    for (const Ask ask : {Ask::sdk_add, Ask::sdk_get, Ask::sdk_transact})
      users_.push_back({.ask = ask});
    for (User& user : users_) send(user);
  }

  void make_trouble() {
    SimWorld& world = cluster_.world();
    SimNode& owner = *owners_[0];
    const auto cut = [&](const SimNode& from, const SimNode& to, SimNetwork::Cut how) {
      cluster_.network().cut(from.index(), to.config().doors.peer, how);
    };
    began_ = world.now();
    cluster_.story().tell("nemesis", name() + (": " + owner.name()) + ", " + other_->name());
    switch (trouble_) {
      case Trouble::all_dropped:
        world.link(owner.index(), other_->index()).is_blocked = true;
        [[fallthrough]];
      case Trouble::dropped_to_owner:
        world.link(other_->index(), owner.index()).is_blocked = true;
        return;
      case Trouble::dropped_from_owner:
        world.link(owner.index(), other_->index()).is_blocked = true;
        return;
      case Trouble::port_of_owner:
        return cut(*other_, owner, SimNetwork::Cut::drop);
      case Trouble::port_of_other:
        if (std::ranges::count(owners_, other_) == 0) other_ = owners_[1];
        return cut(owner, *other_, SimNetwork::Cut::drop);
      case Trouble::port_refuses:
        return cut(*other_, owner, SimNetwork::Cut::refuse);
      case Trouble::frozen:
        return world.pause(owner.index(), trouble_time);
      case Trouble::client_port:
        return cluster_.network().cut(cluster_.clients()[1]->index(), owner.config().doors.client,
                                      SimNetwork::Cut::drop);
      default:
        return are_all_slow() ? slow_down_all() : slow_down(owner.index());
    }
  }

  void slow_down(NodeIndex owner) {
    const Duration late = draw(random_, 400ms, 700ms);
    if (trouble_ == Trouble::late_from_owner) return delay(owner, {.from = late});
    if (trouble_ == Trouble::late_to_owner) return delay(owner, {.to = late});
    if (trouble_ == Trouble::late_both_ways) return delay(owner, {late, late});
    if (trouble_ == Trouble::late_and_stutter) delay(owner, {.from = late});
    if (trouble_ >= Trouble::far_and_stutter) {
      const Duration far = draw(random_, 1ms, 200ms);
      delay(owner, {far, far});
    }
    if (trouble_ == Trouble::borderline) return stutter(owner, 1s, 2s);
    stutter(owner, 0s, draw(random_, 1s, 2s));
  }

  void slow_down_all() {
    const Duration late = draw(random_, 130ms, 200ms);
    if (trouble_ == Trouble::far_site) return delay(cluster_.nodes().back()->index(), {late, late});
    for (const auto& node : cluster_.nodes()) {
      if (trouble_ == Trouble::all_late) delay(node->index(), {late, late});
      if (trouble_ == Trouble::all_stutter) stutter(node->index(), draw(random_, 0s, 2s), 2s);
    }
  }

  struct Delays {
    Duration from{0};
    Duration to{0};
  };
  void delay(NodeIndex slow, Delays delays) {
    const auto set = [](LinkFaults& link, Duration time) {
      if (time != Duration{0}) link.delay_least = link.delay_most = time;
    };
    for (const auto& node : cluster_.nodes()) {
      set(cluster_.world().link(slow, node->index()), delays.from);
      set(cluster_.world().link(node->index(), slow), delays.to);
    }
  }

  void stutter(NodeIndex node, Duration first, Duration period) {
    SimWorld& world = cluster_.world();
    for (Duration after = first; after < trouble_time; after += period) {
      const Duration time = trouble_ == Trouble::borderline ? draw(random_, 200ms, 700ms)
                                                            : draw(random_, 400ms, 800ms);
      world.schedule(world.life(NodeIndex{0}), after, "pause",
                     [this, node, time] { cluster_.world().pause(node, time); });
    }
  }

  void send(User& user) {
    if (is_stopped_) return;
    ++user.sent;
    const Instant sent = cluster_.world().now();
    const auto told = [this, &user, sent](const auto& result) {
      finish(user, sent, result ? std::string() : result.error().message);
    };
    if (user.ask == Ask::sdk_get)
      return sdk_.get({.bucket = "lww", .partition_key = key_}, {}, told);
    if (user.ask == Ask::sdk_add)
      return sdk_.apply(on(counter_, client::Change::add("n", 1)), {}, told);
    if (user.ask == Ask::sdk_transact) {
      client::Transaction all{.bucket = register_bucket_name};
      for (const auto& key : accounts_) all.steps.push_back({key, client::Change::add("n", 1)});
      return sdk_.transact(std::move(all), {.deadline = 10s}, told);
    }
    user.shard = ShardIndex{static_cast<std::uint16_t>(random_.below(user.at->shards()))};
    user.age_ms = 0;
    call(user, sent);
  }

  /// Like Redis clients, these users come to any shard and never repeat a request. Only a
  /// transaction is repeated, as the Redis port does, because it may have to change its
  /// coordinator.
  void call(User& user, Instant sent) {
    cluster_.clients()[0]->call(
        {.address = user.at->config().doors.client, .shard = user.shard},
        [&](const wire::Envelope& envelope) { return frame_of(user, envelope); }, 5s, 1s,
        [this, &user, sent](const Result<SimClient::Reply>& reply) {
          if (!reply) return finish(user, sent, reply.error().message);
          if (reply->header.kind != wire::Kind::error) return finish(user, sent, "");
          const auto error = wire::decode<wire::ErrorReply>(reply->body);
          const Duration age = cluster_.world().now() - sent;
          if (user.ask != Ask::transact || !retryable(error->code) || age > 10s) {
            return finish(user, sent, Bytes(error->message));
          }
          user.age_ms = static_cast<std::uint32_t>(ms(age));
          call(user, sent);
        });
  }

  [[nodiscard]] static client::Batch on(const std::string& key, client::Change step) {
    return {.bucket = register_bucket_name, .partition_key = key, .steps = {std::move(step)}};
  }

  [[nodiscard]] Bytes frame_of(const User& user, const wire::Envelope& envelope) const {
    const wire::Key key{.bucket = lww_bucket, .partition_key = key_, .sort_key = {}};
    const RequestId id{.high = user.id, .low = user.sent};
    if (user.ask == Ask::get) return wire::encode(wire::Get{.key = key}, envelope);
    if (user.ask == Ask::put) return wire::encode(wire::Put{.id = id, .key = key}, envelope);
    if (user.ask == Ask::scan) {
      return wire::encode(wire::Scan{.bucket = lww_bucket, .partition_key = key_}, envelope);
    }
    const bool adds = user.ask == Ask::add;
    const wire::Step add{.sort_key = "n", .action = wire::Action::add, .amount = 1};
    if (user.ask == Ask::transact) {
      const Bytes all =
          wire::encode(wire::Transact{.partition_keys = {accounts_.begin(), accounts_.end()},
                                      .batch = {.steps = {add, add, add}}});
      return wire::encode(wire::Apply{.id = id,
                                      .key = {register_bucket, accounts_[0], {}},
                                      .function = "transact",
                                      .arguments = all,
                                      .answered_through = user.sent - 1,
                                      .age_ms = user.age_ms},
                          envelope);
    }
    const Bytes batch =
        wire::encode(wire::Batch{.steps = {adds ? add : wire::Step{.sort_key = "n"}}});
    return wire::encode(wire::Apply{.id = adds ? id : RequestId{},
                                    .key = {register_bucket, counter_, {}},
                                    .function = "batch",
                                    .arguments = batch,
                                    .answered_through = adds ? user.sent - 1 : 0},
                        envelope);
  }

  void finish(User& user, Instant sent, const std::string& error) {
    SimWorld& world = cluster_.world();
    ++requests_;
    if (error.empty() && (user.ask == Ask::add || user.ask == Ask::sdk_add)) ++added_;
    if (error.empty() && user.transacts()) ++transacted_;
    judge(user, sent, error);
    world.schedule(world.life(NodeIndex{0}), draw(random_, 0ms, 60ms), "user",
                   [this, &user] { send(user); });
  }

  void judge(User& user, Instant sent, const std::string& error) {
    const Duration took = cluster_.world().now() - sent;
    const bool is_later = began_ && sent > *began_ + settling;
    // No other owner would recognize a put that was forwarded into the fault, so it must wait.
    const bool is_forwarded_put = user.ask == Ask::put && std::ranges::count(owners_, user.at) == 0;
    if (is_forwarded_put && began_ && !is_later && (!error.empty() || took > delay_most) &&
        (error.empty() || trouble_ < Trouble::stutter)) {
      // A firewall resets a connection when it is next used, and each shard has its own.
      const bool is_reset = trouble_ == Trouble::port_refuses && user.at == other_;
      if (user.lost_puts.insert(is_reset ? user.shard : ShardIndex{}).second) return;
    }
    const bool must_wait =
        trouble_ >= Trouble::borderline || (is_owner_slow() && user.at == owners_[0]);
    if (error.empty() && must_wait) return;
    worst_ = std::max(worst_, took);
    if (is_later) worst_later_ = std::max(worst_later_, took);
    const Duration usual = user.transacts() ? usual_transaction_most : usual_most;
    const Duration at_first = is_owner_slow() || user.transacts() ? lost_most : delay_most;
    if (is_owner_slow() && took > usual) user.lost += took - usual;
    if (error.empty() && took <= (is_later ? usual : at_first) && user.lost <= lost_most) return;
    violate(error.empty() ? "delay" : "progress",
            std::string(ask_names.at(static_cast<std::size_t>(user.ask))) +
                (user.at == nullptr ? "" : " at " + user.at->name()) + ", sent at " +
                seconds_text(sent) + ", took " + std::to_string(ms(took)) + " ms, and has lost " +
                std::to_string(ms(user.lost)) + " ms in all " + error);
  }

  /// Checks that every node knows of the broken link, and of no other.
  void check_reports(bool is_broken) {
    const auto is_end = [this](const PeerView* peer) {
      return peer->node == owners_[0]->id() || peer->node == other_->id();
    };
    for (const auto& node : cluster_.nodes()) {
      const auto view = node->view();
      const auto links = view->broken_links();
      const bool are_right = std::ranges::all_of(
          links, [&](const BrokenLink& link) { return is_end(link.from) && is_end(link.to); });
      if (!are_right || links.empty() == is_broken) {
        violate("status",
                node->name() + " knows " + std::to_string(links.size()) + " broken links");
      }
    }
  }

  /// Checks that no node calls a healthy one slow. If `is_due`, the others must name the owner.
  void check_slow_nodes(bool is_due) {
    if (trouble_ == Trouble::far_site) check_none_is_avoided();
    for (const auto& node : cluster_.nodes()) {
      bool is_named = false;
      for (const SlowNode& slow : node->view()->slow_nodes()) {
        if (!slow.is_lasting) continue;
        is_named = is_owner_slow() && slow.node == owners_[0]->id();
        if (!is_named) violate("status", node->name() + " calls a healthy node slow");
      }
      if (is_due && !is_named && node.get() != owners_[0]) {
        violate("status", node->name() + " does not name the slow node");
      }
    }
  }

  void check_none_is_avoided() {
    for (const auto& node : cluster_.nodes()) {
      if (!node->view()->slow_nodes().empty()) violate("status", node->name() + " avoids a node");
    }
  }

  void check_counter(const std::string& key, std::uint64_t added) {
    std::string value = "unknown";
    sdk_.apply(on(key, client::Change::read("n")), {}, [&value](Result<client::Applied> read) {
      if (read) value = read->records[0].value;
    });
    cluster_.world().run_until([this] { return sdk_.pending() == 0; }, 60s);
    if (value == std::to_string(added)) return;
    violate("once", "the counter is " + value + " after " + std::to_string(added) + " additions");
  }

  Random random_;
  Trouble trouble_;
  Cluster cluster_;
  SimClock clock_;
  SimTimers timers_;
  client::ClientCore sdk_;
  SimTransport transport_;
  std::string counter_;
  std::string key_;
  std::vector<std::string> accounts_;  // the keys of the transactions; the first is their home
  std::vector<SimNode*> owners_;
  SimNode* other_ = nullptr;
  std::deque<User> users_;
  std::optional<Instant> began_;
  bool is_stopped_ = false;
  std::uint64_t requests_ = 0;
  std::uint64_t added_ = 0;
  std::uint64_t transacted_ = 0;
  Duration worst_{0};
  Duration worst_later_{0};
  std::optional<Violation> violation_;
};

}  // namespace

int run(const SeedArguments& arguments) {
  const auto done = run_seeds(arguments, [](std::uint64_t seed, const Story::Line& listen) {
    return LinkRun(seed).run(listen);
  });
  std::printf("%llu seeds, %llu violations\n", static_cast<unsigned long long>(done.seeds),
              static_cast<unsigned long long>(done.failed));
  return done.failed == 0 ? 0 : 1;
}

}  // namespace coterie::sim::links_scenario

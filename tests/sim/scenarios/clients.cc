// Many short-lived clients add to one counter, one after the other. Most say goodbye, and some are
// killed. The key must stay usable, and no late copy of a request may be executed. Then killed
// clients fill the register. It must refuse clearly, and recover by itself.

#include <cstdint>
#include <cstdio>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "client/core/core.h"
#include "tests/sim/nodes/cluster.h"
#include "tests/sim/scenarios/scenarios.h"

namespace coterie::sim::clients_scenario {
namespace {

constexpr Duration answer_bound = 60s;

/// A copy of a client's first attempt.
struct Attempt {
  SimClient::Door door;
  Bytes body;
};

/// What happens to the first attempt of a client.
enum class Fate : std::uint8_t {
  arrives,
  delayed,   // The client has to try again.
  repeated,  // It is delayed, but a node repeats it without the client's knowledge.
};

/// A process with the SDK that makes one call. It keeps a copy of its first attempt.
class Process final : private Transport {
 public:
  Process(Cluster& cluster, Random random, Fate fate)
      : world_(cluster.world()),
        fate_(fate),
        clock_(world_, cluster.clients().front()->index()),
        timers_(world_, cluster.clients().front()->index()),
        core_({.clock = clock_, .timers = timers_}, {},
              {cluster.nodes().front()->config().doors.client}, random),
        transport_(cluster.network(), cluster.clients().front()->index(), core_) {
    core_.attach(*this);
  }
  ~Process() override { core_.close(); }

  Result<client::Applied> apply(client::Change step) {
    std::optional<Result<client::Applied>> out;
    core_.apply(
        {.bucket = register_bucket_name, .partition_key = "counter", .steps = {std::move(step)}},
        {}, [&out](Result<client::Applied> result) { out = std::move(result); });
    world_.run_until([&out] { return out.has_value(); }, answer_bound);
    check(out.has_value(), "a call ends at its deadline");
    return *std::move(out);
  }
  void say_goodbye() {
    bool is_done = false;
    core_.say_goodbye([&is_done] { is_done = true; });
    world_.run_until([&is_done] { return is_done; }, 2 * limits::client_goodbye_time);
    check(is_done, "a goodbye takes little time");
  }
  [[nodiscard]] const Attempt& first_attempt() const { return first_; }

 private:
  ConnectionId dial(const Address& to, const wire::Hello& ours) override {
    const ConnectionId id = transport_.dial(to, ours);
    doors_[id] = {.address = to, .shard = ours.shard};
    return id;
  }
  bool send(ConnectionId connection, Bytes&& frame) override {
    if (first_.body.empty() && wire::decode_header(frame)->kind == wire::Kind::apply) {
      first_ = {.door = doors_[connection], .body = frame.substr(wire::header_bytes)};
      if (fate_ == Fate::delayed) return true;
      if (fate_ == Fate::repeated) {
        wire::Apply again = *wire::decode<wire::Apply>(first_.body);
        again.age_ms = 1;
        frame = wire::encode(
            again, {.request_id = wire::decode_header(frame)->request_id, .deadline_ms = 5000});
      }
    }
    return transport_.send(connection, std::move(frame));
  }
  void close(ConnectionId connection) override { transport_.close(connection); }
  [[nodiscard]] std::size_t queued_bytes(ConnectionId) const override { return 0; }
  void pause_reading(ConnectionId, bool) override {}

  SimWorld& world_;
  Fate fate_;
  std::map<ConnectionId, SimClient::Door> doors_;
  Attempt first_;
  SimClock clock_;
  SimTimers timers_;
  client::ClientCore core_;
  SimTransport transport_;
};

class ShortLives {
 public:
  explicit ShortLives(std::uint64_t seed)
      : random_(seed), cluster_(seed, {.shards = {2, 1}, .has_registers = true}) {}

  [[nodiscard]] std::optional<Violation> run(const Story::Line& listen) {
    cluster_.story().listen(listen);
    for (const auto& node : cluster_.nodes()) {
      if (!node->start()) return Violation{"progress", node->name() + " does not start"};
    }
    if (!cluster_.world().run_until([this] { return cluster_.is_whole(); }, answer_bound)) {
      return Violation{"progress", "the cluster does not form"};
    }
    if (auto bad = come_and_go()) return bad;
    return fill();
  }

 private:
  [[nodiscard]] std::optional<Violation> come_and_go() {
    std::vector<Attempt> delayed;
    for (std::size_t i = 0; i < limits::register_clients * 5 / 4; ++i) {
      Fate fate = Fate::arrives;
      if (random_.chance(0.02)) fate = random_.chance(0.5) ? Fate::delayed : Fate::repeated;
      Process process(cluster_, random_.fork(), fate);
      if (auto bad = count(process.apply(client::Change::add("", 1)))) return bad;
      if (random_.chance(0.95)) process.say_goodbye();
      if (fate != Fate::arrives) delayed.push_back(process.first_attempt());
      if (random_.chance(0.05)) deliver(process.first_attempt());
    }
    for (const Attempt& attempt : delayed) deliver(attempt);
    return count(add_and_die());
  }

  [[nodiscard]] std::optional<Violation> fill() {
    auto added = add_and_die();
    for (std::size_t i = 0; added && i < limits::register_clients; ++i) {
      if (auto bad = count(added)) return bad;
      added = add_and_die();
    }
    if (added) return Violation{"limits", "the register remembers clients without end"};
    if (added.error().code != ErrorCode::overloaded) {
      return Violation{"a refusal is clear", added.error().message};
    }
    cluster_.world().run_for(limits::register_outcome_kept);
    return count(add_and_die());
  }

  Result<client::Applied> add_and_die() {
    return Process(cluster_, random_.fork(), Fate::arrives).apply(client::Change::add("", 1));
  }

  /// Checks that an addition has succeeded, and that nothing else has changed the counter.
  [[nodiscard]] std::optional<Violation> count(const Result<client::Applied>& added) {
    const std::string expected = std::to_string(++sum_);
    if (!added) return Violation{"progress", "addition " + expected + ": " + added.error().message};
    if (added->records[0].value == expected) return std::nullopt;
    return Violation{"exactly once", "addition " + expected + " gives " + added->records[0].value};
  }

  void deliver(const Attempt& attempt) {
    bool is_done = false;
    cluster_.clients().back()->call(
        attempt.door,
        [&attempt](const wire::Envelope& envelope) {
          return wire::encode(*wire::decode<wire::Apply>(attempt.body), envelope);
        },
        5s, 1s, [&is_done](const Result<SimClient::Reply>&) { is_done = true; });
    cluster_.world().run_until([&is_done] { return is_done; }, answer_bound);
  }

  Random random_;
  Cluster cluster_;
  std::uint64_t sum_ = 0;
};

}  // namespace

int run(const SeedArguments& arguments) {
  const auto done = run_seeds(arguments, [](std::uint64_t seed, const Story::Line& listen) {
    return ShortLives(seed).run(listen);
  });
  std::printf("%llu seeds, %llu violations\n", static_cast<unsigned long long>(done.seeds),
              static_cast<unsigned long long>(done.failed));
  return done.failed == 0 ? 0 : 1;
}

}  // namespace coterie::sim::clients_scenario

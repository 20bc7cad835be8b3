// Flushes a Redis database at random nodes while clients append to its keys. Nodes crash, freeze
// and lose their gossip, so that they miss epochs, and partitions change their owners. No client
// may see a flushed element or half a flush, and only a flush may take an answered element.

#include <algorithm>
#include <array>
#include <cstdio>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/wire/batch.h"
#include "redis_formats/records.h"
#include "ring/flush/steps.h"
#include "tests/sim/nodes/cluster.h"
#include "tests/sim/oracles/serializability.h"
#include "tests/sim/scenarios/scenarios.h"

namespace coterie::sim::flushes_scenario {
namespace {

/// A call uses all keys of one group, so their lists must always be equal.
constexpr std::array<std::array<BytesView, 2>, 4> groups = {
    {{"a", ""}, {"b", ""}, {"c", ""}, {"d", "e"}}};

struct Span {
  Instant begin;
  Instant end = Instant::max();  // stays so if the outcome is unknown
};

struct Use {
  Span span;
  std::size_t group = 0;
  bool appends = false;
  std::set<std::size_t> seen = {};
};

class Flushes {
 public:
  explicit Flushes(std::uint64_t seed) : random_(seed), cluster_(seed, draw_cluster()) {}

  [[nodiscard]] std::optional<Violation> run(const Story::Line& listen) {
    cluster_.story().listen(listen);
    if (!start_all() || !make_database()) return Violation{"progress", "there is no database"};
    for (int episode = 0; episode < 6; ++episode) {
      disturb(any_node());
      work(40);
      cluster_.network().mend_cuts();
      work(10);
      if (!start_all()) return Violation{"progress", "the cluster is not whole"};
    }
    cluster_.world().run_for(30s);
    for (const auto& node : cluster_.nodes()) {
      if (has_prepared_flush(node->view()->epoch->buckets())) {
        return Violation{"progress", "a flush stays prepared at " + node->name()};
      }
    }
    flush(any_node());
    cluster_.world().run_for(2s);
    if (!flushes_.back() || flushes_.back()->end == Instant::max()) {
      return Violation{"progress", "a flush fails in a calm cluster"};
    }
    return violation_ ? violation_ : judge();
  }

 private:
  [[nodiscard]] Cluster::Settings draw_cluster() {
    Cluster::Settings settings{.shards = {2, 1}, .has_registers = true};
    settings.nodes = static_cast<std::size_t>(3 + random_.below(3));
    settings.anti_entropy.interval_s = 2;
    if (settings.nodes == 5 && random_.chance(0.5)) settings.replicas = 5;
    return settings;
  }

  SimNode& any_node() { return *cluster_.nodes()[random_.below(cluster_.nodes().size())]; }
  [[nodiscard]] Instant now() { return cluster_.world().now(); }

  bool start_all() {
    for (const auto& node : cluster_.nodes()) {
      if (!node->is_up() && !node->start()) return false;
    }
    return cluster_.world().run_until([this] { return cluster_.is_whole(); }, 60s);
  }

  bool make_database() {
    any_node().order(topology::SetBucket{register_bucket_name, {.key_layout = KeyLayout::tags}},
                     [](const auto&) {});
    const auto is_ready = [](const auto& node) {
      return node->view()->epoch->contents().has_large_changes;
    };
    return cluster_.world().run_until(
        [&] { return std::ranges::all_of(cluster_.nodes(), is_ready); }, 60s);
  }

  void disturb(SimNode& victim) {
    const std::uint64_t kind = random_.below(6);
    if (kind == 5 && cluster_.nodes().size() == 5) return flush_without_two();
    if (kind == 0) {
      flush(victim);
      cluster_.world().run_for(draw(random_, 0ms, 100ms));
      return victim.crash(random_.chance(0.5) ? Crash::power : Crash::process);
    }
    if (kind == 1) return cluster_.world().pause(victim.index(), draw(random_, 500ms, 3s));
    if (kind == 2) return change_owners(victim);
    // The victim misses epochs, but it still serves.
    for (const auto& other : cluster_.nodes()) {
      if (other.get() == &victim) continue;
      cluster_.network().cut(other->index(), victim.config().doors.gossip, SimNetwork::Cut::drop);
      cluster_.network().cut(victim.index(), other->config().doors.gossip, SimNetwork::Cut::drop);
    }
  }

  void cut(const SimNode& from, const SimNode& to) {
    for (const Address& port : {to.config().doors.peer, to.config().doors.gossip})
      cluster_.network().cut(from.index(), port, SimNetwork::Cut::drop);
  }

  /// Cuts off two owners of a key. The two may be a majority of its owners, while the other three
  /// nodes are a majority of the voters.
  void flush_without_two() {
    const auto epoch = cluster_.epoch();
    const BytesView key = groups.at(random_.below(groups.size()))[0];
    std::vector<SimNode*> two =
        cluster_.owners(epoch->partition(epoch->token(register_bucket, key)));
    two.resize(2);
    SimNode* flusher = nullptr;
    for (const auto& other : cluster_.nodes()) {
      if (std::ranges::count(two, other.get()) != 0) continue;
      flusher = other.get();
      for (const SimNode* late : two) {
        cut(*other, *late);
        cut(*late, *other);
      }
    }
    flush(*flusher);
  }

  void change_owners(SimNode& at) {
    const plan::Weigh weigh{any_node().id(), static_cast<std::uint32_t>(1 + random_.below(4))};
    at.order(topology::Stage{weigh}, [&at](const Result<topology::Answer>& staged) {
      if (staged && staged->plan)
        at.order(topology::Commit{staged->plan->hash, true}, [](const auto&) {});
    });
  }

  void work(int steps) {
    for (int step = 0; step < steps; ++step) {
      if (random_.chance(0.15)) flush(any_node());
      for (int i = 0; i < 3; ++i)
        send({{now()}, random_.below(groups.size()), random_.chance(0.5)});
      cluster_.world().run_for(draw(random_, 0ms, 100ms));
    }
  }

  void flush(SimNode& at) {
    if (!at.is_ready() || cluster_.world().is_paused(at.index())) return;
    flushes_.emplace_back(Span{now()});
    at.flush({register_bucket}, [this, index = flushes_.size() - 1](const Result<void>& result) {
      if (result) {
        flushes_[index]->end = now();
      } else if (executed(result.error().code) == Executed::no) {
        flushes_[index].reset();
      }
    });
  }

  void send(const Use& use) {
    const std::size_t index = uses_.size();
    uses_.push_back(use);
    const Bytes head = redis::head_key("list");
    const Bytes element = use.appends ? list_element(index) : "";
    wire::Transact transact;
    for (const BytesView key : groups.at(use.group)) {
      if (key.empty()) continue;
      transact.partition_keys.push_back(key);
      transact.batch.steps.push_back(
          {.sort_key = head,
           .action = use.appends ? wire::Action::append : wire::Action::read,
           .value = element});
    }
    const Bytes arguments = wire::encode(transact);
    const wire::Apply apply{.id = use.appends ? RequestId{1, index + 1} : RequestId{},
                            .key = {register_bucket, transact.partition_keys[0], {}},
                            .function = wire::transact_function,
                            .arguments = arguments};
    cluster_.clients()[0]->call(
        {.address = any_node().config().doors.client},
        [&](const wire::Envelope& envelope) { return wire::encode(apply, envelope); }, 5s, 1s,
        [this, index](const Result<SimClient::Reply>& reply) {
          if (reply && reply->header.kind == wire::Kind::apply_reply) take(index, reply->body);
        });
  }

  void take(std::size_t index, BytesView body) {
    const auto reply = wire::decode<wire::ApplyReply>(body).value();
    const auto lists = wire::decode_batch_reply(reply.result).value().results;
    if (lists.front().value != lists.back().value) {
      violation_ =
          Violation{"one moment", "call " + std::to_string(index) + " sees lists that differ"};
    }
    const std::vector<std::size_t> elements = elements_of_list(lists.front().value);
    uses_[index].seen.insert(elements.begin(), elements.end());
    uses_[index].span.end = now();
  }

  /// Returns what is wrong if `reader` has seen the element of `writer`, or has not.
  [[nodiscard]] std::string objection(std::size_t reader, std::size_t writer) const {
    const Span& read = uses_[reader].span;
    const Span& write = uses_[writer].span;
    const auto any_flush = [this](const auto& test) {
      return std::ranges::any_of(flushes_, [&](const auto& each) { return each && test(*each); });
    };
    if (uses_[reader].seen.contains(writer)) {
      const auto is_between = [&](Span flush) {
        return write.end < flush.begin && flush.end < read.begin;
      };
      return any_flush(is_between) ? " sees the flushed element " : "";
    }
    const auto may_take = [&](Span flush) {
      return write.begin <= flush.end && flush.begin <= read.end;
    };
    return write.end < read.begin && !any_flush(may_take) ? " misses the element " : "";
  }

  [[nodiscard]] std::optional<Violation> judge() const {
    for (std::size_t reader = 0; reader < uses_.size(); ++reader) {
      if (uses_[reader].span.end == Instant::max()) continue;
      for (std::size_t writer = 0; writer < uses_.size(); ++writer) {
        if (!uses_[writer].appends || uses_[writer].group != uses_[reader].group) continue;
        const std::string wrong = objection(reader, writer);
        if (wrong.empty()) continue;
        return Violation{"one moment",
                         "call " + std::to_string(reader) + wrong + std::to_string(writer)};
      }
    }
    const auto is_open = [](const Use& use) { return use.span.end == Instant::max(); };
    if (2 * std::ranges::count_if(uses_, is_open) < std::ssize(uses_)) return std::nullopt;
    return Violation{"progress", "most calls have failed"};
  }

  Random random_;
  std::vector<Use> uses_;
  std::vector<std::optional<Span>> flushes_;  // nullopt if the flush was refused
  std::optional<Violation> violation_;
  Cluster cluster_;
};

}  // namespace

int run(const SeedArguments& arguments) {
  const auto done = run_seeds(arguments, [](std::uint64_t seed, const Story::Line& listen) {
    return Flushes(seed).run(listen);
  });
  std::printf("%llu seeds, %llu violations\n", static_cast<unsigned long long>(done.seeds),
              static_cast<unsigned long long>(done.failed));
  return done.failed == 0 ? 0 : 1;
}

}  // namespace coterie::sim::flushes_scenario

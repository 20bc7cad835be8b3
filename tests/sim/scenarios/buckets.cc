// Deletes buckets while clients write to them, one node is away, and others crash. At the end, no
// node may have a record, a page or a hint of these buckets. A further bucket must lose nothing.

#include <cstdio>
#include <optional>
#include <string>
#include <vector>

#include "base/wire/batch.h"
#include "node/transfer/hinted_handoff/hint_format.h"
#include "ring/bucket_entries.h"
#include "ring/transition/entries.h"
#include "storage/records/key.h"
#include "tests/sim/nodes/cluster.h"
#include "tests/sim/scenarios/scenarios.h"

namespace coterie::sim::buckets_scenario {
namespace {

bool is_doomed(BytesView key) {
  const BucketId bucket = decode_key(key)->bucket;
  return bucket == lww_bucket || bucket == register_bucket;
}

class Deletions {
 public:
  explicit Deletions(std::uint64_t seed) : random_(seed), cluster_(seed, draw_cluster()) {}

  [[nodiscard]] std::optional<Violation> run(const Story::Line& listen) {
    cluster_.story().listen(listen);
    if (!start_all()) return Violation{"progress", "the cluster does not form"};
    write(60);
    SimNode& away = any_node();
    away.crash(Crash::process);
    write(60);
    if (doomed_keys() == 0) return Violation{"progress", "there is nothing to delete"};
    for (const char* name : {"lww", register_bucket_name}) {
      if (!remove(name)) return Violation{"progress", "the deletion is not decided"};
      write(random_.below(4));
      restart(any_node());
    }
    write(20);
    cluster_.world().run_for(10s);
    if (doomed_keys() != 0) return Violation{"deleted", "data stays while a node is away"};
    if (!away.start()) return Violation{"progress", away.name() + " does not start"};
    write(random_.below(60));
    restart(away);
    if (!start_all()) return Violation{"progress", "the cluster is not whole"};
    cluster_.world().run_for(20s);
    if (doomed_keys() != 0) return Violation{"deleted", "data stays or has come back"};
    return check_kept();
  }

 private:
  [[nodiscard]] Cluster::Settings draw_cluster() {
    Cluster::Settings settings{.shards = {2, 1}, .has_registers = true};
    settings.nodes = static_cast<std::size_t>(3 + random_.below(3));
    settings.sloppy = random_.chance(0.5);
    settings.has_cold_reads = random_.chance(0.5);
    settings.store.overlay_records = static_cast<std::size_t>(20 + random_.below(200));
    settings.anti_entropy.interval_s = 2;
    return settings;
  }

  SimNode& any_node() { return *cluster_.nodes()[random_.below(cluster_.nodes().size())]; }

  bool start_all() {
    for (const auto& node : cluster_.nodes()) {
      if (!node->is_up() && !node->start()) return false;
    }
    return cluster_.world().run_until([this] { return cluster_.is_whole(); }, 60s);
  }

  void restart(SimNode& node) {
    if (!node.is_up()) return;
    node.crash(random_.chance(0.5) ? Crash::power : Crash::process);
    check(node.start().has_value(), "a node starts after a crash");
  }

  /// Proposes the deletion at random nodes, until one of them knows that it is decided.
  bool remove(const char* name) {
    for (int tries = 0; tries < 2000; ++tries) {
      write(1);
      SimNode& node = any_node();
      if (!node.is_ready()) continue;
      EpochContents next = transition::following(*node.view()->epoch);
      if (!delete_bucket(next, name)) return true;
      node.propose(std::make_shared<const Epoch>(*Epoch::make(next)), [](const Result<void>&) {});
    }
    return false;
  }

  /// Writes to all three buckets, like clients that never hear of the deletion.
  void write(std::uint64_t times) {
    for (std::uint64_t i = 0; i < times; ++i) {
      const std::string key = std::to_string(++writes_);
      send(wire::Put{.id = {1, writes_}, .key = {commit_bucket, key, {}}, .value = "kept"}, key);
      send(wire::Put{.id = {2, writes_}, .key = {lww_bucket, key, {}}, .value = "doomed"}, {});
      const Bytes value(1000, 'v');  // Such values fill pages.
      const Bytes batch = wire::encode(
          wire::Batch{.steps = {{.sort_key = key, .action = wire::Action::put, .value = value}}});
      send(wire::Apply{.id = {3, writes_},
                       .key = {register_bucket, "large", {}},
                       .function = "batch",
                       .arguments = batch},
           {});
      cluster_.world().run_for(draw(random_, 0ms, 40ms));
    }
  }

  /// If the request succeeds and `kept` is not empty, this key must exist at the end.
  template <class Request>
  void send(const Request& request, const std::string& kept) {
    cluster_.clients()[0]->call(
        {.address = any_node().config().doors.client},
        [&](const wire::Envelope& envelope) { return wire::encode(request, envelope); }, 3s, 1s,
        [this, kept](const Result<SimClient::Reply>& reply) {
          if (!kept.empty() && reply && reply->header.kind != wire::Kind::error)
            kept_.push_back(kept);
        });
  }

  /// Counts the records, pages and hints of the deleted buckets on all running nodes.
  [[nodiscard]] std::size_t doomed_keys() {
    std::size_t count = 0;
    for (const auto& node : cluster_.nodes()) {
      for (std::uint32_t shard = 0; node->is_ready() && shard < node->shards(); ++shard) {
        for (const Space space : {Space::records, Space::hints}) {
          const auto visit = [&](BytesView key, BytesView /*value*/) {
            if (is_doomed(space == Space::hints ? transfer::decode_hint_key(key)->key : key))
              ++count;
            return true;
          };
          check(node->store(PartitionId{shard}).scan(space, {}, {}, visit).has_value(),
                "a store is read");
        }
      }
    }
    return count;
  }

  [[nodiscard]] std::optional<Violation> check_kept() {
    const auto epoch = cluster_.epoch();
    for (const std::string& name : kept_) {
      const Token token = epoch->token(commit_bucket, name);
      const PartitionId partition = epoch->partition(token);
      const auto owners = cluster_.owners(partition);
      for (const SimNode* owner : owners) {
        const Store& store = owner->store(partition);
        if (!*store.get(Space::records, *encode_key({token, commit_bucket, name, {}}))) {
          return Violation{"kept", owner->name() + " lacks key " + name + " of another bucket"};
        }
        if (store.tree(partition)->root() != owners[0]->store(partition).tree(partition)->root()) {
          return Violation{"kept", "the trees of the owners differ"};
        }
      }
    }
    return kept_.empty() ? std::optional(Violation{"progress", "no put succeeded"}) : std::nullopt;
  }

  Random random_;
  std::vector<std::string> kept_;
  Cluster cluster_;
  std::uint64_t writes_ = 0;
};

}  // namespace

int run(const SeedArguments& arguments) {
  const auto done = run_seeds(arguments, [](std::uint64_t seed, const Story::Line& listen) {
    return Deletions(seed).run(listen);
  });
  std::printf("%llu seeds, %llu violations\n", static_cast<unsigned long long>(done.seeds),
              static_cast<unsigned long long>(done.failed));
  return done.failed == 0 ? 0 : 1;
}

}  // namespace coterie::sim::buckets_scenario

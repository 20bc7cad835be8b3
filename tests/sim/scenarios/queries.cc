// Measures what a query for 20 records costs, with and without a partition key. Odd seeds have 3
// nodes, and even seeds 30. With --large, the cluster has 300 nodes. Each node has one shard.

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstdio>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/index/coverage.h"
#include "ring/birth.h"
#include "tests/sim/nodes/sdk_host.h"
#include "tests/sim/scenarios/scenarios.h"

namespace coterie::sim::queries_scenario {
namespace {

constexpr std::size_t large_cluster = 300;
constexpr std::uint32_t ring_partitions = 1024;
constexpr std::uint32_t wanted_records = 20;
constexpr std::size_t pad_bytes = 100;

/// The frames that have crossed the network for a query, also those of its client.
struct Cost {
  std::size_t index_scans = 0;
  std::size_t messages = 0;
  std::size_t bytes = 0;

  void count(BytesView frames) {
    using enum wire::Kind;
    constexpr std::array kinds = {find, find_reply, index_scan,   index_scan_reply,
                                  get,  get_reply,  replica_read, replica_read_reply};
    while (frames.size() >= wire::header_bytes) {
      const auto header = wire::decode_header(frames);
      if (!header) return;
      const std::size_t size = wire::header_bytes + header->body_bytes;
      frames.remove_prefix(std::min(size, frames.size()));
      if (std::ranges::count(kinds, header->kind) == 0) continue;
      if (header->kind == index_scan) ++index_scans;
      ++messages;
      bytes += size;
    }
  }
};

class QueryCosts {
 public:
  QueryCosts(std::uint64_t seed, std::size_t nodes)
      : random_(seed), cluster_(seed, settings_of(nodes)) {}

  [[nodiscard]] std::optional<Violation> run(const Story::Line& listen) {
    cluster_.story().listen(listen);
    for (const auto& node : cluster_.nodes()) demand(node->start().has_value(), "a start fails");
    wait_for([this] { return cluster_.is_whole(); }, "the cluster is not born");
    if (bad_) return bad_;
    cluster_.nodes().front()->order(
        topology::CreateIndex{"lww", {.name = "by_customer", .fields = {"customer"}}},
        [](const Result<topology::Answer>&) {});
    const auto has_index = [](const auto& node) {
      return !node->view()->epoch->bucket(lww_bucket)->indexes.empty();
    };
    wait_for([&] { return std::ranges::all_of(cluster_.nodes(), has_index); }, "no index comes");
    host_.emplace(cluster_, 0, random_.fork());
    for (std::uint32_t i = 0; i < wanted_records; ++i) {
      put({"lww", "order-" + std::to_string(i)}, "ann");
      put({"lww", "bob", std::to_string(i)}, "bob");
    }
    wait_for([this] { return host_->core.pending() == 0; }, "a put hangs");
    const Cost spread = measure({.bucket = "lww", .index = "by_customer", .equal = {"ann"}});
    const Cost keyed = measure(
        {.bucket = "lww", .index = "by_customer", .equal = {"bob"}, .partition_key = "bob"});
    demand(spread.index_scans > 0 && spread.index_scans <= 2 * cluster_.nodes().size(),
           "a query without a partition key asks no shard, or each one too often");
    demand(keyed.index_scans <= cluster_.replicas(), "a query asks more than the key's owners");
    return bad_;
  }

 private:
  static Cluster::Settings settings_of(std::size_t nodes) {
    Cluster::Settings settings{.nodes = nodes, .partitions = ring_partitions};
    settings.purge_interval_seconds = 600;
    settings.anti_entropy.enabled = false;
    settings.store.segment_bytes = 1 << 20;
    return settings;
  }

  void demand(bool is_so, const std::string& otherwise) {
    if (!is_so && !bad_) bad_ = Violation{"cost of queries", otherwise};
  }
  void wait_for(const std::function<bool()>& done, const std::string& otherwise) {
    for (int step = 0; !bad_ && !done(); ++step) {
      demand(step < 1200, otherwise);
      cluster_.world().run_for(100ms);
    }
  }

  void put(const client::Key& key, const std::string& customer) {
    Bytes value = "{\"customer\":\"" + customer + "\",\"pad\":\"";
    value.append(pad_bytes, 'x').append("\"}");
    host_->core.write(
        client::Write::put_blind(key, value), {.w = {client::Quorum::all}},
        [this](const Result<client::PutResult>& done) { demand(done.has_value(), "a put fails"); });
  }

  /// Runs the query twice, so that the second run finds its connections open.
  Cost measure(const client::Query& query) {
    Cost cost;
    cluster_.world().trace([&cost](Instant, NodeIndex, std::string_view what, BytesView detail) {
      if (what.starts_with("bytes from ")) cost.count(detail);
    });
    for (int turn = 0; turn < 2; ++turn) {
      cost = {};
      host_->core.find(query, {}, {.page_records = wanted_records},
                       [this](const Result<client::ScanPage>& page) {
                         if (!page) return demand(false, "a query fails: " + page.error().message);
                         demand(page->records.size() == wanted_records, "a query lacks records");
                       });
      wait_for([this] { return host_->core.pending() == 0; }, "a query hangs");
    }
    cluster_.world().trace({});
    std::printf("%zu nodes, %s a partition key: %zu index scans, %zu messages, %zu bytes\n",
                cluster_.nodes().size(), query.partition_key.empty() ? "without" : "with",
                cost.index_scans, cost.messages, cost.bytes);
    return cost;
  }

  Random random_;
  Cluster cluster_;
  std::optional<Violation> bad_;
  std::optional<SdkHost> host_;
};

/// Returns how many shards a query without a partition key asks. This needs only an epoch.
std::size_t shards_asked_among(std::size_t nodes) {
  BirthInput input{.cluster = {.high = 1, .low = 2},
                   .partitions = ring_partitions,
                   .replicas = 3,
                   .members = {},
                   .buckets = {{.id = BucketId{1}, .name = "default"}}};
  for (std::uint32_t i = 1; i <= nodes; ++i) {
    input.members.push_back(
        {.id = {.high = i, .low = i}, .address = SimNetwork::host(NodeIndex{i}) + ":7402"});
  }
  const Epoch epoch = first_epoch(std::move(input)).value();
  const auto groups = index::group_partitions(epoch, [](NodeId) { return std::uint16_t{1}; });
  index::Coverage coverage(epoch);
  for (const std::vector<PartitionId>& group : groups) {
    std::vector<index::Coverage::Reader> readers;
    for (const NodeId node : epoch.readers(group.front())) {
      readers.push_back({{node, ShardIndex{0}}, static_cast<std::uint8_t>(readers.size())});
    }
    coverage.add(group, readers, transition::PlaceQuorum({2, 2}, 0b111, 0));
  }
  std::size_t asked = 0;
  while (coverage.next()) ++asked;
  return asked;
}

}  // namespace

int run(const SeedArguments& arguments) {
  std::printf("%zu nodes, computed from the ring: a query asks %zu shards\n", large_cluster,
              shards_asked_among(large_cluster));
  const auto done = run_seeds(arguments, [&](std::uint64_t seed, const Story::Line& listen) {
    const std::size_t nodes = seed % 2 == 1 ? 3 : 30;
    return QueryCosts(seed, arguments.has_own ? large_cluster : nodes).run(listen);
  });
  return conclude(done, {}, {}, 0);
}

}  // namespace coterie::sim::queries_scenario

#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "ring/epoch.h"
#include "tests/sim/nodes/client.h"
#include "tests/sim/nodes/node.h"
#include "tests/sim/nodes/story.h"
#include "tests/sim/oracles/history.h"

namespace coterie::sim {

inline constexpr BucketId commit_bucket{1};
inline constexpr BucketId interval_bucket{2};
inline constexpr BucketId lww_bucket{3};
inline constexpr BucketId register_bucket{4};
inline constexpr const char* register_bucket_name = "registers";

/// A simulated world with the nodes of a cluster and the hosts of its clients.
class Cluster {
 public:
  struct Settings {
    std::size_t nodes = 3;
    std::size_t client_hosts = 2;
    std::uint32_t replicas = 3;
    std::uint32_t partitions = 16;
    bool sloppy = false;                          // whether all buckets are sloppy
    Compression compression = Compression::none;  // of all buckets but `interval`
    /// W of all buckets. R is then N - W + 1. If this is 0, R and W are both a majority of the
    /// owners.
    std::uint32_t w = 0;
    std::uint32_t purge_interval_seconds = 2;
    /// How many shards the nodes have. The first node gets the first number, and so on, again and
    /// again.
    std::vector<std::uint16_t> shards = {1};
    Config::AntiEntropy anti_entropy;
    Config::Scrub scrub;
    /// Limits for the hints of each node. If the number of hints is 0, there is no handoff.
    transfer::HintBook::Limits hints;
    LogStoreOptions store;
    bool has_registers = false;   // whether there is a linearizable bucket
    bool has_runs = false;        // see SimShards::Options
    bool has_cold_reads = false;  // sometimes a read must wait for the disk
    bool brakes = false;          // see SimShards::Options
    Duration event_cost{};        // see SimTurns
    bool encrypts_gossip = false;
    bool changes_keys = false;  // see SimNode::Settings
    SimPort port = {};
    /// The site of each node, including those that are added later. "witness" makes a witness.
    std::vector<std::string> sites = {};
    /// The zones that the nodes get in turn. If this is empty, all nodes are in one zone.
    std::vector<std::string> zones = {};
    SiteQuorum r_sites = SiteQuorum::none;  // of all eventual buckets
    SiteQuorum w_sites = SiteQuorum::none;

    /// Makes checkpoints small and frequent.
    void draw_checkpoints(Random& random);
    /// Lets some seeds keep most values in files, and some encrypt or compress them.
    void vary_values(std::uint64_t seed) {
      if (seed % 2 == 0) store.large_value_bytes = 128;
      changes_keys = seed % 5 < 2;
      if (seed % 7 == 2) compression = Compression::lz4;
      if (seed % 7 == 4) compression = Compression::zstd;
    }
  };

  Cluster(std::uint64_t seed, const Settings& settings);
  Cluster(const Cluster&) = delete;
  Cluster& operator=(const Cluster&) = delete;

  [[nodiscard]] SimWorld& world() { return world_; }
  [[nodiscard]] SimNetwork& network() { return network_; }
  [[nodiscard]] Story& story() { return story_; }
  [[nodiscard]] std::vector<std::unique_ptr<SimNode>>& nodes() { return nodes_; }
  [[nodiscard]] std::vector<std::unique_ptr<SimClient>>& clients() { return clients_; }
  [[nodiscard]] std::uint32_t replicas() const { return replicas_; }
  [[nodiscard]] bool is_sloppy() const { return is_sloppy_; }

  /// Adds a host with a new node. The configuration does not name this node among the
  /// `initial_members`.
  SimNode& add_node();
  /// Adds a host with an empty node that looks for the cluster by itself. It has the zone and the
  /// site of `like`.
  SimNode& add_newcomer(const SimNode& like, bool is_spare);
  /// Returns the node with this id, or null if no node has it yet.
  [[nodiscard]] SimNode* find(NodeId id);
  /// Returns the cluster's first epoch, or null if no node has it yet. The result stays the same
  /// when later epochs follow.
  [[nodiscard]] std::shared_ptr<const Epoch> epoch();
  /// Returns whether all nodes serve requests and see each other as alive. Wiped nodes are left
  /// out.
  [[nodiscard]] bool is_whole() const;
  /// Returns the owners of a partition, without wiped nodes. All nodes must be ready.
  [[nodiscard]] std::vector<SimNode*> owners(PartitionId partition);
  /// Returns the owners whose copies count towards quorums.
  [[nodiscard]] std::vector<SimNode*> sure_owners(PartitionId partition);
  /// Where a key is: its partition, and the form in which it is stored. Needs an epoch.
  struct Place {
    PartitionId partition;
    Bytes stored_key;
  };
  [[nodiscard]] Place place_of(const KeyHistory& key);
  [[nodiscard]] std::set<KeyIndex> keys_of(const SimNode& node, const History& history);
  /// Counts the hints that contain records, on all nodes that are ready.
  [[nodiscard]] std::uint64_t counted_hints() const;

  /// The revisions of a register that clients were told, each with the time of its first answer.
  using Revisions = std::map<std::uint64_t, Instant>;
  /// Returns these revisions for each partition key of the linearizable bucket.
  [[nodiscard]] std::map<Bytes, Revisions>& answered_revisions() { return answered_revisions_; }

  /// Notes that a fault disturbs the node or its links until this time.
  void disturb(NodeIndex node, Instant until);
  /// Returns whether the node must have answered its clients since this time, because no fault
  /// disturbed it.
  [[nodiscard]] bool is_undisturbed_since(NodeIndex node, Instant since) const;

 private:
  [[nodiscard]] SimNode::Settings settings_of(NodeIndex index) const;
  SimNode& make_node(NodeIndex index, SimNode::Settings node);

  Settings settings_;
  SimWorld world_;
  Story story_;
  SimNetwork network_;
  std::vector<Address> members_;
  std::uint32_t replicas_;
  bool is_sloppy_;
  std::vector<std::unique_ptr<SimNode>> nodes_;
  std::vector<std::unique_ptr<SimClient>> clients_;
  std::map<NodeIndex, Instant> disturbed_until_;
  std::map<Bytes, Revisions> answered_revisions_;
  std::shared_ptr<const Epoch> epoch_;
};

}  // namespace coterie::sim

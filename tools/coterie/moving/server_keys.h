#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <unordered_set>
#include <vector>

#include "redis_formats/dump/rdb.h"
#include "tools/coterie/moving/server.h"

namespace coterie::tool {

/// The number of keys in each database that has keys. It is 0 if it is unknown.
using KeyCounts = std::map<std::uint32_t, std::uint64_t>;

/// Reads the libraries and keys of a Redis server or a Coterie cluster. Each key comes once. The
/// keys are read at different times, so together they are no snapshot.
class ServerKeys {
 public:
  /// Asks for about `batch` keys at a time, and for fewer if their values are large.
  ServerKeys(Server& server, std::size_t batch) : server_(server), batch_(batch) {}

  /// Checks the kind of the source server, and finds its databases that have keys. If `only` is
  /// given, the result may lack the other databases.
  [[nodiscard]] Result<KeyCounts> survey(std::optional<std::uint32_t> only);
  /// Returns true if survey() has found a node of a Redis Cluster, which has only some of the keys.
  [[nodiscard]] bool is_cluster_node() const { return is_cluster_node_; }
  /// Says that the server is Coterie. Use this instead of survey().
  void expect_coterie() { is_coterie_ = true; }

  void choose(const std::vector<std::uint32_t>& databases) {
    databases_.assign(databases.begin(), databases.end());
  }
  /// Returns nullopt after the last key of the chosen databases.
  [[nodiscard]] Result<std::optional<redis::Saved>> next();
  /// Returns the number of keys that were listed, but were gone when their values were read.
  [[nodiscard]] std::uint64_t vanished() const { return vanished_; }
  /// Returns the number of keys that the server has evicted since survey(), or 0 if it does not
  /// say.
  [[nodiscard]] Result<std::uint64_t> evicted();

 private:
  struct Listed {
    Bytes key;
    std::size_t bytes = 0;  // an estimate of the size of the value
  };
  /// The answers about a key, which are decoded only when the key's turn has come.
  struct Fetched {
    redis::Saved saved;
    Answer dump = {};
  };

  Result<KeyCounts> try_databases(std::optional<std::uint32_t> only);
  Result<void> select_first();
  Result<void> fetch_libraries();
  Result<void> fetch_page();
  Result<void> weigh_listed();
  Result<void> fetch_some();
  Result<void> fetch_keys(const Words& keys);
  /// Returns false if the key is gone.
  Result<bool> decode(Fetched& fetched);

  Server& server_;
  std::size_t batch_;
  bool is_coterie_ = false;
  bool is_cluster_node_ = false;
  bool has_libraries_ = false;
  bool knows_expiry_times_ = true;       // Redis 6 and eventual databases have only PTTL
  std::deque<std::uint32_t> databases_;  // the first one is being listed
  std::uint32_t selected_ = 0;
  Bytes cursor_ = "0";
  std::unordered_set<Bytes> seen_;  // SCAN may return a key twice
  std::deque<Listed> listed_;
  std::deque<Fetched> fetched_;
  std::uint64_t vanished_ = 0;
  std::optional<std::uint64_t> evicted_before_;
};

}  // namespace coterie::tool

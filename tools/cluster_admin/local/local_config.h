#pragma once

#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/address.h"
#include "base/env/posix/file_descriptor.h"
#include "base/error.h"

/// The configuration files of a local cluster, and the choice of their ports.
namespace coterie::admin_tool {

/// The settings that `cluster-admin local` chooses for a node.
struct LocalConfig {
  std::string cluster;
  Address client;
  Address peer;
  Address gossip;
  Address admin;
  std::optional<Address> redis;
  std::optional<Address> s3;
  std::optional<Address> http;
  /// The cluster's first members. Empty if this node was added to an existing cluster.
  std::vector<std::string> initial_members;
  bool has_tls = false;   ///< true if the node's configuration names a TLS certificate
  std::string site = {};  ///< empty for none; local_witness_site makes the node a witness
  std::vector<std::string> seeds = {};  ///< set by plan_local_nodes() for a node that is added
  /// The free ports that plan_local_nodes() has drawn. While a copy of this list exists, no other
  /// local cluster draws them, although the node may not listen yet.
  std::vector<std::shared_ptr<FileDescriptor>> reservations = {};
};

inline constexpr const char* local_witness_site = "witness";
/// The data directory of a new node, below its own directory.
inline constexpr const char* local_data_folder = "data";

/// Appends node configurations to `nodes` until it has `count` entries. If `nodes` was empty, the
/// new nodes form a new cluster. Otherwise they find the existing one, and wait to be joined.
[[nodiscard]] Result<void> plan_local_nodes(std::vector<LocalConfig>& nodes, std::size_t count,
                                            bool wants_free_ports);
/// Fails if one of the node's addresses is already in use.
[[nodiscard]] Result<void> check_local_ports(const LocalConfig& config);

[[nodiscard]] Result<void> write_local_config(const std::filesystem::path& directory,
                                              const LocalConfig& config);
/// Writes the profile with which the tools find these nodes into the directory of their cluster.
[[nodiscard]] Result<void> write_local_profile(const std::filesystem::path& directory,
                                               const std::vector<LocalConfig>& nodes);
/// Returns the file that write_local_profile() writes first. It stays if the write is interrupted.
[[nodiscard]] std::filesystem::path fresh_local_profile(const std::filesystem::path& directory);
/// Reads the configuration file in a node's directory. The user may have edited it.
[[nodiscard]] Result<LocalConfig> read_local_config(const std::filesystem::path& directory);

struct LocalData {
  std::filesystem::path directory = {};
  std::string cluster = {};  ///< the name of the cluster
};
/// Reads only these two settings from that file. A setting that cannot be read is empty.
[[nodiscard]] LocalData read_local_data(const std::filesystem::path& directory);

}  // namespace coterie::admin_tool

#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace coterie {

/// Why this node receives no gossip from another node that is running.
enum class Silence : std::uint8_t {
  other_key,      ///< the node uses another gossip key
  other_cluster,  ///< the node has another cluster.name or belongs to another cluster
  other_node,     ///< a node with another id runs at this address
  no_packets,     ///< the node answers over TCP but not over UDP
};

/// Explains why no gossip arrives from some nodes and what to do about it, for logs, status and
/// command output. `doors` lists the gossip addresses of these nodes and must not be empty.
[[nodiscard]] std::string words(Silence why, const std::vector<std::string>& doors);
/// Explains why no gossip arrives from one node and what to do about it. The text is meant to
/// follow the node's address, which the caller prints itself.
[[nodiscard]] std::string words_after_door(Silence why);

}  // namespace coterie

#include "tools/cluster_admin/local/local_cut.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <fstream>
#include <map>
#include <set>
#include <string>
#include <system_error>
#include <utility>

#include "base/env/posix/network_cut.h"

namespace coterie::admin_tool {
namespace {

bool is_local_node_called(const LocalNode& node, std::string_view name) {
  const auto number = std::to_string(node.number);
  return !name.empty() && (name == number || name == "node" + number || name == node.config->site);
}

/// Returns a label for each node. The new cut separates the nodes whose labels differ.
Result<std::vector<std::string>> labels_of_cut(std::span<const LocalNode> nodes,
                                               std::string_view names) {
  std::vector<std::string> labels(nodes.size());
  if (names.empty()) {
    for (const auto& node : nodes) labels[node.number - 1] = node.config->site;
  }
  for (std::size_t from = 0; !names.empty() && from <= names.size();) {
    const auto name = names.substr(from, names.find(',', from) - from);
    from += name.size() + 1;
    const auto is_named = [name](const LocalNode& one) { return is_local_node_called(one, name); };
    if (std::ranges::none_of(nodes, is_named)) {
      return fail(ErrorCode::invalid_argument,
                  "the cluster has no node or site \"" + std::string(name) + "\"");
    }
    for (const auto& node : nodes) {
      if (is_named(node)) labels[node.number - 1] = "named";
    }
  }
  if (std::set(labels.begin(), labels.end()).size() > 1) return labels;
  return fail(ErrorCode::invalid_argument,
              names.empty() ? "the cluster has no two sites, so name the nodes to cut off: "
                              "cluster-admin local cut 3"
                            : "these are all nodes; name only those of one side");
}

}  // namespace

void read_local_sides(const std::filesystem::path& directory, std::span<LocalNode> nodes) {
  std::string sides(network_cut_bytes, '\0');
  std::ifstream(directory / local_sides_file, std::ios::binary)
      .read(sides.data(), static_cast<std::streamsize>(sides.size()));
  for (auto& node : nodes) {
    if (node.config) node.side = static_cast<std::uint8_t>(sides[node.config->gossip.port]);
  }
}

Result<void> write_local_sides(const std::filesystem::path& directory,
                               std::span<const LocalNode> nodes) {
  std::string sides(network_cut_bytes, '\0');
  for (const auto& node : nodes) {
    if (!node.config) continue;
    sides[node.config->gossip.port] = sides[node.config->peer.port] = static_cast<char>(node.side);
  }
  // Running nodes have mapped the file, so it must be neither replaced nor truncated.
  const auto path = directory / local_sides_file;
  const FileDescriptor file(::open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0644));
  errno = ENOSPC;  // a short write sets no error
  if (file.is_open() &&
      std::cmp_equal(::write(file.get(), sides.data(), sides.size()), sides.size())) {
    return {};
  }
  return fail(ErrorCode::io,
              "cannot write " + path.string() + ": " + std::generic_category().message(errno));
}

std::vector<std::vector<std::size_t>> local_sides(std::span<const LocalNode> nodes) {
  std::map<std::uint8_t, std::vector<std::size_t>> numbers;
  for (const auto& node : nodes) numbers[node.side].push_back(node.number);
  std::vector<std::vector<std::size_t>> out;
  if (numbers.size() < 2) return out;
  out.reserve(numbers.size());
  for (auto& [side, of_side] : numbers) out.push_back(std::move(of_side));
  return out;
}

Result<void> cut_local_cluster(LocalCluster& cluster, std::string_view names) {
  for (const auto& node : cluster.nodes()) {
    if (!node.config) return fail(ErrorCode::refused, node.config.error().message);
    if (!node.process || node.process->obeys_cuts()) continue;
    return fail(ErrorCode::refused,
                node.name() +
                    " cannot be cut off, because this program has not started it; run: "
                    "cluster-admin local restart " +
                    std::to_string(node.number));
  }
  const auto labels = labels_of_cut(cluster.nodes(), names);
  if (!labels) return std::unexpected(labels.error());
  std::map<std::pair<std::uint8_t, std::string>, std::uint8_t> sides;
  for (auto& node : cluster.nodes()) {
    const auto next = static_cast<std::uint8_t>(sides.size());
    node.side = sides.try_emplace({node.side, (*labels)[node.number - 1]}, next).first->second;
  }
  return write_local_sides(cluster.directory(), cluster.nodes());
}

Result<void> heal_local_cluster(LocalCluster& cluster) {
  for (auto& node : cluster.nodes()) node.side = 0;
  return write_local_sides(cluster.directory(), cluster.nodes());
}

}  // namespace coterie::admin_tool

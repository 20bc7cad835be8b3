#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.h"

/// The names by which operators know nodes. Only the id identifies a node: several nodes may have
/// the same name, and nodes of older releases have none.
namespace coterie {

inline constexpr std::size_t node_name_bytes = 64;

/// Returns true if `text` has 1 to node_name_bytes letters, digits, dots, hyphens and underscores,
/// and begins with a letter or a digit.
[[nodiscard]] bool is_node_name(std::string_view text);

struct NamedNode {
  std::string id;      ///< 32 hexadecimal digits
  std::string name{};  ///< empty if it is unknown
  bool is_member = true;
  std::string address{};  ///< the address of its gossip port, if it is known
  bool is_alive = false;
};

/// Finds nodes by what an operator types, and shows them by their names.
class NodeNames {
 public:
  NodeNames() = default;
  /// If an id occurs twice, the first entry counts.
  explicit NodeNames(const std::vector<NamedNode>& nodes);

  /// Returns the nodes by their ids.
  [[nodiscard]] const std::map<std::string, NamedNode>& all() const { return by_id_; }
  /// Returns the node whose name is `text`, or whose id begins with `text`. Among nodes with one
  /// name, members are preferred. Errors: not_found; invalid_argument if several nodes fit. Both
  /// list the candidates.
  [[nodiscard]] Result<NamedNode> find(const std::string& text) const;

  /// Returns the name of the node with this id, or an empty string.
  [[nodiscard]] std::string name_of(const std::string& id) const;
  /// Returns a word by which find() finds the node: its name if that is unambiguous, and otherwise
  /// its short id. `id` may be a short id, too.
  [[nodiscard]] std::string label(const std::string& id) const;
  /// Adds unambiguous names to the short ids in a message: "node 4a66eca4 (db2) is dead". Commands
  /// and quoted texts in the message stay as they are.
  [[nodiscard]] std::string added_to(std::string_view message) const;

 private:
  [[nodiscard]] std::vector<const NamedNode*> with_prefix(const std::string& digits) const;
  [[nodiscard]] std::vector<const NamedNode*> fitting(const std::string& text) const;

  std::map<std::string, NamedNode> by_id_;
  std::map<std::string, std::vector<std::string>> ids_by_name_;
};

}  // namespace coterie

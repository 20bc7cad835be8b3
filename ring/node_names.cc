#include "ring/node_names.h"

#include <algorithm>

namespace coterie {
namespace {

constexpr std::size_t short_id_digits = 8;

bool is_letter_or_digit(char c) {
  return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

std::string candidates_text(const std::vector<const NamedNode*>& nodes) {
  std::string out;
  for (const NamedNode* node : nodes) {
    out += (out.empty() ? "" : ", ") + node->id.substr(0, short_id_digits);
    if (!node->name.empty()) out += " (" + node->name + ")";
    if (!node->address.empty()) out += " at " + node->address;
  }
  return out;
}

/// Returns true if the text after `before` is part of a command or of a quotation. A command stands
/// between backticks, or lasts from the name of the program to the end of the clause.
bool is_verbatim_after(std::string_view before) {
  before.remove_prefix(before.rfind('\n') + 1);
  if (std::ranges::count(before, '`') % 2 == 1 || std::ranges::count(before, '"') % 2 == 1) {
    return true;
  }
  const auto command = before.rfind("cluster-admin ");
  if (command == std::string_view::npos) return false;
  const auto rest = before.substr(command);
  return rest.find_first_of("`;") == std::string_view::npos && !rest.contains(". ");
}

}  // namespace

bool is_node_name(std::string_view text) {
  const auto is_allowed = [](char c) {
    return is_letter_or_digit(c) || c == '.' || c == '-' || c == '_';
  };
  return !text.empty() && text.size() <= node_name_bytes && is_letter_or_digit(text.front()) &&
         std::ranges::all_of(text, is_allowed);
}

NodeNames::NodeNames(const std::vector<NamedNode>& nodes) {
  for (const NamedNode& node : nodes) {
    const bool is_new = by_id_.emplace(node.id, node).second;
    if (is_new && !node.name.empty()) ids_by_name_[node.name].push_back(node.id);
  }
  const auto is_member = [this](const std::string& id) { return by_id_.at(id).is_member; };
  for (auto& entry : ids_by_name_) {
    if (std::ranges::none_of(entry.second, is_member)) continue;
    std::erase_if(entry.second, [&](const std::string& id) { return !is_member(id); });
  }
}

std::vector<const NamedNode*> NodeNames::with_prefix(const std::string& digits) const {
  std::vector<const NamedNode*> out;
  for (auto at = by_id_.lower_bound(digits); at != by_id_.end(); ++at) {
    if (!at->first.starts_with(digits)) break;
    out.push_back(&at->second);
  }
  return out;
}

std::vector<const NamedNode*> NodeNames::fitting(const std::string& text) const {
  if (text.empty()) return {};
  auto out = with_prefix(text);
  const auto named = ids_by_name_.find(text);
  if (named == ids_by_name_.end()) return out;
  for (const std::string& id : named->second) {
    if (!id.starts_with(text)) out.push_back(&by_id_.at(id));
  }
  return out;
}

Result<NamedNode> NodeNames::find(const std::string& text) const {
  const auto found = fitting(text);
  if (found.size() == 1) return *found.front();
  if (found.empty()) {
    return fail(ErrorCode::not_found, "no node has the id or the name \"" + text +
                                          "\". The nodes are: " + candidates_text(with_prefix("")));
  }
  const std::string why =
      ids_by_name_.contains(text)
          ? "\"" + text + "\" names several nodes. Give the id of one instead: "
          : "several node ids begin with \"" + text + "\"; give more digits. The nodes are: ";
  return fail(ErrorCode::invalid_argument, why + candidates_text(found));
}

std::string NodeNames::name_of(const std::string& id) const {
  const auto found = by_id_.find(id);
  return found == by_id_.end() ? "" : found->second.name;
}

std::string NodeNames::label(const std::string& id) const {
  const auto nodes = with_prefix(id);
  const bool is_clear = nodes.size() == 1 && fitting(nodes.front()->name) == nodes;
  return is_clear ? nodes.front()->name : id.substr(0, short_id_digits);
}

std::string NodeNames::added_to(std::string_view message) const {
  std::string out;
  while (!message.empty()) {
    const auto size = static_cast<std::size_t>(
        std::ranges::find_if_not(message, is_letter_or_digit) - message.begin());
    const std::string word(message.substr(0, std::max<std::size_t>(size, 1)));
    message.remove_prefix(word.size());
    out += word;
    if (word.size() != short_id_digits) continue;
    const std::string name = label(word);
    if (name == word || is_verbatim_after(out)) continue;
    const std::string opening = " (" + name;
    if (message.starts_with(opening + ")") || message.starts_with(opening + ",")) continue;
    out += opening;
    // Join the name with a remark that follows: "(db2, zone b)".
    const bool has_remark = message.starts_with(" (");
    out += has_remark ? ", " : ")";
    if (has_remark) message.remove_prefix(2);
  }
  return out;
}

}  // namespace coterie

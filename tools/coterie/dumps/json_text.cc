#include "tools/coterie/dumps/json_text.h"

#include <algorithm>

#include <nlohmann/json.hpp>

namespace coterie::tool {

std::string compact_json(std::string_view json) {
  std::string out;
  out.reserve(json.size());
  JsonNesting nesting;
  for (const char next : json) {
    const bool is_blank = next == ' ' || next == '\t' || next == '\n' || next == '\r';
    if (nesting.is_in_string() || !is_blank) out.push_back(next);
    nesting.take(next);
  }
  return out;
}

JsonMembers members_of(std::string_view json) {
  JsonMembers members;
  const bool is_array = json.starts_with('[');
  if (!is_array && !json.starts_with('{')) return members;
  std::size_t begin = 1;
  std::size_t colon = 0;
  const auto add_until = [&](std::size_t end) {
    if (is_array && end > begin) {
      members.push_back({std::to_string(members.size()), json.substr(begin, end - begin)});
    } else if (!is_array && colon > begin) {
      members.push_back({text_of_json(json.substr(begin, colon - begin)),
                         json.substr(colon + 1, end - colon - 1)});
    }
    begin = end + 1;
  };
  JsonNesting nesting;
  for (std::size_t i = 0; i < json.size(); ++i) {
    const bool is_between = nesting.depth() == 1 && !nesting.is_in_string();
    nesting.take(json[i]);
    if (is_between && json[i] == ':') colon = i;
    if (nesting.depth() == 0 || (is_between && json[i] == ',')) add_until(i);
    if (nesting.depth() == 0) return members;
  }
  add_until(json.size());
  return members;
}

std::string_view value_named(const JsonMembers& members, std::string_view name) {
  const auto found = std::ranges::find(members, name, &JsonMember::name);
  return found == members.end() ? std::string_view() : found->value;
}

std::string text_of_json(std::string_view json) {
  if (json.size() < 2 || !json.starts_with('"')) return std::string(json);
  if (!json.contains('\\')) return std::string(json.substr(1, json.size() - 2));
  const auto parsed = nlohmann::json::parse(json, nullptr, /*allow_exceptions=*/false);
  return parsed.is_string() ? parsed.get<std::string>() : std::string(json);
}

std::string json_string(std::string_view text) {
  const auto is_plain = [](char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; };
  if (std::ranges::all_of(text, is_plain)) return '"' + std::string(text) + '"';
  return nlohmann::json(text).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

std::optional<std::string> json_number(std::string_view text) {
  const auto take_one_of = [&text](std::string_view letters) {
    const bool is_there = !text.empty() && letters.contains(text.front());
    if (is_there) text.remove_prefix(1);
    return is_there;
  };
  const auto take_digits = [&text] {
    const std::string_view digits = text.substr(0, text.find_first_not_of("0123456789"));
    text.remove_prefix(digits.size());
    return digits;
  };
  std::string out = text.starts_with('-') ? "-" : "";
  take_one_of("+-");
  const std::string_view whole = take_digits();
  const std::string_view fraction = take_one_of(".") ? take_digits() : std::string_view();
  if (whole.empty() && fraction.empty()) return std::nullopt;
  const std::size_t first = whole.find_first_not_of('0');
  out += first == std::string_view::npos ? "0" : whole.substr(first);
  if (!fraction.empty()) out.append(".").append(fraction);
  out += text;
  if (take_one_of("eE")) {
    take_one_of("+-");
    if (take_digits().empty()) return std::nullopt;
  }
  if (!text.empty()) return std::nullopt;
  return out;
}

std::optional<std::string> json_of_float(std::string_view text) {
  if (text == "NaN" || text == "Infinity" || text == "-Infinity") return json_string(text);
  return json_number(text);
}

}  // namespace coterie::tool

#include "node/ports/s3/formats/json.h"

#include <algorithm>
#include <set>
#include <sstream>
#include <vector>

#include <nlohmann/json.hpp>

namespace coterie::s3 {
namespace {

/// Receives the events of nlohmann's parser, and stops it at the first mistake.
struct MistakeFinder {
  std::istringstream input;
  std::vector<std::set<std::string>> keys = {};  // of each open object
  std::string mistake = {};
  std::size_t bytes_read = 0;

  static bool null() { return true; }
  static bool boolean(bool /*value*/) { return true; }
  static bool number_integer(std::int64_t /*value*/) { return true; }
  static bool number_unsigned(std::uint64_t /*value*/) { return true; }
  static bool number_float(double /*value*/, const std::string& /*text*/) { return true; }
  static bool string(std::string& /*value*/) { return true; }
  static bool binary(nlohmann::json::binary_t& /*value*/) { return true; }
  static bool start_array(std::size_t /*size*/) { return true; }
  static bool end_array() { return true; }
  bool start_object(std::size_t /*size*/) {
    keys.emplace_back();
    return true;
  }
  bool end_object() {
    keys.pop_back();
    return true;
  }
  bool key(std::string& name) {
    if (keys.back().insert(name).second) return true;
    mistake = "the key \"" + name + "\" stands twice in one object";
    bytes_read = static_cast<std::size_t>(input.tellg());
    return false;
  }
  bool parse_error(std::size_t at, const std::string& /*token*/, const std::exception& error) {
    // The library's text begins with its own names, and with a column that counts bytes.
    const std::string_view text = error.what();
    const std::size_t dash = text.find(" - ");
    mistake = "the JSON is not valid: ";
    mistake += text.substr(dash == std::string_view::npos ? text.find(']') + 2 : dash + 3);
    bytes_read = at;
    return false;
  }
};

}  // namespace

std::optional<std::string> json_mistake(std::string_view text) {
  MistakeFinder finder{std::istringstream(std::string(text))};
  if (nlohmann::json::sax_parse(finder.input, &finder)) return std::nullopt;
  const std::string_view before = text.substr(0, std::max<std::size_t>(finder.bytes_read, 1) - 1);
  const auto begins_character = [](char byte) { return (byte & 0xc0) != 0x80; };
  const auto column =
      std::ranges::count_if(before.substr(before.rfind('\n') + 1), begins_character);
  return "line " + std::to_string(std::ranges::count(before, '\n') + 1) + ", column " +
         std::to_string(column + 1) + ": " + finder.mistake;
}

}  // namespace coterie::s3

#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "base/address.h"
#include "base/error.h"
#include "node/config/settings.h"

/// Helpers for defining the rows of the settings table. Their `place` parameter is a function that
/// returns a reference to the setting's field in a Config.
namespace coterie::values {

// Parsers for the values of settings. Their error messages describe the expected value.

[[nodiscard]] std::unexpected<Error> should_be(const std::string& what);

[[nodiscard]] Result<std::int64_t> integer(const SettingValue& value, std::int64_t least,
                                           std::int64_t most);
[[nodiscard]] Result<bool> truth(const SettingValue& value);
/// Parses a non-empty string of visible ASCII characters.
[[nodiscard]] Result<std::string> word(const SettingValue& value, std::size_t most_bytes);
/// Parses a zone name: printable ASCII characters, with no leading or trailing spaces.
[[nodiscard]] Result<std::string> zone(const SettingValue& value);
/// Parses the name of a node (is_node_name()). The text may be empty.
[[nodiscard]] Result<std::string> node_name(const SettingValue& value);
[[nodiscard]] Result<std::string> path(const SettingValue& value);

[[nodiscard]] Result<Address> address(const SettingValue& value);
/// Reads an address. Returns nullopt if the text is empty.
[[nodiscard]] Result<std::optional<Address>> optional_address(const SettingValue& value);
/// Reads a host name or an IP address without a port. The text may be empty.
[[nodiscard]] Result<std::string> host(const SettingValue& value);
/// The next two functions parse a list of strings, or a single comma-separated string. They trim
/// whitespace and skip empty entries.
[[nodiscard]] Result<std::vector<Address>> addresses(const SettingValue& value);
[[nodiscard]] Result<std::vector<std::string>> paths(const SettingValue& value);
[[nodiscard]] Result<std::vector<std::string>> host_names(const SettingValue& value);

[[nodiscard]] Result<std::uint32_t> partitions(const SettingValue& value);
[[nodiscard]] Result<std::string> gossip_key(const SettingValue& value);
[[nodiscard]] Result<std::string> held_version(const SettingValue& value);
[[nodiscard]] Result<std::string> level(const SettingValue& value);

/// Builds the function for Setting::set. That function parses a value with `parse` and stores the
/// result in the Config, or returns the parser's error.
template <class Parse, class Place>
decltype(Setting::set) set_with(Parse parse, Place place) {
  return
      [parse = std::move(parse), place](Config& config, const SettingValue& value) -> Result<void> {
        auto parsed = parse(value);
        if (!parsed) return std::unexpected(parsed.error());
        place(config) =
            static_cast<std::remove_reference_t<decltype(place(config))>>(*std::move(parsed));
        return {};
      };
}

inline auto whole(std::int64_t least, std::int64_t most) {
  return [least, most](const SettingValue& value) { return integer(value, least, most); };
}

inline std::string quoted(const std::string& text) {
  return "\"" + text + "\"";
}

inline std::string list_of(const std::vector<std::string>& list) {
  std::string names;
  for (const auto& name : list) names += (names.empty() ? "" : ", ") + values::quoted(name);
  return "[" + names + "]";
}

template <class Place>
Setting path_row(std::string_view section, std::string_view key, std::string_view meaning,
                 Place place) {
  return {section, key, "path", meaning, set_with(path, place), [place](const Config& c) {
            return values::quoted(place(c));
          }};
}

template <class Place>
Setting flag_row(std::string_view section, std::string_view key, std::string_view meaning,
                 Place place) {
  return {section, key, "", meaning, set_with(truth, place), [place](const Config& c) {
            return place(c) ? "true" : "false";
          }};
}

/// Returns the table row for an enum setting. `names` lists the names of the enum's values, in
/// order.
template <class Place>
Setting choice_row(std::string_view section, std::string_view key, std::string_view meaning,
                   const std::vector<std::string>& names, Place place) {
  const auto parse = [names](const SettingValue& value) -> Result<std::size_t> {
    const auto* text = std::get_if<std::string>(&value);
    std::string all;
    for (std::size_t i = 0; i < names.size(); ++i) {
      if (text != nullptr && *text == names[i]) return i;
      all += (i == 0 ? "" : " or ") + values::quoted(names[i]);
    }
    return should_be(all);
  };
  return {section, key, "", meaning, set_with(parse, place), [names, place](const Config& c) {
            return values::quoted(names[std::to_underlying(place(c))]);
          }};
}

void add_security_rows(std::vector<Setting>& out);

}  // namespace coterie::values

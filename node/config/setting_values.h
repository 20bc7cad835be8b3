#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/address.h"
#include "base/error.h"
#include "node/config/settings.h"

/// Parsers for the values of settings. Their error messages describe the expected value.
namespace coterie::values {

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

}  // namespace coterie::values

#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/error.h"

namespace coterie {

/// The address of a door: a port, and a host that is an IPv4 address, an IPv6 address or a name.
struct Address {
  std::string host{};
  std::uint16_t port = 0;

  auto operator<=>(const Address&) const = default;
  /// Returns the address as text, as in "127.0.0.1:7101" or "[::1]:7101".
  [[nodiscard]] std::string text() const;
  /// Parses the format that text() produces, ignoring leading and trailing whitespace. On failure,
  /// the error explains what is wrong.
  [[nodiscard]] static Result<Address> parse(std::string_view text);
};

}  // namespace coterie

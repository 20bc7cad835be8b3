#pragma once

#include <cstdint>

namespace coterie {

/// Says which traffic a node with a certificate encrypts. Nodes in neighbouring modes work
/// together, so a running cluster goes through the modes in this order.
enum class TlsMode : std::uint8_t {
  accept,   ///< takes plain and encrypted traffic, and sends plain traffic to other nodes
  send,     ///< takes plain and encrypted traffic, and sends encrypted traffic
  require,  ///< refuses plain traffic
};

enum class TlsVersion : std::uint8_t { v1_2, v1_3 };

enum class AccountsMode : std::uint8_t {
  off,
  optional,  ///< a client that does not log in may still do everything
  required,
};

}  // namespace coterie

#pragma once

#include <cstdint>

namespace coterie {

/// Which traffic a node encrypts when TLS is configured. Adjacent modes are compatible, so a
/// running cluster can enable TLS by stepping through the modes in order.
enum class TlsMode : std::uint8_t {
  accept,   ///< accepts both plaintext and encrypted traffic, and sends plaintext to other nodes
  send,     ///< accepts both plaintext and encrypted traffic, and sends encrypted traffic
  require,  ///< refuses unencrypted traffic
};

enum class TlsVersion : std::uint8_t { v1_2, v1_3 };

enum class AccountsMode : std::uint8_t {
  off,
  optional,  ///< clients that do not log in still have full access
  required,
};

}  // namespace coterie

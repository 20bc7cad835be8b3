#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "base/address.h"
#include "base/error.h"

namespace coterie {

/// The variable in which `cluster-admin local` gives its nodes the path of the file of sides.
inline constexpr const char* network_cut_variable = "COTERIE_LOCAL_CUT";
/// The size of the file of sides. It has one byte for each port: the side of the port's node.
inline constexpr std::size_t network_cut_bytes = 65536;

/// Tells a node of a local cluster which nodes `cluster-admin local cut` has separated it from.
/// The file of sides is mapped into memory, so a cut takes effect as soon as it is written. Any
/// thread may use this object.
class NetworkCut {
 public:
  /// Maps the file at `path` for the node that listens on `own_port`. Errors: io.
  [[nodiscard]] static Result<std::shared_ptr<const NetworkCut>> open(const std::string& path,
                                                                      std::uint16_t own_port);
  NetworkCut(const NetworkCut&) = delete;
  NetworkCut& operator=(const NetworkCut&) = delete;
  ~NetworkCut();

  /// Returns true if the node at `other` is on another side.
  [[nodiscard]] bool separates(const Address& other) const {
    return sides_[other.port] != sides_[own_port_];
  }

 private:
  NetworkCut(const volatile std::uint8_t* sides, std::uint16_t own_port)
      : sides_(sides), own_port_(own_port) {}

  const volatile std::uint8_t* sides_;  // another process writes these bytes
  std::uint16_t own_port_;
};

}  // namespace coterie

#pragma once

#include <cstddef>

namespace coterie {

/// The number and total size of the requests in flight on one connection.
struct ConnectionLoad {
  std::size_t requests = 0;
  std::size_t bytes = 0;
};

}  // namespace coterie

#pragma once

#include <cstddef>
#include <vector>

#include "base/env/posix/file_descriptor.h"
#include "base/error.h"

namespace coterie::bench {

/// A loopback TCP connection with both ends in this process.
struct SocketPair {
  FileDescriptor client;
  FileDescriptor server;
};

/// Opens `count` connections. Their sockets are blocking and do not use Nagle's algorithm.
[[nodiscard]] Result<std::vector<SocketPair>> connect_pairs(std::size_t count);

/// Writes all the data to a blocking socket. Returns false if the connection has ended.
[[nodiscard]] bool write_all(int socket, const char* data, std::size_t size);

}  // namespace coterie::bench

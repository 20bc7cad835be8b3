#pragma once

#include <cstddef>
#include <cstdint>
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

/// Returns a socket that is bound to a port of 127.0.0.1. It is not open if that failed.
[[nodiscard]] FileDescriptor bound_on_loopback(int type, std::uint16_t port);
/// Returns a blocking TCP connection to a port of 127.0.0.1. It is not open if that failed.
[[nodiscard]] FileDescriptor connected_on_loopback(std::uint16_t port);

/// Writes all the data to a blocking socket. Returns false if the connection has ended.
[[nodiscard]] bool write_all(int socket, const char* data, std::size_t size);

}  // namespace coterie::bench

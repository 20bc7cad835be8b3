#pragma once

#include <cstdint>

namespace coterie {

/// Opens /dev/null in place of each standard stream that was closed when the program started
/// (`<&-`). Otherwise the next file or socket would reuse the stream's file descriptor and receive
/// its output. Reads and writes on such a stream still fail. Call this first in main().
void occupy_standard_streams();

/// The number of file descriptors that this process has open, and its limit.
struct DescriptorUse {
  std::uint64_t open = 0;  // the number of open descriptors; 0 if unknown
  std::uint64_t most = 0;
};
[[nodiscard]] DescriptorUse descriptor_use();

/// Raises the soft limit on open file descriptors to the hard limit, if the system allows it.
void raise_descriptor_limit();

}  // namespace coterie

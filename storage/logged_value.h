#pragma once

#include <cstdint>
#include <string>

#include "base/bytes.h"
#include "storage/store.h"

namespace coterie {

/// The place of a large value in the log.
struct LoggedValue {
  LogPosition position;
  Space space = Space::records;
  Bytes key;
  std::uint64_t offset = 0;  // in the batch until that is written, and then in the segment
  std::uint64_t size = 0;
  std::string segment{};  // its path
  std::uint64_t segment_bytes = 0;
};

}  // namespace coterie

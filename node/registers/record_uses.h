#pragma once

#include <cstdint>

#include "base/bytes.h"

namespace coterie::registers {

struct RecordUse {
  enum class Kind : std::uint8_t { read, write, removal };

  Kind kind = Kind::read;
  BytesView stored_key;     ///< the key of the register, or of a record in an eventual bucket
  BytesView sort_key = {};  ///< the record within a register
  bool expires = false;
};

/// Hears which records the clients use, so that eviction can spare them. A function may run several
/// times, and a run may be discarded. So a use may be told twice, or may not have taken effect.
class RecordUses {
 public:
  virtual ~RecordUses() = default;
  virtual void note(const RecordUse& use) = 0;
};

}  // namespace coterie::registers

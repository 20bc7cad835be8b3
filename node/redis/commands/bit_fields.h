#pragma once

#include <cstddef>

#include "node/redis/commands/command.h"

namespace coterie::redis {

/// Bit 0 is the highest bit of the first byte. Bits beyond the end are 0.
[[nodiscard]] bool bit_at(BytesView text, std::size_t offset);

// The commands that read and write integers at bit offsets.
void getbit(Invocation& call);
void setbit(Invocation& call);
/// Executes BITFIELD and BITFIELD_RO.
void bitfield(Invocation& call);

}  // namespace coterie::redis

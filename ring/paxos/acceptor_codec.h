#pragma once

#include "base/bytes.h"
#include "base/error.h"
#include "ring/paxos/acceptor.h"

namespace coterie::paxos {

/// Encodes a voter's state for the disk. Integers are little-endian. The fields of format 1 are:
///   u16 format
///   slot: u32 lineage, u64 number
///   promised ballot: u64 round, u64 x 2 proposer (high, low)
///   accepted ballot: the same three numbers
///   accepted epoch: its length as a varint, then its bytes (ring/epoch_codec.h); length 0 if none
///   u64 XXH3-64 of all bytes before it
[[nodiscard]] Bytes encode_acceptor(const AcceptorState& state);

/// Decodes a voter's state. `bytes` may come from an untrusted source. Errors: `corrupt` if
/// encode_acceptor() cannot have written them; `unsupported_version` for a newer format.
[[nodiscard]] Result<AcceptorState> decode_acceptor(BytesView bytes);

}  // namespace coterie::paxos

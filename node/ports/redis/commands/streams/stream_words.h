#pragma once

#include <optional>
#include <span>

#include "node/ports/redis/commands/streams/stream.h"

/// Reads stream ids from the words of a command, and writes entries into replies. If an argument is
/// invalid, the functions that take an Invocation make the command fail.
namespace coterie::redis {

inline constexpr BytesView bad_stream_id =
    "ERR Invalid stream ID specified as stream command argument";

/// Parses an id such as "5-1". An id without a sequence number, such as "5", gets `sequence`.
[[nodiscard]] std::optional<StreamId> parse_id(BytesView word, std::uint64_t sequence = 0);
StreamId id_argument(Invocation& call, BytesView word, std::uint64_t sequence = 0);
/// Like id_argument(), but also takes "-" and "+" for the lowest and the highest id.
StreamId id_or_end(Invocation& call, BytesView word, std::uint64_t sequence = 0);
/// Parses two ends of a range. "(" before an id excludes it.
IdRange range_argument(Invocation& call, BytesView first, BytesView last);
/// Returns the range of all ids above `id`.
[[nodiscard]] IdRange ids_after(StreamId id);

/// Opens a group. If the key or the group is missing, the command fails with NOGROUP, and `suffix`
/// ends the message.
[[nodiscard]] std::optional<ConsumerGroup> open_group(Invocation& call, BytesView key,
                                                      BytesView name, BytesView suffix = {});
/// Returns the error of XGROUP and XINFO for a missing group.
[[nodiscard]] Bytes no_such_group(BytesView key, BytesView name);

/// An entry without fields stands for a deleted one.
void answer_entry(Reply& reply, const Stream::Entry& entry);
void answer_entries(Reply& reply, std::span<const Stream::Entry> entries);
/// Returns the milliseconds since `then_ms`. That is 0 if another node's clock was ahead.
[[nodiscard]] std::uint64_t idle_ms(const Invocation& call, std::uint64_t then_ms);

}  // namespace coterie::redis

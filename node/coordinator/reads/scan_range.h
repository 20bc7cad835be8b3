#pragma once

#include <cstdint>

#include "base/bytes.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/wire/messages.h"
#include "storage/records/key.h"

namespace coterie::coordinator {

/// Returns the range of stored keys that a scan covers. If the scan names a partition key, this is
/// the range of its records between the two sort keys. Otherwise it is the whole partition, and the
/// scan skips the records of other buckets. `token` is the token of the partition key, and is
/// ignored if there is none. Errors: invalid_argument (sort keys without a partition key),
/// too_large.
[[nodiscard]] Result<KeyRange> scan_range(const wire::Scan& scan, Token token,
                                          std::uint32_t partitions);

/// Returns a cursor for the page that begins after the key `last`. Clients must not interpret it.
/// It has a format version, and is valid only for this range and direction.
[[nodiscard]] Bytes encode_cursor(const KeyRange& range, BytesView last, bool descends = false);
/// Returns the key at which the scan resumes. A descending scan resumes below that key. Errors:
/// invalid_argument (the cursor does not belong to this range), unsupported_version.
[[nodiscard]] Result<Bytes> decode_cursor(const KeyRange& range, BytesView cursor,
                                          bool descends = false);
/// Returns the part of `range` that the scan has not read yet. Errors: those of decode_cursor().
[[nodiscard]] Result<KeyRange> unread_range(const KeyRange& range, const wire::Scan& scan);

/// Returns a cursor that starts the scan of a partition at `token`.
[[nodiscard]] Bytes cursor_at(const KeyRange& range, Token token);
/// Returns the last key that the scan has covered. It is empty if `cursor` is.
[[nodiscard]] BytesView key_at(BytesView cursor);
/// Returns how far along the ring a scan has come: the token of the key stored in `cursor`.
[[nodiscard]] Token token_at(BytesView cursor);

}  // namespace coterie::coordinator

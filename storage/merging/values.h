#pragma once

#include <cstdint>
#include <deque>

#include "storage/merging/draft.h"

namespace coterie::merging {

/// Returns the value of this type that the draft holds. The result points into `room`.
[[nodiscard]] wire::SiblingView show(Draft& draft, ValueType type, Bytes& room);

/// Returns what a read at `now_ms` shows: no value, or one. The result points into `room`.
[[nodiscard]] wire::SiblingViews shown_value(const Record& record, std::uint64_t now_ms,
                                             Bytes& room);

/// Like shown_value(), followed by the values of the types that it hides.
[[nodiscard]] wire::SiblingViews all_values(const Record& record, std::uint64_t now_ms,
                                            std::deque<Bytes>& room);

}  // namespace coterie::merging

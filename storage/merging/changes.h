#pragma once

#include <cstdint>

#include "storage/merging/draft.h"

namespace coterie::merging {

struct ChangeSettings {
  std::uint64_t now_ms = 0;
  /// What the client has seen. Used if the change has `only_seen`.
  VersionVector seen = {};
  std::uint64_t expires_ms = 0;               ///< if not 0, the key gets it after the change
  std::uint64_t default_time_to_live_ms = 0;  ///< if not 0, a key without an expiry gets it
  bool replaces_expiry = false;               ///< true for a plain put
  bool has_limits = true;                     ///< false for a restore
};

/// Runs the operations of a change on a draft, and returns their encoded outcomes. The draft's
/// record must reflect all earlier dots of its author for this key. After an error, discard the
/// draft. Errors: wrong_type, overflow, too_large.
[[nodiscard]] Result<Bytes> run(Draft& draft, const Change& change, const ChangeSettings& settings);

}  // namespace coterie::merging

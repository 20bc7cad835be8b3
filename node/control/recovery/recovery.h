#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "base/bytes.h"
#include "base/env/file.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/wire/messages_marks.h"
#include "ring/epoch.h"

namespace coterie {

/// The recovery progress of a node that started afresh under the id of a lost or restored node
/// (--recover-as). It is stored in the file "recovery" in the data directory; see
/// docs/reference/storage-formats.md for the format.
struct Recovery {
  /// Limits which epochs a recovering node may vote on. The node has lost its earlier votes, so
  /// voting on the same epoch again could contradict them.
  enum class Votes : std::uint8_t {
    unknown = 1,  ///< the node may have voted on any epoch, so it does not vote
    through = 2,  ///< the node may have voted on epochs up to `Recovery::through`, but no later
    /// Every epoch on which the node may have voted is decided, so the node may vote again.
    over = 3,
  };
  /// The node's new life number, higher than any that the other nodes remember for this node. It is
  /// 0 until they have reported what they remember.
  std::uint64_t life = 0;
  Votes votes = Votes::unknown;
  EpochNumber through;

  bool operator==(const Recovery&) const = default;
};

/// The name of the marker file that is written when the data directory turns out to be an old copy.
/// The file explains the problem to operators.
inline constexpr const char* restored_path = "restored";

/// Works out when a node that has lost its votes may vote again, and writes that to `recovery`. The
/// node must not contradict a lost vote. `replies` has each node's latest answer to this node's
/// mark.
///
/// For example, `newest` is epoch 7, and a majority of the voters reply that they neither know nor
/// have accepted an epoch 8. Then epoch 8 was never decided, so nobody has voted on epoch 9 yet.
/// The lost votes were on epoch 8 at the latest. The node may vote again once epoch 8 is decided.
void further_votes(Recovery& recovery, const Epoch& newest,
                   const std::map<NodeId, wire::LifeMarkReply>& replies);

[[nodiscard]] Bytes encode_recovery(const Recovery& recovery);
/// Parses the contents of the file "recovery". Errors: corrupt, unsupported_version.
[[nodiscard]] Result<Recovery> decode_recovery(BytesView bytes);

/// Reads the file "recovery". Returns nullopt if the node was never started with --recover-as.
/// Errors: those of decode_recovery(), io.
[[nodiscard]] Result<std::optional<Recovery>> load_recovery(FileSystem& files);
[[nodiscard]] Result<void> keep_recovery(FileSystem& files, const Recovery& recovery);

}  // namespace coterie

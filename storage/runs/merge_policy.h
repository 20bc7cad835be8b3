#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "storage/runs/version.h"

/// Decides which runs are merged. These functions change nothing.
namespace coterie::runs {

/// Says that the runs with ids from `oldest` to `newest` shall be merged in the range [from, to).
/// The result replaces that range of the run `oldest`.
struct MergeOrder {
  Space space = Space::records;
  std::uint64_t newest = 0;
  std::uint64_t oldest = 0;
  Bytes from = {};
  Bytes to = {};  // empty if there is no upper bound

  [[nodiscard]] bool covers(Space of, std::uint64_t run) const {
    return of == space && oldest <= run && run <= newest;
  }
  [[nodiscard]] Runs runs_in(const Version& version) const;
};

/// Returns the order that rewrites all runs of a space. Requires at least one run.
[[nodiscard]] MergeOrder merge_of_all(const Version& version, Space space);

struct MergeRules {
  /// The size at which a merge closes its file.
  std::uint64_t file_bytes = 0;
  /// The free space that the table could still use.
  std::uint64_t room_bytes = 0;
  /// The merges that are under way. No new merge takes their runs.
  std::span<const MergeOrder> running;
  /// True while a checkpoint is still adding files to the newest run.
  bool is_newest_growing = false;
};

/// Returns a merge of all runs if a third of their bytes is dead, or less if room is short. Else
/// returns a merge of at least four adjacent runs of a similar size, if there are such.
[[nodiscard]] std::optional<MergeOrder> choose_merge(const Version& version, Space space,
                                                     const MergeRules& rules);

/// Returns a merge of all runs if at least a sixteenth of the bytes that are not cut is dead.
[[nodiscard]] std::optional<MergeOrder> choose_cleanup(const Version& version, Space space);

/// Returns an order that rewrites the live part of the file with the most cut bytes. Otherwise that
/// file would keep all its space until a merge has passed its end.
[[nodiscard]] std::optional<MergeOrder> choose_trim(const Version& version,
                                                    std::span<const Space> among);

/// Returns how many bytes a commit must merge for each byte that it writes. This is 0 unless merges
/// have fallen behind.
[[nodiscard]] std::uint64_t merge_debt(const Version& version);

/// Returns how much time the merges have to spare: 1 as a rule, less as runs or dead bytes pile up,
/// and 0 when there is a debt or the disk fills. For `room_bytes`, see MergeRules.
[[nodiscard]] double merge_slack(const Version& version, std::uint64_t room_bytes);

}  // namespace coterie::runs

#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "storage/runs/run_file.h"
#include "storage/table/table.h"

namespace coterie::runs {

/// The range [from, to) of a file that still counts. The rest was merged, or cut away.
struct Piece {
  std::shared_ptr<const RunFile> file;
  Bytes from;
  Bytes to;

  [[nodiscard]] static Piece whole(std::shared_ptr<const RunFile> file);
};

/// A sorted set of entries. Its pieces ascend and do not overlap.
struct Run {
  /// A newer run has a higher id.
  std::uint64_t id = 0;
  std::vector<Piece> pieces = {};
  /// For each file of the run, the entry_bytes() that lie outside its pieces.
  std::map<std::uint64_t, std::uint64_t> cut_bytes = {};

  struct Sizes {
    std::uint64_t file_bytes = 0;
    /// The part of `file_bytes` that is in no piece.
    std::uint64_t cut_bytes = 0;
    /// See FileFacts::dead_bytes.
    std::uint64_t dead_bytes = 0;

    [[nodiscard]] std::uint64_t live_bytes() const { return file_bytes - cut_bytes; }
    Sizes& operator+=(const Sizes& more);
  };
  [[nodiscard]] Sizes sizes() const;
  [[nodiscard]] Sizes sizes_of(const RunFile& file) const;
  /// Returns each file once.
  [[nodiscard]] std::vector<const RunFile*> files() const;
  [[nodiscard]] bool has_old_file() const;

  /// Returns the pieces that end above `key`.
  [[nodiscard]] std::span<const Piece> pieces_from(BytesView key) const;
  /// Returns the pieces that begin below `key`. An empty `key` means no bound.
  [[nodiscard]] std::span<const Piece> pieces_below(BytesView key) const;
  /// Takes a range out of the pieces. An empty `to` means no upper bound.
  void cut(BytesView from, BytesView to);
  /// Cuts the range, and adds `by_file` to `cut_bytes`. `by_file` may name files of other runs;
  /// Version::tidy() removes these again.
  void cut(BytesView from, BytesView to, const std::map<std::uint64_t, std::uint64_t>& by_file);
  /// The piece must overlap no other one.
  void insert(Piece piece);
};

/// The runs of one space, the newest first.
using Runs = std::span<const Run>;

[[nodiscard]] Run::Sizes sizes_of(Runs runs);
/// Returns the runs with an id below `id`.
[[nodiscard]] Runs older_than(Runs runs, std::uint64_t id);
/// Returns the newest entry for the key, which may be a marker. Errors: corrupt.
[[nodiscard]] Result<std::optional<RunEntry>> find_newest(Runs runs, BytesView key);
/// Returns false only if no run has an entry for the key. Reads only filters.
[[nodiscard]] bool may_hold(Runs runs, BytesView key);
/// Returns false only if the filters in memory show that no run has an entry for the key.
[[nodiscard]] bool may_read_disk(Runs runs, BytesView key);

/// The whole table at one time. A version does not change once readers can see it.
struct Version {
  LogPosition position;
  std::array<std::vector<Run>, spaces> by_space = {};
  std::vector<Table::Loss> losses = {};

  [[nodiscard]] Runs runs(Space space) const { return by_space[index_of(space)]; }
  /// Returns the run with this id. Adds an empty one if there is none.
  [[nodiscard]] Run& run(Space space, std::uint64_t id);
  /// Removes the runs that have no pieces, and the counts of files that have none.
  void tidy();
  [[nodiscard]] Run::Sizes sizes() const;
  [[nodiscard]] bool has_old_file() const;
};

inline constexpr std::array<Space, spaces> all_spaces = {Space::records, Space::trees, Space::hints,
                                                         Space::acceptors, Space::meta};

}  // namespace coterie::runs

#include "storage/runs/salvage.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "base/planted.h"
#include "storage/runs/dead_estimate.h"
#include "storage/runs/merged_cursor.h"

namespace coterie::runs {
namespace {

class Salvage {
 public:
  /// `remains` has the entries that can still be read.
  Salvage(RunFolder& folder, const DamagedFile& damaged, const RunFile& remains,
          std::uint64_t file_bytes)
      : folder_(folder),
        file_(*damaged.file),
        remains_(remains),
        space_(file_.facts().space),
        file_bytes_(file_bytes),
        before_(folder.current()),
        older_(older_than(before_->runs(space_), damaged.run)),
        next_(*before_),
        run_(next_.run(space_, damaged.run)),
        held_(run_) {
    std::erase_if(held_.pieces, [&](const Piece& piece) { return piece.file.get() != &file_; });
    for (const Piece& piece : held_.pieces) run_.cut(piece.from, piece.to);
  }

  [[nodiscard]] Result<void> perform() {
    auto done = remains_.read_remains(
        [this](const RunEntry& entry) {
          const auto pieces = held_.pieces_from(entry.key);
          return pieces.empty() || entry.key < pieces.front().from ? Result<void>() : add(entry);
        },
        [this](BytesView from, BytesView to) { return fill_gap(from, to); });
    if (done) done = finish_copy();
    return done ? folder_.publish(std::move(next_)) : done;
  }

 private:
  [[nodiscard]] std::unexpected<Error> give_up(const std::string& why) const {
    return fail(ErrorCode::corrupt, "the file " + file_.path() + " " + why +
                                        "; see docs/guides/operations.md, \"A damaged table\"");
  }

  [[nodiscard]] Result<void> fill_gap(BytesView from, BytesView to) {
    for (const Piece& piece : held_.pieces_from(from)) {
      if (piece.from >= to) break;
      if (space_ == Space::meta || space_ == Space::acceptors) {
        return give_up("is damaged, and holds data that only this node has");
      }
      const Table::Loss& loss = next_.losses.emplace_back(
          Table::Loss{.space = space_,
                      .from = Bytes(std::max<BytesView>(from, piece.from)),
                      .to = Bytes(std::min<BytesView>(to, piece.to))});
      if (is_planted("uncovered values")) continue;
      if (auto done = hide_older(loss); !done) return done;
    }
    return {};
  }

  [[nodiscard]] Result<void> hide_older(const Table::Loss& loss) {
    MergedCursor cursor(older_,
                        {.space = space_, .from = loss.from, .to = loss.to, .reads_ahead = true});
    while (cursor.next()) {
      const auto& [key, value] = cursor.entry();
      if (cursor.is_hidden() || !value) continue;
      ++older_keys_;
      if (!file_.may_hold(hash64(key)) || !remains_.may_hold(hash64(key))) continue;
      // An unreadable filter answers "maybe" for every key. Erasing them all would destroy far more
      // than the damage.
      if (++markers_ > 2 * file_.facts().entries + older_keys_ / 16) {
        return give_up("is damaged, and so is its filter");
      }
      if (auto done = add({.key = key, .value = std::nullopt}); !done) return done;
    }
    return cursor.result();
  }

  [[nodiscard]] Result<void> add(const RunEntry& entry) {
    if (copy_ == nullptr) {
      auto made = folder_.new_file(space_, std::min(file_bytes_, file_.facts().entry_bytes));
      if (!made) return std::unexpected(std::move(made).error());
      copy_ = copies_.emplace_back(*std::move(made)).get();
    }
    dead_.add(entry);
    auto done = copy_->add(entry);
    return done && copy_->facts().entry_bytes >= file_bytes_ ? finish_copy() : done;
  }

  /// Puts the copy into the ranges that the damaged file had. Other files may lie between them.
  [[nodiscard]] Result<void> finish_copy() {
    if (copy_ == nullptr) return {};
    auto file =
        std::exchange(copy_, nullptr)->finish(older_, std::exchange(dead_, {}).dead_bytes(older_));
    if (!file) return std::unexpected(std::move(file).error());
    const Piece whole = Piece::whole(*std::move(file));
    for (const Piece& old : held_.pieces) {
      Piece piece{whole.file, std::max(old.from, whole.from), std::min(old.to, whole.to)};
      if (piece.from < piece.to) run_.insert(std::move(piece));
    }
    return {};
  }

  RunFolder& folder_;
  const RunFile& file_;
  const RunFile& remains_;
  const Space space_;
  const std::uint64_t file_bytes_;
  const std::shared_ptr<const Version> before_;
  const Runs older_;
  std::vector<std::unique_ptr<RunFolder::NewFile>> copies_;
  RunFolder::NewFile* copy_ = nullptr;  // the one that is being written
  DeadEstimate dead_;
  Version next_;
  Run& run_;  // in next_
  Run held_;  // the pieces of the damaged file
  std::uint64_t older_keys_ = 0;
  std::uint64_t markers_ = 0;
};

}  // namespace

Result<void> salvage(RunFolder& folder, const DamagedFile& damaged, std::uint64_t file_bytes) {
  const auto remains = folder.open_remains(*damaged.file);
  if (!remains) return std::unexpected(remains.error());
  return Salvage(folder, damaged, *remains ? **remains : *damaged.file, file_bytes).perform();
}

}  // namespace coterie::runs

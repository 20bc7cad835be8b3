#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "base/instant.h"
#include "base/limits.h"
#include "node/registers/outcomes.h"
#include "node/registers/page_tree.h"
#include "storage/register.h"

namespace coterie::registers {

/// A working copy of a register. Each `Function` reads and writes the records through it. The draft
/// and the views that it returns are valid only while one event is handled.
class Draft {
 public:
  struct Options {
    WallTime now;
    /// Writes to a new register get revisions above this number (replica::register_floor()).
    std::uint64_t floor = 0;
    std::uint64_t default_time_to_live_ms = 0;  ///< the bucket's default; 0 if values do not expire
    std::size_t page_bytes = limits::register_page_bytes;
    // Pages::Options explains these three.
    BytesView key;
    std::uint64_t stored_through = 0;
    PageSource source;
  };

  /// Begins with the contents of `base`, and removes up to limits::register_step expired records.
  /// Their removal counts as a change. The bytes that `base` points to must outlive the draft.
  Draft(Register base, const Options& options);
  Draft(const Draft&) = delete;
  Draft& operator=(const Draft&) = delete;

  /// Returns nullopt if there is no such record. An expired record is removed first.
  [[nodiscard]] std::optional<RegisterEntry> get(BytesView sort_key);
  // These three functions number the records in the order of their sort keys. They still show
  // expired records that have not been removed yet.
  [[nodiscard]] std::size_t size() const { return tree_.size(); }
  [[nodiscard]] RegisterEntry at(std::size_t index);
  /// Returns the index of the first record whose sort key is not less than this one.
  [[nodiscard]] std::size_t position(BytesView sort_key);

  /// Stores a record. `owns` is an optional prefix of sort keys: all records with that prefix
  /// expire together with this one.
  void put(BytesView sort_key, BytesView value, std::uint64_t expires_ms, BytesView owns = {});
  /// Returns false if there was no such record.
  bool remove(BytesView sort_key);
  /// Removes the records from `from` up to but not including `to`. This takes logarithmic time.
  void remove_range(BytesView from, BytesView to);
  /// Removes all records. This reads no page, so it works even if a page is missing at all owners.
  void clear();
  /// Returns how often a record was looked up.
  [[nodiscard]] std::uint64_t reads() const { return reads_; }
  /// Returns a number that grows with every write. Indexes stay valid while it is the same.
  [[nodiscard]] std::uint64_t writes() const { return writes_; }

  /// Returns true if a page is missing or a limit is reached. Reads then return nothing, writes do
  /// nothing, and the caller throws the function's result away.
  [[nodiscard]] bool is_stuck() const { return pages_.is_stuck(); }

  [[nodiscard]] WallTime now() const { return now_; }
  [[nodiscard]] std::uint64_t now_ms() const;
  [[nodiscard]] std::uint64_t default_time_to_live_ms() const { return default_time_to_live_ms_; }
  /// The revision that the writes of the current change get.
  [[nodiscard]] std::uint64_t next_revision() const;
  /// The revision after the last finished change.
  [[nodiscard]] std::uint64_t revision() const { return register_.revision; }
  /// Pages that change in this draft or later get versions above this number.
  [[nodiscard]] std::uint64_t page_counter() const { return register_.page_counter; }

  // The methods below are for the caller of a `Function`, not for the function itself.

  /// Sets Bucket::revision_base, which is added to Options::floor when a revision is computed.
  void set_revision_base(std::uint64_t base) { revision_base_ = base; }
  /// Returns true if a record was written or removed, or a new answer must be remembered.
  [[nodiscard]] bool is_changed() const;
  /// Returns true if the current change has written anything.
  [[nodiscard]] bool has_written() const { return has_written_; }
  /// Checks whether the current change may be finished. `reply_bytes` is the size of the answer
  /// that is stored with it. Errors: too_large, corrupt (no owner has a needed page).
  [[nodiscard]] Result<void> check_change(std::size_t reply_bytes) const;
  /// Ends the current change. All its writes get one revision.
  void finish();
  /// Drops the writes since the last finish().
  void undo();

  [[nodiscard]] Outcomes& outcomes() { return outcomes_; }
  [[nodiscard]] Pages& pages() { return pages_; }
  /// Returns the new contents, as accepted under `ballot`. Call nothing else afterwards.
  [[nodiscard]] const Register& close(const Ballot& ballot);

 private:
  void erase(BytesView from, BytesView to);
  void expire(const RegisterEntry& entry);

  WallTime now_;
  std::uint64_t floor_;
  std::uint64_t revision_base_ = 0;
  std::uint64_t default_time_to_live_ms_;
  Register register_;  // the register without its B-tree, which is in pages_ until close()
  Pages pages_;
  PageTree tree_;
  Outcomes outcomes_;
  std::uint64_t reads_ = 0;
  std::uint64_t writes_ = 0;
  bool is_changed_ = false;
  bool has_written_ = false;  // whether anything was written since the last finish()
};

}  // namespace coterie::registers

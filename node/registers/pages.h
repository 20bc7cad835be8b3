#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <forward_list>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "base/limits.h"
#include "storage/records/record_roles.h"
#include "storage/records/register.h"

namespace coterie::registers {

/// Returns the stored record of a page, or empty bytes if this node lacks it. The record's version
/// may differ from the requested one. An error means that no owner has the page.
using PageSource = std::function<Result<Bytes>(const PageName& page)>;

/// One page of a register's tree. Only `height`, `entries` and `links` are used.
using Page = Register;

/// These functions estimate the stored size of their argument, in bytes.
[[nodiscard]] std::size_t bytes_of(const RegisterEntry& entry);
[[nodiscard]] std::size_t bytes_of(const PageLink& link);
[[nodiscard]] std::size_t bytes_of(const Page& page);

/// The pages of a register that is being updated. This class loads pages, tracks which ones were
/// modified, and can undo the modifications. PageTree decides what the pages contain.
class Pages {
 public:
  struct Options {
    const RecordRoles& roles;
    BytesView key;            ///< the register's stored key
    std::uint64_t floor = 0;  ///< new pages get numbers and versions above this
    /// Pages up to this version are already stored as separate records on a majority of the owners,
    /// so they are removed from the register's own record (Register::held).
    std::uint64_t stored_through = 0;
    PageSource source;
    std::size_t work_bytes = limits::register_work_bytes;  ///< what one change may read and write
  };

  /// Moves the B-tree out of `from` into this object.
  Pages(Register& from, Options options);
  /// Moves the B-tree into `to`, with the changed pages in `to.held`. Call nothing else afterwards.
  void move_into(Register& to);
  /// Says that all members can read PageLink::counts.
  void allow_counts() { may_count_ = true; }
  /// Updates the counts in the links to changed pages, if they are allowed. Call this before such
  /// pages are encoded. Returns the counts of the whole tree, if it has pages.
  RecordCounts count_changes();

  [[nodiscard]] const Page& root() const { return root_.page; }
  /// Returns the page, loading it if necessary. If loading fails, returns null and is_stuck()
  /// becomes true.
  [[nodiscard]] const Page* read(const PageName& name, std::uint8_t height);
  /// Returns the stored record of a page as it was before this object changed anything. If that
  /// fails, is_stuck() becomes true.
  [[nodiscard]] BytesView stored(const PageName& name);
  /// Returns the tree as it is now. The result holds the changed pages, and those at both ends of
  /// the tree, which most functions need. It is valid as long as this object.
  [[nodiscard]] Register snapshot();
  /// Returns a page that was read before, so that the caller can change it.
  [[nodiscard]] Page& change(std::uint64_t number);
  [[nodiscard]] PageName add(Page page);
  /// Skips a large range of page numbers, so that no number is reused. If changes to the register
  /// were lost, owners may still hold pages with numbers above the last one that the register
  /// recorded.
  void skip_numbers() { last_number_ += 1U << 24; }
  /// Makes the numbers of new pages higher than `number`.
  void skip_numbers_through(std::uint64_t number) { last_number_ = std::max(last_number_, number); }
  /// Erases one page, but not the pages below it.
  void erase(std::uint64_t number) { change(number) = {}; }
  /// Notes that a page and all pages below it are unused. erase_dropped() erases them later.
  void drop(const DroppedPage& page) { dropped_.push_back(page); }
  /// Erases some of the unused pages. This cannot be undone.
  void erase_dropped();
  /// Returns the stored pages that would be unused if all changed pages got new numbers.
  [[nodiscard]] std::vector<DroppedPage> replaced() const;
  /// Replaces the whole tree by that of `root`, whose list of dropped pages is added. The pages
  /// with numbers above `staged_after` belong to the new tree, so they stop being unused.
  void graft(Register root, std::uint64_t staged_after);
  /// Returns the highest number that a page has got.
  [[nodiscard]] std::uint64_t last_number() const { return last_number_; }
  [[nodiscard]] const RecordRoles& roles() const { return options_.roles; }
  [[nodiscard]] BytesView key() const { return options_.key; }
  /// The version that all changed pages get.
  [[nodiscard]] std::uint64_t version() const { return version_; }
  /// Returns a copy of `bytes` that lives as long as this object. Its size counts towards the
  /// memory limit of the current change.
  [[nodiscard]] BytesView keep(BytesView bytes);

  /// Makes the current change fail with `exceeds_round` before it holds up the event loop.
  void hurry() { is_hurried_ = true; }
  [[nodiscard]] bool is_hurried() const { return is_hurried_; }
  /// Counts bytes towards the limit of the current change.
  void count_work(std::size_t bytes);

  /// Ends the current change and keeps its modifications, so that undo() no longer reverts them.
  void finish();
  /// Undoes all modifications since the last finish(), and clears error().
  void undo();

  /// Returns true if the current change cannot continue, because pages are missing or an error
  /// occurred.
  [[nodiscard]] bool is_stuck() const { return !missing_.empty() || error_.has_value(); }
  /// The pages that must be fetched from other owners.
  [[nodiscard]] const std::vector<PageName>& missing() const { return missing_; }
  [[nodiscard]] const std::optional<Error>& error() const { return error_; }
  void refuse(Error error) { error_ = std::move(error); }
  /// If error() says that no owner has a page, clears it and returns true.
  [[nodiscard]] bool forgive_lost_page();

  /// Returns the size of the pages that the current change has touched.
  [[nodiscard]] std::size_t change_bytes() const;
  /// Returns true if the current change has added more bytes of records than it has removed.
  [[nodiscard]] bool has_grown() const;
  /// Returns the total size of the changed pages that must stay inside the register's own record
  /// (Register::held). Only finished changes count.
  [[nodiscard]] std::size_t held_bytes() const { return held_bytes_; }
  /// Returns how many bytes the finished changes have loaded and written.
  [[nodiscard]] std::size_t work_bytes() const { return earlier_work_; }
  /// Returns how many bytes the current change has loaded and written.
  [[nodiscard]] std::size_t change_work_bytes() const { return work_; }

 private:
  struct Slot {
    Page page;
    bool is_changed = false;
    bool is_saved = false;  // true if saved_ holds this page's previous state, for undo()
  };

  [[nodiscard]] Slot& slot(std::uint64_t number) { return number == 0 ? root_ : slots_[number]; }
  [[nodiscard]] BytesView record_of(const PageName& name);
  [[nodiscard]] HeldPage hold(const PageName& name, Page& page);
  RecordCounts count_records(Page& page);

  Options options_;
  Slot root_;
  // The B-tree's pages in memory, except the root, by page number.
  std::map<std::uint64_t, Slot> slots_;
  std::vector<HeldPage> held_;
  std::vector<DroppedPage> dropped_;
  std::uint64_t version_;
  std::uint64_t last_number_;
  bool may_count_;
  std::forward_list<Bytes> kept_;
  std::vector<std::pair<Slot*, Slot>> saved_;
  // The number of pages in dropped_ before the current change. undo() shortens the list to this
  // size.
  std::size_t finished_drops_;
  std::size_t held_bytes_ = 0;
  std::size_t work_ = 0;
  std::size_t earlier_work_ = 0;
  bool is_hurried_ = false;
  std::vector<PageName> missing_;
  std::optional<Error> error_;
};

}  // namespace coterie::registers

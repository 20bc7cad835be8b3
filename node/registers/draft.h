#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "base/instant.h"
#include "base/limits.h"
#include "node/registers/outcomes.h"
#include "node/registers/page_tree.h"
#include "node/registers/record_uses.h"
#include "ring/flush/state.h"
#include "storage/records/record_roles.h"
#include "storage/records/register.h"

namespace coterie::registers {

class OtherDrafts;

/// A working copy of a register, through which each `Function` reads and writes records. The draft
/// and any BytesView that it returns are valid only until the current event handler returns.
class Draft {
 public:
  struct Options {
    const RecordRoles& roles;
    WallTime now;
    /// Writes to a new register get revisions above this number (replica::register_floor()).
    std::uint64_t floor = 0;
    /// The bucket's default time to live; 0 if values do not expire by default.
    std::uint64_t default_time_to_live_ms = 0;
    std::size_t page_bytes = limits::register_page_bytes;
    // The key under which the register is stored. This field and the next two are needed to load
    // and store the pages of a large register (see Pages::Options).
    BytesView key;
    std::uint64_t stored_through = 0;
    PageSource source;
    /// If set, a change that adds data fails with this error. It must outlive the draft.
    const Error* no_room = nullptr;
    /// If set, this is the draft of a register that a transaction has borrowed, and `home` is the
    /// draft in which it commits. A borrowed draft lists its writes in journal().
    Draft* home = nullptr;
    /// If true, lookups go on after a page was missed, so that one run finds many missing pages. A
    /// borrowed draft always does that.
    bool probes = false;
    FlushState flush = {};  ///< as the coordinator knew it when the round began
    /// If true, the draft is borrowed by a large change, and has its limits.
    bool is_large = false;
  };

  /// Starts the draft from the contents of `base` and removes up to limits::register_step expired
  /// records, which counts as a change of the register. A locked or borrowed register keeps them.
  /// The bytes that `base` points to must outlive the draft.
  Draft(Register base, const Options& options);
  Draft(const Draft&) = delete;
  Draft& operator=(const Draft&) = delete;

  /// Returns the record, or nullopt if it does not exist. An expired record is removed and treated
  /// as missing.
  [[nodiscard]] std::optional<RegisterEntry> get(BytesView sort_key);
  // size(), at() and position() index the records in sort key order. They include expired records
  // that have not been removed yet.
  [[nodiscard]] std::size_t size() const { return tree_.size(); }
  [[nodiscard]] RegisterEntry at(std::size_t index);
  /// Returns the index of the first record whose sort key is not less than this one.
  [[nodiscard]] std::size_t position(BytesView sort_key);
  /// Returns the first expired record of a range, or the last one if `descends` is set.
  [[nodiscard]] std::optional<RegisterEntry> first_expired(const SortKeyRange& keys, bool descends);
  /// Removes this expired record, and all other expired records in its page. A borrowed draft
  /// cannot do this.
  void expire_page(BytesView sort_key);

  /// Stores a record. `owns` is an optional prefix of sort keys: all records with that prefix
  /// expire together with this one.
  void put(BytesView sort_key, BytesView value, std::uint64_t expires_ms, BytesView owns = {});
  /// Stores records whose sort keys ascend, which is quicker than one by one. Their revisions are
  /// ignored.
  void put(std::span<const RegisterEntry> entries);
  /// Says that the function will read `count` records from index `first` on, so that their pages
  /// are fetched together. Users know these records as so many `elements`. If the change has too
  /// many, it is stuck at once.
  void want(std::size_t first, std::size_t count, std::size_t elements);
  /// Returns false, and is stuck, if the change cannot go through so many further elements.
  [[nodiscard]] bool has_room_for(std::size_t elements);
  /// Like want(), for single records. `offsets` must ascend, and count from index `first`.
  void want_each(std::size_t first, std::span<const std::size_t> offsets);
  /// Removes a record. Returns false if there was no such record.
  bool remove(BytesView sort_key);
  /// Removes the records from `from` up to but not including `to`. This takes logarithmic time.
  void remove_range(BytesView from, BytesView to);
  /// Like the overload above, but the range may lack a bound. The page at that end of the range is
  /// then not read. The draft must not be borrowed.
  void remove_range(const SortKeyRange& keys);
  /// Removes all records without reading any pages, so it works even if every owner has lost a
  /// page.
  void clear();
  /// Returns the draft of any partition key of the same bucket, and so makes the current change a
  /// transaction. If the coordinator has yet to borrow that register, the draft is empty. The
  /// function's result is then discarded, and it runs again.
  [[nodiscard]] Draft& other(BytesView partition_key);
  /// Says that the function will use other() with this key, so that all such registers are borrowed
  /// at once. Returns false if the function had better end now, because it must run again.
  [[nodiscard]] bool announce(BytesView partition_key);
  /// Returns true if the function runs as a large change, off the event loop.
  [[nodiscard]] bool is_large() const { return is_large_; }
  /// Returns true if the current change is a transaction that had to begin again because of others.
  [[nodiscard]] bool was_contested() const { return call_.was_contested; }
  /// Returns true if all members know the formats of wire::large_changes_feature.
  [[nodiscard]] bool has_large_changes() const {
    return (home_ == nullptr ? this : home_)->has_large_changes_;
  }
  /// Returns Bucket::flushes for the running round.
  [[nodiscard]] std::uint64_t flushes() const { return flush_state().flushes; }
  /// Returns true if the bucket evicts, so that get() counts as a use of its record.
  [[nodiscard]] bool notes_uses() const { return call_.uses != nullptr; }
  /// While this is set, get() does not count as a use, also in other().
  void set_only_looks(bool only_looks) { call_.only_looks = only_looks; }
  /// Returns the number of record lookups so far, also in other().
  [[nodiscard]] std::uint64_t reads() const { return reads_; }
  /// Returns a counter that grows with every write. Record indexes stay valid until it changes.
  [[nodiscard]] std::uint64_t writes() const { return writes_; }

  /// Returns true if the current change cannot continue, because a B-tree page is missing or a
  /// limit has been reached. Reads then return nothing, writes are ignored, and the result of the
  /// running `Function` is discarded. Only get() of a borrowed draft goes on, to find more pages.
  [[nodiscard]] bool is_stuck() const { return pages_.is_stuck(); }

  [[nodiscard]] WallTime now() const { return now_; }
  [[nodiscard]] std::uint64_t now_ms() const;
  /// Returns the time that a function should show or store. It stands still while a transaction
  /// runs again and again, because the names of its keys may depend on it.
  [[nodiscard]] std::uint64_t shown_ms() const { return shown_ms_; }
  [[nodiscard]] std::uint64_t default_time_to_live_ms() const { return default_time_to_live_ms_; }
  /// The revision that will be assigned to the writes of the current change.
  [[nodiscard]] std::uint64_t next_revision() const;
  /// The revision after the last finished change.
  [[nodiscard]] std::uint64_t revision() const { return register_.revision; }
  /// Returns the counter from which the register's pages get their versions. A page that this draft
  /// or a later one modifies gets a higher version, which is how a backup finds changed pages.
  [[nodiscard]] std::uint64_t page_counter() const { return register_.page_counter; }

  // The methods below are for the code that runs a register function (`Function`) on this draft.
  // The function itself does not call them.

  /// Tells the draft where its bucket's revisions begin (Bucket::revision_base). Writes get
  /// revisions greater than `base` + Options::floor.
  void set_revision_base(std::uint64_t base) { revision_base_ = base; }
  /// Returns true if a record was written or removed, or if the register must remember a new answer
  /// so that a retried change is not executed twice.
  [[nodiscard]] bool is_changed() const;
  /// Returns how many expired records the draft has removed.
  [[nodiscard]] std::uint32_t expired() const { return expired_; }
  /// Returns true if the current change has written anything.
  [[nodiscard]] bool has_written() const { return has_written_; }
  /// Checks whether the current change can be completed with finish(). `reply_bytes` is the size of
  /// the reply that is stored with the change. Errors: too_large, Options::no_room, corrupt (a
  /// required page is missing on every owner).
  [[nodiscard]] Result<void> check_change(std::size_t reply_bytes) const;
  /// Ends the current change. All its writes get one revision.
  void finish();
  /// Drops the writes of the current change. Finished changes are kept.
  void undo();

  /// Makes other() and announce() use this object, which must outlive their calls.
  void set_others(OtherDrafts* others) { others_ = others; }
  /// `uses` may be null. It also hears of the records in other().
  void set_uses(RecordUses* uses) {
    call_.uses = uses;
    call_.only_looks = false;
  }
  void set_shown_ms(std::uint64_t time_ms) { shown_ms_ = time_ms; }
  /// Adds up to `most` pages that the draft lacks to Pages::missing().
  void want_pages(std::size_t most) { tree_.probe_all(pages_.missing().size() + most); }
  void set_large_changes(bool has) {
    has_large_changes_ = has;
    if (has) pages_.allow_counts();
  }
  void set_contested(bool was) { call_.was_contested = was; }
  /// Returns the writes of a borrowed draft, in the form that replay() takes. That of a large
  /// change is cut off somewhere above limits::large_change_journal_bytes.
  [[nodiscard]] const Bytes& journal() const { return journal_; }
  /// Returns a journal that replaces the whole tree; see Pages::graft().
  [[nodiscard]] static Bytes journal_of_root(BytesView encoded);
  /// Applies the writes in a journal. The first change gets `revision`, and each later one gets the
  /// next number. No limit applies, and undo() does not revert them. A write is skipped if all
  /// owners have lost its page.
  void replay(BytesView journal, std::uint64_t revision);
  [[nodiscard]] const TransactionMarks& marks() const { return register_.marks; }
  /// Returns the marks, so that the caller can change them. This cannot be undone.
  [[nodiscard]] TransactionMarks& change_marks();
  [[nodiscard]] const FlushState& flush_state() const {
    return (home_ == nullptr ? this : home_)->flush_;
  }
  /// Returns the last flush that the records have undergone (Register::flushes).
  [[nodiscard]] std::uint64_t flush_stamp() const { return register_.flushes; }
  /// Returns true if the register has yet to lose flushed keys, so that no function may read it. A
  /// locked register keeps them for now, because the lock's writes come first.
  [[nodiscard]] bool is_flushing() const;
  /// If is_flushing(), removes those keys as one change of about `most_bytes` at most. If that
  /// suffices, flush_stamp() rises.
  void apply_flush(std::size_t most_bytes = limits::register_round_bytes);
  [[nodiscard]] std::uint64_t floor() const { return floor_; }
  [[nodiscard]] const Error* no_room() const { return no_room_; }

  [[nodiscard]] std::size_t page_bytes() const { return tree_.page_bytes(); }
  /// Erases some unused pages, unless a large change may still link them.
  void erase_dropped();
  [[nodiscard]] Outcomes& outcomes() { return outcomes_; }
  [[nodiscard]] const RecordRoles& roles() const { return pages_.roles(); }
  [[nodiscard]] Pages& pages() { return pages_; }
  /// Returns the register's new contents, marked as accepted under `ballot`. The draft must not be
  /// used afterwards.
  [[nodiscard]] const Register& close(const Ballot& ballot);

 private:
  /// What the draft knows of the call whose function runs.
  struct Running {
    RecordUses* uses = nullptr;
    bool only_looks = false;
    bool was_contested = false;
  };

  void erase(BytesView from, BytesView to);
  void expire(const RegisterEntry& entry);
  void finish_expiry(const RegisterEntry& entry);
  [[nodiscard]] bool may_read(std::size_t count, std::size_t elements);
  void note_lookup();
  void note_write();
  [[nodiscard]] bool keeps_journal() const;
  void note_use(RecordUse::Kind kind, BytesView sort_key, std::uint64_t expires_ms);

  WallTime now_;
  std::uint64_t shown_ms_;
  std::uint64_t floor_;
  std::uint64_t revision_base_ = 0;
  std::uint64_t default_time_to_live_ms_;
  const Error* no_room_;
  Draft* home_;
  bool probes_;
  bool is_large_;
  FlushState flush_;
  OtherDrafts* others_ = nullptr;
  Bytes journal_;
  std::size_t finished_journal_ = 0;  // the size of journal_ before the current change
  Register register_;  // the register without its B-tree, which is in pages_ until close()
  Pages pages_;
  PageTree tree_;
  Outcomes outcomes_;
  std::uint64_t reads_ = 0;
  std::uint64_t writes_ = 0;
  std::size_t wanted_ = 0;  // the elements that the current change has announced, also in other()
  std::uint32_t expired_ = 0;
  Running call_;
  bool has_large_changes_ = false;
  bool is_changed_ = false;
  bool has_written_ = false;  // whether the current change has written anything
};

}  // namespace coterie::registers

#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <vector>

#include "node/index/kept_index.h"
#include "node/index/register_entries.h"
#include "node/index/term_reader.h"
#include "ring/epoch.h"
#include "storage/store.h"

namespace coterie::index {

/// The indexes of one shard. This class makes the entries that go with each write of a record.
/// index_steps.h builds and erases indexes. Used by one thread.
class Indexes {
 public:
  Indexes(Store& store, NodeId self) : store_(store), self_(self), pages_(store) {}

  /// Begins and drops indexes. Call this before a record is written under the epoch. The first call
  /// must come before anything erases the store's `lost_hints_key`.
  void set_epoch(std::shared_ptr<const Epoch> epoch);
  /// Sets the handler that is called when an index has work to do, or counts to save.
  void set_work_handler(std::function<void()> handler) { on_work_ = std::move(handler); }
  [[nodiscard]] bool is_idle() const { return kept_.empty(); }

  /// Checks the value of a client's put. Errors: too_large.
  [[nodiscard]] Result<void> check_value(BytesView key, BytesView value);
  /// Adds the changes of entries that go with these writes to `out`. Append all in one batch.
  void draft(std::span<const Write> writes, std::vector<Write>& out);
  /// Call this when the store has accepted the last draft.
  void confirm();
  [[nodiscard]] bool is_indexed(BucketId bucket) const { return of_buckets_.contains(bucket); }
  /// Returns the highest id of all indexes, or 0. A later index has a higher id.
  [[nodiscard]] std::uint64_t newest_id() const {
    return kept_.empty() ? 0 : kept_.rbegin()->first;
  }
  /// Returns false if the counts show that no record of the partition has entries.
  [[nodiscard]] bool may_list(PartitionId partition) const;
  /// Call this before a Store::drop() of records that may have entries. The indexes that may list
  /// records of the partition are scrubbed, or built anew.
  void note_drop(PartitionId partition);

  /// Answers a coordinator. Errors: those of KeptIndex::read(); unavailable if this node does not
  /// know the index yet, or has not built it; refused if the index is blocked.
  [[nodiscard]] Result<void> read(const wire::IndexScan& scan, KeptIndex::Page& out);
  [[nodiscard]] std::vector<Wanted> wanted_by(const wire::IndexScan& scan) const;

  /// Has the entries of each built index compared with the records.
  void begin_scrub();
  /// Stores the progress and the counts that have changed. Returns false if the store refuses.
  bool save();
  [[nodiscard]] std::vector<Status> status() const;
  /// Returns the size of a bucket's indexes. Dropped ones do not count.
  [[nodiscard]] std::uint64_t bytes_of(BucketId bucket) const;

  /// Returns true if an index has suspects that wait for a read, or for a scrub.
  [[nodiscard]] bool has_suspects() const;
  /// Returns the indexes by their ids.
  [[nodiscard]] std::map<std::uint64_t, KeptIndex>& kept() { return kept_; }
  [[nodiscard]] TermReader& reader() { return reader_; }
  [[nodiscard]] StoredPages& pages() { return pages_; }

 private:
  struct Drafted {
    KeptIndex* index = nullptr;
    Counts change;
    bool is_passed = false;       // the running build or scrub has passed the record
    bool leaves_entries = false;  // the record is erased, but its entries stay
    Bytes flawed_key = {};        // the record's key, if it has had or gets a flaw
    Flaw flaw = Flaw::none;
  };

  struct DraftedRegister {
    KeptIndex* index = nullptr;
    RegisterDraft draft;
  };

  void load();
  void adopt(const Bucket& bucket, const Index& definition);
  [[nodiscard]] bool is_blocked(const Index& definition) const {
    return encrypts_ && definition.form == TermForm::plain;
  }
  void draft(const Write& write, std::span<KeptIndex* const> indexes, std::vector<Write>& out);
  void draft_page(const Write& write, std::span<KeptIndex* const> indexes, std::vector<Write>& out);
  [[nodiscard]] std::vector<Terms> terms_before(const Write& write,
                                                std::span<KeptIndex* const> indexes,
                                                bool& has_lists);
  [[nodiscard]] bool may_have_values(PartitionId partition, BucketId bucket) const;
  void note_unsaved(KeptIndex& index);

  Store& store_;
  NodeId self_;
  StoredPages pages_;
  bool has_drafted_root_ = false;
  std::shared_ptr<const Epoch> epoch_;
  bool encrypts_ = false;
  std::map<std::uint64_t, KeptIndex> kept_;
  /// The indexes that are not dropped, by their buckets.
  std::map<BucketId, std::vector<KeptIndex*>> of_buckets_;
  TermReader reader_;
  std::vector<Drafted> drafted_;
  std::vector<DraftedRegister> drafted_registers_;
  // These two are members, so that draft() reuses their buffers.
  std::vector<KeptIndex*> following_;
  std::vector<const Index*> definitions_;
  std::function<void()> on_work_;
};

/// How the terms of one record change in one index.
struct EntryChange {
  BytesView key;
  const Terms& before;
  const Terms& after;
  bool needs_list = false;    ///< true for a large record
  std::uint64_t version = 0;  ///< the leaf_hash() of the new record
};
/// Adds the writes that make the change to `out`.
void add_entry_writes(const KeptIndex& index, const EntryChange& change, std::vector<Write>& out);

}  // namespace coterie::index

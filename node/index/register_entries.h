#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "node/index/kept_index.h"
#include "node/index/register_versions.h"
#include "node/index/suspects.h"
#include "node/index/term_reader.h"

/// The entries of indexes in linearizable buckets (docs/internals/indexes.md, Linearizable
/// buckets). A write only adds entries. A *mark* is an entry that names a locked register.
namespace coterie::index {

/// What a shard keeps in memory for one build of such an index.
struct RegisterWatch {
  Suspects suspects;
  /// For the key of each stored mark: the key of its register. Reading the marks from the store
  /// would have to pass the many that were erased.
  std::map<Bytes, Bytes> marks;
  bool has_forgotten_suspects = false;
  std::uint64_t incarnation = 0;  ///< as in wire::IndexScanReply; 0 until a query has asked

  void suspect(BytesView record, BytesView entry);
  /// Suspects all marks. The eraser keeps a mark if this copy still has its lock.
  void suspect_marks();
  /// A scrub waits while this is true.
  [[nodiscard]] bool is_crowded() const { return suspects.size() >= limits::index_suspects / 2; }
};

/// What one PageWrite changes in one index.
struct RegisterDraft {
  /// The stored key of a record or register, and the key of one of its entries.
  using Entry = std::pair<Bytes, Bytes>;

  std::vector<Entry> added = {};
  std::vector<Entry> suspected = {};
  std::optional<Entry> erased_mark = {};
  Counts change = {};
  std::vector<std::pair<Bytes, Flaw>> flaws = {};  ///< of records that have had or get a flaw

  void add_writes(std::vector<Write>& out) const;
  /// Call this when the store has accepted the writes. It leaves the counts to the caller.
  void confirm(KeptIndex& index) const;
};

/// Returns a draft for each of these indexes of one bucket.
[[nodiscard]] std::vector<RegisterDraft> draft_register(const PageWrite& write, StoredPages& stored,
                                                        std::span<KeptIndex* const> indexes,
                                                        TermReader& reader);
/// Returns the sorted keys of the entries that a record with this value needs.
[[nodiscard]] std::vector<Bytes> entries_for(const KeptIndex& index, BytesView record,
                                             std::optional<BytesView> value, TermReader& reader);

/// Makes the index's RegisterWatch, and suspects all stored marks. Returns false after damage.
[[nodiscard]] bool begin_watch(KeptIndex& index, const Store& store);
/// Prepares the read of a record from Suspects::next(). Returns false if the own root is damaged.
[[nodiscard]] bool begin_erasure(KeptIndex& index, BytesView record, const Store& store);

/// What a linearizable read of a record has found.
struct RecordReading {
  std::uint64_t revision = 0;  ///< of the register
  std::optional<BytesView> value;
};
/// Erases the suspects that the record does not need. After a failed read, pass nullopt.
void end_erasure(KeptIndex& index, BytesView record, const std::optional<RecordReading>& found,
                 Store& store, TermReader& reader);

}  // namespace coterie::index

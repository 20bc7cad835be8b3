#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "base/error.h"
#include "base/wire/messages_indexes.h"
#include "node/index/conditions.h"
#include "node/index/field_lists.h"
#include "node/index/term_reader.h"

namespace coterie::index {

/// The entries that enough owners of all partitions have sent in one round.
class Candidates {
 public:
  explicit Candidates(bool descends) : descends_(descends) {}
  void add(const wire::IndexScanReply& page);

 private:
  friend class Query;

  bool descends_;
  std::map<Bytes, Bytes> keys_;  // by position
  std::vector<Bytes> wide_keys_;
  /// The first position that a page did not cover. The entries from there on are incomplete.
  std::optional<Bytes> next_;
};

/// Fills one page of a query's results, in rounds. Each round has three steps:
/// 1. The caller asks the owners for the entries in scan(), and passes them to choose().
/// 2. It gets the records that choose() has returned, and passes each one to on_record().
/// 3. It calls end_round().
///
/// After a failure in step 2, the caller calls abandon_round(). The page and its cursor are valid
/// whenever no round is under way.
class Query {
 public:
  /// Errors: invalid_argument if the query or its cursor does not fit the index.
  [[nodiscard]] static Result<Query> make(const wire::Find& find, const Bucket& bucket,
                                          const Index& index);

  /// Returns true if the page is full, or if there are no more results.
  [[nodiscard]] bool is_complete() const { return is_full_ || ranges_.empty(); }
  /// Returns true if the page's cursor differs from the one with which the query began.
  [[nodiscard]] bool has_advanced() const { return has_advanced_; }
  [[nodiscard]] bool asks_for_null() const { return conditions_.asks_for_null(); }
  [[nodiscard]] const Index& index() const { return index_; }

  /// Returns the request for the next entries. It points into this object.
  [[nodiscard]] wire::IndexScan scan();
  /// Returns the stored keys of the records to get, in the order of their entries. Returns nullopt
  /// if the query needs more entries first; the caller then repeats step 1. Errors: too_large.
  [[nodiscard]] Result<std::optional<std::vector<Bytes>>> choose(Candidates candidates);
  /// Returns false if the page is full before the record at this place of choose()'s list. The
  /// caller need not get that record, nor any later one.
  [[nodiscard]] bool needs(std::size_t place) const;
  void on_record(BytesView key, const wire::GetReply& record, TermReader& reader);
  void end_round();
  void abandon_round() { round_ = {}; }

  /// Returns the page. It points into this object.
  [[nodiscard]] wire::FindReply page();

 private:
  /// A matching record. `values` holds the bytes of its siblings, one after the other.
  struct Match {
    Bytes key;
    Bytes position;  // of the entry for its first matching term
    Bytes context = {};
    Bytes values = {};
    std::vector<wire::SiblingView> siblings = {};
    std::vector<std::size_t> sizes = {};
  };
  struct Round {
    /// The entries of a term that is cut, while more of them may follow.
    std::map<Bytes, Bytes> held;
    std::optional<Bytes> held_until;
    /// The round covers the positions up to this bound, or all if there is none.
    std::optional<Bytes> bound;
    std::vector<Bytes> positions;    // for each chosen key; empty for a record with too many terms
    std::map<Bytes, Match> matches;  // by rank
    std::size_t gets = 0;
    std::size_t bytes = 0;
    /// Matches from this rank on did not fit into the page.
    std::optional<Bytes> left_out;
  };

  Query(const wire::Find& find, const Index& index, Conditions conditions);
  [[nodiscard]] Result<void> resume(BytesView cursor);
  [[nodiscard]] bool precedes(BytesView one, BytesView other) const {
    return descends_ ? other < one : one < other;
  }
  [[nodiscard]] bool needs_order() const;
  [[nodiscard]] bool may_drop_lists() const;
  void drop_lists();
  [[nodiscard]] bool change_list(BytesView term, std::size_t records, std::size_t entries);
  [[nodiscard]] bool must_sort(BytesView position) const;
  [[nodiscard]] Bytes bound_before(BytesView position) const;
  [[nodiscard]] bool is_before(BytesView position, const std::optional<Bytes>& bound) const;
  [[nodiscard]] std::size_t room() const;
  [[nodiscard]] std::size_t entries_wanted() const;
  [[nodiscard]] bool is_wanted_key(BytesView key) const;
  [[nodiscard]] std::size_t group_size(std::size_t entries, BytesView next) const;
  [[nodiscard]] std::vector<Bytes> keys_to_get(Candidates candidates);
  [[nodiscard]] Error too_many_to_sort() const;
  void remember(Bytes tail);
  void keep(Bytes rank, Match match);
  void take_matches(Round round);
  void advance_to(const std::optional<Bytes>& bound);

  Index index_;
  Conditions conditions_;
  ListChoice lists_;
  BucketId bucket_;
  Bytes partition_key_;
  std::size_t limit_;
  bool descends_;
  wire::RangeShape shape_;
  std::uint64_t hash_ = 0;        // binds the cursor to the query
  std::vector<Interval> ranges_;  // the positions that are left
  std::vector<Interval> asked_;   // the positions of the last scan()
  /// The bound that separates the positions that are done from those that are left.
  std::optional<Bytes> bound_;
  /// A *rank* is a position with a longer term, by which results are sorted. If this one is not
  /// empty, earlier pages have returned the matches up to it.
  Bytes last_rank_;
  /// Set by drop_lists(). The query has returned the matches whose whole terms lie before this
  /// bound. It is empty if there were none.
  std::optional<Bytes> passed_;
  Round round_;
  /// The tails of records that this page has read, and that no later round would return.
  std::set<Bytes, std::less<>> known_;
  std::vector<Match> results_;
  std::size_t result_bytes_ = 0;
  std::uint32_t count_ = 0;
  unsigned rounds_ = 0;
  bool is_full_ = false;
  bool has_advanced_ = false;
  Bytes cursor_;
};

}  // namespace coterie::index

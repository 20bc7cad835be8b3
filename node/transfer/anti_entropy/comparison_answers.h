#pragma once

#include <cstdint>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "base/wire/codec.h"
#include "node/transfer/anti_entropy/anti_entropy_port.h"
#include "node/transfer/anti_entropy/range_contents.h"
#include "storage/store.h"

namespace coterie::transfer {

/// Answers anti-entropy requests from other owners, which compare their copies with this shard's.
/// If a copy may lack data, the answer says so, but the other owner can still use its records. This
/// class never modifies a copy. Used by one thread.
class ComparisonAnswers {
 public:
  ComparisonAnswers(const Store& store, RepairedCopies& copies) : store_(store), copies_(copies) {}

  /// Returns the reply to tree_roots, tree_cells, range_digests, range_pieces or replica_records.
  /// The reply may contain the newest data in the store, so it must not be sent before that is
  /// durable. Errors: those of decoding; not_owner, stale_configuration, unsure (this node does not
  /// know the configuration yet); those of the store.
  [[nodiscard]] Result<Bytes> answer(wire::Kind kind, BytesView body,
                                     const wire::Envelope& envelope);

 private:
  [[nodiscard]] Result<Bytes> answer(const wire::TreeRoots& message, const wire::Envelope& to);
  [[nodiscard]] Result<Bytes> answer(const wire::TreeCells& message, const wire::Envelope& to);
  [[nodiscard]] Result<Bytes> answer(const wire::RangeDigests& message, const wire::Envelope& to);
  [[nodiscard]] Result<Bytes> answer(const wire::RangePieces& message, const wire::Envelope& to);
  [[nodiscard]] Result<Bytes> answer(const wire::ReplicaRecords& message, const wire::Envelope& to);
  [[nodiscard]] Result<const replica::PartitionCopy*> copy_of(
      const wire::ReplicaScope& scope) const;
  [[nodiscard]] KeyRange range_of(PartitionId partition, BytesView from, BytesView to) const;
  /// Reads the range of keys that a message asks for, and reports damaged records in it.
  template <class Message>
  [[nodiscard]] Result<RangeContents> contents_of(const Message& message);
  template <class Message>
  [[nodiscard]] Result<Bytes> decoded(BytesView body, const wire::Envelope& to);

  const Store& store_;
  RepairedCopies& copies_;
};

/// Returns the shortened hashes of the 16 children of each cell in `parents`. The parents lie on
/// `level`, which must be less than the tree's depth. If `tree` is null, all hashes are 0.
[[nodiscard]] std::vector<std::uint32_t> folded_children(const PartitionTree* tree, unsigned level,
                                                         const std::vector<std::uint32_t>& parents,
                                                         std::uint64_t salt);

/// Divides the entries of a range into at most limits::range_pieces pieces. All pieces have the
/// same number of entries, but the last may have fewer. The result points into `entries`.
[[nodiscard]] std::vector<wire::RangePiece> pieces_of(
    const std::vector<RangeContents::Entry>& entries);

}  // namespace coterie::transfer

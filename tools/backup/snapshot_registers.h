#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>

#include "base/wire/backup.h"
#include "base/wire/codec.h"

namespace coterie::backup {

/// Reads the registers of a snapshot, and settles each lock from its home.
///
/// A change that was under way is in some quorums and not in others. Either view is right, but the
/// reader must keep to one. So this class notices if the loss of a node has changed an answer.
class SnapshotRegisters {
 public:
  /// Like Snapshot::read(). It sets the partition from the key.
  using Ask = std::function<Result<Bytes>(wire::SnapshotRead)>;

  explicit SnapshotRegisters(Ask ask) : ask_(std::move(ask)) {}

  /// Returns an encoded wire::ChangesReply. Read a register to its end before the next one.
  [[nodiscard]] Result<Bytes> read(BytesView key, wire::ChangesRead changes);
  /// Call this after all registers with locks or decisions were read. Fails as a lost snapshot if
  /// the reads have shown only a part of a transaction.
  [[nodiscard]] Result<void> check_whole() const;

 private:
  struct Current {
    Bytes key;
    std::uint64_t digest = 0;
    std::uint64_t lock = 0;
    Bytes writes = {};
  };

  [[nodiscard]] Result<void> settle(BytesView home, std::uint64_t lock);

  Ask ask_;
  Current current_;
  std::set<std::uint64_t> decided_;        // the locks whose homes were copied with a decision
  std::map<std::uint64_t, bool> settled_;  // for each lock, whether it got a decision's writes
};

}  // namespace coterie::backup

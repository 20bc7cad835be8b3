#pragma once

#include <string>

#include "base/bytes.h"
#include "base/ids.h"
#include "client/callback.h"

namespace coterie::client {

class Client;

/// A request sent during a backup or a restore (base/wire/backup.h). It is not part of the public
/// SDK.
struct BackupRequest {
  std::string bucket;
  PartitionId partition;  ///< the partition to scan, if there is no partition key
  Bytes partition_key;    ///< the register to back up or restore; empty for a scan
  bool is_restore = false;
  Bytes arguments;

  /// Starts the request. `done` gets the encoded answer.
  void send(Client& client, Callback<Bytes> done) const;
  /// Returns the place of a register on the ring.
  [[nodiscard]] static Token token_of(const Client& client, BucketId bucket,
                                      BytesView partition_key);
};

}  // namespace coterie::client

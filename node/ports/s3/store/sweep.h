#pragma once

#include <map>
#include <string>

#include "base/lifeline.h"
#include "node/ports/s3/store/bucket_client.h"
#include "node/ports/s3/store/ledger.h"
#include "storage/walker.h"

namespace coterie {
class Shard;
}

namespace coterie::s3 {

/// Erases the blocks of one shard whose upload the index does not know. A writer that was paused
/// may store such *orphans* after its upload was collected, and a restore may bring some.
///
/// The sweep reads the key of a block first, and asks the index afterwards. An upload is opened
/// before its first block is written. So if the index does not know it then, it is gone for good.
class Sweep {
 public:
  Sweep(const StoreParts& parts, Shard& shard, Ledger& ledger);

 private:
  [[nodiscard]] Wanted next_page() const;
  void begin_page();
  void read_page();
  void next_bucket(FileStore ids);

  const StoreParts& parts_;
  Shard& shard_;
  Ledger& ledger_;
  Bytes next_key_;
  std::map<std::string, Extents> blocks_;  // of the current page, by the name of their bucket
  Walker walker_;
  Lifeline lifeline_;
};

}  // namespace coterie::s3

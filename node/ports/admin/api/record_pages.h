#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "base/ids.h"

/// Pages of records, alike for eventual and linearizable buckets.
namespace coterie::admin {

using Deadline = std::chrono::steady_clock::time_point;

struct PageRead {
  BucketId bucket;
  Bytes partition_key = {};  ///< if it is empty, all records of `partition` are read
  PartitionId partition = {};
  Bytes from = {};            ///< the first sort key
  Bytes to = {};              ///< the range ends before this sort key; empty if it has no end
  Bytes cursor = {};          ///< RecordPage::next of the page before
  std::uint32_t records = 0;  ///< the most records to return; 0 means a full page
};

struct PageRecord {
  Bytes partition_key = {};  ///< may be empty if the read named it
  Bytes sort_key;
  Bytes value;  ///< of several siblings, the one that was written last
};

struct RecordPage {
  std::vector<PageRecord> records = {};  ///< may be empty even if more pages follow
  Bytes next = {};                       ///< empty in the last page
};

using ReadPage = std::function<Result<RecordPage>(const PageRead&)>;

/// Like `read`, but goes past pages that held only deleted records.
[[nodiscard]] Result<RecordPage> first_records(const ReadPage& read, PageRead range);

struct LastRecords {
  std::vector<PageRecord> records;  ///< in the order of their sort keys
  bool is_cut = false;              ///< true if earlier records were left out
};

/// Returns the last records of a range, within the limits of reading_limits.h. Nodes read only
/// forwards, so this splits a long range again and again, and reads its later part first.
[[nodiscard]] Result<LastRecords> last_records(const ReadPage& read, const PageRead& range);

}  // namespace coterie::admin

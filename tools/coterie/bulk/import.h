#pragma once

#include <string>

#include "tools/coterie/bulk/record_calls.h"
#include "tools/coterie/bulk/record_flow.h"

namespace coterie::tool {

struct BulkOptions {
  std::string bucket = "default";
  /// If true, an import reads each key first, so that its write replaces the existing values. If
  /// false, the writes replace nothing.
  bool overwrite = false;
  RecordFlow::Options flow;
  /// If false, a key has one value, so a repeated write could undo that of another client.
  bool keeps_siblings = true;
  bool is_linearizable = false;
  Duration clock_offset{};  ///< how far the clocks of the cluster are ahead of this machine's
};

/// Returns a flow that writes the records of a file to the cluster.
[[nodiscard]] RecordFlow import_flow(BulkOptions options, RecordCalls& calls,
                                     RecordFlow::Source source, const Clock& clock);

/// Returns a flow that compares the records of a file with those in the cluster, byte for byte. If
/// a key has concurrent values, the file must have each of them, in lines that follow each other.
[[nodiscard]] RecordFlow compare_flow(const BulkOptions& options, RecordCalls& calls,
                                      RecordFlow::Source source, const Clock& clock);

}  // namespace coterie::tool

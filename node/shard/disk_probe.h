#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "base/env/file.h"
#include "base/env/worker.h"
#include "base/lifeline.h"
#include "node/common/shard_evidence.h"
#include "storage/store.h"

namespace coterie {

/// Reports on the disk of a shard. While the log needs no syncs, it writes and syncs a small file,
/// so that an idle node notices a bad disk, too.
class DiskProbe {
 public:
  /// `commit` is the thread that syncs the log. The references must outlive this object.
  DiskProbe(Store& store, FileSystem& files, Worker& commit, std::string path)
      : store_(store), files_(files), commit_(commit), path_(std::move(path)) {}

  /// Call this once a second.
  [[nodiscard]] DiskReport report();

 private:
  void probe();

  Store& store_;
  FileSystem& files_;
  Worker& commit_;
  std::string path_;
  std::uint64_t probes_ = 0;  // those that have returned
  std::uint64_t reported_syncs_ = 0;
  unsigned quiet_reports_ = 0;
  bool is_probing_ = false;
  Lifeline lifeline_;
};

}  // namespace coterie

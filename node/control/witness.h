#pragma once

#include <optional>
#include <set>

#include "base/env/file.h"
#include "base/env/worker.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/log.h"
#include "base/wire/messages_marks.h"
#include "node/control/life_marks.h"

namespace coterie {

/// Remembers for other nodes how much they have stored, and keeps that in the file "marks" of the
/// data directory.
class Witness {
 public:
  struct Seams {
    FileSystem& files;
    Log& log;
    /// The thread for writes to the file that need not be durable at once. If this is nullptr, the
    /// control loop does them.
    Worker* worker = nullptr;
    /// If false, this node remembers nothing about other nodes.
    bool takes_marks = true;
  };
  explicit Witness(Seams seams) : seams_(seams) {}

  /// Reads the file. If it is damaged, the call succeeds and no marks are known. Errors:
  /// unsupported_version, io.
  [[nodiscard]] Result<void> open();
  /// Remembers what another node says that it has stored. Nothing changes if the message has
  /// `is_recovering`, or if a higher mark of the node is known. Returns the mark that is remembered
  /// for the node now, or nullopt if there is none.
  [[nodiscard]] std::optional<wire::LifeMark> take(const wire::LifeMark& told);
  void forget_others(const std::set<NodeId>& members) { marks_.forget_others(members); }

  /// Call this once in each limits::marks_interval. Every limits::marks_kept_every calls, it writes
  /// the file if a mark has changed.
  void on_interval();
  /// Writes the file if a mark has changed. With `at_once`, it is durable before the function
  /// returns.
  void keep(bool at_once);

 private:
  Seams seams_;
  LifeMarks marks_;
  unsigned intervals_ = 0;
  bool is_keeping_ = false;  // the worker is writing the file
};

}  // namespace coterie

#pragma once

#include <cstdint>

#include "storage/values/data_keys.h"
#include "storage/values/value_files.h"

namespace coterie {

/// Encrypts all values of the table with the newest data key, in steps, on the checkpoint thread.
/// The table keeps the progress, so the work goes on after a restart.
class Resealer {
 public:
  static constexpr BytesView meta_key = "store/reseal";
  /// These numbers are stored.
  enum class Phase : std::uint8_t {
    done = 0,
    records = 1,
    hints = 2,
    /// All values have the newest key, but older runs of the table still hold their old forms.
    compaction = 3,
  };

  /// Returns the entry with which the work begins anew.
  [[nodiscard]] static ValueFiles::Note beginning() { return note(Phase::records, {}); }

  Resealer(FileSystem& files, const Table& table, ValueFiles& values, const DataKeys& keys,
           EncryptionOptions options);

  /// Reads the progress. Call this on the event loop, before the first step.
  [[nodiscard]] Result<void> open();
  [[nodiscard]] Phase phase() const { return phase_; }
  /// Does a part of the current phase. In the phase `compaction`, call this after the compaction.
  [[nodiscard]] Result<void> step();

 private:
  [[nodiscard]] static ValueFiles::Note note(Phase phase, BytesView next_key);
  [[nodiscard]] Result<void> reseal_page();

  FileSystem& files_;
  const Table& table_;
  ValueFiles& values_;
  const DataKeys keys_;
  const EncryptionOptions options_;
  Phase phase_ = Phase::done;
  Bytes next_key_;
};

}  // namespace coterie

#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <span>

#include "base/env/clock.h"
#include "tools/coterie/bulk/record_calls.h"

namespace coterie::tool {

/// The write of one record. Set both functions before each attempt. They may destroy the object
/// when they end the attempt.
struct RecordWrite {
  client::Key key{};
  std::span<const client::Sibling> values{};  // none for a delete
  bool overwrites = true;                     // if false, the key keeps its other values
  /// Sees what a read has found. If it returns false, the attempt ends without a call of `done`.
  std::move_only_function<bool(const client::GetResult&)> goes_on{};
  client::Callback<client::PutResult> done{};
  bool is_in_doubt = false;  // true if an earlier attempt may have been executed
  /// The context of a refused attempt, or of an overwrite in doubt. The next attempt uses it
  /// instead of reading again, and so replaces no sibling that others have written meanwhile.
  std::optional<client::Context> context{};
  /// A request that the next attempt sends again unchanged, so that it has no second effect.
  struct Step {
    client::Context context;
    std::size_t values = 0;  // the number of values that are not acknowledged
  };
  std::optional<Step> unfinished{};
  /// If true, `goes_on` sees the key before such a repetition. The caller must then begin an
  /// attempt only when the one in doubt can no longer begin.
  bool reads_before_repeating = false;
};

/// Writes records so that a failed attempt can be repeated. The caller decides when to do so.
class RecordWriter {
 public:
  RecordWriter(RecordCalls& calls, const Clock& clock) : calls_(calls), clock_(clock) {}

  /// Starts an attempt. It fails with `refused` in two cases:
  /// - The write must keep another value, but a key of a merging bucket has only one.
  /// - A repetition could take effect a second time. The reason is then `not_repeatable`.
  void attempt(RecordWrite& write);

 private:
  void read(RecordWrite& write, bool asks_all);
  void send(RecordWrite& write, client::Context context, std::span<const client::Sibling> values);
  void send_rest(RecordWrite& write, std::size_t values, Result<client::PutResult> written);
  void confirm(RecordWrite& write);
  void assign(RecordWrite& write, client::Context seen);
  void repeat(RecordWrite& write);
  void settle(RecordWrite& write);

  RecordCalls& calls_;
  const Clock& clock_;
};

}  // namespace coterie::tool

#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "client/results.h"
#include "tools/coterie/files/file_record.h"

namespace coterie::tool {

/// A line or a message, and the record that it becomes.
struct Item {
  std::string place;  ///< for messages: "app.log, line 7"
  Bytes text;         ///< the input, as it goes to the file of --rejects
  Bytes key{};
  Bytes sort_key{};
  /// If there is no value, the item deletes the record.
  std::vector<client::Sibling> values{};
  /// Why the item cannot be stored. It is empty for a good item.
  std::string problem{};
  /// For a delete whose key is a guess: its problem if the record does not exist.
  std::string problem_if_absent{};
  bool is_stored = false;
  bool is_in_doubt = false;  ///< true if it is not acknowledged, but may have been stored
  /// If the input names a type, this is the record that it becomes in a merging bucket.
  std::optional<Result<FileRecord>> typed{};
};

/// An input from which the collector reads.
class Source {
 public:
  virtual ~Source() = default;

  /// Returns the next items, or none if none arrive within a moment.
  [[nodiscard]] virtual Result<std::vector<Item>> read() = 0;
  [[nodiscard]] virtual bool is_at_end() const = 0;
  /// Saves the position behind all items that read() has returned.
  [[nodiscard]] virtual Result<void> commit() = 0;
  /// Ends the reading early. An input that cannot be read again returns the items that it still
  /// holds. The other inputs return nullopt.
  [[nodiscard]] virtual std::optional<std::vector<Item>> abandon() { return std::nullopt; }
};

}  // namespace coterie::tool

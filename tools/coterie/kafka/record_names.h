#pragma once

#include <optional>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "tools/coterie/changes/database.h"
#include "tools/coterie/files/choice.h"

namespace coterie::tool {

/// With --key or --sort-key, the value of a message names its record. A tombstone has no value, so
/// this class finds its records from its key.
class RecordNames {
 public:
  using Name = std::pair<Bytes, Bytes>;  ///< a key and a sort key

  explicit RecordNames(FileChoice choice) : fields_(std::move(choice)) { fields_.value.reset(); }

  /// Notes that a message with the key `kafka_key` has become the record `name`.
  void note(const Bytes& kafka_key, const Name& name);
  /// Returns the records that the noted messages with this key have written last, or else the one
  /// that the fields in the key name. Returns nullopt if the key is new and lacks the fields.
  [[nodiscard]] std::optional<std::vector<Name>> find(const Bytes& kafka_key);

  /// Returns a key without the quotation marks or the schema that JSON has put around it.
  [[nodiscard]] static Bytes bare_key(const Bytes& kafka_key);
  /// Returns whether bare_key() was the record's key in all noted messages, or nullopt if there
  /// were none.
  [[nodiscard]] std::optional<bool> do_keys_agree() const { return do_keys_agree_; }

 private:
  [[nodiscard]] std::optional<Name> name_in(const Bytes& kafka_key) const;
  Result<void> remember(const Bytes& kafka_key, const Name& name);

  FileChoice fields_;
  std::optional<Database> memory_;  // temporary; it is dropped when it or its disk is full
  std::optional<bool> do_keys_agree_;
};

}  // namespace coterie::tool

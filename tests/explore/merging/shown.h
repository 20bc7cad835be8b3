#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "tests/explore/records.h"

namespace coterie::explore::merge {

/// Asks the production code what records show. It remembers the answers, because many states have
/// the same records.
class Shown {
 public:
  struct Value {
    std::string text;  ///< in the form of History::value()
    std::uint64_t expires_ms = 0;
  };

  Records records;

  /// Returns the record that a read makes of two. 0 means no record.
  [[nodiscard]] Records::Id merged(Records::Id a, Records::Id b);
  [[nodiscard]] const Value& value(Records::Id record, std::uint64_t now_ms);

 private:
  std::map<std::pair<Records::Id, Records::Id>, Records::Id> merged_;
  std::map<std::pair<Records::Id, std::uint64_t>, Value> values_;
};

}  // namespace coterie::explore::merge

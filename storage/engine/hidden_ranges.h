#pragma once

#include <map>
#include <vector>

#include "base/bytes.h"
#include "storage/records/key.h"

namespace coterie {

/// Key ranges whose records reads must not see. The ranges do not overlap.
class HiddenRanges {
 public:
  void add(const KeyRange& range) { ends_.emplace(range.from, range.to); }
  void remove(const KeyRange& range) { ends_.erase(range.from); }
  [[nodiscard]] bool is_empty() const { return ends_.empty(); }
  [[nodiscard]] bool contains(BytesView key) const;
  /// Returns the parts of [from, to) that are not hidden, in ascending order. An empty `to` means
  /// no upper bound.
  [[nodiscard]] std::vector<KeyRange> visible_parts(BytesView from, BytesView to) const;

 private:
  using Ends = std::map<Bytes, Bytes, std::less<>>;
  /// Returns the first range that ends above `key`.
  [[nodiscard]] Ends::const_iterator first_above(BytesView key) const;

  Ends ends_;  // KeyRange::to by KeyRange::from
};

}  // namespace coterie

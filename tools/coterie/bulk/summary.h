#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/instant.h"
#include "tools/coterie/bulk/record_flow.h"

namespace coterie::tool {

/// Formats the result of import or compare: counts, seconds, and operations per second.
class Summary {
 public:
  [[nodiscard]] static Summary of_import();
  [[nodiscard]] static Summary of_compare();

  /// Returns a line such as "117,659 records in 2.31 s (50,934/s): 117,659 acknowledged, 0 failed".
  /// Leaves out some counts if they are 0.
  [[nodiscard]] std::string text(const Tally& tally, Duration time) const;
  /// Returns the result as a JSON object. An import has
  /// {"records":..,"acknowledged":..,"failed":..,"unknown":..,"siblings":..,"settled":..,
  /// "expired":..,"bad_lines":..,"seconds":..,"operations_per_second":..}. A comparison has the
  /// counts "equal", "different", "missing", "failed", "expired" and "bad_lines".
  [[nodiscard]] std::string json(const Tally& tally, Duration time) const;

 private:
  struct Count {
    std::string_view name;  // the name of this count in the JSON output
    std::string_view words;
    std::uint64_t Tally::*number;
    bool is_rare = false;
  };
  using Counts = std::vector<Count>;
  explicit Summary(Counts counts) : counts_(std::move(counts)) {}

  Counts counts_;
};

}  // namespace coterie::tool

#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/error.h"

namespace coterie::bench {

struct PlotFile {
  std::string name;
  std::string contents;
};

/// Draws SVG plots of a result that `coterie-bench compare --result` or `bench/scaling --result`
/// wrote. Returns an error if `result` does not have that form.
[[nodiscard]] Result<std::vector<PlotFile>> plots_of(std::string_view result);

}  // namespace coterie::bench

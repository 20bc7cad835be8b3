#pragma once

#include <cstdint>

namespace coterie {

/// How far a partition's change of owners has come (docs/architecture.md, Changes of owners;
/// ring/transition/configuration.h). A partition is stable again after the change is finished or
/// aborted. The enum's values are stored in epochs, so they must not change.
enum class Stage : std::uint8_t {
  stable = 0,
  open = 1,
  cut_over = 2,
  aborting = 4,
};

}  // namespace coterie

#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

namespace coterie::explore::flushes {

/// One thing that can happen next in the world `Rounds` or `Attempts`.
struct Step {
  enum class Kind : std::uint8_t {
    submit,
    round,
    lost_round,
    deliver,
    answer,
    prepare,
    learn,
    commit,
    give_up,
    copy
  };
  Kind kind = Kind::submit;
  std::size_t which = 0;
  std::string what;  // for people
};

[[nodiscard]] inline std::string describe(const Step& step) {
  return step.what;
}

}  // namespace coterie::explore::flushes

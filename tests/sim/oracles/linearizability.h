#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tests/sim/oracles/register_model.h"

namespace coterie::sim {

/// What is known about the calls on one partition key.
struct Judgement {
  enum class Verdict : std::uint8_t {
    linearizable,
    wrong,
    undecided,  ///< there are too many possible orders to try them all
  };
  Verdict verdict = Verdict::linearizable;
  std::string story{};  ///< if the verdict is `wrong`: the calls that do not fit
};

/// Looks for an order of the calls in which each takes effect between its begin and its end, and
/// each client is told what that order gives. This is the search of Wing and Gong ("Testing and
/// Verifying Concurrent Objects", 1993) with Lowe's memory of visited states ("Testing for
/// Linearizability", 2017).
[[nodiscard]] Judgement judge_calls(const std::vector<RegisterCall>& calls);

/// Describes a call and its result in one line.
[[nodiscard]] std::string text(const RegisterCall& call);

}  // namespace coterie::sim

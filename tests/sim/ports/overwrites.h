#pragma once

#include <memory>

#include "tests/sim/mix/activity.h"
#include "tests/sim/mix/scene.h"

namespace coterie::sim {

/// Puts, deletes and reads keys of an lww bucket and of a bucket with siblings, through the clients
/// that repeat requests: the ports' client in each node, and the SDK. A KeyJournal judges each key.
[[nodiscard]] std::unique_ptr<Activity> make_overwrites(Scene& scene);

}  // namespace coterie::sim

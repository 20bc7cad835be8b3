#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "node/ports/redis/commands/command.h"
#include "node/ports/redis/commands/geo/geohash.h"

namespace coterie::redis::geo {

/// The commands that search an area differ in how their words begin.
enum class Form : std::uint8_t { search, search_and_store, radius, radius_by_member };

void search(Invocation& call, Form form);
/// Returns the source of GEORADIUS or GEORADIUSBYMEMBER, and the key after STORE or STOREDIST.
[[nodiscard]] std::optional<std::vector<BytesView>> keys_of_radius(Words words);

// If an argument is invalid, these two functions make the command fail.
/// Reads a longitude, and the latitude after it.
[[nodiscard]] Point point_argument(Invocation& call, std::size_t index);
/// Returns the length of a unit such as "km", in metres.
[[nodiscard]] double unit_argument(Invocation& call, std::size_t index);

void answer_point(Reply& reply, Point point);
void answer_distance(Reply& reply, double distance);

}  // namespace coterie::redis::geo

#pragma once

#include <cstdint>
#include <vector>

#include "base/bytes.h"

/// Places on the earth as Redis stores them. Longitude and latitude each become 26 bits, and a
/// score interleaves those bits. So the places in one cell of a grid have one range of scores.
namespace coterie::redis::geo {

/// Redis leaves out the poles, like the maps of the web.
inline constexpr double latitude_most = 85.05112878;

struct Point {
  double longitude = 0;
  double latitude = 0;
};

/// A circle or a box around a point.
struct Area {
  Point center = {};
  bool is_box = false;
  double half_width_m = 0;   ///< the radius of a circle
  double half_height_m = 0;  ///< the same

  [[nodiscard]] bool contains(Point point) const;
};

struct ScoreRange {
  double from = 0;
  double to = 0;  ///< the first score after the range

  auto operator<=>(const ScoreRange&) const = default;
};

[[nodiscard]] double score_of(Point point);
/// Returns the middle of the cell that has this score. Any score is allowed.
[[nodiscard]] Point point_of(double score);
/// Returns the usual geohash of 11 characters.
[[nodiscard]] Bytes geohash_of(Point point);
[[nodiscard]] double distance_m(Point from, Point to);
/// Returns a few ranges that do not overlap, and together hold all places in the area.
[[nodiscard]] std::vector<ScoreRange> cover(const Area& area);

}  // namespace coterie::redis::geo

#include "node/ports/redis/commands/geo/geohash.h"

#include <algorithm>
#include <cmath>
#include <numbers>

namespace coterie::redis::geo {
namespace {

constexpr int axis_bits = 26;
constexpr double axis_cells = 1 << axis_bits;
constexpr double earth_radius_m = 6372797.560856;  // the value that Redis uses
constexpr double radians_a_degree = std::numbers::pi / 180;

/// Returns the number of the cell on an axis that runs from -`most` to `most`.
std::int64_t cell_of(double degrees, double most) {
  return static_cast<std::int64_t>(std::floor((degrees + most) / (2 * most) * axis_cells));
}

double middle_of(std::uint64_t cell, double most) {
  const auto edge = [most](std::uint64_t number) {
    return -most + static_cast<double>(number) / axis_cells * (2 * most);
  };
  return std::min((edge(cell) + edge(cell + 1)) / 2, most);
}

std::uint64_t interleave(std::int64_t column, std::int64_t row) {
  std::uint64_t bits = 0;
  for (int i = 0; i <= axis_bits; ++i) {
    bits |= static_cast<std::uint64_t>((column >> i & 1) << 1 | (row >> i & 1)) << 2 * i;
  }
  return bits;
}

std::uint64_t even_bits(std::uint64_t bits) {
  std::uint64_t out = 0;
  for (int i = 0; i < 32; ++i) out |= (bits >> 2 * i & 1) << i;
  return out;
}

/// Returns how many degrees of longitude the area may reach to each side.
double longitude_reach(const Area& area, double farthest_latitude) {
  const double angle = area.half_width_m / (2 * earth_radius_m);
  if (angle >= std::numbers::pi / 2) return 180;
  const double sine = std::sin(angle) / std::cos(farthest_latitude * radians_a_degree);
  return sine >= 1 ? 180 : 2 * std::asin(sine) / radians_a_degree;
}

}  // namespace

bool Area::contains(Point point) const {
  if (!is_box) return distance_m(center, point) <= half_width_m;
  return distance_m(point, {point.longitude, center.latitude}) <= half_height_m &&
         distance_m(point, {center.longitude, point.latitude}) <= half_width_m;
}

double score_of(Point point) {
  return static_cast<double>(
      interleave(cell_of(point.longitude, 180), cell_of(point.latitude, latitude_most)));
}

Point point_of(double score) {
  const auto bits =
      static_cast<std::uint64_t>(static_cast<std::int64_t>(std::clamp(score, -0x1p62, 0x1p62)));
  return {middle_of(even_bits(bits >> 1), 180), middle_of(even_bits(bits), latitude_most)};
}

Bytes geohash_of(Point point) {
  const std::uint64_t bits = interleave(cell_of(point.longitude, 180), cell_of(point.latitude, 90));
  Bytes out;
  for (int shift = 2 * axis_bits - 5; shift > 0; shift -= 5) {
    out += "0123456789bcdefghjkmnpqrstuvwxyz"[bits >> shift & 31];
  }
  return out + '0';
}

double distance_m(Point from, Point to) {
  const double here = from.latitude * radians_a_degree;
  const double there = to.latitude * radians_a_degree;
  const double east =
      std::sin((to.longitude * radians_a_degree - from.longitude * radians_a_degree) / 2);
  if (east == 0) return earth_radius_m * std::abs(there - here);
  const double north = std::sin((there - here) / 2);
  const double haversine = north * north + std::cos(here) * std::cos(there) * east * east;
  return 2 * earth_radius_m * std::asin(std::sqrt(std::min(haversine, 1.0)));
}

std::vector<ScoreRange> cover(const Area& area) {
  const double height = area.half_height_m / earth_radius_m / radians_a_degree;
  const double south = std::max(area.center.latitude - height, -latitude_most);
  const double north = std::min(area.center.latitude + height, latitude_most);
  const double width = longitude_reach(area, std::max(-south, north));
  // One more cell on each side makes up for rounding.
  const std::int64_t west = cell_of(area.center.longitude - width, 180) - 1;
  const std::int64_t east = cell_of(area.center.longitude + width, 180) + 1;
  const std::int64_t bottom = std::max<std::int64_t>(cell_of(south, latitude_most) - 1, 0);
  const std::int64_t top = cell_of(north, latitude_most) + 1;
  // Join cells until the area lies in at most four by four of them.
  int shift = 0;
  while ((east >> shift) - (west >> shift) > 3 || (top >> shift) - (bottom >> shift) > 3) ++shift;
  const std::int64_t columns = std::int64_t{1} << (axis_bits - shift);
  std::vector<ScoreRange> out;
  const auto add = [&](std::int64_t column, std::int64_t row) {
    const auto from = static_cast<double>(interleave(column << shift, row << shift));
    out.push_back({from, from + std::ldexp(1, 2 * shift)});
  };
  for (std::int64_t row = bottom >> shift; row <= top >> shift; ++row) {
    for (std::int64_t column = west >> shift; column <= east >> shift; ++column) {
      const std::int64_t wrapped = column & (columns - 1);
      add(wrapped, row);
      // The longitude 180 has a column of its own, beyond the last one.
      if (wrapped == 0) add(columns, row);
    }
  }
  std::ranges::sort(out);
  out.erase(std::ranges::unique(out).begin(), out.end());
  return out;
}

}  // namespace coterie::redis::geo

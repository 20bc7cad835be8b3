#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace coterie::bench {

struct Axis {
  std::string title;  // title of the axis, with its unit
  bool is_log = false;
};

/// A tick mark: a position on an axis, and the number that labels it.
struct Tick {
  double at = 0;
  std::string text;
};

struct Series {
  std::string name;
  /// An index into the HTML page's color palette. When several systems are compared, each has the
  /// same color in every plot.
  std::size_t color = 0;
  struct Point {
    double x = 0;
    double y = 0;
    std::string note;  // the point's tooltip; if empty, the tooltip shows x and y
  };
  std::vector<Point> points;
};

struct LinePlot {
  Axis x;
  Axis y;
  std::vector<Series> series;
  /// The ticks of the x axis. If this is empty, they are chosen from the values.
  std::vector<Tick> x_ticks;
};

struct Bar {
  std::string name;
  std::size_t color = 0;
  double value = 0;
  /// The minimum and maximum, if the bar summarizes several measurements. `value` is then their
  /// median.
  double least = 0;
  double most = 0;
  bool is_doubtful = false;
};

struct BarPlot {
  std::string unit;
  std::vector<Bar> bars;
};

/// Returns the plot as SVG. Its colors come from the CSS classes of page_of(). On a logarithmic
/// axis, points at or below zero are left out. If the plot has no points, the picture says that
/// nothing was measured.
[[nodiscard]] std::string svg_of(const LinePlot& plot);
[[nodiscard]] std::string svg_of(const BarPlot& plot);

/// Returns round numbers for the ticks of an axis. There are at least two, and they cover the range
/// from `least` to `most`.
[[nodiscard]] std::vector<Tick> ticks_of(double least, double most, bool is_log);
/// Formats a number compactly: 1234567 becomes "1.23M", and 0.0123 stays "0.0123".
[[nodiscard]] std::string short_number(double number);
/// Escapes text for use in HTML or SVG.
[[nodiscard]] std::string escaped(std::string_view text);

/// Turns `svg`, a result of svg_of(), into a standalone SVG file by embedding the colors that the
/// HTML page would otherwise supply.
[[nodiscard]] std::string file_of(const std::string& svg);

struct Figure {
  std::string title;
  std::string explanation;
  std::string svg;
};

/// Returns a self-contained HTML page that follows the reader's light or dark system theme. `intro`
/// and `tables` are HTML, not plain text.
[[nodiscard]] std::string page_of(const std::string& title, const std::string& intro,
                                  const std::vector<Figure>& figures, const std::string& tables);

}  // namespace coterie::bench

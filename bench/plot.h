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

/// A position on an axis, and the number that is written there.
struct Tick {
  double at = 0;
  std::string text;
};

struct Series {
  std::string name;
  /// The index of a color in the page's list of colors. In a comparison, a system has the same
  /// color in every plot.
  std::size_t color = 0;
  struct Point {
    double x = 0;
    double y = 0;
    std::string note;  // shown when the mouse is over the point; if empty, x and y are shown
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
  /// The lowest and highest result, if the bar stands for several rounds. `value` is then the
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
/// Writes 1234567 as 1.23M, and 0.0123 as 0.0123.
[[nodiscard]] std::string short_number(double number);
/// Escapes text for use in HTML or SVG.
[[nodiscard]] std::string escaped(std::string_view text);

/// Makes the contents of an SVG file. `svg` is a picture that svg_of() has returned. The file
/// includes the colors, so that the picture can be shown without the page.
[[nodiscard]] std::string file_of(const std::string& svg);

struct Figure {
  std::string title;
  std::string explanation;
  std::string svg;
};

/// Returns an HTML page that loads no other files. It has light or dark colors, depending on the
/// settings of the reader's system. `intro` and `tables` are HTML, not plain text.
[[nodiscard]] std::string page_of(const std::string& title, const std::string& intro,
                                  const std::vector<Figure>& figures, const std::string& tables);

}  // namespace coterie::bench

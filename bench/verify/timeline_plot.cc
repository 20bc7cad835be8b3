#include <algorithm>
#include <cmath>
#include <cstddef>
#include <utility>

#include <fmt/format.h>

#include "bench/plots/plot.h"
#include "bench/verify/report.h"

namespace coterie::bench::verify {
namespace {

constexpr double plot_width = 1280;
constexpr double plot_left = 84;
constexpr double plot_right = plot_width - 84;
constexpr double lane_height = 20;
constexpr double latency_height = 190;
constexpr double errors_height = 110;
constexpr double panel_gap = 40;
// These are indexes into the colors of the page.
constexpr std::array<int, fault_names.size()> fault_colors{7, 6, 3, 4, 2};
constexpr int violation_color = 0;
constexpr int median_color = 6;
constexpr int p99_color = 7;
constexpr int failed_color = 1;
constexpr int unknown_color = 3;

/// Draws panels from top to bottom. All have the same time axis.
class TimelinePlot {
 public:
  TimelinePlot(const History& history, const Verdict& verdict)
      : history_(history),
        verdict_(verdict),
        length_(verdict.timeline.step * static_cast<Micros>(verdict.timeline.intervals.size())) {}

  std::string draw() {
    draw_faults();
    draw_latencies();
    draw_errors();
    const double seconds = static_cast<double>(length_) / 1e6;
    for (const Tick& tick : ticks_of(0, seconds, false)) {
      if (tick.at > seconds) continue;
      text(x_of(static_cast<Micros>(tick.at * 1e6)), top_ + 18, "middle", tick.text + " s");
    }
    // Pale bands carry the faults through all panels.
    std::string bands;
    for (const Fault& fault : history_.faults) {
      if (fault.changes_ring()) continue;
      bands += bar(fault.start, fault.end, {0, top_}, color_of(fault.kind), "");
    }
    return fmt::format(
        R"(<svg viewBox="0 0 {} {}" role="img" aria-label="Faults, latency and errors over time">)"
        R"(<g opacity=".1">{}</g>{}</svg>)",
        plot_width, top_ + 30, bands, out_);
  }

 private:
  static int color_of(FaultKind kind) { return fault_colors[static_cast<std::size_t>(kind)]; }

  [[nodiscard]] double x_of(Micros time) const {
    const auto part =
        static_cast<double>(std::clamp<Micros>(time, 0, length_)) / static_cast<double>(length_);
    return plot_left + part * (plot_right - plot_left);
  }

  [[nodiscard]] std::string bar(Micros from, Micros to, std::pair<double, double> y, int color,
                                const std::string& note) const {
    return fmt::format(
        R"(<rect x="{:.1f}" width="{:.1f}" y="{:.1f}" height="{:.1f}" class="bar c{}">)"
        "<title>{}</title></rect>",
        x_of(from), std::max(2.0, x_of(to) - x_of(from)), y.first, y.second - y.first, color,
        escaped(note));
  }

  void text(double x, double y, const char* anchor, const std::string& words) {
    out_ += fmt::format(R"(<text x="{:.1f}" y="{:.1f}" text-anchor="{}">{}</text>)", x, y, anchor,
                        escaped(words));
  }

  void grid_line(double y, const std::string& label) {
    out_ += fmt::format(R"(<line x1="{0}" x2="{1}" y1="{2:.1f}" y2="{2:.1f}" class="grid"/>)",
                        plot_left, plot_right, y);
    text(plot_left - 8, y + 4, "end", label);
  }

  void legend(int row, int color, const std::string& name) {
    const double y = top_ + 8 + 18 * row;
    out_ += fmt::format(R"(<circle cx="{}" cy="{}" r="5" class="dot c{}"/>)", plot_right + 14, y,
                        color);
    text(plot_right + 24, y + 4, "start", name);
  }

  void begin_panel(const std::string& title) {
    top_ += panel_gap;
    text(plot_left, top_ - 10, "start", title);
  }

  void draw_faults() {
    const auto lane = [this](const std::string& name, const std::string& bars) {
      if (bars.empty()) return;
      grid_line(top_ + lane_height / 2, name);
      out_ += bars;
      top_ += lane_height;
    };
    for (std::size_t kind = 0; kind < fault_names.size(); ++kind) {
      std::string bars;
      for (const Fault& fault : history_.faults) {
        if (static_cast<std::size_t>(fault.kind) != kind) continue;
        bars += bar(fault.start, fault.end, {top_ + 4, top_ + lane_height - 4},
                    color_of(fault.kind), fault.nodes);
      }
      lane(std::string(fault_names[kind]), bars);
    }
    std::string marks;
    for (const Violation& each : verdict_.examples) {
      marks += bar(each.at, each.at, {top_, top_ + lane_height}, violation_color, each.text);
    }
    lane("violation", marks);
  }

  void draw_latencies() {
    begin_panel("latency, ms");
    const auto& [step, intervals] = verdict_.timeline;
    Micros most = 10'000;
    for (const Interval& interval : intervals) most = std::max(most, interval.latency.p99);
    const auto ticks = ticks_of(0.1, static_cast<double>(most) / 1e3, true);
    const auto y_of = [&](double ms) {
      const double least = ticks.front().at;
      const double part = std::log(std::max(ms, least) / least) / std::log(ticks.back().at / least);
      return top_ + latency_height * (1 - part);
    };
    for (const Tick& tick : ticks) grid_line(y_of(tick.at), tick.text);
    for (const auto& [figure, color] :
         {std::pair{&Spread::p99, p99_color}, std::pair{&Spread::median, median_color}}) {
      std::string path;
      for (std::size_t i = 0; i < intervals.size(); ++i) {
        if (intervals[i].succeeded == 0) continue;
        const bool follows_gap = i == 0 || intervals[i - 1].succeeded == 0;
        path += fmt::format("{}{:.1f} {:.1f}", follows_gap ? 'M' : 'L',
                            x_of(static_cast<Micros>(i) * step + step / 2),
                            y_of(static_cast<double>(intervals[i].latency.*figure) / 1e3));
      }
      out_ += fmt::format(R"(<path d="{}" class="line c{}"/>)", path, color);
    }
    legend(0, p99_color, "p99");
    legend(1, median_color, "median");
    top_ += latency_height;
  }

  void draw_errors() {
    begin_panel("errors");
    const auto& [step, intervals] = verdict_.timeline;
    std::uint64_t most = 5;
    for (const Interval& each : intervals) most = std::max(most, each.failed + each.unknown);
    const auto ticks = ticks_of(0, static_cast<double>(most), false);
    const auto y_of = [&](auto count) {
      return top_ + errors_height * (1 - static_cast<double>(count) / ticks.back().at);
    };
    for (const Tick& tick : ticks) grid_line(y_of(tick.at), tick.text);
    Micros from = 0;
    for (const Interval& each : intervals) {
      const auto note = fmt::format("{} failed, {} unknown", each.failed, each.unknown);
      const double middle = y_of(each.failed);
      if (each.failed > 0) out_ += bar(from, from + step, {middle, y_of(0)}, failed_color, note);
      if (each.unknown > 0) {
        out_ +=
            bar(from, from + step, {y_of(each.failed + each.unknown), middle}, unknown_color, note);
      }
      from += step;
    }
    legend(0, unknown_color, "unknown");
    legend(1, failed_color, "failed");
    top_ += errors_height;
  }

  const History& history_;
  const Verdict& verdict_;
  Micros length_;
  double top_ = 0;  ///< where the next panel begins
  std::string out_;
};

}  // namespace

std::string timeline_svg(const History& history, const Verdict& verdict) {
  return TimelinePlot(history, verdict).draw();
}

}  // namespace coterie::bench::verify

#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/histogram.h"
#include "base/instant.h"
#include "node/shard/shard_status.h"

namespace coterie::admin {

/// Builds the text of the /metrics page in the Prometheus format, with HELP and TYPE lines for each
/// metric.
class Page {
 public:
  void head(std::string_view name, std::string_view type, std::string_view help) {
    text_ += fmt::format("# HELP coterie_{} {}\n# TYPE coterie_{} {}\n", name, help, name, type);
  }
  template <class Value>
  void line(std::string_view name, const std::string& labels, Value value) {
    const std::string braced = labels.empty() ? "" : "{" + labels + "}";
    text_ += fmt::format("coterie_{}{} {}\n", name, braced, value);
  }
  template <class Value>
  void gauge(std::string_view name, std::string_view help, Value value) {
    head(name, "gauge", help);
    line(name, "", value);
  }
  /// Writes one of the standard Prometheus metrics whose names begin with `process_`.
  template <class Value>
  void process(std::string_view name, std::string_view help, Value value) {
    text_ += fmt::format("# HELP process_{0} {1}\n# TYPE process_{0} {2}\nprocess_{0} {3}\n", name,
                         help, name.ends_with("_total") ? "counter" : "gauge", value);
  }
  void counter(std::string_view name, std::string_view help, std::uint64_t value) {
    head(name, "counter", help);
    line(name, "", value);
  }
  /// Writes a metric with one line for each item. It is a counter if its name ends in `_total`.
  template <class Items, class Labels, class Figure>
  void each(std::string_view name, std::string_view help, const Items& items, Labels labels,
            Figure figure) {
    head(name, name.ends_with("_total") ? "counter" : "gauge", help);
    for (const auto& item : items) line(name, labels(item), figure(item));
  }
  [[nodiscard]] std::string take() { return std::move(text_); }

 private:
  std::string text_;
};

/// Returns `name="value"`, with the value escaped for the Prometheus text format.
[[nodiscard]] std::string label(std::string_view name, std::string_view value);
[[nodiscard]] std::string shard_label(const ShardStatus& shard);

[[nodiscard]] inline double in_seconds(Duration time) {
  return std::chrono::duration<double>(time).count();
}

/// Writes the lines of a histogram. `which` holds its labels.
void write_histogram(Page& page, const std::string& name, const std::string& which,
                     const Histogram& histogram);

}  // namespace coterie::admin

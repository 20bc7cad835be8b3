#include "node/ports/admin/metrics/metrics_page.h"

#include <array>
#include <chrono>

namespace coterie::admin {
namespace {

std::string escaped(std::string_view value) {
  std::string out;
  for (const char c : value) {
    if (c == '\\' || c == '"') out += '\\';
    if (c == '\n') {
      out += "\\n";
    } else {
      out += c;
    }
  }
  return out;
}

}  // namespace

std::string label(std::string_view name, std::string_view value) {
  return fmt::format("{}=\"{}\"", name, escaped(value));
}

std::string shard_label(const ShardStatus& shard) {
  return label("shard", std::to_string(shard.shard.value));
}

void write_histogram(Page& page, const std::string& name, const std::string& which,
                     const Histogram& histogram) {
  using namespace std::chrono_literals;
  static constexpr std::array<Duration, 17> bounds = {50us,   100us, 250us, 500us, 1ms,  2ms,
                                                      2500us, 5ms,   10ms,  25ms,  50ms, 100ms,
                                                      250ms,  500ms, 1s,    5s,    60s};
  for (const auto bound : bounds) {
    page.line(name + "_bucket", which + "," + label("le", fmt::format("{}", in_seconds(bound))),
              histogram.count_within(bound));
  }
  page.line(name + "_bucket", which + "," + label("le", "+Inf"), histogram.count());
  page.line(name + "_sum", which, in_seconds(histogram.sum()));
  page.line(name + "_count", which, histogram.count());
}

}  // namespace coterie::admin

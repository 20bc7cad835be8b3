#include "tests/sim/ranges/series.h"

#include <algorithm>

#include "tests/sim/nodes/story.h"

namespace coterie::sim {
namespace {

bool has_sort_key(const wire::SortKeyRange& range, BytesView key) {
  return key >= range.from && (range.to.empty() || key < range.to);
}

/// Says what one scan must and may show of the puts to one sort key.
struct SeriesRules {
  const Series& series;
  const Series::Scan& scan;
  bool has_wrong_clocks;
  const Bytes& key;
  const std::deque<Series::Put>& puts;

  [[nodiscard]] bool must_show(const Series::Put& put) const {
    if (put.outcome != Outcome::done || put.end >= scan.begin) return false;
    if (put.time_to_live != Duration() &&
        (has_wrong_clocks || put.begin + put.time_to_live < scan.end + Series::clock_slack)) {
      return false;
    }
    // With wrong clocks, an earlier put may have the later timestamp.
    const auto may_replace = [&](const Series::Put& other) {
      return &other != &put && other.begin < scan.end &&
             (has_wrong_clocks || other.begin > put.begin);
    };
    // With wrong clocks, a node may also go on with a removal that its client has given up.
    const auto may_remove = [&](const Series::Removal& removal) {
      const bool is_endless = has_wrong_clocks && removal.outcome != Outcome::done;
      return has_sort_key(removal.range, key) && removal.begin < scan.end &&
             (is_endless || removal.end > put.begin);
    };
    return (series.keeps_siblings || std::ranges::none_of(puts, may_replace)) &&
           std::ranges::none_of(series.removals, may_remove);
  }

  [[nodiscard]] bool may_show(const Series::Put& put) const {
    if (put.begin > scan.end || put.outcome == Outcome::refused) return false;
    if (put.outcome != Outcome::done) return true;
    if (put.time_to_live != Duration() && !has_wrong_clocks &&
        put.end + put.time_to_live + Series::clock_slack < scan.begin) {
      return false;
    }
    return std::ranges::none_of(series.removals, [&](const Series::Removal& removal) {
      return removal.outcome == Outcome::done && has_sort_key(removal.range, key) &&
             put.end < removal.begin && removal.end < scan.begin &&
             !(has_wrong_clocks && put.time_to_live != Duration());
    });
  }

  [[nodiscard]] bool must_show_any() const {
    return std::ranges::any_of(puts, [this](const auto& put) { return must_show(put); });
  }
  [[nodiscard]] bool may_show_any() const {
    return std::ranges::any_of(puts, [this](const auto& put) { return may_show(put); });
  }

  /// Returns an empty text if the scan has shown the sort key correctly.
  [[nodiscard]] std::string fault() const {
    const auto shown = scan.shown.find(key);
    if (shown == scan.shown.end()) return must_show_any() ? "lacks " + key : "";
    if (!may_show_any()) return "shows " + key + ", which is gone";
    if (scan.shape == wire::RangeShape::keys) return "";
    std::set<Bytes> values = shown->second;
    for (const Series::Put& put : puts) {
      const bool is_shown = values.erase(put.value) != 0;
      if (is_shown ? !may_show(put) : must_show(put)) {
        return (is_shown ? "shows " : "lacks ") + key + " = " + put.value;
      }
    }
    return values.empty() ? "" : "shows a strange value of " + key;
  }
};

}  // namespace

std::optional<Violation> Series::judge(const Scan& scan, bool has_wrong_clocks) const {
  const auto violation = [&](const std::string& what) {
    return Violation{"ranges", "the scan of " + bucket + " from " + seconds_text(scan.begin) +
                                   " to " + seconds_text(scan.end) + " " + what};
  };
  for (const auto& [key, values] : scan.shown) {
    if (!puts.contains(key) || !has_sort_key(scan.range, key)) return violation("shows " + key);
  }
  std::uint64_t least = 0;
  std::uint64_t most = 0;
  for (auto at = puts.lower_bound(scan.range.from);
       at != puts.end() && has_sort_key(scan.range, at->first); ++at) {
    const SeriesRules rules{*this, scan, has_wrong_clocks, at->first, at->second};
    if (scan.shape == wire::RangeShape::count) {
      least += rules.must_show_any() ? 1U : 0U;
      most += rules.may_show_any() ? 1U : 0U;
    } else if (const std::string fault = rules.fault(); !fault.empty()) {
      return violation(fault);
    }
  }
  if (scan.count >= least && scan.count <= most) return std::nullopt;
  return violation("counts " + std::to_string(scan.count) + ", but there are " +
                   std::to_string(least) + " to " + std::to_string(most));
}

}  // namespace coterie::sim

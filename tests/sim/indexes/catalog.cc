#include "tests/sim/indexes/catalog.h"

#include <algorithm>

#include "tests/sim/nodes/story.h"
#include "tests/sim/ranges/series.h"

namespace coterie::sim {
namespace {

bool passes_filter(const Catalog::Filter& filter, const Catalog::Term& term) {
  const auto& [tag, number] = term;
  return (filter.tag.empty() || tag == filter.tag) && tag >= filter.tag_from &&
         (filter.tag_to.empty() || tag < filter.tag_to) && tag.starts_with(filter.tag_prefix) &&
         number >= filter.number_from && number < filter.number_to;
}

/// What gets of one record may have returned during a query.
struct ReadableValues {
  Catalog::Values values;
  bool is_certain = true;  // each get would have returned exactly these values
};

ReadableValues readable_during(const Catalog::Call& query, const std::deque<Catalog::Write>& writes,
                               Catalog::Promises promises) {
  ReadableValues out{.values = {}, .is_certain = promises.quorums_meet};
  Catalog::Values unsettled;
  bool has_delete = false;
  const Catalog::Write* last_settled = nullptr;
  for (const Catalog::Write& write : writes) {
    if (write.outcome == Outcome::refused || write.begin > query.end) continue;
    const bool is_settled = write.outcome == Outcome::done && write.end < query.begin;
    if (!is_settled || (has_delete && promises.may_misorder)) out.is_certain = false;
    if (is_settled && write.replaces && promises.quorums_meet) out.values.clear();
    // A write in doubt may take effect at any later time.
    (is_settled ? out.values : unsettled).insert(write.values.begin(), write.values.end());
    has_delete = has_delete || write.values.empty();
    if (is_settled) last_settled = &write;
  }
  if (last_settled != nullptr && last_settled->time_to_live != Duration()) {
    const Catalog::Write& write = *last_settled;
    const bool has_clocks = promises.quorums_meet && !promises.has_wrong_clocks;
    if (has_clocks && write.end + write.time_to_live + Series::clock_slack < query.begin) {
      out.values.clear();
    } else if (!has_clocks || write.begin + write.time_to_live < query.end + Series::clock_slack) {
      out.is_certain = false;
    }
  }
  out.values.merge(unsettled);
  return out;
}

/// Each function returns an empty text if the query has kept its rule.
struct SearchRules {
  const Catalog& catalog;
  const Catalog::Search& search;
  Catalog::Promises promises;

  [[nodiscard]] static std::string text_of(const Catalog::Name& name) {
    return name.first + "/" + name.second;
  }
  [[nodiscard]] std::optional<Catalog::Term> rank_of(const Catalog::Name& name,
                                                     const Catalog::Values& values) const {
    return catalog.first_match(search, name, values);
  }

  [[nodiscard]] std::string fault_in_results() const {
    const bool has_values = search.shape == wire::RangeShape::records;
    std::optional<Catalog::Term> last;
    for (const auto& [name, values] : search.found) {
      const auto record = catalog.records.find(name);
      if (record == catalog.records.end()) return "invents " + text_of(name);
      const ReadableValues readable = readable_during(search, record->second, promises);
      for (const Bytes& value : values) {
        if (readable.values.contains(value)) continue;
        return "shows " + text_of(name) + " with a value that it has not: " + value.substr(0, 40);
      }
      if (has_values && readable.is_certain && values != readable.values) {
        return "lacks a value of " + text_of(name);
      }
      const auto rank = rank_of(name, has_values ? values : readable.values);
      if (!rank) return "shows " + text_of(name) + ", which does not match";
      if (!has_values && !readable.is_certain) continue;
      if (last && (search.descends ? *last < *rank : *rank < *last)) {
        return "shows " + text_of(name) + " out of order";
      }
      last = rank;
    }
    return "";
  }

  [[nodiscard]] std::string fault_in_coverage() const {
    const bool counts = search.shape == wire::RangeShape::count;
    std::map<Catalog::Name, std::size_t> times;
    for (const auto& each : search.found) ++times[each.first];
    std::uint64_t least = 0;
    std::uint64_t most = 0;
    for (const auto& [name, writes] : catalog.records) {
      const ReadableValues readable = readable_during(search, writes, promises);
      if (!readable.is_certain) {
        // A record that changes during the query may appear once for each matching value.
        for (const Bytes& value : readable.values) most += rank_of(name, {value}) ? 1U : 0U;
      } else if (rank_of(name, readable.values)) {
        ++least;
        ++most;
        if (counts || times[name] == 1) continue;
        return "shows " + text_of(name) + " " + std::to_string(times[name]) + " times";
      }
    }
    if (!counts || (search.count >= least && search.count <= most)) return "";
    return "counts " + std::to_string(search.count) + ", but there are " + std::to_string(least) +
           " to " + std::to_string(most);
  }
};

}  // namespace

std::optional<Catalog::Term> Catalog::first_match(const Search& search, const Name& name,
                                                  const Values& values) const {
  const Filter& filter = search.filter;
  if (!filter.partition_key.empty() && name.first != filter.partition_key) return std::nullopt;
  const Term* first = nullptr;
  for (const Bytes& value : values) {
    const auto known = terms.find(value);
    if (known == terms.end()) continue;
    for (const Term& term : known->second) {
      const bool is_earlier = first == nullptr || (search.descends ? *first < term : term < *first);
      if (is_earlier && passes_filter(filter, term)) first = &term;
    }
  }
  if (first == nullptr) return std::nullopt;
  return *first;
}

std::optional<Violation> Catalog::judge(const Search& search, Promises promises) const {
  const SearchRules rules{*this, search, promises};
  std::string fault = rules.fault_in_results();
  if (fault.empty()) fault = rules.fault_in_coverage();
  if (fault.empty()) return std::nullopt;
  return Violation{"indexes", "the query of " + bucket + " from " + seconds_text(search.begin) +
                                  " to " + seconds_text(search.end) + " " + fault};
}

}  // namespace coterie::sim

#include <algorithm>
#include <set>

#include "bench/verify/judge/checks.h"
#include "bench/verify/judge/versions.h"

namespace coterie::bench::verify {
namespace {

bool changes_during(const Versions& versions, const Operation& query) {
  return std::ranges::any_of(versions.all(), [&query](const Versions::Version& version) {
    const Operation& write = *version.write;
    // A write in doubt may spread at any time.
    return write.may_take_effect() && write.start <= query.end &&
           (!write.is_ok() || write.end >= query.start);
  });
}

/// Returns a write whose value matches the query and was not replaced before it, or null.
const Operation* match_of(const Versions& versions, const Operation& query) {
  for (const Versions::Version& version : versions.all()) {
    const Operation& write = *version.write;
    const bool is_current =
        write.is_ok() && write.end < query.start &&
        (version.replaced_by == nullptr || version.replaced_by->end > query.end);
    if (is_current && write.action == Action::write && write.argument == query.argument) {
      return &write;
    }
  }
  return nullptr;
}

void check_result_matches(const Versions& versions, const Operation& result, Findings& findings) {
  std::vector<const Operation*> shown{&result};
  for (const Value value : result.values) {
    const auto index = versions.find(value);
    if (!index) continue;
    shown.push_back(versions.all()[*index].write);
    if (shown.back()->argument == result.argument) return;
  }
  findings.add(Rule::query, "a query returns a record that does not match", shown);
}

void count_properties(const Versions& versions, const Operation& read, Findings& findings) {
  bool follows_put = false;
  bool follows_replacement = false;
  for (const Versions::Version& version : versions.all()) {
    const Operation& write = *version.write;
    follows_put |= write.is_ok() && write.end < read.start;
    follows_replacement |= version.replaced_by != nullptr && version.replaced_by->end < read.start;
  }
  if (follows_put) findings.count(Property::kept);
  if (follows_replacement) findings.count(Property::one_effect);
}

}  // namespace

void check_siblings(Operations operations, Findings& findings) {
  const Versions versions(operations, false);
  for (const Operation* read : operations) {
    if (!read->shows_key()) continue;
    versions.check_values(*read, findings);
    count_properties(versions, *read, findings);
    const auto miss = versions.first_miss(*read);
    if (!miss) continue;
    if (miss->replaced == nullptr) {
      findings.add(Rule::lost, "a read lacks an acknowledged value that nothing has replaced",
                   {miss->write, read});
    } else {
      findings.add(Rule::resurrected, "a value is back after it was deleted or replaced",
                   {miss->replaced, miss->write, read});
    }
  }
}

std::vector<Micros> check_staleness(Operations operations, Micros promised_until,
                                    Findings& findings) {
  const Versions versions(operations, false);
  std::vector<Micros> ages;
  for (const Operation* read : operations) {
    if (!read->shows_key()) continue;
    versions.check_values(*read, findings);
    if (read->end < promised_until) count_properties(versions, *read, findings);
    const auto miss = versions.first_miss(*read);
    if (!miss) continue;
    ages.push_back(read->start - miss->write->end);
    if (read->end >= promised_until) continue;
    findings.add(Rule::stale, "a read misses an acknowledged write, although the quorums overlap",
                 {miss->replaced, miss->write, read});
  }
  return ages;
}

void check_listing(const Operation& listing, Findings& findings) {
  std::set<Value> keys;
  for (const Value key : listing.values) {
    if (key < listing.key || key >= Value{listing.key} + keys_per_group) {
      findings.add(Rule::query, "a range or a query returns a key from outside it", {&listing});
    } else if (!keys.insert(key).second && listing.action == Action::range) {
      findings.add(Rule::twice, "a range returns a record twice", {&listing});
    }
  }
}

void check_queries(Operations operations, const QueriesByTag& queries, Findings& findings) {
  const Versions versions(operations, false);
  std::set<Value> tags;
  for (const Operation* each : operations) {
    if (each->action == Action::write) tags.insert(each->argument);
    if (each->action == Action::result) check_result_matches(versions, *each, findings);
  }
  for (const Value tag : tags) {
    const auto asked = queries.find(tag);
    if (asked == queries.end()) continue;
    for (const Operation* query : asked->second) {
      const auto times = std::ranges::count(query->values, Value{operations.front()->key});
      if (changes_during(versions, *query)) continue;
      const Operation* match = match_of(versions, *query);
      if (match != nullptr) findings.count(Property::queries);
      if (times == 1) continue;
      if (times > 1) {
        findings.add(Rule::twice, "a query returns an unchanged record twice", {match, query});
      } else if (match != nullptr) {
        findings.add(Rule::query, "a query misses a record that matches", {match, query});
      }
    }
  }
}

}  // namespace coterie::bench::verify

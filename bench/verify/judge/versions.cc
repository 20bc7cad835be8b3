#include "bench/verify/judge/versions.h"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace coterie::bench::verify {

Versions::Versions(Operations operations, bool is_last_write_wins) {
  std::map<std::uint32_t, std::vector<Value>> known_to_session;
  for (const Operation* each : operations) {
    if (is_last_write_wins && each->shows_key()) {
      auto& known = known_to_session[each->client];
      known.insert(known.end(), each->values.begin(), each->values.end());
    }
    if (!each->is_write()) continue;
    Version version{.write = each};
    for (const Value value : is_last_write_wins ? known_to_session[each->client] : each->values) {
      if (const auto earlier = find(value)) version.replaces.push_back(*earlier);
    }
    if (is_last_write_wins && each->is_ok()) known_to_session[each->client] = {each->value};
    by_value_[each->value] = versions_.size();
    versions_.push_back(std::move(version));
  }
  const auto keep_first = [](const Operation*& first, const Operation* other) {
    if (other != nullptr && (first == nullptr || other->end < first->end)) first = other;
  };
  for (std::size_t i = versions_.size(); i-- > 0;) {
    const Version& version = versions_[i];
    for (const std::size_t earlier : version.replaces) {
      keep_first(versions_[earlier].replaced_by, version.replaced_by);
      if (version.write->is_ok()) keep_first(versions_[earlier].replaced_by, version.write);
    }
  }
}

std::optional<std::size_t> Versions::find(Value value) const {
  const auto found = by_value_.find(value);
  return found == by_value_.end() ? std::nullopt : std::optional(found->second);
}

void Versions::check_values(const Operation& read, Findings& findings) const {
  for (const Value value : read.values) {
    const auto index = find(value);
    const Operation* write = index ? versions_[*index].write : nullptr;
    if (!findings.check_origin(read, write)) continue;
    if (std::ranges::count(read.values, value) > 1) {
      findings.add(Rule::twice, "a write has taken effect twice", {write, &read});
    }
    for (const std::size_t earlier : versions_[*index].replaces) {
      const Operation* old = versions_[earlier].write;
      if (std::ranges::count(read.values, old->value) == 0) continue;
      findings.add(Rule::resurrected, "a read shows a value beside the one that has replaced it",
                   {old, write, &read});
    }
  }
}

std::vector<bool> Versions::reflected_by(const Operation& read) const {
  std::vector<bool> reflected(versions_.size());
  for (const Value value : read.values) {
    if (const auto index = find(value)) reflected[*index] = true;
  }
  for (std::size_t i = versions_.size(); i-- > 0;) {
    const Operation& write = *versions_[i].write;
    if (write.action == Action::remove && write.may_take_effect() && write.start <= read.end) {
      reflected[i] = true;
    }
    if (!reflected[i]) continue;
    for (const std::size_t earlier : versions_[i].replaces) reflected[earlier] = true;
  }
  return reflected;
}

std::optional<Miss> Versions::first_miss(const Operation& read) const {
  std::optional<Miss> first;
  const auto consider = [&](const Miss& miss) {
    if (miss.write == nullptr || miss.write->end >= read.start) return;
    if (!first || miss.write->end < first->write->end) first = miss;
  };
  for (const Value value : read.values) {
    if (const auto index = find(value)) {
      consider({.write = versions_[*index].replaced_by, .replaced = versions_[*index].write});
    }
  }
  const std::vector<bool> reflected = reflected_by(read);
  for (std::size_t i = 0; i < versions_.size(); ++i) {
    if (!reflected[i] && versions_[i].write->is_ok()) consider({.write = versions_[i].write});
  }
  return first;
}

}  // namespace coterie::bench::verify

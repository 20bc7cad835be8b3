#include <algorithm>

#include "base/limits/s3_limits.h"
#include "node/ports/s3/index/locks.h"
#include "node/ports/s3/index/restore.h"
#include "node/ports/s3/index/serve.h"
#include "node/ports/s3/index/versions.h"

namespace coterie::s3 {
namespace {

/// Like S3, this rounds up to the next midnight (UTC).
std::uint64_t days_after(std::uint64_t time_ms, std::uint64_t days) {
  constexpr std::uint64_t day_ms = 86'400'000;
  return (time_ms / day_ms + days + 1) * day_ms;
}

bool applies(const Rule& rule, BytesView name, const Object& object) {
  const auto has_tag = [&object](const auto& tag) {
    return std::ranges::count(object.attributes.tags, tag) > 0;
  };
  return name.starts_with(rule.prefix) && std::ranges::all_of(rule.tags, has_tag) &&
         (!rule.larger_than || object.stamp.bytes > *rule.larger_than) &&
         (!rule.smaller_than || object.stamp.bytes < *rule.smaller_than);
}

std::optional<Expiry> first_expiry(const std::vector<Rule>& rules, BytesView name,
                                   const Object& object) {
  std::optional<Expiry> out;
  for (const Rule& rule : rules) {
    if ((!rule.days && !rule.date_ms) || !applies(rule, name, object)) continue;
    const std::uint64_t time_ms =
        rule.days ? days_after(object.stamp.modified_ms, *rule.days) : *rule.date_ms;
    if (!out || time_ms < out->time_ms) out = Expiry{time_ms, rule.id};
  }
  return out;
}

std::vector<Rule> rules_of(Index& index) {
  if (index.head().rules_revision == 0) return {};
  return index.get<std::vector<Rule>>(Kind::rules, {}).value_or(std::vector<Rule>());
}

void expire_multipart(Index& index, const std::vector<Rule>& rules, const Index::Row& row) {
  const std::uint64_t began_ms = index.decode<Stamp>(row.value).modified_ms;
  const auto is_due = [&](const Rule& rule) {
    return rule.unfinished_days && row.name.starts_with(rule.prefix) &&
           days_after(began_ms, *rule.unfinished_days) <= index.passed_ms();
  };
  if (std::ranges::any_of(rules, is_due)) abort_multipart(index, row.name);
}

void expire_object(Index& index, const std::vector<Rule>& rules, const Index::Row& row) {
  // A marker needs room. Its refusal would keep the pass from the old versions, which make room.
  if (index.draft().no_room() != nullptr && index.head().features.versioning != Versioning::never)
    return;
  const auto object = index.decode<Object>(row.value);
  const auto expiry = first_expiry(rules, row.name, object);
  if (expiry && expiry->time_ms <= index.passed_ms()) delete_current(index, row.name, object);
}

/// `position` is that of the row.
void expire_version(Index& index, const std::vector<Rule>& rules, const Index::Row& row,
                    std::size_t position) {
  const BytesView name = cut_at(row.name, '\0').first;
  const auto object = index.decode<Object>(row.value);
  const auto is_due = [&](const Rule& rule) {
    if (!applies(rule, name, object)) return false;
    if (object.version.replaced_ms == 0) {
      // The latest marker goes only when it hides nothing, and no restore has more to put below it.
      if (is_half_restored(index)) return false;
      const auto next = index.at(Kind::version, position + 1);
      if (next && cut_at(next->name, '\0').first == name) return false;
      return rule.removes_markers ||
             (rule.days && days_after(object.stamp.modified_ms, *rule.days) <= index.passed_ms());
    }
    if (!rule.old_days && !rule.kept_versions) return false;
    if (rule.old_days && days_after(object.version.replaced_ms, *rule.old_days) > index.passed_ms())
      return false;
    const std::size_t first = index.seek(Kind::version, Bytes(name) + '\0');
    const std::size_t latest = index.has(Kind::object, name) ? 0 : 1;
    return position - first >= rule.kept_versions.value_or(0) + latest;
  };
  if (std::ranges::any_of(rules, is_due) && check_unlocked(index, object)) {
    erase_version(index, name, object);
  }
}

}  // namespace

std::optional<Expiry> expiry_of(Index& index, BytesView name, const Object& object) {
  return first_expiry(rules_of(index), name, object);
}

// The records of objects follow those of multipart uploads directly. Old versions come later.
Outcome<Bytes> serve(Index& index, const Expire& call) {
  const auto rules = rules_of(index);
  Bytes next = std::max(call.from, sort_key(Kind::multipart, {}));
  std::size_t position = index.draft().position(next);
  for (std::size_t seen = 0; seen < limits::s3_page && !index.is_full(); ++seen) {
    const std::uint64_t writes = index.draft().writes();
    if (const auto multipart = index.at(Kind::multipart, position)) {
      next = sort_key(Kind::multipart, multipart->name) + '\0';
      expire_multipart(index, rules, *multipart);
    } else if (const auto object = index.at(Kind::object, position)) {
      next = sort_key(Kind::object, object->name) + '\0';
      expire_object(index, rules, *object);
    } else if (const auto old = index.at(Kind::version, position)) {
      next = sort_key(Kind::version, old->name) + '\0';
      expire_version(index, rules, *old, position);
    } else if (next < sort_key(Kind::version, {})) {
      next = sort_key(Kind::version, {});
      position = index.draft().position(next);
      continue;
    } else {
      return Bytes();
    }
    position = index.draft().writes() == writes ? position + 1 : index.draft().position(next);
  }
  return next;
}

}  // namespace coterie::s3

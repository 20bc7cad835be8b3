#include "node/ports/admin/api/versions.h"

#include <algorithm>
#include <set>

#include <fmt/chrono.h>

#include "storage/merging/elements.h"
#include "storage/records/record.h"
#include "storage/records/register.h"

namespace coterie::admin {
namespace {

/// Returns the time as text. The date is included only if it is not today.
std::string moment_text(Timestamp when, WallTime now) {
  const WallTime time{std::chrono::milliseconds(static_cast<std::int64_t>(when.wall_ms()))};
  const auto seconds = std::chrono::floor<std::chrono::seconds>(time);
  const auto utc = fmt::gmtime(std::chrono::system_clock::to_time_t(seconds));
  const bool is_today =
      std::chrono::floor<std::chrono::days>(time) == std::chrono::floor<std::chrono::days>(now);
  return is_today ? fmt::format("{:%H:%M:%S} UTC", utc)
                  : fmt::format("{:%Y-%m-%d %H:%M:%S} UTC", utc);
}

/// The writes that one copy lacks and at least one other copy has.
struct Lacking {
  std::set<Dot> writes;
  Timestamp latest;
  // True if the copy has missed a delete, or has missed a write whose value was deleted later.
  bool has_delete = false;
};

/// A write to a merging bucket gives the key's expiry a new dot, but keeps its timestamp.
bool is_renewed_expiry(const Record& copy, const Sibling& sibling) {
  return merging::element_of(sibling).kind == merging::ElementKind::expiry &&
         std::ranges::count(copy.siblings, sibling.timestamp, &Sibling::timestamp) != 0;
}

Lacking lacking(const Record& copy, std::span<const Record> others, bool is_merging) {
  Lacking out;
  for (const Record& other : others) {
    if (copy.context.covers(other.context)) continue;
    const auto writes_before = out.writes.size();
    for (const auto& sibling : other.siblings) {
      if (copy.context.covers(sibling.dot)) continue;
      if (is_merging && is_renewed_expiry(copy, sibling)) continue;
      // All other elements of one change in a merging bucket have its timestamp.
      out.writes.insert(is_merging ? Dot{sibling.dot.actor, sibling.timestamp.value} : sibling.dot);
      out.latest = std::max(out.latest, sibling.timestamp);
    }
    out.has_delete = out.has_delete || out.writes.size() == writes_before;
  }
  return out;
}

std::string words(const Record& copy, const Lacking& lacking, WallTime now) {
  const std::string holds = copy.context.is_empty() ? "has no such record" : "has an older version";
  if (lacking.writes.empty()) return holds + ": a delete is missing";
  if (lacking.writes.size() == 1) {
    return holds + ": the write of " + moment_text(lacking.latest, now) + " is missing";
  }
  return holds + ": " + std::to_string(lacking.writes.size()) +
         " writes are missing, the last one of " + moment_text(lacking.latest, now);
}

}  // namespace

std::vector<std::optional<std::string>> lacking_versions(BytesView key,
                                                         std::span<const Inspection> owners,
                                                         WallTime now, bool is_merging) {
  std::vector<Record> records;
  std::vector<std::optional<Record>> of_owner;
  for (const auto& owner : owners) {
    of_owner.emplace_back();
    if (!owner.found) continue;
    auto record =
        owner.found->record.empty() ? Result<Record>() : decode_record(key, owner.found->record);
    if (!record) continue;
    of_owner.back() = *record;
    records.push_back(*std::move(record));
  }
  std::vector<std::optional<std::string>> out;
  for (std::size_t i = 0; i < owners.size(); ++i) {
    out.emplace_back();
    if (owners[i].found && !of_owner[i]) out.back() = "has a damaged record";
    if (!of_owner[i]) continue;
    const auto missing = lacking(*of_owner[i], records, is_merging);
    if (!missing.writes.empty() || missing.has_delete) {
      out.back() = words(*of_owner[i], missing, now);
    }
  }
  return out;
}

std::vector<std::optional<std::string>> lacking_revisions(BytesView key,
                                                          std::span<const Inspection> owners) {
  std::vector<std::optional<Register>> copies;
  Ballot newest;
  for (const auto& owner : owners) {
    copies.emplace_back();
    if (!owner.found) continue;
    if (owner.found->record.empty()) {
      copies.back() = Register{};
    } else if (auto read = decode_register(key, owner.found->record)) {
      newest = std::max(newest, read->accepted);
      copies.back() = *std::move(read);
    }
  }
  std::vector<std::optional<std::string>> out;
  for (std::size_t i = 0; i < owners.size(); ++i) {
    out.emplace_back();
    if (owners[i].found && !copies[i]) out.back() = "has a damaged record";
    if (!copies[i] || copies[i]->accepted == newest) continue;
    out.back() = copies[i]->accepted.is_none()
                     ? "has no such partition key"
                     : "has an older version: revision " + std::to_string(copies[i]->revision);
  }
  return out;
}

std::optional<std::uint64_t> pending_revision(BytesView key, std::span<const Inspection> owners) {
  Ballot newest;
  std::uint64_t revision = 0;
  std::size_t holders = 0;
  for (const auto& owner : owners) {
    if (!owner.found || owner.found->record.empty()) continue;
    const auto copy = decode_register(key, owner.found->record);
    if (!copy || copy->accepted < newest) continue;
    holders = copy->accepted == newest ? holders + 1 : 1;
    newest = copy->accepted;
    revision = copy->revision;
  }
  if (newest.is_none() || holders > owners.size() / 2) return std::nullopt;
  return revision;
}

}  // namespace coterie::admin

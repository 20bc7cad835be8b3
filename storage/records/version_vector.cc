#include "storage/records/version_vector.h"

#include <algorithm>

#include "base/codec.h"
#include "base/limits.h"

namespace coterie {
namespace {

constexpr std::size_t vector_entry_least = 9;

/// Returns true if `entry` may come after the `earlier` entries of a vector.
bool may_follow(std::span<const VersionVector::Entry> earlier, const VersionVector::Entry& entry) {
  return entry.second != 0 && entry.second <= sequence_most &&
         (earlier.empty() || earlier.back().first < entry.first);
}

}  // namespace

std::optional<VersionVector> VersionVector::from_sorted(Entries entries) {
  for (std::size_t i = 0; i < entries.size(); ++i) {
    if (!may_follow({entries.data(), i}, entries[i])) return std::nullopt;
  }
  VersionVector out;
  out.entries_ = std::move(entries);
  return out;
}

void VersionVector::write(RoomyWriter& writer) const {
  writer.varint(size());
  for (const auto& [actor, sequence] : entries_) {
    writer.u64(actor.value);
    writer.varint(sequence);
  }
}

bool VersionVector::read(ByteReader& reader) {
  const std::uint64_t count = reader.varint();
  if (count > limits::context_actors || count * vector_entry_least > reader.left()) return false;
  entries_.clear();
  entries_.reserve(count);
  for (std::uint64_t i = 0; i < count; ++i) {
    const ActorId actor{reader.u64()};
    const Entry entry(actor, reader.varint());
    if (!may_follow(entries(), entry)) return false;
    entries_.push_back(entry);
  }
  return reader.ok();
}

std::uint64_t VersionVector::sequence(ActorId actor) const {
  const auto at = std::ranges::lower_bound(entries_, actor, {}, &Entry::first);
  return at != entries_.end() && at->first == actor ? at->second : 0;
}

bool VersionVector::covers(const VersionVector& other) const {
  auto mine = entries_.begin();
  for (const Entry& theirs : other.entries_) {
    while (mine != entries_.end() && mine->first < theirs.first) ++mine;
    if (mine == entries_.end() || mine->first != theirs.first || mine->second < theirs.second) {
      return false;
    }
  }
  return true;
}

void VersionVector::join(const VersionVector& other) {
  if (covers(other)) return;
  Entries joined;
  joined.reserve(entries_.size() + other.entries_.size());
  auto mine = entries_.begin();
  auto theirs = other.entries_.begin();
  while (mine != entries_.end() && theirs != other.entries_.end()) {
    if (mine->first == theirs->first) {
      joined.emplace_back(mine->first, std::max(mine->second, theirs->second));
      ++mine;
      ++theirs;
    } else {
      joined.push_back(mine->first < theirs->first ? *mine++ : *theirs++);
    }
  }
  joined.append(mine, entries_.end());
  joined.append(theirs, other.entries_.end());
  entries_ = std::move(joined);
}

void VersionVector::add(const Dot& dot) {
  const auto at = std::ranges::lower_bound(entries_, dot.actor, {}, &Entry::first);
  if (at != entries_.end() && at->first == dot.actor) {
    at->second = std::max(at->second, dot.sequence);
  } else {
    entries_.insert(at, {dot.actor, dot.sequence});
  }
}

}  // namespace coterie

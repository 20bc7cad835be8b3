#include "node/ports/redis/tracking/recent_changes.h"

#include <algorithm>
#include <utility>

#include "node/ports/redis/tracking/tracking_limits.h"

namespace coterie::redis {
namespace {

std::size_t memory_of_change(const KeyName& name) {
  return 160 + name.key().size();
}

}  // namespace

RecentChanges::Entry& RecentChanges::entry_of(const KeyName& name) {
  const auto [young, is_new] = young_.try_emplace(name.bytes());
  if (!is_new) return young->second;
  young_bytes_ += memory_of_change(name);
  if (const auto old = old_.find(name.bytes()); old != old_.end()) {
    // The noted revision stays behind and is forgotten, because it may never be chosen.
    young->second = std::exchange(old->second, {.noted = old->second.noted, .proposals = {}});
    young->second.noted = 0;
  }
  return young->second;
}

void RecentChanges::note(const KeyName& name, std::uint64_t revision) {
  Entry& entry = entry_of(name);
  entry.noted = std::max(entry.noted, revision);
}

std::uint64_t RecentChanges::noted(const KeyName& name) const {
  std::uint64_t highest = 0;
  for (const auto* entries : {&young_, &old_}) {
    const auto found = entries->find(name.bytes());
    if (found != entries->end()) highest = std::max(highest, found->second.noted);
  }
  return highest;
}

void RecentChanges::grow_older(Instant now) {
  if (now < young_until_ && young_bytes_ <= bytes_most_ / 3) return;
  old_ = std::exchange(young_, {});
  young_bytes_ = 0;
  young_until_ = now + limits::tracking_recent_time;
  ++age_;
}

void RecentChanges::clear() {
  const std::uint64_t age = age_;
  *this = RecentChanges(bytes_most_);
  age_ = age + 2;
}

std::optional<RecentChanges::Change> RecentChanges::vote(const KeyName& name,
                                                         const feed::KeyNote& note,
                                                         std::size_t majority, Instant now) {
  Change change{.name = name, .revision = note.revision};
  if (note.revision == feed::KeyNote::unknown_revision) return change;
  Entry& entry = entry_of(name);
  if (note.revision <= entry.announced) return std::nullopt;
  auto proposal = std::ranges::find(entry.proposals, note.digest, &Proposal::digest);
  if (proposal == entry.proposals.end()) {
    proposal = entry.proposals.insert(proposal, {.digest = note.digest, .revision = note.revision});
    waits_.push_back({now + limits::tracking_vote_time, name, note.revision});
    wait_bytes_ += memory_of_change(name);
  }
  if (++proposal->votes < majority) return std::nullopt;
  entry.announced = note.revision;
  const auto is_covered = [&note](const Proposal& each) { return each.revision <= note.revision; };
  if (std::erase_if(entry.proposals, is_covered) > 1) {
    // The announcement also stands for earlier changes, which somebody else may have made.
    change.revision = feed::KeyNote::unknown_revision;
  } else if (entry.authored == note.revision) {
    change.author = entry.author;
  }
  return change;
}

std::optional<RecentChanges::Change> RecentChanges::take_overdue(Instant now) {
  while (!waits_.empty() && (waits_.front().until <= now || wait_bytes_ > bytes_most_ / 3)) {
    Wait wait = std::move(waits_.front());
    waits_.pop_front();
    wait_bytes_ -= memory_of_change(wait.name);
    Entry& entry = entry_of(wait.name);
    if (wait.revision <= entry.announced) continue;
    std::erase_if(entry.proposals,
                  [&wait](const Proposal& each) { return each.revision == wait.revision; });
    return Change{.name = std::move(wait.name), .revision = wait.revision};
  }
  return std::nullopt;
}

void RecentChanges::set_author(const KeyName& name, std::uint64_t revision, ConnectionId author) {
  Entry& entry = entry_of(name);
  entry.authored = revision;
  entry.author = author;
}

}  // namespace coterie::redis

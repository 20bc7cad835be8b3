#include "node/index/coverage.h"

#include <algorithm>
#include <utility>

#include "base/planted.h"

namespace coterie::index {

PartitionGroups group_partitions(const Epoch& epoch,
                                 const std::function<std::uint16_t(NodeId)>& shards_of) {
  std::map<std::pair<Stage, std::vector<Source>>, std::size_t> places;
  PartitionGroups out;
  for (PartitionId partition; partition.value < epoch.partitions(); ++partition.value) {
    std::vector<Source> readers;
    for (const NodeId node : epoch.readers(partition)) {
      const std::uint32_t shards = std::max<std::uint16_t>(shards_of(node), 1);
      readers.push_back({node, ShardIndex{static_cast<std::uint16_t>(partition.value % shards)}});
    }
    std::ranges::sort(readers);
    const auto [at, is_new] =
        places.try_emplace({epoch.stage(partition), std::move(readers)}, out.size());
    if (is_new) out.emplace_back();
    out[at->second].push_back(partition);
  }
  return out;
}

void Coverage::add(std::span<const PartitionId> partitions, std::span<const Reader> readers,
                   const transition::PlaceQuorum& quorum) {
  Group& group = groups_.emplace_back(Group{.partitions = partitions, .quorum = quorum});
  for (const Reader& reader : readers) {
    const auto [at, is_new] = sources_.try_emplace(reader.source, known_.size());
    if (is_new) known_.push_back({.source = reader.source});
    if (reader.is_wanted) wanted_.push_back(at->second);
    group.seats.push_back({.known = at->second, .place = reader.place});
  }
}

/// Like a get, a query counts a copy only in the configuration that the coordinator knows.
bool Coverage::counts(const Known& known, PartitionId partition) const {
  const std::vector<std::uint64_t>& theirs = known.configurations;
  return partition.value < theirs.size() &&
         (theirs[partition.value] == epoch_.configuration(partition).value ||
          is_planted("index unfenced"));
}

bool Coverage::waits_for(const Source& source) const {
  const State state = known_[sources_.at(source)].state;
  return state == State::asked || state == State::doubted;
}

bool Coverage::has_heard(const Source& source, std::span<const PartitionId> partitions) const {
  const Known& known = known_[sources_.at(source)];
  return known.state == State::answered &&
         (known.configurations.empty() ||
          std::ranges::all_of(partitions, [&](PartitionId each) { return counts(known, each); }));
}

std::optional<Coverage::Gap> Coverage::gap_in(const Group& group, bool counts_asked) const {
  transition::Places for_all = 0;
  bool has_exceptions = false;
  for (const Seat& seat : group.seats) {
    const Known& known = known_[seat.known];
    if (!known.configurations.empty()) {
      has_exceptions = true;
    } else if (known.state == State::answered || (counts_asked && known.state == State::asked)) {
      for_all |= transition::Places{1} << seat.place;
    }
  }
  if (group.quorum.is_reached(for_all)) return std::nullopt;
  if (!has_exceptions) return Gap{group.partitions.front(), for_all};
  for (const PartitionId partition : group.partitions) {
    transition::Places counted = for_all;
    for (const Seat& seat : group.seats) {
      if (counts(known_[seat.known], partition)) counted |= transition::Places{1} << seat.place;
    }
    if (!group.quorum.is_reached(counted)) return Gap{partition, counted};
  }
  return std::nullopt;
}

std::optional<Source> Coverage::next() {
  while (!wanted_.empty()) {
    Known& known = known_[wanted_.back()];
    wanted_.pop_back();
    if (known.state != State::unasked) continue;
    known.state = State::asked;
    ++waiting_;
    return known.source;
  }
  for (; next_group_ < groups_.size(); ++next_group_) {
    const Group& group = groups_[next_group_];
    const auto gap = gap_in(group, true);
    if (!gap) continue;
    const transition::Places worth = group.quorum.worth_asking(gap->counted);
    for (const Seat& seat : group.seats) {
      Known& known = known_[seat.known];
      if (known.state != State::unasked || (worth >> seat.place & 1) == 0) continue;
      known.state = State::asked;
      ++waiting_;
      return known.source;
    }
  }
  return std::nullopt;
}

void Coverage::settle(const Source& source, State state) {
  known_[sources_.at(source)].state = state;
  --waiting_;
}

void Coverage::on_answer(const Source& source, std::vector<std::uint64_t> configurations) {
  settle(source, State::answered);
  if (!configurations.empty()) next_group_ = 0;
  known_[sources_.at(source)].configurations = std::move(configurations);
}

void Coverage::on_failure(const Source& source) {
  settle(source, State::failed);
  next_group_ = 0;
}

void Coverage::doubt_the_silent() {
  for (Known& known : known_) {
    if (known.state == State::asked) known.state = State::doubted;
  }
  next_group_ = 0;
}

std::optional<PartitionId> Coverage::first_uncovered() const {
  for (; covered_groups_ < groups_.size(); ++covered_groups_) {
    if (const auto gap = gap_in(groups_[covered_groups_], false)) return gap->partition;
  }
  return std::nullopt;
}

}  // namespace coterie::index

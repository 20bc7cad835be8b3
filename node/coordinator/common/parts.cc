#include "node/coordinator/common/parts.h"

#include <algorithm>
#include <bit>
#include <chrono>
#include <string>
#include <utility>

#include "base/check.h"

namespace coterie::coordinator {

namespace {
constexpr Duration deadline_look = std::chrono::milliseconds(250);
constexpr Duration overdue_least = std::chrono::milliseconds(80);
}  // namespace

void Parts::refuse(ClientHandle client, const Error& error) {
  ++counters.failed;
  outbox.fail(client, error);
}

bool Parts::may_hedge(const TagParts& timer, Instant now, bool is_free) {
  timers.add(
      now + std::max(overdue_least, 4 * read_latency.p95()),
      make_tag({.operation = timer.operation, .kind = timer.kind, .purpose = Purpose::overdue}));
  return timer.purpose == Purpose::overdue || (!under_pressure && (is_free || hedges.spend()));
}

void Parts::watch(Tag tag, Instant deadline, Instant now) {
  timers.add(std::min<Instant>(deadline, now + deadline_look), tag);
}

std::optional<Later> Parts::later(PartitionId partition, ConfigurationNumber known, bool is_sloppy,
                                  bool is_put) {
  const Placement placement = outbox.placement(partition, is_sloppy, is_put);
  if (placement.configuration <= known) return std::nullopt;
  ++counters.resends;
  return Later{.placement = placement, .owners = owners_of(placement, self)};
}

void recycle(Bytes& buffer) {
  constexpr std::size_t kept_bytes = 4096;
  if (buffer.capacity() > kept_bytes) {
    buffer = Bytes();
  } else {
    buffer.clear();
  }
}

Owners owners_of(const Placement& placement, NodeId self) {
  check(placement.owners.size() <= places_most, "a partition has at most 9 owners, twice");
  Owners owners{.count = static_cast<std::uint8_t>(placement.owners.size()),
                .groups = placement.groups};
  owners.replicas = owners.new_replicas = owners.count;
  if (owners.groups.old_owners == 0) {
    owners.groups.old_owners = owners.without_fallbacks();
  } else {
    owners.replicas = static_cast<std::uint8_t>(std::popcount(owners.groups.old_owners));
    const auto new_owners = static_cast<std::uint8_t>(std::popcount(owners.groups.new_owners));
    owners.new_replicas = new_owners == 0 ? owners.replicas : new_owners;
  }
  std::ranges::transform(placement.owners, owners.nodes.begin(), &Owner::node);
  owners.total = owners.count;
  for (const NodeId fallback : placement.fallbacks) {
    if (owners.total == places_most) break;
    owners.nodes[owners.total++] = fallback;
  }
  owners.readable = static_cast<std::uint8_t>(owners.readers() + owners.total - owners.count);
  const auto end = owners.nodes.begin() + owners.total;
  owners.self = static_cast<std::uint8_t>(std::ranges::find(owners.nodes.begin(), end, self) -
                                          owners.nodes.begin());
  return owners;
}

std::string count_in_words(const Owners& owners, Places places) {
  const int of_owners = std::popcount(places & owners.without_fallbacks());
  const int of_fallbacks = std::popcount(places & owners.all()) - of_owners;
  std::string words = std::to_string(of_owners) + " of " + std::to_string(owners.count) + " owners";
  if (of_fallbacks == 0) return words;
  return words + " and " + std::to_string(of_fallbacks) +
         (of_fallbacks == 1 ? " fallback" : " fallbacks");
}

PlaceOrder read_order(const Placement& placement, const Owners& owners, const PeerLoad& load) {
  std::array<std::uint64_t, places_most> costs;
  PlaceOrder order{};
  std::size_t end = 0;
  const transition::Places near = owners.groups.reading_sites().near();
  // Insertion sort is fast enough for so few owners. It does not allocate, and it keeps owners of
  // equal cost in ring order.
  for (const std::uint8_t place : EachPlace(owners.groups.readers() & owners.without_fallbacks())) {
    const auto reach = static_cast<std::uint64_t>(placement.owners[place].reach);
    const std::uint64_t far = ~near >> place & 1;
    costs[place] = place == owners.self
                       ? 0
                       : (reach + 1) << 33 | far << 32 | load.read_cost(owners.nodes[place]);
    std::size_t at = end++;
    for (; at > 0 && costs[place] < costs[order[at - 1]]; --at) order[at] = order[at - 1];
    order[at] = place;
  }
  for (std::uint8_t place = owners.count; place < owners.total; ++place) order[end++] = place;
  return order;
}

}  // namespace coterie::coordinator

#include "base/session/floors.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "base/session/limits.h"

namespace coterie::session {
namespace {

constexpr std::uint8_t everywhere_flag = 1;
constexpr std::uint8_t supersedes_flag = 2;

// The tags of Floor::excused are written as dots with the sequence number 0, which every record
// covers. So nodes of release 0.4 accept them, and ask all owners as for any such floor.

/// Stands in a floor that has tags but no dots, because not every record may meet that floor.
constexpr FloorDot never_covered{.actor = 0, .sequence = 1};

/// Returns the number with which a floor's tags are masked. If a program of release 0.4 joins two
/// floors, it keeps the tags of both. The mask then differs, and these tags match no node.
std::uint64_t mask_of_tags(std::uint64_t time_ms, const SmallVector<FloorDot, 2>& dots) {
  Bytes bytes;
  ByteWriter out(bytes);
  for (const FloorDot& dot : dots) {
    out.u64(dot.actor);
    out.u64(dot.sequence);
  }
  return hash64(bytes, time_ms);
}

void keep_common_tags(NodeTags& tags, const NodeTags& others) {
  for (const std::uint64_t tag : std::exchange(tags, {})) {
    if (std::ranges::count(others, tag) != 0) tags.push_back(tag);
  }
}

}  // namespace

Holders Holders::majority_in(std::string_view site) {
  return {static_cast<std::uint32_t>(hash64(site)) | 1};
}

void Floor::join(const Floor& other) {
  time_ms = std::max(time_ms, other.time_ms);
  if (holders != other.holders) holders = Holders::some_owner();
  keep_common_tags(excused, other.excused);
  if (dots.empty() || other.dots.empty()) return dots.clear();
  for (const FloorDot& dot : other.dots) {
    auto* same = std::ranges::find(dots, dot.actor, &FloorDot::actor);
    if (same == dots.end()) {
      dots.push_back(dot);
    } else {
      same->sequence = std::max(same->sequence, dot.sequence);
    }
  }
  if (dots.size() > limits::session_dots_a_floor) dots.clear();
}

SmallVector<FloorDot, 2> Floor::written_dots() const {
  SmallVector<FloorDot, 2> out = dots;
  if (excused.empty()) return out;
  if (out.empty()) out.push_back(never_covered);
  const std::uint64_t mask = mask_of_tags(time_ms, out);
  for (const std::uint64_t tag : excused) {
    if (out.size() < limits::session_dots_a_floor) out.push_back({.actor = tag ^ mask});
  }
  return out;
}

void Floor::write(ByteWriter& out) const {
  const SmallVector<FloorDot, 2> written = written_dots();
  out.varint(time_ms);
  out.u32(holders.value);
  out.u8(static_cast<std::uint8_t>(written.size()));
  for (const FloorDot& dot : written) {
    out.u64(dot.actor);
    out.varint(dot.sequence);
  }
}

bool Floor::read(ByteReader& in) {
  time_ms = in.varint();
  holders.value = in.u32();
  const std::size_t count = in.u8();
  if (count > limits::session_dots_a_floor) return false;
  dots.clear();
  excused.clear();
  for (std::size_t i = 0; i < count; ++i) {
    const FloorDot dot{.actor = in.u64(), .sequence = in.varint()};
    if (dot.sequence != 0) {
      dots.push_back(dot);
    } else if (holders == Holders::some_owner()) {
      excused.push_back(dot.actor);
    }
  }
  for (std::uint64_t& tag : excused) tag ^= mask_of_tags(time_ms, dots);
  if (std::ranges::count(dots, never_covered) != 0) dots.clear();
  return in.ok();
}

void Receipt::add(const Receipt& step) {
  if (cluster == 0) cluster = step.cluster;
  epoch = std::max(epoch, step.epoch);
  horizon_ms = std::min(horizon_ms, step.horizon_ms);
  supersedes = false;
  floor.dots.clear();
  if (!unheard) unheard = step.unheard;
  if (unheard && step.unheard) keep_common_tags(*unheard, *step.unheard);
  if (step.is_everywhere) return;
  if (is_everywhere) {
    floor.holders = step.floor.holders;
    floor.excused = step.floor.excused;
  }
  is_everywhere = false;
  floor.join(step.floor);
}

Bytes encode(const Demand& demand) {
  Bytes bytes;
  ByteWriter out(bytes);
  out.u32(demand.cluster);
  out.varint(demand.epoch);
  for (const Floor& floor : demand.floors) floor.write(out);
  return bytes;
}

Bytes encode(const Receipt& receipt) {
  Bytes bytes;
  ByteWriter out(bytes);
  out.u32(receipt.cluster);
  out.varint(receipt.epoch);
  out.varint(receipt.horizon_ms);
  out.u8((receipt.is_everywhere ? everywhere_flag : 0) |
         (receipt.supersedes ? supersedes_flag : 0));
  receipt.floor.write(out);
  // Clients of release 0.4 ignore the rest.
  if (receipt.unheard) Floor{.excused = *receipt.unheard}.write(out);
  return bytes;
}

Result<Demand> decode_demand(BytesView bytes) {
  ByteReader in(bytes);
  Demand demand{.cluster = in.u32(), .epoch = in.varint()};
  bool is_good = in.ok();
  while (is_good && in.left() > 0 && demand.floors.size() < limits::session_floors_a_request) {
    is_good = demand.floors.emplace_back().read(in);
  }
  if (is_good && in.finished()) return demand;
  return fail(ErrorCode::invalid_argument, "the floors of the request's session are malformed");
}

std::uint32_t tag_of(ClusterId cluster) {
  return static_cast<std::uint32_t>(cluster.low) | 1;
}

std::uint64_t tag_of(NodeId node, std::uint64_t ring) {
  Bytes bytes;
  ByteWriter out(bytes);
  out.u64(node.high);
  out.u64(node.low);
  return hash64(bytes, ring);
}

Result<void> check_cluster(BytesView demand, ClusterId cluster) {
  const std::uint32_t tag = ByteReader(demand).u32();
  if (tag == 0 || tag == tag_of(cluster)) return {};
  return fail(ErrorCode::invalid_argument,
              "the session belongs to another cluster; begin a new session for this one",
              ErrorReason::bad_session);
}

Result<Receipt> decode_receipt(BytesView bytes) {
  if (bytes.empty()) {
    return fail(ErrorCode::unsupported_version,
                "a node of an older release has served the request, and has ignored its session "
                "or its context; upgrade all nodes");
  }
  ByteReader in(bytes);
  Receipt receipt{.cluster = in.u32(), .epoch = in.varint(), .horizon_ms = in.varint()};
  const std::uint8_t flags = in.u8();
  receipt.is_everywhere = (flags & everywhere_flag) != 0;
  receipt.supersedes = (flags & supersedes_flag) != 0;
  bool is_good = receipt.floor.read(in);
  if (is_good && in.left() > 0) {
    Floor second;
    is_good = second.read(in);
    receipt.unheard = second.excused;
  }
  if (is_good) return receipt;
  return fail(ErrorCode::corrupt, "a node has sent a malformed receipt to the session");
}

}  // namespace coterie::session

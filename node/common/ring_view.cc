#include "node/common/ring_view.h"

#include <algorithm>
#include <cstddef>
#include <map>

#include "base/codec.h"
#include "base/limits.h"
#include "base/wire/feature_bits.h"
#include "ring/sites.h"

namespace coterie {
namespace {

constexpr std::uint8_t meta_format = 1;
/// Marks the field MemberMeta::disks, so that other bytes at the end never make a disk look bad.
constexpr std::uint8_t disks_tag = 1;
constexpr std::uint8_t redis_ports_tag = 2;
constexpr std::uint8_t stuck_shards_tag = 3;
static_assert(limits::shards_most <= 64, "DiskTrouble has a bit for each shard");

void write_address(ByteWriter& writer, const Address& address) {
  writer.sized(address.host);
  writer.u16(address.port);
}

Address read_address(ByteReader& reader) {
  Address out;
  out.host = reader.sized();
  out.port = reader.u16();
  return out;
}

/// An empty host stands for that of `usual`, to save room.
void write_address(ByteWriter& writer, const Address& address, const Address& usual) {
  write_address(writer,
                {.host = address.host == usual.host ? "" : address.host, .port = address.port});
}

/// The port 0 means none, so that a later version can append fields.
Address read_address(ByteReader& reader, const Address& usual) {
  Address out = reader.left() > 0 ? read_address(reader) : Address{};
  if (out.port != 0 && out.host.empty()) out.host = usual.host;
  return out;
}

void write_disks(ByteWriter& writer, const DiskTrouble& disks) {
  writer.u8(disks_tag);
  for (const std::uint64_t shards : {disks.failed, disks.hung, disks.full}) writer.varint(shards);
}

DiskTrouble read_disks(ByteReader& reader) {
  if (reader.u8() != disks_tag) return {};
  return {.failed = reader.varint(), .hung = reader.varint(), .full = reader.varint()};
}

void read_tagged_fields(ByteReader& reader, MemberMeta& meta) {
  const auto next_tag = [&reader] { return reader.left() > 0 ? reader.u8() : std::uint8_t{0}; };
  std::uint8_t tag = next_tag();
  if (tag == redis_ports_tag) {
    for (Address* each : {&meta.sentinel, &meta.replica}) *each = read_address(reader, meta.redis);
    tag = next_tag();
  }
  if (tag == stuck_shards_tag) meta.disks.stuck = reader.varint();
}

/// An Entry consists of a node and a flag.
template <class Entry>
Bytes encode_flagged(const std::vector<Entry>& all) {
  Bytes out;
  ByteWriter writer(out);
  for (const auto& [node, flag] : all) {
    writer.u64(node.high);
    writer.u64(node.low);
    writer.u8(flag ? 1 : 0);
  }
  return out;
}

template <class Entry>
std::vector<Entry> decode_flagged(BytesView bytes) {
  std::vector<Entry> out;
  for (ByteReader reader(bytes); reader.left() > 0;) {
    const Entry each{NodeId{.high = reader.u64(), .low = reader.u64()}, reader.u8() != 0};
    if (!reader.ok()) break;
    out.push_back(each);
  }
  return out;
}

}  // namespace

Bytes encode_meta(const MemberMeta& meta) {
  Bytes out;
  ByteWriter writer(out);
  writer.u8(meta_format);
  write_address(writer, meta.client);
  write_address(writer, meta.peer);
  write_address(writer, meta.admin);
  writer.u16(meta.shards);
  writer.u64(meta.run.value);
  writer.sized(meta.zone);
  writer.varint(meta.weight);
  writer.sized(meta.build);
  writer.sized(meta.unsure);
  if (meta.redis.port != 0 || meta.features != 0) write_address(writer, meta.redis);
  if (meta.features != 0) writer.varint(meta.features);
  if ((meta.features & wire::redis_layout_feature) != 0) writer.u64(meta.settings_hash);
  if ((meta.features & wire::node_name_feature) != 0) writer.sized(meta.name);
  if ((meta.features & wire::large_frames_feature) != 0) {
    writer.sized(encode_flagged(meta.unreached));
  }
  if ((meta.features & wire::vote_marks_feature) != 0) writer.sized(meta.without_votes);
  // Each of the last fields is left out if it and all later ones are empty.
  const bool writes_ports = meta.sentinel.port != 0 || meta.replica.port != 0;
  const bool writes_disks = meta.disks != DiskTrouble{} || writes_ports;
  const bool writes_http = meta.http.port != 0 || writes_disks;
  const bool writes_slow = !meta.slow.empty() || writes_http;
  const bool writes_gaps = meta.risk_gaps != RiskGaps{} || writes_slow;
  if (meta.unconfirmed_since || writes_gaps) {
    const WallTime since = meta.unconfirmed_since.value_or(WallTime());
    writer.u64(static_cast<std::uint64_t>(since.time_since_epoch().count()));
  }
  if (writes_gaps) {
    writer.u8(static_cast<std::uint8_t>((meta.risk_gaps.has_unchecked ? 1 : 0) |
                                        (meta.risk_gaps.has_lost_data ? 2 : 0)));
  }
  if (writes_slow) writer.sized(encode_flagged(meta.slow));
  if (writes_http) write_address(writer, meta.http, meta.client);
  if (writes_disks) write_disks(writer, meta.disks);
  if (writes_ports) {
    writer.u8(redis_ports_tag);
    for (const Address& each : {meta.sentinel, meta.replica})
      write_address(writer, each, meta.redis);
  }
  if (meta.disks.stuck != 0) {
    writer.u8(stuck_shards_tag);
    writer.varint(meta.disks.stuck);
  }
  return out;
}

Result<MemberMeta> decode_meta(BytesView bytes) {
  ByteReader reader(bytes);
  if (const auto format = reader.u8(); reader.ok() && format != meta_format) {
    return fail(
        ErrorCode::unsupported_version,
        "the gossip about a member has an unknown format; another node runs a newer version");
  }
  MemberMeta meta;
  meta.client = read_address(reader);
  meta.peer = read_address(reader);
  meta.admin = read_address(reader);
  meta.shards = reader.u16();
  meta.run = RunId{reader.u64()};
  meta.zone = reader.sized();
  meta.weight = static_cast<std::uint32_t>(reader.varint());
  meta.build = reader.sized();
  // Older versions do not send the remaining fields.
  if (reader.left() > 0) meta.unsure = reader.sized();
  if (reader.left() > 0) meta.redis = read_address(reader);
  if (reader.left() > 0) meta.features = reader.varint();
  if ((meta.features & wire::redis_layout_feature) != 0) meta.settings_hash = reader.u64();
  if ((meta.features & wire::node_name_feature) != 0) meta.name = reader.sized();
  if ((meta.features & wire::large_frames_feature) != 0) {
    meta.unreached = decode_flagged<Unreached>(reader.sized());
  }
  if ((meta.features & wire::vote_marks_feature) != 0) meta.without_votes = reader.sized();
  if ((meta.features & wire::sites_feature) != 0 && reader.left() > 0) {
    // 0 means none, so that a later version can append fields.
    const std::chrono::milliseconds since(static_cast<std::int64_t>(reader.u64() & 0xFFFFFFFFFFFF));
    if (since.count() != 0) meta.unconfirmed_since = WallTime(since);
    const unsigned gaps = reader.left() > 0 ? reader.u8() : 0U;
    meta.risk_gaps = {.has_unchecked = (gaps & 1) != 0, .has_lost_data = (gaps & 2) != 0};
  }
  if ((meta.features & wire::slow_nodes_feature) != 0 && reader.left() > 0) {
    meta.slow = decode_flagged<SlowNode>(reader.sized());
    meta.http = read_address(reader, meta.client);
    if (reader.left() > 0) meta.disks = read_disks(reader);
    read_tagged_fields(reader, meta);
  }
  // Ignore any remaining bytes: newer versions may append more fields.
  if (!reader.ok() || meta.shards == 0 || meta.shards > limits::shards_most) {
    return fail(ErrorCode::corrupt, "the gossip about a member is malformed");
  }
  return meta;
}

const PeerView* RingView::peer(NodeId node) const {
  const auto found = std::ranges::lower_bound(peers, node, {}, &PeerView::node);
  return found != peers.end() && found->node == node ? &*found : nullptr;
}

std::vector<BrokenLink> RingView::broken_links() const {
  const auto is_live_member = [this](const PeerView* seen) {
    return seen != nullptr && seen->liveness == wire::Liveness::alive &&
           epoch->member(seen->node) != nullptr;
  };
  std::vector<BrokenLink> out;
  for (const PeerView& from : peers) {
    for (const Unreached& each : from.meta.unreached) {
      const PeerView* to = peer(each.node);
      if (!is_live_member(&from) || !is_live_member(to)) continue;
      out.push_back({.from = &from, .to = to, .is_silent = each.is_silent});
    }
  }
  return out;
}

bool has_node(const std::vector<SlowNode>& slow, NodeId node) {
  return std::ranges::find(slow, node, &SlowNode::node) != slow.end();
}

std::vector<SlowNode> RingView::slow_nodes() const {
  const auto is_running = [this](const PeerView& seen) {
    return (seen.liveness == wire::Liveness::alive || seen.liveness == wire::Liveness::suspect) &&
           epoch->member(seen.node) != nullptr;
  };
  std::map<NodeId, std::size_t> reports;
  for (const PeerView& from : peers) {
    if (!is_running(from)) continue;
    if ((from.meta.features & wire::slow_nodes_feature) == 0) return {};
    for (const SlowNode& each : from.meta.slow) ++reports[each.node];
  }
  std::map<NodeId, std::ptrdiff_t> lasting_reports;
  for (const PeerView& from : peers) {
    for (const SlowNode& each : from.meta.slow) {
      // A node that loses packets finds each of the others late in turn. If those reports counted,
      // all nodes would be slow, and it would coordinate again.
      if (!is_running(from) || reports[from.node] > reports[each.node]) continue;
      lasting_reports[each.node] += each.is_lasting ? 1 : 0;
    }
  }
  std::vector<SlowNode> out;
  for (const auto& entry : lasting_reports) {
    const NodeId node = entry.first;
    if (epoch->member(node) == nullptr) continue;
    const auto neighbours = std::ranges::count_if(peers, [&](const PeerView& other) {
      return other.node != node && is_running(other) && !are_apart(*epoch, node, other.node);
    });
    out.push_back({node, entry.second >= (neighbours == 1 ? 1 : 2)});
  }
  return out;
}

MarkedCopies RingView::unsure_copies() const {
  MarkedCopies out;
  for (const PeerView& peer : peers) {
    if (!peer.meta.unsure.empty()) out.emplace(peer.node, peer.meta.unsure);
  }
  return out;
}

bool RingView::has_risk_gaps(const std::string& site) const {
  return std::ranges::any_of(peers, [&](const PeerView& each) {
    const Member* member = epoch->member(each.node);
    if (member == nullptr || member->is_witness) return false;
    // A node that is removed as dead may be the only one that has confirmed a write.
    if (each.meta.risk_gaps.has_lost_data || (each.is_removed && member->site != site)) return true;
    // A later epoch may have other owners, for which the member has already dropped its hints.
    return member->site == site &&
           (each.meta.risk_gaps.has_unchecked || each.epoch > epoch->number());
  });
}

MarkedCopies RingView::copies_without_votes() const {
  MarkedCopies out;
  for (const PeerView& peer : peers) {
    if (!peer.meta.without_votes.empty()) out.emplace(peer.node, peer.meta.without_votes);
  }
  return out;
}

}  // namespace coterie

#include "node/common/ring_view.h"

#include <algorithm>

#include "base/codec.h"
#include "base/limits.h"
#include "base/wire/feature_bits.h"

namespace coterie {
namespace {

constexpr std::uint8_t meta_format = 1;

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

Bytes encode_unreached(const std::vector<Unreached>& all) {
  Bytes out;
  ByteWriter writer(out);
  for (const Unreached& each : all) {
    writer.u64(each.node.high);
    writer.u64(each.node.low);
    writer.u8(each.is_silent ? 1 : 0);
  }
  return out;
}

std::vector<Unreached> decode_unreached(BytesView bytes) {
  std::vector<Unreached> out;
  for (ByteReader reader(bytes); reader.left() > 0;) {
    const Unreached each{.node = {.high = reader.u64(), .low = reader.u64()},
                         .is_silent = reader.u8() != 0};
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
    writer.sized(encode_unreached(meta.unreached));
  }
  if ((meta.features & wire::vote_marks_feature) != 0) writer.sized(meta.without_votes);
  if (meta.unconfirmed_since) {
    writer.u64(static_cast<std::uint64_t>(meta.unconfirmed_since->time_since_epoch().count()));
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
    meta.unreached = decode_unreached(reader.sized());
  }
  if ((meta.features & wire::vote_marks_feature) != 0) meta.without_votes = reader.sized();
  if ((meta.features & wire::sites_feature) != 0 && reader.left() > 0) {
    // 0 means none, so that a later version can append fields.
    const std::chrono::milliseconds since(static_cast<std::int64_t>(reader.u64() & 0xFFFFFFFFFFFF));
    if (since.count() != 0) meta.unconfirmed_since = WallTime(since);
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

MarkedCopies RingView::unsure_copies() const {
  MarkedCopies out;
  for (const PeerView& peer : peers) {
    if (!peer.meta.unsure.empty()) out.emplace(peer.node, peer.meta.unsure);
  }
  return out;
}

MarkedCopies RingView::copies_without_votes() const {
  MarkedCopies out;
  for (const PeerView& peer : peers) {
    if (!peer.meta.without_votes.empty()) out.emplace(peer.node, peer.meta.without_votes);
  }
  return out;
}

}  // namespace coterie

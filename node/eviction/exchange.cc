#include "node/eviction/exchange.h"

#include "base/codec.h"
#include "node/eviction/limits.h"
#include "node/eviction/stored_keys.h"
#include "node/shard/shard.h"

namespace coterie::eviction {
namespace {

void append_use(Bytes& uses, BytesView key, bool is_removal) {
  ByteWriter writer(uses);
  writer.u8(is_removal ? 1 : 0);
  writer.sized(key);
}

template <class Visit>
void for_each_use(BytesView uses, const Visit& visit) {
  ByteReader reader(uses);
  while (reader.left() > 0) {
    const bool is_removal = reader.u8() != 0;
    const BytesView key = reader.sized();
    if (!reader.ok()) return;
    visit(key, is_removal);
  }
}

}  // namespace

void Exchange::tell(NodeId decider, BytesView key, bool is_removal) {
  Outbox& outbox = outboxes_[decider];
  if (outbox.uses.size() + key.size() > limits::eviction_use_bytes) return;
  // A command looks at its key several times. Only the last use counts.
  ByteReader last(BytesView(outbox.uses).substr(outbox.last_at));
  (void)last.u8();
  if (last.sized() == key) outbox.uses.resize(outbox.last_at);
  outbox.last_at = outbox.uses.size();
  append_use(outbox.uses, key, is_removal);
}

void Exchange::send(Report report, bool is_news) {
  const RingView& view = shard_.view();
  const Bytes encoded = encode(report);
  for (const PeerView& peer : view.peers) {
    if (peer.node == report.node || view.epoch->member(peer.node) == nullptr) continue;
    Outbox& outbox = outboxes_[peer.node];
    if (peer.liveness == wire::Liveness::dead || (!is_news && outbox.uses.empty()) ||
        outbox.in_flight >= limits::eviction_reports_in_flight) {
      continue;
    }
    // One shard of the peer gets all messages of this shard, so that they arrive in order.
    const bool is_sent = shard_.shard_calls().ask(
        {peer.node, report.shard},
        {.topic = ShardCalls::Topic::eviction, .words = {encoded, outbox.uses}},
        limits::eviction_silence, lifeline_.guard([&outbox](const auto&) { --outbox.in_flight; }));
    outbox = {.in_flight = outbox.in_flight + (is_sent ? 1U : 0U)};
  }
  const Outbox own = std::exchange(outboxes_[report.node], {});
  post(std::move(report), own.uses);
}

void Exchange::receive(BytesView report, BytesView uses) {
  if (auto decoded = decode_report(report)) post(*std::move(decoded), uses);
}

void Exchange::post(Report report, BytesView uses) {
  const Epoch& epoch = *shard_.view().epoch;
  std::vector<Bytes> by_shard(shard_.options().shards);
  for_each_use(uses, [&](BytesView key, bool is_removal) {
    append_use(by_shard[epoch.partition(token_in(key)).value % by_shard.size()], key, is_removal);
  });
  const std::pair sender(report.node, report.shard);
  Posted posted{.at = shard_.clock().now(),
                .report = std::make_shared<const Report>(std::move(report))};
  const std::scoped_lock lock(board_->mutex);
  board_->reports[sender] = std::move(posted);
  for (std::size_t shard = 0; shard < by_shard.size(); ++shard) {
    Bytes& waiting = board_->uses[ShardIndex{static_cast<std::uint16_t>(shard)}];
    if (waiting.size() < limits::eviction_use_bytes) waiting += by_shard[shard];
  }
}

void Exchange::take_uses(const std::function<void(BytesView key, bool is_removal)>& take) {
  Bytes uses;
  {
    const std::scoped_lock lock(board_->mutex);
    uses.swap(board_->uses[shard_.options().shard]);
  }
  for_each_use(uses, take);
}

std::vector<Posted> Exchange::reports(std::uint64_t division) {
  const Epoch& epoch = *shard_.view().epoch;
  const std::pair self(shard_.options().node, shard_.options().shard);
  std::vector<Posted> out;
  const std::scoped_lock lock(board_->mutex);
  std::erase_if(board_->reports,
                [&](const auto& each) { return epoch.member(each.first.first) == nullptr; });
  for (const auto& [sender, posted] : board_->reports) {
    if (sender != self && posted.report->division == division) out.push_back(posted);
  }
  return out;
}

}  // namespace coterie::eviction

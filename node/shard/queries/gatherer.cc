#include "node/shard/queries/gatherer.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "base/planted.h"
#include "base/wire/codec.h"
#include "base/wire/stretched.h"
#include "node/coordinator/common/asked_quorum.h"
#include "node/coordinator/reads/read_plan.h"
#include "node/index/query.h"

namespace coterie::queries {
namespace {

/// Each shard is asked for twice its share of a page, plus this many entries.
constexpr std::size_t spare_entries = 8;

/// Returns true if `error` says more than `earlier` about why a query fails. An owner's refusal or
/// its wish to wait says more than a lost connection.
bool says_more(const Error& error, const Error& earlier) {
  return std::pair(!retryable(error.code), error.retry_after_ms) >=
         std::pair(!retryable(earlier.code), earlier.retry_after_ms);
}

}  // namespace

/// The state of one gather(). The callbacks of its requests keep it alive.
struct Gatherer::Gathering {
  std::shared_ptr<const Epoch> epoch;
  std::shared_ptr<const index::PartitionGroups> groups;
  index::Coverage coverage{*epoch};
  index::Candidates candidates;
  Done done;  // empty once it has been called
  Duration timeout;
  Bytes frame = {};
  TimerId hedge = {};
  std::uint64_t horizon_ms = UINT64_MAX;
  Error why = {.code = ErrorCode::unavailable,
               .message = "their copies cannot be read at the moment"};

  void on_failure(const index::Source& source, Error error) {
    coverage.on_failure(source);
    if (error.code != ErrorCode::refused && error.code != ErrorCode::too_large &&
        error.code != ErrorCode::overloaded) {
      error.code = ErrorCode::unavailable;
    }
    if (says_more(error, why)) why = std::move(error);
  }
  void on_reply(const index::Source& source, const Result<BytesView>& body) {
    auto page = body ? wire::decode<wire::IndexScanReply>(*body) : std::unexpected(body.error());
    if (!page) return on_failure(source, page.error());
    candidates.add(*page);
    horizon_ms = std::min(horizon_ms, page->horizon_ms);
    coverage.on_answer(source, std::move(page->configurations));
  }
};

void Gatherer::set_view(std::shared_ptr<const RingView> view) {
  const auto has_same_shards = [](const PeerView& one, const PeerView& other) {
    return one.node == other.node && one.meta.shards == other.meta.shards;
  };
  if (groups_ != nullptr && (view_->epoch != view->epoch ||
                             !std::ranges::equal(view_->peers, view->peers, has_same_shards))) {
    groups_.reset();
  }
  view_ = std::move(view);
}

std::uint16_t Gatherer::shards_of(NodeId node) const {
  if (node == parts_.self) return parts_.shards;
  const PeerView* peer = view_->peer(node);
  return peer == nullptr ? 0 : peer->meta.shards;
}

/// Gives each group of partitions the owners and the quorum that a get would use.
Result<void> Gatherer::plan(Gathering& gathering, const Request& request) {
  const coordinator::PeerLoad no_load;
  std::vector<index::Coverage::Reader> readers;
  for (const std::vector<PartitionId>& group : *gathering.groups) {
    const coordinator::Placement placement = parts_.placements.of({.partition = group.front()});
    const coordinator::Owners owners = coordinator::owners_of(placement, parts_.self);
    if (coordinator::asks_too_many(request.r, owners)) {
      return std::unexpected(coordinator::too_many_asked(request.r, owners));
    }
    coordinator::AskedRead asked;
    asked.set_r(is_planted("index one owner") ? wire::Quorum{1} : request.r, request.bucket,
                owners);
    asked.widen(coordinator::needed_for(request.breadth, owners.groups), owners);
    coordinator::ReadPlan read;
    read.plan(placement, owners, asked, no_load);
    readers.clear();
    for (const std::uint8_t place : std::span(read.order).first(owners.readable)) {
      const NodeId node = owners.nodes.at(place);
      const std::uint16_t shards = shards_of(node);
      if (shards == 0) continue;
      const ShardIndex shard{static_cast<std::uint16_t>(group.front().value % shards)};
      readers.push_back({.source = {node, shard}, .place = place});
    }
    gathering.coverage.add(group, readers, read.quorum);
  }
  return {};
}

void Gatherer::gather(Request request, Done done) {
  const Epoch& epoch = *view_->epoch;
  wire::IndexScan& scan = request.scan;
  std::shared_ptr<const index::PartitionGroups> groups = groups_;
  if (!request.partition_key.empty()) {
    const Token token = epoch.token(request.bucket, request.partition_key);
    scan.has_token = true;
    scan.token = token.value;
    groups = std::make_shared<index::PartitionGroups>(1, std::vector{epoch.partition(token)});
  } else if (groups == nullptr) {
    groups = groups_ = std::make_shared<index::PartitionGroups>(
        index::group_partitions(epoch, [this](NodeId node) { return shards_of(node); }));
  }
  const auto gathering =
      std::make_shared<Gathering>(Gathering{.epoch = view_->epoch,
                                            .groups = std::move(groups),
                                            .candidates = index::Candidates(scan.descends),
                                            .done = std::move(done),
                                            .timeout = request.timeout});
  if (auto planned = plan(*gathering, request); !planned) {
    return gathering->done(std::unexpected(std::move(planned).error()), 0);
  }
  // If a shard has more than this, its page ends early, and the query takes another round.
  const std::size_t part = std::size_t{scan.limit_records} * epoch.replicas() /
                           std::max<std::size_t>(gathering->coverage.sources(), 1);
  scan.limit_records =
      std::min(scan.limit_records, static_cast<std::uint32_t>(2 * part + spare_entries));
  scan.epoch_hash = epoch.hash();
  const auto timeout = std::chrono::ceil<std::chrono::milliseconds>(request.timeout);
  gathering->frame =
      wire::encode(scan, {.deadline_ms = static_cast<std::uint32_t>(timeout.count())});
  gathering->hedge =
      parts_.timers.start(stretched(limits::query_hedge_time), lifeline_.guard([this, gathering] {
        gathering->coverage.doubt_the_silent();
        go_on(gathering);
        parts_.settle();
      }));
  go_on(gathering);
}

void Gatherer::go_on(const std::shared_ptr<Gathering>& gathering) {
  index::Coverage& coverage = gathering->coverage;
  if (!gathering->done) return;
  while (const auto source = coverage.is_complete() ? std::nullopt : coverage.next()) {
    auto then = lifeline_.guard([this, gathering, source](const Result<BytesView>& body) {
      if (!gathering->done) return;
      gathering->on_reply(*source, body);
      go_on(gathering);
    });
    if (!parts_.calls.ask_frame({source->node, source->shard}, gathering->frame, gathering->timeout,
                                std::move(then))) {
      gathering->on_failure(*source,
                            {.code = ErrorCode::unavailable,
                             .message = "node " + short_name(source->node) + " cannot be reached"});
    }
  }
  const auto uncovered = coverage.first_uncovered();
  if (uncovered && coverage.is_waiting()) return;
  parts_.timers.cancel(gathering->hedge);
  Done done = std::exchange(gathering->done, nullptr);
  if (!uncovered) return done(std::move(gathering->candidates), gathering->horizon_ms);
  Error why = std::move(gathering->why);
  if (retryable(why.code) && why.retry_after_ms == 0) {
    why.message = "too few owners of partition " + std::to_string(uncovered->value) +
                  " have answered the query: " + why.message;
  }
  done(std::unexpected(std::move(why)), 0);
}

}  // namespace coterie::queries

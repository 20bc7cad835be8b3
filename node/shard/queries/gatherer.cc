#include "node/shard/queries/gatherer.h"

#include <algorithm>
#include <chrono>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/planted.h"
#include "base/session/limits.h"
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
  /// One owner of a group of partitions, in the query of a session or with `asks_all`.
  struct Seat {
    NodeId node;
    std::optional<index::Source> source;  // nullopt if the node's shards are unknown
    std::span<const PartitionId> partitions;
    bool is_near = false;
    bool is_awaited = false;
  };

  std::shared_ptr<const Epoch> epoch;
  std::shared_ptr<const index::PartitionGroups> groups;
  index::Coverage coverage{*epoch};
  index::Candidates candidates;
  Done done;  // empty once it has been called
  Duration timeout;
  Bytes frame = {};
  TimerId hedge = {};
  TimerId seat_timer = {};  // ends the wait for the owners beyond the quorum
  std::vector<Seat> seats = {};
  Answered answered = {};
  bool gives_up = false;
  std::shared_ptr<const Greeting> greeting = {};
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
    if (greeting != nullptr &&
        greeting->shards.at(source) != Greeting::State{page->incarnation, page->configurations}) {
      return on_failure(source, {.code = ErrorCode::unavailable,
                                 .message = "node " + short_name(source.node) +
                                            " has changed its copies during the query"});
    }
    if (answered.greeting != nullptr) {
      answered.greeting->shards[source] = {page->incarnation, page->configurations};
      for (const wire::IndexEntry& mark : page->marks) answered.greeting->marks.emplace(mark.key);
    }
    candidates.add(*page);
    answered.horizon_ms = std::min(answered.horizon_ms, page->horizon_ms);
    coverage.on_answer(source, std::move(page->configurations));
  }
  [[nodiscard]] bool awaits_seat() const {
    return std::ranges::any_of(seats, [this](const Seat& seat) {
      return seat.is_awaited && seat.source && coverage.waits_for(*seat.source);
    });
  }
  /// Returns nullopt if all owners in this node's site have answered. Otherwise returns the nodes
  /// that have had no part in the result, with those of this site first.
  [[nodiscard]] std::optional<session::NodeTags> unheard() const {
    std::set<std::pair<bool, NodeId>> missed;
    std::set<NodeId> heard;
    for (const Seat& seat : seats) {
      if (seat.source && coverage.has_heard(*seat.source, {})) heard.insert(seat.node);
      if (seat.source && coverage.has_heard(*seat.source, seat.partitions)) continue;
      missed.emplace(!seat.is_near, seat.node);
    }
    if (missed.empty() || missed.begin()->first) return std::nullopt;
    session::NodeTags tags;
    const std::uint64_t ring = epoch->sum_of_configurations();
    for (const auto& [is_far, node] : missed) {
      if (heard.insert(node).second) tags.push_back(session::tag_of(node, ring));
    }
    return tags;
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
    gathering.answered.is_weak = gathering.answered.is_weak || asked.is_weak;
    asked.widen(coordinator::needed_for(request.breadth, owners.groups), owners);
    coordinator::ReadPlan read;
    read.plan(placement, owners, asked, no_load);
    readers.clear();
    for (const std::uint8_t place : std::span(read.order).first(owners.readable)) {
      const NodeId node = owners.nodes.at(place);
      const std::uint16_t shards = shards_of(node);
      // An owner that is left out may have a value whose delete only one of the others has.
      const bool is_near = (owners.groups.far() & coordinator::only(place)) == 0;
      const bool is_wanted = request.asks_all || (request.scan.for_session && is_near);
      std::optional<index::Source> source;
      if (shards != 0) {
        source = {node, ShardIndex{static_cast<std::uint16_t>(group.front().value % shards)}};
      }
      if (source && (request.greeting == nullptr || request.greeting->shards.contains(*source))) {
        readers.push_back({.source = *source, .place = place, .is_wanted = is_wanted});
      }
      if (!request.scan.for_session && !request.asks_all) continue;
      const bool may_answer =
          place == owners.self || placement.owners[place].reach < coordinator::Reach::silent;
      gathering.seats.push_back({node, source, group, is_near, is_wanted && may_answer});
    }
    gathering.coverage.add(group, readers, read.quorum);
    const auto named =
        request.floors != nullptr ? request.floors->unexcused({}, owners) : std::nullopt;
    if (named) gathering.coverage.add(group, readers, *named);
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
                                            .timeout = request.timeout,
                                            .greeting = request.greeting});
  if (scan.asks_for_marks) {
    gathering->answered.greeting = std::make_shared<Greeting>();
    gathering->answered.greeting->epoch_hash = epoch.hash();
  }
  if (auto planned = plan(*gathering, request); !planned) {
    return gathering->done(std::unexpected(std::move(planned).error()), {});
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
  gathering->hedge = parts_.timers.start(
      std::max<Duration>(stretched(limits::query_hedge_time), request.hang_timeout),
      lifeline_.guard([this, gathering, has_hang_timeout = request.hang_timeout != Duration()] {
        gathering->coverage.doubt_the_silent();
        gathering->gives_up = has_hang_timeout;
        go_on(gathering);
        parts_.settle();
      }));
  if (scan.for_session || request.asks_all) {
    const Duration wait = std::min<Duration>(limits::session_spread_timeout, request.timeout / 4);
    gathering->seat_timer = parts_.timers.start(wait, lifeline_.guard([this, gathering] {
      for (Gathering::Seat& seat : gathering->seats) seat.is_awaited = false;
      go_on(gathering);
      parts_.settle();
    }));
  }
  go_on(gathering);
}

void Gatherer::go_on(const std::shared_ptr<Gathering>& gathering) {
  index::Coverage& coverage = gathering->coverage;
  if (!gathering->done) return;
  const auto has_enough = [&] { return gathering->seats.empty() && coverage.is_complete(); };
  while (const auto source = has_enough() ? std::nullopt : coverage.next()) {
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
  if (uncovered ? coverage.is_waiting() && !gathering->gives_up : gathering->awaits_seat()) return;
  parts_.timers.cancel(gathering->hedge);
  if (gathering->seat_timer.value != 0) parts_.timers.cancel(gathering->seat_timer);
  gathering->answered.unheard = gathering->unheard();
  Done done = std::exchange(gathering->done, nullptr);
  if (!uncovered) return done(std::move(gathering->candidates), gathering->answered);
  Error why = std::move(gathering->why);
  if (retryable(why.code) && why.retry_after_ms == 0) {
    why.message = "too few owners of partition " + std::to_string(uncovered->value) +
                  " have answered the query: " + why.message;
  }
  done(std::unexpected(std::move(why)), {});
}

}  // namespace coterie::queries

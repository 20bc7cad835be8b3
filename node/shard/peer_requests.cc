#include "node/shard/peer_requests.h"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "base/planted.h"
#include "base/spare_buffers.h"
#include "base/wire/peer_errors.h"
#include "node/coordinator/common/memory_gauge.h"
#include "node/shard/copies/key_bucket.h"
#include "node/transfer/anti_entropy/range_contents.h"

namespace coterie {
namespace {

using WantedRecords = std::vector<Wanted>;

template <class Entries>
WantedRecords all_wanted(const Entries& entries) {
  WantedRecords out;
  out.reserve(entries.size());
  for (const auto& entry : entries) out.push_back({.key = Bytes(entry.key)});
  // Fetch no more bytes than fit into the answer. The limit in the first entry applies to all
  // entries together.
  if (!out.empty()) out[0].bytes = limits::scan_page_bytes;
  return out;
}

// Each wanted_by() overload returns the records that one kind of request reads. The result is empty
// if this node acts as a fallback, because a fallback reads hints instead.

WantedRecords wanted_by(const wire::ReplicaWrite& message, std::uint32_t /*partitions*/) {
  if (!message.intended.is_zero()) return {};
  return {
      {.key = Bytes(message.key), .detail = message.is_repair ? Detail::whole : Detail::outline}};
}
WantedRecords wanted_by(const wire::ReplicaRead& message, std::uint32_t /*partitions*/) {
  if (message.stands_in) return {};
  return {
      {.key = Bytes(message.key), .detail = message.digest_only ? Detail::outline : Detail::whole}};
}
WantedRecords wanted_by(const wire::Glance& message, std::uint32_t /*partitions*/) {
  WantedRecords out;
  for (const wire::ReplicaRead& each : message.questions) {
    out.push_back(
        {.key = Bytes(each.key), .detail = each.digest_only ? Detail::outline : Detail::whole});
  }
  return out;
}
WantedRecords wanted_by(const wire::RegisterPrepare& message, std::uint32_t /*partitions*/) {
  return {{.key = Bytes(message.key)}};
}
WantedRecords wanted_by(const wire::ReplicaInspect& message, std::uint32_t /*partitions*/) {
  return {{.key = Bytes(message.key)}};
}
WantedRecords wanted_by(const wire::RangeDigests& message, std::uint32_t /*partitions*/) {
  return {transfer::wanted_for_range(message.from, message.to, {})};
}
WantedRecords wanted_by(const wire::RangePieces& message, std::uint32_t /*partitions*/) {
  return {transfer::wanted_for_range(message.from, message.to, {})};
}
WantedRecords wanted_by(const wire::ReplicaRecords& message, std::uint32_t /*partitions*/) {
  return all_wanted(message.wanted);
}
WantedRecords wanted_by(const wire::PurgeApply& message, std::uint32_t /*partitions*/) {
  return all_wanted(message.entries);
}

template <class Message>
WantedRecords wanted_of(BytesView body, std::uint32_t partitions) {
  const auto message = wire::decode<Message>(body);
  return message ? wanted_by(*message, partitions) : WantedRecords();
}

template <class Message>
std::optional<wire::ReplicaScope> scope_of(BytesView body) {
  const auto message = wire::decode<Message>(body);
  if (!message) return std::nullopt;
  return message->scope;
}

template <class Message>
BucketId bucket_in(const Message& message) {
  if constexpr (requires { message.bucket; }) {
    return message.bucket;
  } else {
    return bucket_of_key(message.key);
  }
}

template <class Message>
BucketId bucket_named_in(BytesView body) {
  const auto message = wire::decode<Message>(body);
  return message ? bucket_in(*message) : BucketId{};
}

}  // namespace

/// A dispatch table entry for one kind of request that only peers, not clients, may send.
struct PeerRequests::Row {
  using Serve = Result<Answer> (*)(PeerRequests&, wire::Kind, BytesView, const Envelope&);

  wire::Kind kind;
  Serve serve;
  /// Returns the records that the request reads, so that they can be fetched into memory before it
  /// is served. This pointer is null if requests of this kind read no records, or if only the copy
  /// knows which ones.
  WantedRecords (*wanted)(BytesView body, std::uint32_t partitions) = nullptr;
  ParkedFrames::Whose whose = ParkedFrames::Whose::background;
  /// Extracts the partition and configuration from a request, so that the request can wait until
  /// this node has learned of that configuration. Null if requests of this kind never wait for
  /// that.
  std::optional<wire::ReplicaScope> (*scope)(BytesView body) = nullptr;
  /// Returns the request's bucket, so that the request can wait for that bucket's share of the
  /// shard. This pointer is null if requests of this kind never wait.
  BucketId (*bucket)(BytesView body) = nullptr;
};

struct PeerRequests::Table {
  template <class Message, bool is_paced = false>
  static Result<Answer> decoded(PeerRequests& self, wire::Kind /*kind*/, BytesView body,
                                const Envelope& envelope) {
    const auto message = wire::decode<Message>(body);
    if (!message) return std::unexpected(message.error());
    if constexpr (is_paced) {
      const BucketId bucket = bucket_in(*message);
      self.parts_.shares.begin_request(bucket);
      self.parts_.budget.note_request(bucket);
    }
    return self.serve(*message, envelope);
  }
  /// Makes the row of a request that works for a client. The same row lets the request wait for its
  /// bucket's share of the shard, and charges the bucket.
  template <class Message>
  static constexpr Row paced(wire::Kind kind, decltype(Row::wanted) wanted,
                             decltype(Row::scope) scope) {
    return {kind,  decoded<Message, true>,  wanted, ParkedFrames::Whose::quorums,
            scope, bucket_named_in<Message>};
  }
  template <class Part>
  static Result<Answer> answered(PeerRequests& self, Part& part, wire::Kind kind, BytesView body,
                                 const Envelope& envelope) {
    auto frame = part.answer(kind, body, envelope);
    if (!frame) return std::unexpected(frame.error());
    return Answer{.rests = {.position = self.parts_.store.last()}, .frame = *std::move(frame)};
  }
  static Result<Answer> compare(PeerRequests& self, wire::Kind kind, BytesView body,
                                const Envelope& envelope) {
    return answered(self, self.parts_.comparisons, kind, body, envelope);
  }
  static Result<Answer> stream(PeerRequests& self, wire::Kind kind, BytesView body,
                               const Envelope& envelope) {
    return answered(self, self.parts_.streams, kind, body, envelope);
  }

  static const Row* find(wire::Kind kind) {
    using enum wire::Kind;
    using enum ParkedFrames::Whose;
    static constexpr std::array rows = {
        paced<wire::ReplicaWrite>(replica_write, wanted_of<wire::ReplicaWrite>,
                                  scope_of<wire::ReplicaWrite>),
        paced<wire::ReplicaRead>(replica_read, wanted_of<wire::ReplicaRead>,
                                 scope_of<wire::ReplicaRead>),
        Row{glance, decoded<wire::Glance>, wanted_of<wire::Glance>, quorums},
        paced<wire::ReplicaScan>(replica_scan, nullptr, scope_of<wire::ReplicaScan>),
        paced<wire::IndexScan>(index_scan, nullptr, nullptr),
        paced<wire::RegisterPrepare>(register_prepare, wanted_of<wire::RegisterPrepare>,
                                     scope_of<wire::RegisterPrepare>),
        Row{replica_inspect, decoded<wire::ReplicaInspect>, wanted_of<wire::ReplicaInspect>,
            quorums},
        Row{purge_list, decoded<wire::PurgeList>},
        Row{purge_raise, decoded<wire::PurgeRaise>},
        Row{purge_apply, decoded<wire::PurgeApply>, wanted_of<wire::PurgeApply>},
        Row{tree_roots, compare},
        Row{tree_cells, compare},
        Row{range_digests, compare, wanted_of<wire::RangeDigests>},
        Row{range_pieces, compare, wanted_of<wire::RangePieces>},
        Row{replica_records, compare, wanted_of<wire::ReplicaRecords>},
        Row{stream_open, stream},
        Row{stream_batch, stream},
    };
    // Maps each kind of request to its 1-based row in the dispatch table, or to 0 if it has none.
    // This lookup runs for every frame, so it must be fast.
    static constexpr auto places = [] {
      std::array<std::uint8_t, 128> out{};
      for (std::size_t i = 0; i < rows.size(); ++i) {
        out.at(static_cast<std::size_t>(rows.at(i).kind)) = static_cast<std::uint8_t>(i + 1);
      }
      return out;
    }();
    const auto number = static_cast<std::size_t>(kind);
    const std::size_t place = number < places.size() ? places.at(number) : 0;
    return place == 0 ? nullptr : &rows.at(place - 1);
  }
};

bool PeerRequests::takes(wire::Kind kind) {
  return Table::find(kind) != nullptr;
}

void PeerRequests::on_frame(ConnectionId connection, const wire::FrameHeader& header,
                            BytesView body) {
  if (parts_.shares.is_pacing() && waits_for_share(connection, header, body)) return;
  serve_at_once(connection, header, body);
}

/// Holds back a request whose bucket takes more than its share of this shard. Returns
/// false if the caller can serve the request now.
bool PeerRequests::waits_for_share(ConnectionId connection, const wire::FrameHeader& header,
                                   BytesView body) {
  const Row& row = *Table::find(header.kind);
  const BucketId bucket = row.bucket == nullptr ? BucketId{} : row.bucket(body);
  if (parts_.connections.peer(connection) == nullptr || !parts_.shares.must_wait(bucket))
    return false;
  parts_.shares.work_for(bucket);
  auto resume = [this, connection, header = header, came = parts_.turns.began(),
                 body = Bytes(body)]() mutable {
    if (parts_.connections.peer(connection) != nullptr && is_in_time(header, came)) {
      serve_at_once(connection, header, body);
    }
    parts_.settle();
  };
  // If the queue is full, a refusal would cost the write its quorum.
  return parts_.shares
      .wait({.bucket = bucket, .whose = tenants::FairShares::Whose::peer, .bytes = body.size()},
            std::move(resume))
      .has_value();
}

void PeerRequests::serve_at_once(ConnectionId connection, const wire::FrameHeader& header,
                                 BytesView body) {
  const ClampedClock::Hold hold(parts_.clock);
  if (parts_.connections.peer(connection) == nullptr) {
    return refuse(connection, header.request_id,
                  {.code = ErrorCode::refused,
                   .message = "only nodes may send this request, and only to the peer port"});
  }
  const Row& row = *Table::find(header.kind);
  const bool may_wait = !parts_.store.is_at_hand(Space::records, {});
  if (may_wait && park(row, connection, header, body)) return;
  execute_in_turn(row, connection, header, body);
}

/// Executes a request at once if it serves a client. A request for background work, such as a
/// stream, first waits for its turn in the BackgroundBudget.
void PeerRequests::execute_in_turn(const Row& row, ConnectionId connection,
                                   const wire::FrameHeader& header, BytesView body) {
  if (row.whose != ParkedFrames::Whose::background) return execute(row, connection, header, body);
  parts_.budget.serve([this, &row, connection, header = header, came = parts_.turns.began(),
                       body = Bytes(body)]() mutable {
    const ClampedClock::Hold hold(parts_.clock);
    if (parts_.connections.peer(connection) != nullptr && is_in_time(header, came)) {
      execute(row, connection, header, body);
    }
    parts_.settle();
  });
}

/// Parks a request whose records are not in memory, or refuses it if no more requests can be
/// parked. Returns false if the caller can execute the request now.
bool PeerRequests::park(const Row& row, ConnectionId connection, const wire::FrameHeader& header,
                        BytesView body) {
  WantedRecords wanted;
  if (row.wanted != nullptr) {
    wanted = row.wanted(body, view_->epoch->partitions());
  } else if (row.kind == wire::Kind::replica_scan) {
    const auto message = wire::decode<wire::ReplicaScan>(body);
    if (message) wanted = parts_.replicas.copies().wanted_by(*message);
  } else if (row.kind == wire::Kind::index_scan) {
    const auto message = wire::decode<wire::IndexScan>(body);
    if (message) wanted = parts_.indexes.indexes().wanted_by(*message);
  } else if (row.kind == wire::Kind::stream_batch) {
    const auto message = wire::decode<wire::StreamBatch>(body);
    if (message) wanted = parts_.streams.wanted_by(*message);
  } else if (row.kind == wire::Kind::purge_list) {
    // The message does not say which records are due.
    const auto message = wire::decode<wire::PurgeList>(body);
    if (message) wanted = parts_.replicas.purges().wanted(*message, parts_.clock.passed());
  }
  std::erase_if(wanted, [this](const Wanted& each) {
    return each.records == 0 && parts_.store.is_at_hand(each.space, each.key);
  });
  if (wanted.empty()) return false;
  const Instant came = parts_.turns.began();
  auto resume = [this, &row, connection, header = header, came,
                 body = Bytes(body)](bool is_fetched) mutable {
    const ClampedClock::Hold hold(parts_.clock);
    if (!is_fetched) {
      ++expired_;
    } else if (parts_.connections.peer(connection) != nullptr && is_in_time(header, came)) {
      execute_in_turn(row, connection, header, body);
    }
    parts_.settle();
  };
  ParkedFrames::Request request{
      .wanted = std::move(wanted), .bytes = wire::header_bytes + body.size(), .whose = row.whose};
  if (header.deadline_ms != 0) {
    request.until = came + std::chrono::milliseconds(header.deadline_ms);
  }
  if (!parts_.parked.park(std::move(request), std::move(resume))) {
    refuse(connection, header.request_id, ParkedFrames::no_room());
  }
  if (is_planted("early parked") && header.kind == wire::Kind::replica_write) {
    parts_.connections.send(connection, wire::encode(wire::ReplicaWriteReply{.run = parts_.run},
                                                     {.request_id = header.request_id}));
  }
  return true;
}

void PeerRequests::execute(const Row& row, ConnectionId connection, const wire::FrameHeader& header,
                           BytesView body) {
  const Instant until = parts_.turns.began() + std::chrono::milliseconds(header.deadline_ms);
  if (header.deadline_ms != 0 && until <= parts_.clock.now()) {
    ++expired_;  // the sender has stopped waiting for the answer
    return;
  }
  asking_ = connection;
  auto answer = row.serve(*this, header.kind, body, {.request_id = header.request_id});
  if (!answer) {
    if (wait_for_epoch(row, connection, header, body)) return;
    return refuse(connection, header.request_id, std::move(answer).error());
  }
  const std::size_t bytes = answer->frame.size();
  // The overlays bound the memory of writes, but a small read may have a large answer. A digest
  // must pass: if it were refused, a register's coordinator would ask all owners for whole records.
  if (bytes > MemoryGauge::small_answer_bytes &&
      (row.kind == wire::Kind::replica_read || row.kind == wire::Kind::glance) &&
      parts_.memory.is_short()) {
    return refuse(connection, header.request_id, MemoryGauge::refusal());
  }
  if (bytes > limits::frame_bytes && bytes > parts_.connections.frame_limit(connection)) {
    answer->frame = wire::encode_peer_error(
        {.code = ErrorCode::too_large,
         .message = "the record, or the first record of the page, is too large to send"},
        {.request_id = header.request_id});
  }
  parts_.gate.answer(answer->rests.position, answer->rests.durability, connection,
                     std::move(answer->frame));
}

/// Queues the request if it refers to a configuration that this node does not know yet. Returns
/// false if the request does not have to wait, or if the queue is full.
bool PeerRequests::wait_for_epoch(const Row& row, ConnectionId connection,
                                  const wire::FrameHeader& header, BytesView body) {
  const auto scope = row.scope == nullptr ? std::nullopt : row.scope(body);
  const auto& epoch = *view_->epoch;
  const bool is_behind = scope && scope->partition.value < epoch.partitions() &&
                         scope->configuration > epoch.configuration(scope->partition);
  if (!is_behind) return false;
  parts_.mesh.seek_epoch(*parts_.connections.peer(connection));
  return waiting_.add({.connection = connection,
                       .header = header,
                       .body = Bytes(body),
                       .came = parts_.turns.began()});
}

void PeerRequests::on_epoch() {
  for (auto& request : waiting_.take()) {
    if (is_in_time(request.header, request.came)) {
      on_frame(request.connection, request.header, request.body);
    }
  }
}

/// Subtracts the time that the request has waited on this node from the deadline in `header`.
/// Returns false if the deadline has passed, so the sender is no longer waiting for an answer.
bool PeerRequests::is_in_time(wire::FrameHeader& header, Instant came) {
  if (header.deadline_ms == 0) return true;
  const auto passed =
      std::chrono::ceil<std::chrono::milliseconds>(parts_.turns.began() - came).count();
  if (passed >= header.deadline_ms) {
    ++expired_;
    return false;
  }
  header.deadline_ms -= static_cast<std::uint32_t>(std::max<std::int64_t>(passed, 0));
  return true;
}

void PeerRequests::refuse(ConnectionId connection, std::uint64_t request_id, Error error) {
  if (error.code == ErrorCode::stale_configuration && error.generation == 0) {
    error.epoch = view_->epoch->number();
  }
  parts_.connections.send(connection, wire::encode_peer_error(error, {.request_id = request_id}));
}

Result<PeerRequests::Answer> PeerRequests::serve(const wire::ReplicaWrite& message,
                                                 const Envelope& envelope) {
  if (parts_.shares.is_shared()) {
    parts_.shares.note_replica_write(bucket_of_key(message.key), message.record.size(),
                                     parts_.store.backlog());
  }
  // Only a fallback needs to know the sender.
  const NodeId from = message.intended.is_zero() ? NodeId{} : *parts_.connections.peer(asking_);
  const auto wrote = parts_.replicas.write(message, from, parts_.clock.wall_now());
  if (!wrote) return std::unexpected(wrote.error());
  const wire::ReplicaWriteReply reply{
      .run = parts_.run, .synced = parts_.store.synced().value, .generation = wrote->generation};
  return Answer{.rests = *wrote, .frame = wire::encode(reply, envelope)};
}

Result<PeerRequests::Answer> PeerRequests::serve(const wire::ReplicaRead& message,
                                                 const Envelope& envelope) {
  auto read = parts_.replicas.read(message);
  if (!read) return std::unexpected(read.error());
  const wire::ReplicaReadReply reply{.digest = read->digest,
                                     .record = read->record,
                                     .generation = read->rests.generation,
                                     .purged = read->rests.purged};
  Answer answer{.rests = read->rests, .frame = wire::encode(reply, envelope)};
  give_back(std::move(read->record));
  return answer;
}

Result<PeerRequests::Answer> PeerRequests::serve(const wire::Glance& message,
                                                 const Envelope& envelope) {
  parts_.budget.note_request({});
  if (!message.questions.empty()) parts_.shares.work_for(bucket_of_key(message.questions[0].key));
  auto reply = parts_.quorum_reads.answer(message, envelope, true);
  return Answer{.rests = {.position = reply.rests_on}, .frame = std::move(reply.frame)};
}

Result<PeerRequests::Answer> PeerRequests::serve(const wire::ReplicaScan& message,
                                                 const Envelope& envelope) {
  const auto page = parts_.replicas.scan(message);
  if (!page) return std::unexpected(page.error());
  auto reply = scan_reply<wire::ReplicaScanReply>(*page, message.known_hash);
  reply.reach = page->reach;
  reply.lacks_dead = page->lacks_dead;
  reply.dead_hash = page->dead_hash;
  reply.descends = message.descends;
  return Answer{.rests = page->rests, .frame = wire::encode(reply, envelope)};
}

/// Entries are only candidates, so the answer need not wait until they are durable.
Result<PeerRequests::Answer> PeerRequests::serve(const wire::IndexScan& message,
                                                 const Envelope& envelope) {
  index::KeptIndex::Page page;
  if (auto done = parts_.indexes.read(message, page); !done) return std::unexpected(done.error());
  return Answer{.rests = {}, .frame = wire::encode(page.reply, envelope)};
}

Result<PeerRequests::Answer> PeerRequests::serve(const wire::ReplicaInspect& message,
                                                 const Envelope& envelope) {
  const auto found = parts_.replicas.copies().inspect(message);
  if (!found) return std::unexpected(found.error());
  const wire::ReplicaInspectReply reply{.record = found->record,
                                        .digest = found->digest,
                                        .leaf_hash = found->leaf.hash,
                                        .leaf_records = found->leaf.records,
                                        .root_hash = found->root.hash,
                                        .partition_records = found->root.records,
                                        .generation = found->generation};
  return Answer{.rests = {}, .frame = wire::encode(reply, envelope)};
}

Result<PeerRequests::Answer> PeerRequests::serve(const wire::RegisterPrepare& message,
                                                 const Envelope& envelope) {
  const auto prepared = parts_.replicas.promise(message);
  if (!prepared) return std::unexpected(prepared.error());
  const wire::RegisterPrepareReply reply{.is_granted = prepared->promise.is_granted,
                                         .promised = prepared->promise.promised.counter,
                                         .record = prepared->promise.record};
  return Answer{.rests = prepared->rests, .frame = wire::encode(reply, envelope)};
}

Result<PeerRequests::Answer> PeerRequests::serve(const wire::PurgeList& message,
                                                 const Envelope& envelope) {
  const auto found = parts_.replicas.purges().list(message, parts_.clock.passed());
  if (!found) return std::unexpected(found.error());
  const auto& listing = found->listing;
  wire::PurgeListReply reply{.reach = listing.reach,
                             .generation = listing.generation,
                             .purged = listing.purged,
                             .actor = listing.actor};
  reply.entries.reserve(listing.entries.size());
  for (const auto& entry : listing.entries) {
    reply.entries.push_back({.key = entry.key, .digest = entry.digest, .what = entry.what});
  }
  return Answer{.rests = found->rests, .frame = wire::encode(reply, envelope)};
}

Result<PeerRequests::Answer> PeerRequests::serve(const wire::PurgeRaise& message,
                                                 const Envelope& envelope) {
  const auto raised = parts_.replicas.raise(message);
  if (!raised) return std::unexpected(raised.error());
  const wire::PurgeRaiseReply reply{.generation = raised->generation};
  return Answer{.rests = *raised, .frame = wire::encode(reply, envelope)};
}

Result<PeerRequests::Answer> PeerRequests::serve(const wire::PurgeApply& message,
                                                 const Envelope& envelope) {
  const auto done = parts_.replicas.purges().apply(message, parts_.clock.passed());
  if (!done) return std::unexpected(done.error());
  const wire::PurgeApplyReply reply{.purged = done->purged,
                                    .trimmed = done->trimmed,
                                    .foldable = done->compared.foldable,
                                    .actor = done->compared.actor};
  return Answer{.rests = done->rests, .frame = wire::encode(reply, envelope)};
}

}  // namespace coterie

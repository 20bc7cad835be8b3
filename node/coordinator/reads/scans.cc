#include "node/coordinator/reads/scans.h"

#include <algorithm>
#include <bit>
#include <chrono>
#include <optional>
#include <string>
#include <utility>

#include "base/codec.h"
#include "base/limits.h"
#include "base/wire/stretched.h"
#include "node/coordinator/common/asked_quorum.h"
#include "node/coordinator/common/move_on.h"
#include "node/coordinator/reads/backup_page.h"
#include "node/coordinator/reads/scan_range.h"
#include "storage/records/key.h"

namespace coterie::coordinator {

namespace {

/// Keeps a scan cursor from revealing a key of another bucket. If `key` is not in the bucket `own`,
/// cuts off everything after its token and bucket id. The result sorts after all keys with the same
/// token and bucket id.
void hide_foreign_key(Bytes& key, BucketId own) {
  ByteReader reader(key);
  (void)reader.u64_sorted();
  if (reader.u32_sorted() == own.value || !reader.ok()) return;
  key.resize(key.size() - reader.left());
  key += '\xff';
}

/// The minimum number of records that a scan asks for again when the owners' pages differ.
constexpr std::uint32_t differing_page_records = 256;
/// The scan of a delete waits at most this long for the owners that its quorum does not need.
constexpr auto wished_owner_timeout = std::chrono::milliseconds(500);

BytesView reach_of(BytesView stated, const std::vector<LocalScan::Entry>& entries) {
  return stated.empty() && !entries.empty() ? BytesView(entries.back().key) : stated;
}

/// Returns the tag of the latest request for an owner's page.
TagParts tag_of(std::uint64_t id, const scanning::Operation& scan, std::uint8_t owner) {
  const Purpose purpose = scan.pages[owner].is_second ? Purpose::full : Purpose::request;
  return {.operation = id, .kind = Kind::scan, .purpose = purpose, .owner = owner};
}

std::size_t bytes_in(const scanning::Page& page) {
  std::size_t bytes = 0;
  for (const LocalScan::Entry& entry : page.entries)
    bytes += entry.key.size() + entry.record.size();
  return bytes;
}

/// Under last write wins, the page of a removal is weak if the silent owners alone may have
/// acknowledged a put.
bool is_page_weak(const scanning::Operation& scan, const Outbox& outbox) {
  if (!scan.is_for_removal || scan.resolver != Resolver::lww) {
    return scan.is_weak && !scan.is_linearizable;
  }
  const auto silent = std::popcount(scan.owners.groups.readers() & ~scan.answered());
  return std::cmp_greater_equal(silent, w_of(outbox.quorums(scan.bucket), scan.owners).of_old);
}

/// A removal skips the dead records on which the owners agree, so it must ask W owners. Under last
/// write wins, it also asks all other healthy owners, because one of them alone may hold a put.
void widen_for_removal(scanning::Asked& scan, const Outbox& outbox, const Placement& placement,
                       const Owners& owners) {
  scan.wished = 0;
  if (!scan.is_for_removal) return;
  if (scan.resolver == Resolver::lww) {
    const auto is_healthy = [&](std::size_t place) {
      return !owners.is_fallback(place) &&
             (place == owners.self || placement.owners[place].reach == Reach::good);
    };
    scan.wished = owners.groups.readers() & owners.places_where(is_healthy);
  }
  if (scan.removal_w == wire::Quorum()) return;
  scan.widen(resolve(scan.removal_w, w_of(outbox.quorums(scan.bucket), owners), owners), owners);
}

}  // namespace

void Scans::set_range(Asked& asked, const Start& start, KeyRange rest, WallTime dead_at) {
  const wire::Scan& scan = start.scan;
  const auto most = static_cast<std::uint32_t>(limits::scan_page_records);
  asked.range = start.range;
  asked.unread = std::move(rest);
  asked.descends = scan.descends;
  asked.shape = scan.shape;
  asked.is_for_removal = scan.for_removal && !start.bucket.is_linearizable();
  asked.removal_w = scan.w;
  asked.removal_ms = milliseconds_of(dead_at);
  asked.has_partition_key = !scan.partition_key.empty();
  asked.durability = start.bucket.durability;
  // Owners hash their dead records only in ascending order.
  const bool compares_dead = scan.for_removal || !scan.session.empty();
  asked.dead_at_ms = compares_dead && scan.descends ? 0 : milliseconds_of(dead_at);
  asked.limit_records = scan.limit_records == 0 ? most : std::min(scan.limit_records, most);
  asked.backup = scan.backup;
  asked.bucket = start.bucket.id;
  asked.partition = start.placement.partition;
  asked.is_sloppy = start.placement.is_sloppy;
  asked.resolver = start.bucket.resolver;
  asked.is_linearizable = start.bucket.is_linearizable();
  asked.hides_other_buckets = start.hides_other_buckets;
  // If the client's cursor points into another bucket, cut off the key in it. Otherwise a client
  // could forge cursors and discover that bucket's keys by binary search.
  if (start.hides_other_buckets && scan.backup.empty() && !scan.cursor.empty()) {
    hide_foreign_key(asked.unread.from, start.bucket.id);
  }
}

void Scans::start(const Start& start, const Now& now) {
  ++parts_.counters.scans;
  const auto refuse = [&](const Error& error) { parts_.refuse(start.client, error); };
  const Owners owners = owners_of(start.placement, parts_.self);
  if (!owners.has_self()) {
    return refuse({.code = ErrorCode::not_owner,
                   .message = "this node does not own the partition; fetch the ring again"});
  }
  // A scan of a linearizable bucket always reads from a majority, because a value held by only a
  // minority of owners may come from a change that never takes effect.
  const bool backs_up_sites =
      !start.scan.backup.empty() && start.scan.r.count == wire::Quorum::each;
  const wire::Quorum asked = start.bucket.is_linearizable() && !backs_up_sites
                                 ? wire::Quorum{wire::Quorum::quorum}
                                 : start.scan.r;
  if (asks_too_many(asked, owners)) return refuse(too_many_asked(asked, owners));
  if (start.bucket.is_flushing() && start.scan.backup.empty()) {
    return refuse({.code = ErrorCode::unavailable, .message = "the database is being flushed"});
  }
  Result<KeyRange> unread = unread_range(start.range, start.scan);
  if (!unread) return refuse(unread.error());
  const bool is_for_client = start.scan.backup.empty() && !start.scan.for_feed;
  if (start.scan.is_shaped() && !is_for_client) {
    return refuse({.code = ErrorCode::invalid_argument,
                   .message = "a scan for a backup or a feed cannot descend, or leave values out"});
  }
  std::optional<Floors> floors;
  if (!start.scan.session.empty() && is_for_client && !start.bucket.is_linearizable()) {
    auto decoded = Floors::decode(start.scan.session, {}, {});
    if (!decoded) return refuse(decoded.error());
    floors = *std::move(decoded);
  }
  if (start.deadline <= now.time) {
    return refuse(
        {.code = ErrorCode::expired, .message = "the deadline passed before the scan began"});
  }
  const std::optional<std::uint64_t> id =
      parts_.is_full() ? std::nullopt : operations_.take(parts_.options.operations);
  if (!id) {
    return refuse({.code = ErrorCode::overloaded,
                   .message = too_many_reads,
                   .retry_after_ms = unavailable_retry_ms});
  }
  Operation& operation = *operations_.find(*id);
  set_range(operation, start, *std::move(unread), is_for_client ? now.wall : WallTime());
  operation.floors = std::move(floors);
  operation.began = now.time;
  operation.widened_to = Breadth::none;
  operation.client = start.client;
  operation.deadline = start.deadline;
  operation.waits = {.since = now.time};
  operation.is_for_feed = start.scan.for_feed;
  operation.set_r(asked, start.bucket, owners);
  if (backs_up_sites) {
    // A backup reads all buckets at once, so it needs the highest R besides a majority of each
    // site.
    operation.is_weak = false;
    operation.renew_r(parts_.outbox, owners);
  }
  widen_for_removal(operation, parts_.outbox, start.placement, owners);
  operation.plan(start.placement, owners, operation, parts_.load_for_scan());
  operation.flush = parts_.outbox.flush_state(start.bucket.id);
  if (operation.is_weak) ++parts_.counters.weak;
  if (operation.floors) read_standing(operation);
  advance(*id, operation, now);
  if (operations_.find(*id) == nullptr) return;
  add_timers(*id, operation, now);
}

void Scans::add_timers(std::uint64_t id, Operation& operation, const Now& now) {
  parts_.timers.add(operation.deadline,
                    make_tag({.operation = id, .kind = Kind::scan, .purpose = Purpose::deadline}));
  const Tag hedge_tag = make_tag({.operation = id, .kind = Kind::scan, .purpose = Purpose::hedge});
  if (operation.wished != 0) {
    operation.wished_until = now.time + std::min<Duration>(stretched(wished_owner_timeout),
                                                           (operation.deadline - now.time) / 3);
    parts_.timers.add(operation.wished_until, hedge_tag);
  }
  // Reading a page takes longer than reading one key, so a scan waits longer before it treats an
  // owner as stuck and asks another one.
  const Instant hedge = now.time + 4 * std::max(parts_.read_latency.p95(), LatencyTracker::unknown);
  if (hedge < operation.deadline) parts_.timers.add(hedge, hedge_tag);
}

/// Continues the scan as a new operation under a later configuration. Returns false if this node
/// does not know a later one yet.
bool Scans::move_on(std::uint64_t id, Operation& operation, const Now& now) {
  const auto go_on = [&](std::uint64_t next, Operation& again, const Later& later) {
    again.renew_r(parts_.outbox, later.owners);
    widen_for_removal(again, parts_.outbox, later.placement, later.owners);
    again.plan(later.placement, later.owners, again, parts_.load_for_scan());
    release(id, operation);
    add_timers(next, again, now);
    advance(next, again, now);
  };
  return coordinator::move_on(parts_, operations_, operation, Kind::scan, go_on,
                              [&] { fail(id, operation, ErrorCode::overloaded, too_many_reads); });
}

/// Advances a scan as far as the answers received so far allow, which may finish it.
void Scans::advance(std::uint64_t id, Operation& operation, const Now& now) {
  if (operation.repair) return advance_repair(id, operation, now);
  for (const std::uint8_t owner : EachPlace(operation.wished)) {
    if (operation.pages[owner].read == Read::idle) ask(id, operation, owner);
  }
  for (;;) {
    if (operation.quorum.is_reached(operation.answered())) {
      if (ask_again(id, operation)) continue;
      if (operation.awaits_wished()) return;
      if (operation.floors && widen_for_session(operation)) continue;
      if (!operation.backup.empty()) return answer_backup(id, operation, now);
      return answer(id, operation, now);
    }
    if (operation.quorum.is_reached(operation.hoped_for())) return;
    if (!ask_next(id, operation)) {
      const Breadth breadth = operation.widened_to;
      return fail(id, operation, ErrorCode::unavailable,
                  (breadth == Breadth::none ? "" : Floors::why(breadth) + "; ") +
                      operation.too_few(operation.hoped_for(), operation, operation.last_error));
    }
  }
}

/// Raises the quorum of a session's scan, and returns true, if the owners that have answered are
/// not enough. Unless the partition key is everywhere, the scan needs a majority in any case: a
/// later read must not show a record that this one shows as deleted.
bool Scans::widen_for_session(Operation& operation) {
  const Floors& floors = *operation.floors;
  const bool has_own_copy = operation.pages[operation.owners.self].read == Read::answered;
  const Floors::Found found{.has_own_copy = has_own_copy};
  Breadth breadth = std::max(floors.breadth(found),
                             operation.is_everywhere() ? Breadth::none : Breadth::own_site);
  operation.widen(needed_for(breadth, operation.owners.groups), operation.owners);
  operation.quorum = operation.owners.of_read(operation.r, operation.r_sites);
  if (operation.quorum.is_reached(operation.answered())) {
    const auto named = floors.unexcused(found, operation.owners);
    if (!named || named->is_reached(operation.answered())) return false;
    operation.quorum = *named;
    breadth = Breadth::all;
  }
  operation.widened_to = breadth;
  ++parts_.counters.widened;
  return true;
}

/// Handles a purge that happened during the scan: owners that read their page before the purge are
/// asked again, because merging their pages with newer ones could bring back deleted values.
/// Returns true if it found such a page.
///
/// If an owner's second page is still older than the purge, the scan ignores that owner. It must
/// have been restored from old data, because all owners reach a purge's generation before any of
/// them purges.
bool Scans::ask_again(std::uint64_t id, Operation& operation) {
  Generation purged;
  for (const Page& page : operation.pages) {
    if (page.read == Read::answered) purged = std::max(purged, page.purged);
  }
  bool is_old = false;
  for (std::uint8_t owner = 0; owner < operation.owners.total; ++owner) {
    Page& page = operation.pages[owner];
    if (page.read != Read::answered || page.generation >= purged) continue;
    is_old = true;
    operation.hold(parts_, operation.held_bytes - bytes_in(page));
    page.entries = {};
    if (page.is_second) {
      if (owner == operation.owners.self) {
        parts_.local.heard_of_purge(operation.partition, purged);
      }
      operation.drop(owner,
                     {.code = ErrorCode::unsure,
                      .message = "the copy of an owner comes from an old state of its disk"});
      continue;
    }
    ++parts_.counters.resends;
    page.is_second = true;
    ask(id, operation, owner);
  }
  return is_old;
}

bool Scans::ask_next(std::uint64_t id, Operation& operation) {
  const transition::Places idle = operation.owners.places_where(
      [&operation](std::size_t place) { return operation.pages[place].read == Read::idle; });
  const auto owner = operation.first_among(
      idle & operation.worth_asking(operation.answered(), operation.hoped_for()));
  if (!owner) return false;
  if (operation.owners.is_fallback(*owner)) ++parts_.counters.stood_in;
  ask(id, operation, *owner);
  return true;
}

wire::ReplicaScan Scans::message_to(const Operation& operation, std::uint8_t owner) {
  const bool is_for_client = operation.backup.empty() && !operation.is_for_feed;
  // If the owners differ, many of the records may turn out to be deleted.
  const std::uint32_t least =
      is_for_client && operation.dead_at_ms == 0 ? differing_page_records : 0;
  return {.scope = {.partition = operation.partition, .configuration = operation.configuration},
          .from = operation.unread.from,
          .to = operation.unread.to,
          .limit_records = std::max(operation.limit_records, least),
          .stands_in = operation.owners.is_fallback(owner),
          .bucket = operation.backup.empty() ? operation.bucket : BucketId{},
          .known_hash = operation.pages[owner].known_hash,
          .flush_step = operation.flush.step,
          .descends = operation.descends,
          .dead_at_ms = operation.dead_at_ms,
          .wants_outlines = operation.shape != wire::RangeShape::records && !operation.floors,
          .takes_reach = is_for_client,
          .hashes_dead = operation.is_for_removal || operation.floors.has_value()};
}

void Scans::ask(std::uint64_t id, Operation& operation, std::uint8_t owner) {
  if (owner == operation.owners.self) return scan_local(id, operation);
  Page& page = operation.pages[owner];
  page.read = Read::asked;
  page.known_hash =
      operation.backup.empty() ? 0 : page_hash(operation.pages[operation.owners.self].entries);
  const Target target{.node = operation.owners.nodes[owner],
                      .tag = make_tag(tag_of(id, operation, owner))};
  if (!parts_.outbox.send_to(target, message_to(operation, owner), operation.deadline)) {
    return operation.drop(owner,
                          {.code = ErrorCode::closed, .message = "an owner cannot be reached"});
  }
  operation.count(parts_, owner);
}

void Scans::read_standing(Operation& operation) {
  const BytesView key = operation.has_partition_key ? BytesView(operation.range.from) : BytesView();
  operation.floors->set_standing(parts_.local.standing(operation.partition, key, operation.began));
}

void Scans::scan_local(std::uint64_t id, Operation& operation) {
  const std::uint8_t self = operation.owners.self;
  Page& page = operation.pages[self];
  if (operation.floors) read_standing(operation);
  Result<LocalScan> local =
      parts_.local.scan(message_to(operation, self), make_tag(tag_of(id, operation, self)));
  if (!local) return operation.drop(self, local.error());
  page.entries = std::move(local->entries);
  page.is_truncated = local->is_truncated;
  page.reach = reach_of(local->reach, page.entries);
  page.lacks_dead = local->lacks_dead;
  page.dead_hash = local->dead_hash;
  page.generation = local->generation;
  page.purged = local->purged;
  page.read = local->is_durable ? Read::answered : Read::durable;
  operation.hold(parts_, operation.held_bytes + bytes_in(page));
}

void Scans::on_answer(const TagParts& tag, NodeId from, const wire::ReplicaScanReply& reply,
                      const Now& now) {
  Operation* operation = find_asker(operations_, tag, from);
  if (operation == nullptr || !awaits(operation->pages[tag.owner], Read::asked, tag)) return;
  operation->uncount(parts_, tag.owner);
  operation->owners.waited_for(tag.owner, operation->waits, now.time);
  Page& page = operation->pages[tag.owner];
  if (reply.is_known) {
    const auto& own = operation->pages[operation->owners.self].entries;
    if (page_hash(own) != page.known_hash) {
      return fail(tag.operation, *operation, ErrorCode::unavailable,
                  "a purge interrupted the scan");
    }
    page.entries = own;
  }
  page.is_truncated = reply.truncated;
  page.generation = reply.generation;
  page.purged = reply.purged;
  page.entries.reserve(reply.entries.size());
  for (const wire::ReplicaScanEntry& entry : reply.entries) {
    page.entries.push_back({.key = Bytes(entry.key), .record = Bytes(entry.record)});
  }
  page.reach = reach_of(reply.reach, page.entries);
  page.lacks_dead = reply.lacks_dead;
  page.dead_hash = reply.dead_hash;
  page.read = Read::answered;
  operation->hold(parts_, operation->held_bytes + bytes_in(page));
  if (reply.descends != operation->descends) {
    operation->drop(
        tag.owner,
        {.code = ErrorCode::refused,
         .message = "an owner runs an older version that cannot read in descending order"});
  } else if (!operation->is_well_formed(page) || (page.lacks_dead && operation->dead_at_ms == 0)) {
    ++parts_.counters.bad_answers;
    operation->drop(tag.owner,
                    {.code = ErrorCode::corrupt,
                     .message = "an owner sent records in the wrong order or from another range"});
  }
  advance(tag.operation, *operation, now);
}

void Scans::on_repaired(const TagParts& tag, NodeId from, const Now& now) {
  Operation* operation = find_asker(operations_, tag, from);
  if (operation == nullptr || !operation->repair || tag.purpose != Purpose::repair) return;
  operation->repair->on_stored(tag.owner);
  advance_repair(tag.operation, *operation, now);
}

void Scans::on_local_durable(const TagParts& tag, const Now& now) {
  if (tag.purpose == Purpose::repair) return on_repaired(tag, parts_.self, now);
  Operation* operation = find_asker(operations_, tag, parts_.self);
  if (operation == nullptr || !awaits(operation->pages[tag.owner], Read::durable, tag)) return;
  operation->pages[tag.owner].read = Read::answered;
  operation->owners.waited_for(tag.owner, operation->waits, now.time);
  advance(tag.operation, *operation, now);
}

void Scans::on_error(const TagParts& tag, NodeId from, const Error& error, const Now& now) {
  Operation* operation = find_asker(operations_, tag, from);
  if (operation != nullptr && operation->repair) {
    operation->repair->on_failed(tag.owner);
    operation->last_error = error.message;
    return advance_repair(tag.operation, *operation, now);
  }
  if (operation == nullptr || !awaits(operation->pages[tag.owner], Read::asked, tag)) return;
  if (!operation->is_counted(tag.owner)) return;
  operation->uncount(parts_, tag.owner);
  operation->owners.waited_for(tag.owner, operation->waits, now.time);
  if (error.code == ErrorCode::stale_configuration) {
    if (!operation->backup.empty()) {
      // A backup scan cannot continue under a new configuration, so the client must retry. The scan
      // uses the R of the bucket with the highest R, and that may now be another bucket.
      parts_.outbox.seek_epoch(from, error.epoch);
      return fail(tag.operation, *operation, ErrorCode::unavailable, "the owners are changing");
    }
    operation->is_stale = true;
    if (!move_on(tag.operation, *operation, now)) parts_.outbox.seek_epoch(from, error.epoch);
    return;
  }
  operation->drop(tag.owner, error);
  advance(tag.operation, *operation, now);
}

void Scans::on_ring(const Now& now) {
  operations_.for_each([&](std::uint64_t id) {
    Operation& operation = *operations_.find(id);
    if (operation.is_stale) (void)move_on(id, operation, now);
  });
}

void Scans::on_peer_lost(NodeId peer, const Carried& carried, const Now& now) {
  operations_.for_each([&](std::uint64_t id) {
    const Operation& operation = *operations_.find(id);
    const Owners& owners = operation.owners;
    const auto owner = static_cast<std::uint8_t>(owners.place_of(peer));
    if (!carried(operation.partition) || owner >= owners.total || owner == owners.self) return;
    on_error(tag_of(id, operation, owner), peer,
             {.code = ErrorCode::closed, .message = "the connection to an owner was lost"}, now);
  });
}

void Scans::on_deadline(std::uint64_t id, const Now& now) {
  Operation* operation = operations_.find(id);
  if (operation == nullptr) return;
  operation->note_silence(now.time);
  fail(id, *operation, ErrorCode::expired, "the deadline passed before enough owners answered");
}

void Scans::on_hedge(const TagParts& timer, const Now& now) {
  const std::uint64_t id = timer.operation;
  Operation* operation = operations_.find(id);
  if (operation == nullptr || operation->repair) return;
  const bool gives_up = operation->awaits_wished() && now.time >= operation->wished_until;
  if (!parts_.may_hedge(timer, now.time) && !gives_up) return;
  operation->note_silence(now.time);
  if (gives_up) operation->wished &= operation->answered();
  if (!operation->quorum.is_reached(operation->answered()) && ask_next(id, *operation)) {
    ++parts_.counters.hedges;
  }
  advance(id, *operation, now);
}

/// Continues the scan at the key `first`, and asks the owners for their dead records, too. The scan
/// gets a new operation id, so that late answers to the earlier requests are ignored.
void Scans::ask_for_all_records(std::uint64_t id, Operation& operation, BytesView first,
                                const Now& now) {
  const std::optional<std::uint64_t> next = operations_.take(parts_.options.operations);
  if (!next) return fail(id, operation, ErrorCode::overloaded, too_many_reads);
  Operation& again = *operations_.find(*next);
  static_cast<Asked&>(again) = static_cast<const Asked&>(operation);
  static_cast<ReadPlan&>(again) = static_cast<const ReadPlan&>(operation);
  again.dead_at_ms = 0;
  again.descends ? again.unread.to = Bytes(first) + '\0' : again.unread.from = first;
  // First ask the owners that have just answered.
  const transition::Places answered = operation.answered();
  std::stable_partition(again.order.begin(), again.order.begin() + again.owners.readable,
                        [answered](std::uint8_t place) { return (answered >> place & 1) != 0; });
  ++parts_.counters.resends;
  release(id, operation);
  add_timers(*next, again, now);
  advance(*next, again, now);
}

void Scans::answer(std::uint64_t id, Operation& operation, const Now& now) {
  if (operation.may_lack_half_deleted()) {
    return ask_for_all_records(id, operation, operation.unread.from, now);
  }
  Merged merged;
  if (!scanning::merge(parts_.roles, operation, merged, now)) {
    // The owner sent a damaged page, so treat that owner as failed.
    ++parts_.counters.bad_answers;
    return advance(id, operation, now);
  }
  if (merged.doubtful) return ask_for_all_records(id, operation, *merged.doubtful, now);
  if (operation.floors) return begin_repair(id, operation, std::move(merged), now);
  reply(id, operation, std::move(merged), {});
}

void Scans::begin_repair(std::uint64_t id, Operation& operation, Merged merged, const Now& now) {
  if (operation.is_everywhere() && merged.records.empty()) {
    session::Receipt receipt = receipt_of(operation.floors->standing(), now, true);
    receipt.is_everywhere = true;
    return reply(id, operation, std::move(merged), encode(receipt));
  }
  Generation generation{UINT64_MAX};
  for (const Page& page : operation.pages) {
    if (page.read == Read::answered) generation = std::min(generation, page.generation);
  }
  operation.repair.emplace(parts_,
                           PageRepair::Start{.scan = id,
                                             .asked = operation,
                                             .plan = operation,
                                             .answered = operation.answered(),
                                             .generation = generation},
                           std::exchange(merged.records, {}));
  operation.page = std::move(merged);
  advance_repair(id, operation, now);
}

void Scans::advance_repair(std::uint64_t id, Operation& operation, const Now& now) {
  if (operation.repair->is_done()) {
    reply(id, operation, *std::move(operation.page),
          encode(receipt_of(operation.floors->standing(), now, true)));
  } else if (operation.repair->has_failed()) {
    fail(id, operation, ErrorCode::unavailable,
         "the session must not read older data later, but too few owners could store the records "
         "of this page: " +
             operation.last_error);
  }
}

void Scans::reply(std::uint64_t id, Operation& operation, Merged merged, BytesView receipt) {
  Bytes cursor;
  if (merged.has_more) {
    Bytes last(merged.last);
    if (operation.hides_other_buckets) hide_foreign_key(last, operation.bucket);
    cursor = encode_cursor(operation.range, last, operation.descends);
  }
  // An entry without values stands for a register that the client must read by itself.
  const auto is_record = [](const wire::ScanEntry& entry) { return !entry.siblings.empty(); };
  const std::size_t count =
      operation.shape == wire::RangeShape::count ? std::erase_if(merged.entries, is_record) : 0;
  const Answering answering(parts_, operation.waits);
  parts_.outbox.reply(operation.client,
                      wire::ScanReply{.entries = std::move(merged.entries),
                                      .cursor = cursor,
                                      .stand_ins = operation.stand_ins(operation.answered()),
                                      .count = static_cast<std::uint32_t>(count),
                                      .is_shaped = operation.descends ||
                                                   operation.shape != wire::RangeShape::records,
                                      .receipt = receipt,
                                      .weak = is_page_weak(operation, parts_.outbox)});
  release(id, operation);
}

void Scans::answer_backup(std::uint64_t id, Operation& operation, const Now& now) {
  std::vector<OwnerPage> pages;
  for (const Page& page : operation.pages) {
    if (page.read != Read::answered) continue;
    pages.push_back({.entries = page.entries,
                     .is_truncated = page.is_truncated,
                     .generation = page.generation});
  }
  const auto scan = wire::decode_backup_scan(operation.backup);
  const auto flushes_of = [this](BucketId bucket) {
    return parts_.outbox.flush_state(bucket).flushes;
  };
  const auto page =
      scan ? backup_page(parts_.roles, *scan, std::move(pages), now.wall, Copies::live, flushes_of)
           : std::unexpected(scan.error());
  if (!page) return fail(id, operation, page.error().code, page.error().message);
  parts_.outbox.reply(operation.client, wire::ScanReply{.backup = *page});
  release(id, operation);
}

void Scans::fail(std::uint64_t id, Operation& operation, ErrorCode code, std::string_view why) {
  operation.fail(parts_, code, why);
  release(id, operation);
}

/// Returns true if the scan still waits for the answer with this `tag`. `read` is the state that
/// the page must be in. If the page was requested twice, only the answer to the second request
/// counts.
bool Scans::awaits(const Page& page, Read read, const TagParts& tag) {
  return page.read == read && tag.purpose == (page.is_second ? Purpose::full : Purpose::request);
}

void Scans::release(std::uint64_t id, Operation& operation) {
  operation.release(parts_);
  // Pages are large, so free them now rather than when the operation's slot is reused.
  operation.page.reset();
  for (Page& page : operation.pages) page.entries = {};
  operations_.release(id);
}

}  // namespace coterie::coordinator

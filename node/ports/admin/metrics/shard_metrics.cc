#include "node/ports/admin/metrics/shard_metrics.h"

#include <algorithm>

#include "node/ports/admin/api/change_documents.h"
#include "node/ports/admin/health/facts.h"

namespace coterie::admin {
namespace {

using S = ShardStatus;

void write_requests(Page& page, const NodeStatus& status) {
  page.head("requests_total", "counter", "Client requests that this node coordinated.");
  for (const auto& shard : status.shards) {
    const std::string which = shard_label(shard) + ",";
    page.line("requests_total", which + label("operation", "get"), shard.gets);
    page.line("requests_total", which + label("operation", "put"), shard.puts);
    page.line("requests_total", which + label("operation", "scan"), shard.scans);
  }
  counters(page, status, "requests_failed_total",
           "Client requests that this node answered with an error, including refused ones.",
           [](const S& s) { return s.failed; });
  counters(page, status, "requests_refused_total",
           "Client requests that this node refused because it was overloaded.",
           [](const S& s) { return s.refused; });
  counters(page, status, "requests_unknown_total",
           "Puts that failed with an unknown outcome. They may have been executed.",
           [](const S& s) { return s.coordinator.unknown; });
  counters(page, status, "requests_weak_total",
           "Client requests that asked fewer owners than the R or W of their bucket.",
           [](const S& s) { return s.coordinator.weak; });
  counters(page, status, "requests_recognised_total",
           "Puts that a client sent again although they had succeeded.",
           [](const S& s) { return s.coordinator.recognised; });
  counters(page, status, "requests_forwarded_total",
           "Client requests that this node sent on to an owner of the key.",
           [](const S& s) { return s.forwarded; });
  counters(page, status, "requests_between_shards_total",
           "Client requests that one shard of this node handed to another.",
           [](const S& s) { return s.passed_between_shards; });
  counters(page, status, "requests_expired_total",
           "Requests of clients and nodes that were dropped because their deadline passed while "
           "they waited.",
           [](const S& s) { return s.expired; });
  gauges(page, status, "operations",
         "Client requests in progress, including answered ones that wait for a slow replica.",
         [](const S& s) { return s.operations; });
  gauges(page, status, "connections", "Number of open connections of clients and other nodes.",
         [](const S& s) { return s.connections; });
  counters(page, status, "clients_cut_off_total",
           "Client connections that this node closed because the client did not read its answers.",
           [](const S& s) { return s.clients_cut_off; });
  counters(page, status, "frames_undecodable_total",
           "Messages that this node refused because they were malformed.",
           [](const S& s) { return s.frames_undecodable; });
  const Totals totals = totals_of(status.shards);
  page.head("request_duration_seconds", "histogram",
            "Time from the arrival of a client request at this node to its answer, in seconds.");
  const std::string latency = "request_duration_seconds";
  write_histogram(page, latency, label("operation", "get"), totals.get_latency);
  write_histogram(page, latency, label("operation", "put"), totals.put_latency);
  page.head("loop_turn_seconds", "histogram",
            "Time that a shard was busy before it looked for new requests again, in seconds.");
  for (const auto& shard : status.shards) {
    write_histogram(page, "loop_turn_seconds", shard_label(shard), shard.turns);
  }
  page.head("loop_turn_longest_seconds", "gauge",
            "Longest time since the start that a shard was busy before it looked for new requests, "
            "in seconds.");
  for (const auto& shard : status.shards) {
    page.line("loop_turn_longest_seconds", shard_label(shard),
              std::chrono::duration<double>(shard.turns.greatest()).count());
  }
  gauges(page, status, "requests_parked",
         "Requests that wait for a record that must be read from disk.",
         [](const S& s) { return s.parked; });
  counters(page, status, "requests_parked_refused_total",
           "Requests that were refused because too many others waited for the disk.",
           [](const S& s) { return s.parked_refused; });
}

void write_handoff(Page& page, const NodeStatus& status) {
  counters(page, status, "applies_total",
           "Calls on linearizable partition keys that this node has coordinated.",
           [](const S& s) { return s.coordinator.applies; });
  counters(
      page, status, "votes_lost_total",
      "Rounds of votes on linearizable partition keys that were lost to another coordinator or "
      "got too few answers. Many mean that clients change the same keys at several nodes.",
      [](const S& s) { return s.coordinator.rounds_lost; });
  counters(page, status, "read_mismatches_total",
           "Reads for which the owners returned different versions.",
           [](const S& s) { return s.coordinator.mismatches; });
  counters(page, status, "read_repairs_total",
           "Records that reads sent to owners with an older version.",
           [](const S& s) { return s.coordinator.repairs; });
  counters(page, status, "hedges_total",
           "Reads sent to a further owner because the first one was slow.",
           [](const S& s) { return s.coordinator.hedges; });
  counters(page, status, "session_widenings_total",
           "Times that a read asked beyond its R, to meet its session or its context.",
           [](const S& s) { return s.coordinator.widened; });
  counters(page, status, "session_spreads_total",
           "Recent records that the get of a session sent to another owner.",
           [](const S& s) { return s.coordinator.spread; });
  counters(page, status, "evicted_keys_total",
           "Keys that this node has deleted because their bucket was at its size limit.",
           [](const S& s) { return s.evicted; });
  gauges(page, status, "flushed_bytes",
         "Redis keys that a flush has deleted, and that are still stored.",
         [](const S& s) { return s.leftover_bytes; });
  counters(page, status, "hints_left_total",
           "Hints that this node wrote because an owner missed a write.",
           [](const S& s) { return s.hints_left; });
  gauges(page, status, "hints_waiting", "Hints that this node keeps for nodes that missed writes.",
         [](const S& s) { return s.handoff.hints(); });
  gauges(page, status, "hints_holding_records",
         "Hints that hold the record itself. This node keeps them as a fallback in sloppy buckets.",
         [](const S& s) { return s.handoff.hints(transfer::HintKind::record); });
  counters(page, status, "hints_refused_total",
           "Writes that this node refused as a fallback because it had no room for more hints.",
           [](const S& s) { return s.handoff.records.refused; });
  counters(page, status, "stood_in_total",
           "Requests that this node sent to a fallback in place of an owner.",
           [](const S& s) { return s.coordinator.stood_in; });
  counters(page, status, "hints_replayed_total",
           "Records that this node sent to nodes that had missed them.",
           [](const S& s) { return s.handoff.replayed; });
  counters(page, status, "hints_failed_total",
           "Records that this node tried to send to a node that had missed them, without success.",
           [](const S& s) { return s.handoff.failures; });
  counters(page, status, "hints_dropped_total",
           "Hints that this node dropped because they were too many or too old. Anti-entropy "
           "repairs the records.",
           [](const S& s) { return s.handoff.book.dropped + s.handoff.book.not_taken; });
  gauges(page, status, "hints_repair_marks",
         "Partitions of other nodes that anti-entropy must compare, because no hints say what they "
         "missed.",
         [](const S& s) { return s.handoff.needs_repair; });
}

void write_copies(Page& page, const NodeStatus& status) {
  counters(page, status, "frames_saved_bytes_total",
           "Bytes that compression has saved in messages to other nodes.",
           [](const S& s) { return s.compression_saved_bytes; });
  counters(page, status, "bad_answers_total", "Records from other nodes that could not be decoded.",
           [](const S& s) { return s.coordinator.bad_answers; });
  gauges(page, status, "copies", "Number of partitions of which this node holds a copy.",
         [](const S& s) { return s.copies; });
  gauges(page, status, "copies_unsure",
         "Copies that may lack data. They answer no reads until they are refilled.",
         [](const S& s) { return s.unsure_copies; });
  gauges(page, status, "copies_in_doubt",
         "Copies that may lack recent writes after a power loss. They answer no reads of buckets "
         "with interval durability.",
         [](const S& s) { return s.copies_in_doubt; });
  counters(page, status, "writes_minted_total", "Writes for which this node made the new version.",
           [](const S& s) { return s.local.minted; });
  counters(page, status, "writes_many_siblings_total",
           "Writes that left 10 or more concurrent values. The application should resolve them.",
           [](const S& s) { return s.local.many_siblings; });
  counters(page, status, "writes_merged_total",
           "Records received from other nodes that changed the local copy.",
           [](const S& s) { return s.local.merged; });
  counters(page, status, "writes_unchanged_total",
           "Records received from other nodes that the local copy already had.",
           [](const S& s) { return s.local.merges_unchanged; });
  counters(page, status, "replica_reads_total",
           "Reads of this node's copies, requested by any coordinator.",
           [](const S& s) { return s.local.reads; });
  counters(page, status, "records_damaged_total", "Reads that found a record with a bad checksum.",
           [](const S& s) { return s.held.damaged_records; });
  counters(page, status, "records_refused_total",
           "Records received from other nodes that were malformed.",
           [](const S& s) { return s.local.refused_records; });
  counters(page, status, "actors_redrawn_total",
           "Copies that took a new actor id, under which they create versions from then on.",
           [](const S& s) { return s.held.actors_redrawn; });
}

void write_anti_entropy(Page& page, const NodeStatus& status) {
  counters(page, status, "anti_entropy_rounds_total",
           "Comparisons of copies with another owner that have ended.",
           [](const S& s) { return s.anti_entropy.rounds; });
  counters(page, status, "anti_entropy_failed_total",
           "Comparisons of copies with another owner that have failed.",
           [](const S& s) { return s.anti_entropy.rounds_failed; });
  counters(page, status, "anti_entropy_keys_total",
           "Keys whose copies differed, and still differed when they were checked again.",
           [](const S& s) { return s.anti_entropy.keys_differing; });
  counters(page, status, "anti_entropy_bytes_total",
           "Data sent and received to compare and repair copies, in bytes.",
           [](const S& s) { return s.anti_entropy.bytes; });
  gauges(page, status, "copies_refilling", "Copies that may lack data and are being refilled.",
         [](const S& s) { return s.anti_entropy.refilling.size(); });
  gauges(page, status, "records_damaged_waiting",
         "Records with a bad checksum that wait for repair.",
         [](const S& s) { return s.anti_entropy.damaged_waiting; });
}

void write_deletes(Page& page, const NodeStatus& status) {
  page.head("tombstones_waiting", "gauge",
            "Deleted and expired records that can be purged only when this owner is back.");
  for (const auto& [node, waiting] : totals_of(status.shards).tombstones) {
    page.line("tombstones_waiting", label("for", to_hex(node)), waiting.records);
  }
  gauges(page, status, "tombstones_differing",
         "Deleted and expired records whose copies still differ.",
         [](const S& s) { return s.purge.differing; });
  counters(page, status, "purge_passes_total",
           "Purges of all partitions for which this node is responsible.",
           [](const S& s) { return s.purge.passes; });
  counters(page, status, "purge_rounds_abandoned_total",
           "Purges of one partition that failed. They are tried again.",
           [](const S& s) { return s.purge.abandoned; });
  counters(page, status, "records_purged_total",
           "Deleted and expired records that this node erased.",
           [](const S& s) { return s.purged.purged_records; });
  counters(page, status, "copies_destroyed_total",
           "Copies that this node emptied because they came from an old state of the disk.",
           [](const S& s) { return s.held.destroyed_copies; });
}

void write_scrub(Page& page, const NodeStatus& status) {
  counters(page, status, "scrub_records_total", "Records that scrubs have read.",
           [](const S& s) { return s.scrub.total.records; });
  counters(page, status, "scrub_bytes_total",
           "Size of the records that scrubs have read, in bytes.",
           [](const S& s) { return s.scrub.total.bytes; });
  counters(page, status, "scrub_records_damaged_total",
           "Records with a bad checksum that scrubs have found.",
           [](const S& s) { return s.scrub.total.damaged; });
  counters(page, status, "scrub_leaves_mended_total",
           "Wrong leaves of hash trees that scrubs have corrected.",
           [](const S& s) { return s.scrub.total.leaves_wrong; });
  counters(page, status, "scrub_unreadable_total",
           "Ranges of keys that scrubs could not read from disk.",
           [](const S& s) { return s.scrub.total.unreadable; });
  gauges(page, status, "scrub_running", "1 while a scrub runs, otherwise 0.",
         [](const S& s) { return s.scrub.walk ? 1 : 0; });
  gauges(page, status, "scrub_ended_seconds",
         "End of the last scrub in seconds since 1970, or 0 if none has ended.", [](const S& s) {
           return s.scrub.last ? s.scrub.last->ended.time_since_epoch().count() / 1000 : 0;
         });
  counters(page, status, "records_refilled_total",
           "Records with a bad checksum that were replaced by another owner's copy.",
           [](const S& s) { return s.anti_entropy.damaged_refilled; });
}

void write_changes(Page& page, const NodeStatus& status) {
  page.head("changes", "gauge", "Number of changes of owners in progress, by stage.");
  for (const auto stage : {Stage::open, Stage::cut_over, Stage::aborting}) {
    const auto count = std::ranges::count(status.changes, stage, &ChangeProgress::stage);
    page.line("changes", label("stage", admin::name(stage)), count);
  }
  page.gauge("changes_paused", "Number of changes of owners that an operator has paused.",
             std::ranges::count(status.changes, true, &ChangeProgress::is_paused));
  std::size_t waiting = 0;
  for (const auto& change : status.changes) waiting += change.partitions - change.ready;
  page.gauge("change_partitions_waiting",
             "Partitions that are not ready for the next stage of their change of owners.",
             waiting);
  page.head("streams", "gauge", "Partitions that this node receives as a new owner, by phase.");
  for (const auto& shard : status.shards) {
    using enum transfer::StreamStatus::Phase;
    for (const auto phase : {queued, streaming, held, paused, covered}) {
      const auto count =
          std::ranges::count(shard.streams.streams, phase, &transfer::StreamStatus::phase);
      page.line("streams", shard_label(shard) + "," + label("phase", transfer::name(phase)), count);
    }
  }
  gauges(page, status, "streams_serving", "Partitions that this node sends to new owners.",
         [](const S& s) { return s.streams.serving; });
  counters(page, status, "stream_records_total", "Records that this node received as a new owner.",
           [](const S& s) { return s.streams.records; });
  counters(page, status, "stream_bytes_total",
           "Data that this node received as a new owner, in bytes.",
           [](const S& s) { return s.streams.bytes; });
  counters(page, status, "stream_failures_total",
           "Requests for partition data that another node refused or did not answer.",
           [](const S& s) { return s.streams.failures; });
}

void write_store(Page& page, const NodeStatus& status) {
  page.head("store_state", "gauge",
            "State of the shard's store. The current state has the value 1, the others 0.");
  for (const auto& shard : status.shards) {
    const std::string which = shard_label(shard) + ",";
    const auto line = [&](std::string_view state, StoreState is) {
      page.line("store_state", which + label("state", state), shard.store.state == is ? 1 : 0);
    };
    line("healthy", StoreState::healthy);
    line("read_only", StoreState::read_only);
    line("stopped", StoreState::stopped);
  }
  gauges(page, status, "snapshots", "Snapshots that the shard keeps for backups and exports.",
         [](const S& s) { return s.snapshots; });
  gauges(page, status, "store_records", "Number of records that the shard holds.",
         [](const S& s) { return s.store.records; });
  gauges(page, status, "store_log_bytes", "Size of the log files on disk, in bytes.",
         [](const S& s) { return s.store.log_bytes; });
  gauges(page, status, "store_map_bytes", "Size of the live data in the shard's table, in bytes.",
         [](const S& s) { return s.store.map_bytes; });
  gauges(page, status, "store_table_bytes", "Size of the files of the shard's table, in bytes.",
         [](const S& s) { return s.store.file_bytes; });
  gauges(page, status, "store_runs", "Number of sorted runs in the shard's table.",
         [](const S& s) { return s.store.runs; });
  gauges(page, status, "store_value_bytes", "Size of the large values in value files, in bytes.",
         [](const S& s) { return s.store.value_bytes; });
  gauges(page, status, "store_dead_value_bytes",
         "Space in value files that is not used and has not yet been given back, in bytes.",
         [](const S& s) { return s.store.dead_value_bytes; });
  gauges(page, status, "store_encryption",
         "Encryption at rest: 0 off, 1 old data is being encrypted with the current key, 2 on.",
         [](const S& s) { return static_cast<std::uint64_t>(s.store.encryption); });
  gauges(page, status, "store_overlay_bytes",
         "Size of the records that are in memory and the log, but not yet in the table, in bytes.",
         [](const S& s) { return s.store.overlay_bytes; });
  gauges(page, status, "store_overlay_records",
         "Number of records that are in memory and the log, but not yet in the table.",
         [](const S& s) { return s.store.overlay_records; });
  gauges(page, status, "store_behind",
         "How far checkpoints are behind: 0 not at all, 1 writes are slowed down, 2 client writes "
         "are refused, 3 writes from other nodes are refused, too.",
         [](const S& s) { return static_cast<int>(s.store.backlog); });
  gauges(page, status, "store_answers_waiting",
         "Answers that wait until the log is written or synced.",
         [](const S& s) { return s.waiting_for_log; });
  counters(page, status, "store_checkpoints_total", "Checkpoints that have ended.",
           [](const S& s) { return s.store.checkpoints; });
  gauges(page, status, "store_cold",
         "1 while reads of the table have to wait for the disk, otherwise 0.",
         [](const S& s) { return s.store.is_cold ? 1 : 0; });
  counters(page, status, "store_fetches_total",
           "Reads that were given to a separate thread because they could wait for the disk.",
           [](const S& s) { return s.store.fetches; });
  counters(page, status, "store_syncs_total", "Number of times that the log was synced to disk.",
           [](const S& s) { return s.store.syncs; });
}

}  // namespace

void write_shards(Page& page, const NodeStatus& status) {
  write_requests(page, status);
  write_handoff(page, status);
  write_copies(page, status);
  write_anti_entropy(page, status);
  write_deletes(page, status);
  write_scrub(page, status);
  write_changes(page, status);
  write_store(page, status);
}

}  // namespace coterie::admin

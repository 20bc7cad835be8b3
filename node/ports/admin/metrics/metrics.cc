#include "node/ports/admin/metrics/metrics.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "node/ports/admin/api/activity_admin.h"
#include "node/ports/admin/api/change_documents.h"
#include "node/ports/admin/health/facts.h"
#include "node/ports/admin/metrics/feature_metrics.h"
#include "node/ports/admin/metrics/metrics_page.h"
#include "node/ports/admin/metrics/shard_counters.h"

namespace coterie::admin {
namespace {

void write_node(Page& page, const NodeStatus& status) {
  page.head("build_info", "gauge", "Always 1. The labels name the build, node, cluster and zone.");
  page.line("build_info",
            label("build", status.build) + "," + label("node", to_hex(status.node)) + "," +
                label("cluster", status.config.cluster.name) + "," +
                label("zone", status.config.node.zone),
            1);
  page.gauge("uptime_seconds", "Time since the process started, in seconds.",
             in_seconds(status.uptime));
  page.gauge("resident_memory_bytes", "Memory that the process uses (resident set size), in bytes.",
             status.resident_bytes);
  page.gauge("disk_free_bytes", "Free space on the disk that holds the data directory, in bytes.",
             status.disk_free_bytes);
  page.process("open_fds", "Number of open file descriptors.", status.descriptors.open);
  page.process("max_fds", "Greatest number of open file descriptors that the system allows.",
               status.descriptors.most);
  page.gauge("shards", "Number of shards of this node.", status.shards_total);
  page.gauge("shards_answering", "Number of shards that answered this request for metrics.",
             status.shards.size());
}

void write_cluster(Page& page, const NodeStatus& status, const Verdict& verdict) {
  page.head("verdict", "gauge",
            "State of the cluster as this node sees it. The current level has the value 1, the "
            "others 0.");
  for (const auto level : {Level::ok, Level::degraded, Level::forming, Level::critical}) {
    page.line("verdict", label("level", name(level)), verdict.level == level ? 1 : 0);
  }
  if (status.view == nullptr) return;
  const auto& epoch = *status.view->epoch;
  page.gauge("epoch_lineage", "Lineage of the newest epoch that this node knows.",
             epoch.number().lineage);
  page.gauge("epoch_number", "Number of the newest epoch that this node knows.",
             epoch.number().number);
  page.head("members", "gauge", "Number of cluster members in each state, as this node sees them.");
  const Facts facts = facts_of(status);
  for (const auto state : {SeenState::alive, SeenState::suspect, SeenState::dead, SeenState::left,
                           SeenState::unheard}) {
    std::size_t count = 0;
    for (const auto& member : facts.members) count += member.state == state ? 1 : 0;
    page.line("members", label("state", name(state)), count);
  }
  page.head("link_broken", "gauge",
            "1 for each live node (from) that cannot reach the peer port (address) of another one "
            "(to).");
  for (const LinkFacts& link : facts.broken_links) {
    page.line("link_broken",
              label("from", to_hex(link.from)) + "," + label("to", to_hex(link.to)) + "," +
                  label("address", link.address),
              1);
  }
  const auto& now = verdict.availability;
  page.head("partitions", "gauge",
            "Number of partitions in each state: full (all copies can be reached), short (some "
            "copies are missing, but there is a quorum) and without_quorum.");
  page.line("partitions", label("state", "full"), now.full);
  page.line("partitions", label("state", "short"), now.short_of_copies);
  page.line("partitions", label("state", "without_quorum"), now.without_quorum);
  page.gauge("partitions_changing", "Number of partitions that are moving to other owners.",
             now.changing);
  page.gauge("partitions_without_votes",
             "Number of partitions with a repaired copy that does not vote in linearizable buckets "
             "yet.",
             now.without_votes);
  page.gauge("nodes_may_fail",
             "Number of further nodes that may fail before a partition loses its quorum.",
             now.nodes_may_fail);
  page.gauge("zones_may_fail",
             "Number of further zones that may fail before a partition loses its quorum.",
             now.zones_may_fail);
}

void write_sites(Page& page, const NodeStatus& status, std::span<const SiteHealth> sites) {
  if (sites.empty()) return;
  const auto each_site = [&](std::string_view metric, std::string_view help, auto figure) {
    page.each(
        metric, help, sites, [](const auto& site) { return label("site", site.name); }, figure);
  };
  each_site("site_at_risk_complete",
            "1 if all writes at risk of the site are known. If it is 0, their age may be too low.",
            [](const SiteHealth& site) { return site.is_at_risk_complete ? 1 : 0; });
  each_site("site_at_risk_seconds",
            "Age of the oldest write of the site that no other site has confirmed, or 0. Later "
            "writes of nodes that are not alive are unknown.",
            [](const SiteHealth& site) { return site.at_risk.count(); });
  each_site("site_local_quorums_survive",
            "1 if the other sites would keep their local quorums without this site.",
            [](const SiteHealth& site) { return site.local_quorums_survive ? 1 : 0; });
  each_site("site_may_fail", "1 if all buckets would go on without this site.",
            [](const SiteHealth& site) { return site.may_fail ? 1 : 0; });
  each_site("site_nodes", "Number of members of the site, without witnesses.",
            [](const SiteHealth& site) { return site.nodes; });
  each_site(
      "site_nodes_alive",
      "Live members of the site that this node reaches, without witnesses. 0 means it is away.",
      [](const SiteHealth& site) { return site.nodes_alive; });
  each_site("site_voters_survive", "1 if a majority of the voters would be left without this site.",
            [](const SiteHealth& site) { return site.voters_survive ? 1 : 0; });
  page.each("unconfirmed_seconds",
            "Age of the oldest write that this shard has acknowledged and no other site has "
            "confirmed, or 0. Only with several sites.",
            status.shards, shard_label, [](const ShardStatus& shard) {
              const auto age = shard.wall - shard.unconfirmed_since.value_or(shard.wall);
              return std::max(0.0, in_seconds(age));
            });
}

void write_requests(Page& page, const NodeStatus& status) {
  page.head("requests_total", "counter", "Client requests that this node coordinated.");
  for (const auto& shard : status.shards) {
    const std::string which = shard_label(shard) + ",";
    page.line("requests_total", which + label("operation", "get"), shard.served.gets);
    page.line("requests_total", which + label("operation", "put"), shard.served.puts);
    page.line("requests_total", which + label("operation", "scan"), shard.served.scans);
  }
}

void write_durations(Page& page, const NodeStatus& status) {
  page.head("request_duration_seconds", "histogram",
            "Time from the arrival of a client request at this node to its answer, in seconds.");
  const std::string latency = "request_duration_seconds";
  write_histogram(page, latency, label("operation", "get"),
                  histogram_of(status, &Served::get_latency));
  write_histogram(page, latency, label("operation", "put"),
                  histogram_of(status, &Served::put_latency));
  page.head("loop_turn_seconds", "histogram",
            "Time that a shard was busy before it looked for new requests again, in seconds.");
  for (const auto& shard : status.shards) {
    write_histogram(page, "loop_turn_seconds", shard_label(shard), shard.turns);
  }
  page.each("loop_turn_longest_seconds",
            "Longest time since the start that a shard was busy before it looked for new requests, "
            "in seconds.",
            status.shards, shard_label,
            [](const ShardStatus& s) { return in_seconds(s.turns.greatest()); });
}

void write_tombstones(Page& page, const NodeStatus& status) {
  page.head("tombstones_waiting", "gauge",
            "Deleted and expired records that can be purged only when this owner is back.");
  for (const auto& [node, waiting] : waiting_tombstones(status)) {
    page.line("tombstones_waiting", label("for", to_hex(node)), waiting.records);
  }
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
}

void write_store_states(Page& page, const NodeStatus& status) {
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
}

void write_process(Page& page, const NodeStatus& status) {
  const activity::ProcessUse& use = status.process;
  page.process("cpu_seconds_total", "CPU time of the process, in user and system mode, in seconds.",
               use.cpu_seconds);
  page.process(
      "resident_memory_bytes",
      "Memory of the process that is in RAM, in bytes. It includes cached pages of the tables.",
      status.resident_bytes);
  page.process("virtual_memory_bytes", "Address space that the process has mapped, in bytes.",
               use.virtual_bytes);
  page.process("virtual_memory_max_bytes", "Address space that the process may map, in bytes.",
               use.virtual_limit_bytes);
  page.process("start_time_seconds", "Start of the process, in seconds since 1970.",
               std::chrono::duration<double>(status.started.time_since_epoch()).count());
  page.process("threads", "Number of threads of the process.", use.threads);
  page.gauge("cpu_cores", "Number of cores that the process may use.", use.cores);
  page.gauge(
      "anonymous_memory_bytes",
      "Memory of the process without cached pages of files, in bytes. The system cannot drop it.",
      use.anonymous_bytes);
  page.gauge("memory_limit_bytes",
             "The lowest of limits.memory_bytes, the cgroup's limit and the machine's memory.",
             use.memory_limit_bytes);
  page.counter("major_page_faults_total",
               "Times that a thread waited until a page was read from disk.", use.major_faults);
  page.gauge("disk_size_bytes", "Size of the disk that holds the data directory, in bytes.",
             status.disk_total_bytes);
  page.counter("disk_read_bytes_total", "Data that the process read from disks, in bytes.",
               use.disk_read_bytes);
  page.counter("disk_written_bytes_total", "Data that the process wrote to disks, in bytes.",
               use.disk_written_bytes);
}

void write_bucket_latencies(Page& page, const Epoch& epoch, const activity::Report& requests) {
  const std::string metric = "client_request_duration_seconds";
  const auto& bounds = activity::Latencies::bounds_us;
  page.head(metric, "histogram",
            "Time from the arrival of a client request to its answer, in seconds. A request counts "
            "only at the node that the client asked.");
  for (const auto& series : requests.series) {
    const Bucket* bucket = epoch.bucket(series.bucket);
    if (bucket == nullptr) continue;
    const std::string which = fmt::format("{},{},{}", label("bucket", bucket->name),
                                          label("operation", activity::name(series.operation)),
                                          label("protocol", series.protocol));
    std::uint64_t count = 0;
    for (std::size_t i = 0; i <= bounds.size(); ++i) {
      count += series.latencies.counts[i];
      const std::string bound =
          i == bounds.size() ? "+Inf" : fmt::format("{}", static_cast<double>(bounds[i]) / 1e6);
      page.line(metric + "_bucket", fmt::format("{},{}", which, label("le", bound)), count);
    }
    page.line(metric + "_sum", which, static_cast<double>(series.latencies.sum_us) / 1e6);
    page.line(metric + "_count", which, count);
  }
}

void write_traffic(Page& page, const NodeStatus& status) {
  // The counters below are sums over all shards. If a shard's status were missing, the sums would
  // drop, and Prometheus would mistake that for a restart.
  if (status.view == nullptr || status.shards.size() < status.shards_total) return;
  const Traffic traffic = traffic_of(status);
  page.counter("network_received_bytes_total",
               "Data received from clients and other nodes, in bytes.", traffic.received_bytes);
  page.counter("network_sent_bytes_total", "Data sent to clients and other nodes, in bytes.",
               traffic.sent_bytes);
  write_bucket_latencies(page, *status.view->epoch, requests_of(status));
}

void write_gossip(Page& page, const NodeStatus& status) {
  const auto& g = status.gossip;
  page.counter("gossip_packets_received_total", "UDP packets received.", g.packets_in);
  page.counter("gossip_packets_sent_total", "UDP packets sent.", g.packets_out);
  page.counter("gossip_received_bytes_total", "Data received in UDP packets, in bytes.",
               g.bytes_in);
  page.counter("gossip_sent_bytes_total", "Data sent in UDP packets, in bytes.", g.bytes_out);
  page.counter("gossip_exchanges_served_total",
               "Full exchanges of the member list that another node began.", g.exchanges_in);
  page.counter("gossip_exchanges_begun_total",
               "Full exchanges of the member list that this node began.", g.exchanges_out);
  page.counter("gossip_exchanges_failed_total", "Full exchanges of the member list that failed.",
               g.exchanges_failed);
  page.head("gossip_dropped_total", "counter",
            "Gossip packets and messages that this node dropped, by reason.");
  const auto dropped = [&page](std::string_view reason, std::uint64_t count) {
    page.line("gossip_dropped_total", label("reason", reason), count);
  };
  dropped("malformed", g.dropped_malformed);
  dropped("newer_version", g.dropped_newer_version);
  dropped("other_cluster", g.dropped_other_cluster);
  dropped("unverified", g.dropped_unverified);
  dropped("own", g.dropped_own);
  dropped("misdirected", g.dropped_misdirected);
  dropped("table_full", g.dropped_table_full);
  dropped("plain", g.dropped_plain);
  dropped("replayed", g.dropped_replayed);
  page.counter("gossip_probes_total",
               "Probes that this node sent to check whether another node is alive.", g.probes);
  page.counter(
      "gossip_probes_indirect_total",
      "Probes that were not answered in time, so that other nodes were asked to probe as well.",
      g.probes_indirect);
  page.counter("gossip_probes_failed_total",
               "Probes that were not answered at all, not even through other nodes.",
               g.probes_failed);
  page.counter("gossip_suspicions_total",
               "Times that this node began to suspect that another node is dead, or heard of such "
               "a suspicion.",
               g.suspicions);
  page.counter("gossip_deaths_declared_total", "Times that this node declared another node dead.",
               g.deaths_declared);
  page.counter("gossip_refutations_total",
               "Times that this node corrected a claim that it was dead or suspect.",
               g.refutations);
  page.counter("gossip_stalls_total",
               "Times that this process stood still for a moment, for example because the machine "
               "was overloaded.",
               g.stalls);
  page.gauge("gossip_local_health",
             "Factor by which this node lengthens its own timeouts. 1 is normal. More means that "
             "this node itself is slow.",
             status.local_health);
}

void write_clock(Page& page, const NodeStatus& status) {
  const auto& clock = status.clock;
  page.gauge("clock_ahead_seconds",
             "Seconds by which this node's clock is ahead of the median of the cluster's clocks. "
             "Negative if it is behind.",
             in_seconds(clock.ahead));
  page.gauge("clock_clamped_seconds",
             "Seconds by which this node's timestamps are behind its own clock, because the clock "
             "is wrong. 0 if the clock is right.",
             in_seconds(clock.clamped_by));
  page.gauge("clock_disputed_seconds",
             "Seconds between the two middle clocks of the cluster if no majority of clocks "
             "agrees, otherwise 0.",
             in_seconds(clock.disputed_by.value_or(Duration{0})));
  const auto peer_label = [](const auto& peer) { return label("peer", to_hex(peer.node)); };
  page.each("clock_peer_ahead_seconds",
            "Seconds by which the clock of another node is ahead of this node's clock.",
            clock.peers, peer_label, [](const auto& peer) { return in_seconds(peer.ahead); });
  page.each("clock_peer_error_seconds",
            "Greatest possible error of coterie_clock_peer_ahead_seconds, in seconds.", clock.peers,
            peer_label, [](const auto& peer) { return in_seconds(peer.error); });
}

/// Writes the metrics that are not in the table of counters, but precede its row `next` on the
/// page. If such a row is renamed or removed, change its name here too.
void write_before(std::string_view next, Page& page, const NodeStatus& status) {
  if (next == "requests_failed_total") write_requests(page, status);
  if (next == "requests_parked") write_durations(page, status);
  if (next == "tombstones_differing") write_tombstones(page, status);
  if (next == "streams_serving") write_changes(page, status);
  if (next == "snapshots") write_store_states(page, status);
  if (next == "requests_slow_total") write_process(page, status);
  if (next != "clock_readings_clamped_total") return;
  write_traffic(page, status);
  write_gossip(page, status);
  write_clock(page, status);
}

}  // namespace

std::string metrics_text(const NodeStatus& status, const Verdict& verdict,
                         std::span<const FeedReport> feeds, std::span<const BucketReport> buckets) {
  Page page;
  write_node(page, status);
  write_cluster(page, status, verdict);
  write_sites(page, status, verdict.sites);
  for (const ShardCounter& counter : shard_counters()) {
    if (counter.metric.empty()) continue;
    write_before(counter.metric, page, status);
    page.each(counter.metric, counter.help, status.shards, shard_label, counter.read);
  }
  write_features(page, status, feeds, buckets);
  return page.take();
}

}  // namespace coterie::admin

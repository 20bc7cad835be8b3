#include "node/ports/admin/metrics/metrics.h"

#include <algorithm>
#include <chrono>

#include "base/env/posix/system.h"
#include "node/ports/admin/health/facts.h"
#include "node/ports/admin/health/tls_facts.h"
#include "node/ports/admin/metrics/activity_metrics.h"
#include "node/ports/admin/metrics/autopilot_metrics.h"
#include "node/ports/admin/metrics/bucket_metrics.h"
#include "node/ports/admin/metrics/feed_metrics.h"
#include "node/ports/admin/metrics/file_metrics.h"
#include "node/ports/admin/metrics/index_metrics.h"
#include "node/ports/admin/metrics/metrics_page.h"
#include "node/ports/admin/metrics/shard_metrics.h"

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
             std::chrono::duration<double>(status.uptime).count());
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
    page.head(metric, "gauge", help);
    for (const SiteHealth& each : sites) page.line(metric, label("site", each.name), figure(each));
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
  gauges(page, status, "unconfirmed_seconds",
         "Age of the oldest write that this shard has acknowledged and no other site has "
         "confirmed, or 0. Only with several sites.",
         [](const ShardStatus& shard) {
           const auto age = shard.wall - shard.unconfirmed_since.value_or(shard.wall);
           return std::max(0.0, std::chrono::duration<double>(age).count());
         });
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
  const auto seconds = [](Duration d) { return std::chrono::duration<double>(d).count(); };
  const auto& clock = status.clock;
  page.gauge("clock_ahead_seconds",
             "Seconds by which this node's clock is ahead of the median of the cluster's clocks. "
             "Negative if it is behind.",
             seconds(clock.ahead));
  page.gauge("clock_clamped_seconds",
             "Seconds by which this node's timestamps are behind its own clock, because the clock "
             "is wrong. 0 if the clock is right.",
             seconds(clock.clamped_by));
  page.gauge("clock_disputed_seconds",
             "Seconds between the two middle clocks of the cluster if no majority of clocks "
             "agrees, otherwise 0.",
             seconds(clock.disputed_by.value_or(Duration{0})));
  page.head("clock_peer_ahead_seconds", "gauge",
            "Seconds by which the clock of another node is ahead of this node's clock.");
  for (const auto& peer : clock.peers) {
    page.line("clock_peer_ahead_seconds", label("peer", to_hex(peer.node)), seconds(peer.ahead));
  }
  page.head("clock_peer_error_seconds", "gauge",
            "Greatest possible error of coterie_clock_peer_ahead_seconds, in seconds.");
  for (const auto& peer : clock.peers) {
    page.line("clock_peer_error_seconds", label("peer", to_hex(peer.node)), seconds(peer.error));
  }
  counters(page, status, "clock_readings_clamped_total",
           "Timestamps that this node corrected because its clock was wrong.",
           [](const ShardStatus& s) { return s.clock_readings_clamped; });
}

}  // namespace

std::string metrics_text(const NodeStatus& status, const Verdict& verdict,
                         std::span<const FeedReport> feeds, std::span<const BucketReport> buckets) {
  Page page;
  write_node(page, status);
  write_cluster(page, status, verdict);
  write_sites(page, status, verdict.sites);
  write_shards(page, status);
  write_activity(page, status);
  write_gossip(page, status);
  write_clock(page, status);
  write_tls(page, status.tls);
  write_files(page, status.files);
  write_feeds(page, feeds);
  write_buckets(page, buckets);
  write_index_metrics(page, status);
  write_tenants(page, status);
  write_autopilot(page, status, SystemClock().wall_now());
  return page.take();
}

}  // namespace coterie::admin

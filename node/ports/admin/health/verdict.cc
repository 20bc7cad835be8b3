#include "node/ports/admin/health/verdict.h"

#include <algorithm>
#include <bit>
#include <chrono>
#include <cstdlib>
#include <map>
#include <set>
#include <string_view>

#include "base/address.h"
#include "base/limits.h"
#include "base/text/byte_sizes.h"
#include "node/ports/admin/health/broken_links.h"
#include "node/ports/admin/health/settings_facts.h"
#include "node/ports/admin/health/tenants.h"
#include "node/ports/admin/indexes/index_reports.h"
#include "node/process/node_tls.h"
#include "ring/autopilot/situation.h"

namespace coterie::admin {
namespace {

std::string number(std::uint64_t value, const char* thing) {
  return std::to_string(value) + " " + thing + (value == 1 ? "" : "s");
}

std::string time_text(std::int64_t ms) {
  if (ms < 10'000) return std::to_string(ms) + " ms";
  const std::int64_t seconds = ms / 1000;
  if (seconds < 120) return std::to_string(seconds) + " s";
  if (seconds < 7200) return std::to_string(seconds / 60) + " minutes";
  return std::to_string(seconds / 3600) + " hours";
}

std::string start_again(const MemberFacts& member) {
  if (member.has_bad_disk()) {
    return "its disk was bad when it was last heard, so repair the disk and start the node, or " +
           replace_advice(member.node);
  }
  const auto address = Address::parse(member.door);
  return "start coterie-node " + (address ? "on " + address->host : std::string("there")) +
         " again";
}

std::string title(const MemberFacts& member) {
  return "node " + short_name(member.node) + " (zone " + member.zone + ")";
}

/// Describes how unavailable nodes affect client requests.
std::string consequence(const Availability& now) {
  if (now.without_quorum > 0) {
    return "no quorum for " + number(now.without_quorum, "partition") + " of " +
           std::to_string(now.partitions) + ": their " +
           (now.read_only == now.without_quorum ? "writes" : "reads and writes") + " are refused";
  }
  const std::string kept =
      "all " + std::to_string(now.partitions) + " partitions keep their quorum";
  if (now.nodes_may_fail == 0) return kept + ", but no further node may fail";
  return kept + ", " + number(now.nodes_may_fail, "more node") + " may fail";
}

/// The level of each problem that makes copies unavailable, and the effect on client requests.
struct Impact {
  Level level = Level::degraded;
  std::string text;
};

Impact impact_of(const Facts& facts, const Verdict& verdict) {
  if (const auto text = local_service_text(facts, verdict.sites)) return {Level::degraded, *text};
  const Availability& now = verdict.availability;
  if (now.without_quorum == 0) return {Level::degraded, consequence(now)};
  const bool has_local =
      !verdict.sites.empty() && std::ranges::any_of(facts.epoch->buckets(), &Bucket::is_local);
  return {
      Level::critical,
      consequence(now) + (has_local ? ", except local ones in sites that keep a majority" : "")};
}

bool is_silent(const MemberFacts& member) {
  return member.silence && member.state != SeenState::alive && !member.is_removed;
}

/// Returns a stable, machine-readable name for the reason why no gossip arrives from a member.
const char* code_of(Silence why) {
  switch (why) {
    case Silence::other_key:
      return "gossip_key_differs";
    case Silence::other_cluster:
      return "cluster_differs";
    case Silence::other_node:
      return "node_exchanged";
    case Silence::no_packets:
      break;
  }
  return "packets_blocked";
}

/// Reports members that are running but whose gossip does not arrive. Members with the same cause
/// are grouped into one problem.
void judge_silences(const Facts& facts, const Impact& impact, std::vector<Problem>& out) {
  std::map<Silence, std::vector<std::string>> doors;
  for (const auto& member : facts.members) {
    if (is_silent(member)) doors[*member.silence].push_back(member.door);
  }
  for (const auto& [why, of] : doors) {
    out.push_back({impact.level, code_of(why), words(why, of) + "; " + impact.text, {}});
  }
}

/// Says what the autopilot will do about a dead member. Returns an empty string if it does nothing.
std::string healing_text(const Facts& facts) {
  const autopilot::Policy& policy = facts.epoch->autopilot().policy;
  if (policy.replace_after.count() == 0 || policy.is_dry_run) return "";
  const auto away = std::ranges::count_if(facts.members, [](const MemberFacts& member) {
    return (member.state != SeenState::alive || member.has_bad_disk()) && !member.is_removed;
  });
  if (away > 1) return "; the autopilot removes nobody while several nodes are away";
  return "; otherwise the autopilot gives it up after " +
         autopilot::time_text(policy.replace_after) + ", if that is safe";
}

void judge_disk(const MemberFacts& member, const Impact& impact, const std::string& healing,
                std::vector<Problem>& out) {
  const auto add = [&](const char* code, const char* what, const std::string& advice) {
    out.push_back({impact.level,
                   code,
                   "the disk of " + title(member) + what + "; " + impact.text + "; " + advice,
                   {}});
  };
  const std::string replace = ", or " + replace_advice(member.node) + healing;
  if (member.disk == CopyTrouble::failed) {
    add("disk_failed", " has failed", "repair the disk and restart the node" + replace);
  } else if (member.disk == CopyTrouble::hung) {
    add("disk_hangs", " hangs: no sync returns", "wait until the disk answers again" + replace);
  } else if (member.disk == CopyTrouble::full) {
    add("disk_full", " is full", "free disk space, or add nodes");
  }
  if (member.stuck_shards == 0) return;
  out.push_back({impact.level,
                 "shard_stuck",
                 title(member) + " runs, but its " + stuck_words(member.stuck_shards) +
                     ", so its clients must connect again; thaw the file system or repair the "
                     "mount, because a restart does not help",
                 {}});
}

void judge_member(const MemberFacts& member, const Impact& impact, const std::string& healing,
                  std::vector<Problem>& out) {
  if (is_silent(member)) return;
  const auto add = [&](const char* code, const char* what, const std::string& advice) {
    out.push_back(
        {impact.level, code, title(member) + what + "; " + impact.text + "; " + advice, {}});
  };
  if (member.is_removed) {
    return add("node_removed", " is being removed as dead",
               "do not start it again; `cluster-admin transfers` shows the progress");
  }
  switch (member.state) {
    case SeenState::alive:
      judge_disk(member, impact, healing, out);
      if (!member.is_cut_off) return;
      return add("node_cut_off", " is alive, but this node cannot reach it",
                 "check the link between the sites");
    case SeenState::suspect:
      return add("node_suspect", " does not answer probes",
                 "it will be declared dead in a few seconds if it still does not answer");
    case SeenState::dead:
      return add("node_dead", " is dead", start_again(member) + healing);
    case SeenState::left:
      return add("node_stopped", " was stopped", start_again(member));
    case SeenState::unheard:
      return add(
          "node_unheard", " has sent nothing since this node started",
          "start it, or check whether gossip (UDP and TCP) passes between the two nodes" + healing);
  }
}

/// Reports the members that are not alive. A site that is away is one problem for all its nodes.
void judge_members(const Facts& facts, std::span<const SiteHealth> sites, const Impact& impact,
                   std::vector<Problem>& out) {
  std::set<std::string> away;
  std::vector<Problem> of_nodes;
  const std::string healing = healing_text(facts);
  for (const auto& each : facts.members) {
    // The operator needs other advice for a member that is being removed, or that is known to run.
    const Member* member =
        each.is_removed || is_silent(each) ? nullptr : facts.epoch->member(each.node);
    if (member != nullptr && is_away_with_site(*member, sites)) {
      away.insert(member->site);
    } else {
      judge_member(each, impact, healing, of_nodes);
    }
  }
  for (const std::string& site : away) {
    out.push_back({impact.level,
                   "site_away",
                   "site " + site + " is away: none of its nodes answers; " + impact.text +
                       "; start its nodes, or repair the link; if it is lost for good, see "
                       "docs/guides/sites.md",
                   {}});
  }
  out.insert(out.end(), of_nodes.begin(), of_nodes.end());
}

void judge_refills(const Facts& facts, const Availability& now, const Impact& impact,
                   std::vector<Problem>& out) {
  if (now.refilling == 0) return;
  std::string names;
  for (const auto& member : facts.members) {
    if (member.state != SeenState::alive || !facts.unsure.contains(member.node)) continue;
    names += (names.empty() ? "" : ", ") + short_name(member.node);
  }
  out.push_back({impact.level,
                 "copies_refilling",
                 "copies of " + number(now.refilling, "partition") + " at " + names +
                     " do not count yet, because the node is starting, or must still fetch missing "
                     "or unreadable records from other nodes; " +
                     impact.text + "; do not stop or remove another node until this has ended",
                 {}});
}

void judge_votes(const Facts& facts, const Availability& now, const Impact& impact,
                 std::vector<Problem>& out) {
  if (now.without_votes == 0) return;
  std::string names;
  for (const auto& member : facts.members) {
    if (member.state != SeenState::alive || !facts.without_votes.contains(member.node)) continue;
    names += (names.empty() ? "" : ", ") + short_name(member.node);
  }
  const Level level = impact.level;
  out.push_back({level,
                 "copies_without_votes",
                 "repaired copies of " + number(now.without_votes, "partition") + " at " + names +
                     " do not vote in linearizable buckets yet; " + impact.text +
                     "; do not stop or remove another node until the cluster has fenced them "
                     "and compared them with the other owners, which it does by itself if these "
                     "are alive" +
                     (now.changing > 0 ? ", at the latest when the running changes have ended "
                                         "(`cluster-admin transfers`)"
                                       : ""),
                 {}});
  if (!facts.fence_obstacle) return;
  out.push_back({level, "fence_waits",
                 "node " + short_name(facts.self) + ": " + *facts.fence_obstacle, facts.self});
}

/// Reports a problem if too few voters are available to decide a new epoch.
void judge_voters(const Facts& facts, const Availability& now, std::vector<Problem>& out) {
  const auto voters = facts.epoch->voters();
  std::size_t away = 0;
  // Set if some voter is known to be running even though its gossip does not arrive. Such a voter
  // must not be treated as lost.
  bool runs_somewhere = false;
  std::string names;
  for (const MemberFacts& member : facts.members) {
    // Count a suspected node as alive for now. If it is really dead, gossip confirms that within
    // seconds.
    const bool answers = member.state == SeenState::alive || member.state == SeenState::suspect;
    if (answers || !std::ranges::binary_search(voters, member.node)) continue;
    ++away;
    runs_somewhere = runs_somewhere || member.silence.has_value();
    names += " " + short_name(member.node);
  }
  if (2 * away < voters.size()) return;
  out.push_back(
      {Level::degraded,
       "ring_frozen",
       "the ring cannot be changed: " + std::to_string(away) + " of its " +
           std::to_string(voters.size()) + " voters do not answer; " +
           (now.without_quorum == 0 ? "reads and writes still work; " : "") +
           (runs_somewhere
                ? "some of them run, but gossip does not reach them; see the other problems"
                : "start them again; if they are lost for good, run: cluster-admin force-lineage" +
                      names),
       {}});
}

/// Adds any problems with this node's own certificates to `out`. Refused connections do not count
/// as problems, because anyone on the network can cause them.
void judge_tls(const Facts& facts, std::vector<Problem>& out) {
  const auto add = [&](const char* code, const std::string& words) {
    out.push_back({Level::degraded, code,
                   "node " + short_name(facts.self) + words +
                       "; replace the file, and the node takes it within seconds",
                   facts.self});
  };
  for (const auto& certificate : facts.tls.certificates) {
    if (certificate.expires > facts.now) continue;
    add("certificate_expired", ": " + expiry_words(certificate, facts.now));
  }
  if (!facts.tls.reload_error.empty()) {
    add("tls_reload_failed", " cannot use its new certificate files, and may not start again: " +
                                 facts.tls.reload_error);
  }
}

void judge_epochs(const Facts& facts, std::vector<Problem>& out) {
  for (const auto& member : facts.members) {
    const bool is_known = member.state == SeenState::alive && member.epoch != EpochNumber{};
    if (!is_known || !member.is_epoch_late || member.epoch == facts.epoch->number()) continue;
    const bool is_behind = member.epoch < facts.epoch->number();
    // The member cannot store the newer epoch, and judge_disk() has given the advice that helps.
    if (is_behind && member.has_bad_disk()) continue;
    out.push_back({Level::degraded,
                   "epoch_differs",
                   title(member) + " is at epoch " + std::to_string(member.epoch.lineage) + "." +
                       std::to_string(member.epoch.number) + ", and this node is at " +
                       std::to_string(facts.epoch->number().lineage) + "." +
                       std::to_string(facts.epoch->number().number) + "; " +
                       (is_behind ? "it" : "this node") +
                       " fetches the newer epoch; look again in a few seconds",
                   {}});
  }
}

void judge_shard(const Facts& facts, const ShardFacts& shard, std::vector<Problem>& out) {
  const std::string which =
      "node " + short_name(facts.self) + ", shard " + std::to_string(shard.shard) + ": ";
  if (shard.store == ShardFacts::Store::stopped) {
    out.push_back(
        {Level::critical, "store_stopped",
         which + "the disk failed (" + shard.reason +
             "), and its partitions are not served; repair the disk and restart the node, or " +
             replace_advice(facts.self),
         facts.self});
  } else if (shard.store == ShardFacts::Store::read_only) {
    out.push_back({Level::degraded, "store_read_only",
                   which + "does not accept writes (" + shard.reason +
                       "); free disk space, and it accepts writes again by itself",
                   facts.self});
  } else if (shard.is_behind) {
    out.push_back({Level::degraded, "store_behind",
                   which + "writes are slowed down, because the disk is too slow for them; use a "
                           "faster disk or add nodes",
                   facts.self});
  }
  if (shard.copies_in_doubt > 0) {
    const bool is_one = shard.copies_in_doubt == 1;
    out.push_back({Level::degraded, "copies_in_doubt",
                   which + "the machine restarted while the node ran, and " +
                       std::to_string(shard.copies_in_doubt) + " partition cop" +
                       (is_one ? "y answers" : "ies answer") +
                       " no reads of interval buckets until compared with the other owners; start "
                       "the nodes that are away",
                   facts.self});
  }
}

void judge_scrub(const Facts& facts, const ShardFacts& shard, std::vector<Problem>& out) {
  const std::string which =
      "node " + short_name(facts.self) + ", shard " + std::to_string(shard.shard) + ": ";
  if (shard.damaged_records > 0) {
    const bool is_one = shard.damaged_records == 1;
    const bool are_all_there = std::ranges::all_of(facts.members, &MemberFacts::is_reachable);
    out.push_back(
        {Level::degraded, "records_damaged",
         which + number(shard.damaged_records, "record") +
             " with a read error or a bad checksum wait" + (is_one ? "s" : "") +
             " for a good copy from another owner; " +
             (are_all_there ? "" : "start the nodes that are away, and ") +
             "check the disk of this node; see docs/guides/troubleshooting.md, \"A bad sector\"",
         facts.self});
  }
  if (shard.unreadable > 0) {
    out.push_back({Level::degraded, "table_unreadable",
                   which + number(shard.unreadable, "range") + " of keys in its table on disk " +
                       "cannot be read (" + shard.scrub_trouble +
                       "); other owners serve these keys; see docs/guides/troubleshooting.md, \"A "
                       "damaged table\"",
                   facts.self});
  }
}

void judge_self(const Facts& facts, std::vector<Problem>& out) {
  if (facts.double_trouble) {
    out.push_back({Level::degraded, "node_id_twice", *facts.double_trouble, facts.self});
  }
  const auto self = std::ranges::find(facts.members, facts.self, &MemberFacts::node);
  const auto stuck =
      static_cast<std::size_t>(self == facts.members.end() ? 0 : std::popcount(self->stuck_shards));
  if (facts.shards.size() + stuck < facts.shards_expected) {
    out.push_back({Level::degraded, "shards_silent",
                   "node " + short_name(facts.self) + ": " +
                       std::to_string(facts.shards_expected - facts.shards.size() - stuck) +
                       " of " + number(facts.shards_expected, "shard") +
                       " did not answer, because the node is starting or overloaded; if this does "
                       "not end, read its log",
                   facts.self});
  }
  if (!facts.descriptor_shortage.empty()) {
    out.push_back({Level::degraded, "descriptors_short",
                   "node " + short_name(facts.self) + ": " + facts.descriptor_shortage,
                   facts.self});
  }
  for (const auto& shard : facts.shards) {
    judge_shard(facts, shard, out);
    judge_scrub(facts, shard, out);
  }
}

void judge_buckets(const Facts& facts, std::vector<Problem>& out) {
  for (const Bucket& bucket : facts.epoch->buckets()) {
    if (!facts.full_buckets.contains(bucket.id)) continue;
    out.push_back({Level::degraded,
                   "bucket_full",
                   "bucket " + bucket.name + " has reached its limit of " +
                       size_text(bucket.max_bytes) +
                       " and refuses further data; delete data, or run `cluster-admin bucket set " +
                       bucket.name + "` with a higher --max-size or with --evict lru",
                   {}});
  }
}

void judge_clock(const Facts& facts, std::vector<Problem>& out) {
  const auto& clock = facts.clock;
  const std::string who = "node " + short_name(facts.self);
  const std::string bound =
      std::to_string(std::chrono::milliseconds(limits::max_clock_skew).count()) + " ms";
  if (clock.is_clamped) {
    out.push_back({Level::degraded, "clock_clamped",
                   who + "'s clock is " + time_text(std::abs(clock.ahead_ms)) + " " +
                       (clock.ahead_ms > 0 ? "ahead of" : "behind") +
                       " the median of the cluster's clocks, so its timestamps are kept within " +
                       bound + " of the median; synchronise its clock with NTP",
                   facts.self});
  } else if (clock.disputed_by_ms > 0) {
    out.push_back({Level::degraded, "clocks_disputed",
                   who + " sees clocks " + time_text(clock.disputed_by_ms) +
                       " apart, and no majority of clocks agrees within " + bound +
                       ", so it is unknown which clock is right; synchronise all clocks with NTP",
                   facts.self});
  }
}

std::string all_is_well(const Epoch& epoch, const Availability& now) {
  if (const auto risk = one_copy(epoch); !risk.empty()) return risk + "; otherwise all is well";
  std::string text = "all is well";
  if (now.nodes_may_fail == 0) return text;
  text += ": any " + number(now.nodes_may_fail, "node") + " may fail";
  std::set<std::string> zones;
  for (const auto& member : epoch.members()) {
    if (!member.is_witness) zones.insert(member.whole_zone());
  }
  // If all nodes are in one zone, the text does not mention zones. Sites have their own table.
  if (now.zones_may_fail == 0 && zones.size() > 1 && epoch.sites().size() < 2) {
    text += ", but not a whole zone, because the nodes are in only " +
            std::to_string(zones.size()) + " zones";
  }
  return text;
}

/// Several problem texts may end with the same sentence, `consequence`. Removes that sentence from
/// all but the first.
void say_once(const std::string& consequence, std::vector<Problem>& problems) {
  bool is_said = false;
  for (auto& problem : problems) {
    const auto at = problem.text.find("; " + consequence);
    if (at == std::string::npos) continue;
    if (is_said) problem.text.erase(at, consequence.size() + 2);
    is_said = true;
  }
}

}  // namespace

std::set<NodeId> Facts::reachable() const {
  std::set<NodeId> out;
  for (const MemberFacts& member : members) {
    if (member.is_reachable()) out.insert(member.node);
  }
  return out;
}

const char* name(SeenState state) {
  switch (state) {
    case SeenState::alive:
      return "alive";
    case SeenState::suspect:
      return "suspect";
    case SeenState::dead:
      return "dead";
    case SeenState::left:
      return "left";
    case SeenState::unheard:
      break;
  }
  return "unheard";
}

const char* name(Level level) {
  switch (level) {
    case Level::ok:
      return "ok";
    case Level::degraded:
      return "degraded";
    case Level::forming:
      return "forming";
    case Level::critical:
      break;
  }
  return "critical";
}

std::string one_copy(const Epoch& epoch) {
  const auto holders =
      static_cast<std::size_t>(std::ranges::count(epoch.members(), false, &Member::is_witness));
  if (epoch.new_replicas() > 1 || holders == 1) return "";
  const std::string site = epoch.new_sites().empty() ? "" : epoch.new_sites().front().name + "=";
  return "the cluster keeps only one copy of each record, so the data of a node is unavailable "
         "while the node is down, and lost if its disk fails; to have more copies, run "
         "`cluster-admin replicas " +
         site + std::to_string(std::min<std::size_t>(3, holders)) + "`";
}

Verdict judge(const Facts& facts) {
  Verdict out;
  if (facts.epoch == nullptr) {
    for (const auto& blocker : facts.blockers) {
      out.problems.push_back({Level::forming, "forming", blocker, {}});
    }
    out.level = Level::forming;
    out.text = facts.blockers.empty() ? "the cluster is forming" : facts.blockers.front();
    return out;
  }
  if (!facts.blockers.empty() || facts.epoch->member(facts.self) == nullptr) {
    // This node is not a member, and only members can judge the state of the cluster.
    out.text = facts.blockers.empty() ? "node " + short_name(facts.self) +
                                            " is not a member of the cluster and serves no data"
                                      : facts.blockers.front();
    out.problems.push_back({Level::degraded, "not_a_member", out.text, facts.self});
    out.level = Level::degraded;
    return out;
  }
  out.availability = availability_of(*facts.epoch, facts.reachable(), facts.view.get());
  out.sites = health_of_sites(facts);
  const Impact impact = impact_of(facts, out);
  judge_silences(facts, impact, out.problems);
  judge_members(facts, out.sites, impact, out.problems);
  judge_refills(facts, out.availability, impact, out.problems);
  judge_votes(facts, out.availability, impact, out.problems);
  judge_writes_at_risk(out.sites, out.problems);
  judge_voters(facts, out.availability, out.problems);
  judge_self(facts, out.problems);
  judge_links(facts, out.problems);
  judge_tls(facts, out.problems);
  judge_clock(facts, out.problems);
  judge_epochs(facts, out.problems);
  judge_settings(facts, out.problems);
  judge_lagging(facts, out.problems);
  judge_unfinished(facts, out.problems);
  judge_buckets(facts, out.problems);
  judge_indexes(facts, out.problems);
  judge_tenants(facts, out.problems);
  std::ranges::stable_sort(out.problems, std::ranges::greater{}, &Problem::level);
  say_once(impact.text, out.problems);
  if (out.problems.empty()) {
    out.text = all_is_well(*facts.epoch, out.availability);
    return out;
  }
  out.level = out.problems.front().level;
  out.text = out.problems.front().text;
  if (out.problems.size() > 1)
    out.text += " (and " + number(out.problems.size() - 1, "more problem") + ")";
  return out;
}

}  // namespace coterie::admin

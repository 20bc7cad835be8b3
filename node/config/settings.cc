#include "node/config/settings.h"

#include <algorithm>
#include <utility>

#include "base/host.h"
#include "base/text/byte_sizes.h"
#include "base/text/text.h"
#include "node/config/first_start_rows.h"
#include "node/config/host_rules.h"
#include "node/config/redis_rows.h"
#include "node/config/setting_rows.h"

namespace coterie {
namespace {

using Set = std::function<Result<void>(Config&, const SettingValue&)>;
using Show = std::function<std::string(const Config&)>;

using namespace values;

struct RenamedSetting {
  SettingName name;
  SettingName old_name;
};

constexpr RenamedSetting renamed_settings[] = {
    {{"listen", "client"}, {"doors", "client"}},
    {{"listen", "peer"}, {"doors", "peer"}},
    {{"listen", "gossip"}, {"doors", "gossip"}},
    {{"listen", "admin"}, {"doors", "admin"}},
    {{"listen", "insecure"}, {"doors", "insecure"}},
    {{"anti_entropy", "bytes_per_second"}, {"anti_entropy", "bytes_a_second"}},
    {{"streams", "bytes_per_second"}, {"streams", "bytes_a_second"}},
    {{"handoff", "bytes_per_second"}, {"handoff", "bytes_a_second"}},
    {{"scrub", "bytes_per_second"}, {"scrub", "bytes_a_second"}},
};

using values::list_of;

std::string list_of(const std::vector<Address>& list) {
  std::string out = "[";
  for (const auto& entry : list) {
    if (out.size() > 1) out += ", ";
    out += quoted(entry.text());
  }
  return out + "]";
}

void add_node(std::vector<Setting>& out) {
  out.push_back({"node", "data_directory", "path",
                 "The directory in which this node keeps its data. The node makes it if it does "
                 "not exist. Required.",
                 set_with(
                     path, [](Config & c) -> auto& { return c.node.data_directory; }),
                 [](const Config& c) { return quoted(c.node.data_directory); }});
  out.push_back({"node", "drives", "paths",
                 "Folders on further drives, over which the node spreads its new shards. Without "
                 "them, all shards lie in the data directory.",
                 set_with(
                     values::paths, [](Config & c) -> auto& { return c.node.drives; }),
                 [](const Config& c) { return list_of(c.node.drives); }});
  out.push_back(
      {"node", "shards", "threads",
       "The number of threads that serve requests. Each thread holds its own part of the node's "
       "data. 0 means one per core, but at most 8, and fewer under a limit of CPU or memory. Fixed "
       "when the data directory is made.",
       set_with(
           whole(0, limits::shards_most), [](Config & c) -> auto& { return c.node.shards; }),
       [](const Config& c) { return std::to_string(c.node.shards); }});
  out.push_back(
      {"node", "name", "name",
       "The name of this node, which `cluster-admin` shows and takes. If it is empty, the "
       "node has the host name of its machine. You may change it.",
       set_with(
           node_name, [](Config & c) -> auto& { return c.node.name; }),
       [](const Config& c) { return quoted(c.node.name); }});
  out.push_back({"node", "zone", "name",
                 "The zone of this node. Give the same zone to nodes that may fail together, such "
                 "as those in one rack. The cluster spreads the copies of a record over zones.",
                 set_with(
                     zone, [](Config & c) -> auto& { return c.node.zone; }),
                 [](const Config& c) { return quoted(c.node.zone); }});
  out.push_back({"node", "site", "name",
                 "The site of this node, such as its data centre. Each site holds its own copies "
                 "of all data, "
                 "spread over its zones. The cluster reads this when the node becomes a member.",
                 set_with(
                     node_name, [](Config & c) -> auto& { return c.node.site; }),
                 [](const Config& c) { return quoted(c.node.site); }});
  out.push_back(
      {"node", "witness", "",
       "If true, this node holds no data and only votes on changes of the ring. The cluster reads "
       "this when the node becomes a member.",
       set_with(
           truth, [](Config & c) -> auto& { return c.node.is_witness; }),
       [](const Config& c) -> std::string { return c.node.is_witness ? "true" : "false"; }});
  out.push_back(flag_row(
      "node", "spare",
      "If true, the autopilot does not join this node while it is empty, but keeps it to replace a "
      "dead member.",
      [](auto& c) -> auto& { return c.node.is_spare; }));
  out.push_back(
      {"node", "weight", "share",
       "How much data this node holds, compared with the other nodes. A node with weight 2 holds "
       "about twice as much as one with weight 1.",
       set_with(
           whole(1, limits::weight_most), [](Config & c) -> auto& { return c.node.weight; }),
       [](const Config& c) { return std::to_string(c.node.weight); }});
}

void add_stop(std::vector<Setting>& out) {
  out.push_back({"node", "stop_delay_s", "seconds",
                 "How long a node that is told to stop goes on serving while its health checks "
                 "fail, so that load balancers can leave it first.",
                 set_with(
                     whole(0, 20), [](Config & c) -> auto& { return c.node.stop_delay_s; }),
                 [](const Config& c) { return std::to_string(c.node.stop_delay_s); }});
}

void add_doors(std::vector<Setting>& out) {
  const auto door = [&out](std::string_view key, std::string_view meaning,
                           Address Config::Doors::*member) {
    out.push_back({"listen", key, "host:port", meaning,
                   set_with(
                       address, [member](Config & c) -> auto& { return c.doors.*member; }),
                   [member](const Config& c) { return quoted((c.doors.*member).text()); }});
  };
  door("client", "The address at which the node listens for clients (TCP, native protocol).",
       &Config::Doors::client);
  door("peer", "The address at which it listens for replication from other nodes (TCP).",
       &Config::Doors::peer);
  door(
      "gossip",
      "The address at which it listens for gossip from other nodes (UDP and TCP on the same port).",
      &Config::Doors::gossip);
  door("admin",
       "The address at which it listens for `cluster-admin` and for requests for metrics (HTTP).",
       &Config::Doors::admin);
  out.push_back({"listen", "insecure", "",
                 "Allows the node to listen beyond loopback although TLS and accounts are not "
                 "required. Everybody who reaches such a port can use it. "
                 "Set it only in a trusted network.",
                 set_with(
                     truth, [](Config & c) -> auto& { return c.doors.insecure; }),
                 [](const Config& c) { return c.doors.insecure ? "true" : "false"; }});
  out.push_back(flag_row(
      "listen", "passwords_without_tls",
      "Allows the ports for clients and operators to listen beyond loopback with required "
      "accounts, but without TLS. Whoever can read the traffic learns passwords and data.",
      [](auto& c) -> auto& { return c.doors.passwords_without_tls; }));
}

void add_advertise(std::vector<Setting>& out) {
  out.push_back({"advertise", "host", "host",
                 "The name or IP address at which clients and other nodes reach this node. It "
                 "holds for every port without a setting of its own below. If it is empty, the "
                 "node advertises the addresses at which it listens.",
                 set_with(
                     host, [](Config & c) -> auto& { return c.advertise.host; }),
                 [](const Config& c) { return quoted(c.advertise.host); }});
  const auto door = [&out](std::string_view key, std::string_view meaning,
                           std::optional<Address> Config::Advertise::*member) {
    out.push_back(
        {"advertise", key, "host:port", meaning,
         set_with(
             optional_address, [member](Config & c) -> auto& { return c.advertise.*member; }),
         [member](const Config& c) {
           const auto& said = c.advertise.*member;
           return quoted(said ? said->text() : "");
         }});
  };
  door("client",
       "The address that clients connect to, if it differs from `advertise.host` with the port in "
       "`listen.client`.",
       &Config::Advertise::client);
  door("peer", "The same for replication between nodes (`listen.peer`).", &Config::Advertise::peer);
  door("gossip", "The same for gossip (`listen.gossip`).", &Config::Advertise::gossip);
  door("admin", "The same for `cluster-admin` (`listen.admin`).", &Config::Advertise::admin);
  door("redis", "The same for clients of Redis Cluster (`redis.listen`).",
       &Config::Advertise::redis);
  door("http", "The same for HTTP clients (`http.listen`).", &Config::Advertise::http);
  door("sentinel",
       "The same for `redis.sentinel_listen`. Its host is that of `advertise.redis` by default.",
       &Config::Advertise::sentinel);
  door("replica", "The same for `redis.replica_listen`, with the same default.",
       &Config::Advertise::replica);
}

Result<std::vector<std::string>> domain_names(const SettingValue& value) {
  auto names = host_names(value);
  const auto is_pattern = [](const std::string& name) { return name.contains('*'); };
  if (names && std::ranges::none_of(*names, is_pattern)) return names;
  return should_be(R"(a list of host names without `*`, as in ["s3.example.org"])");
}

Result<std::string> web_origin(const SettingValue& value) {
  const auto wrong = should_be(R"(a URL without a path, as in "https://s3.example.org")");
  const auto* written = std::get_if<std::string>(&value);
  if (written == nullptr) return wrong;
  if (written->empty()) return "";
  std::string text = lower_case(*written);
  if (text.ends_with('/')) text.pop_back();
  const bool is_encrypted = text.starts_with("https://");
  if (!is_encrypted && !text.starts_with("http://")) return wrong;
  text.erase(0, text.find("//") + 2);
  if (text.ends_with(']') || !text.contains(':')) text += is_encrypted ? ":443" : ":80";
  const auto parsed = Address::parse(text);
  if (!parsed || parsed->port == 0 || is_wildcard_host(parsed->host)) return wrong;
  return origin_of(*parsed, is_encrypted);
}

void add_s3(std::vector<Setting>& out) {
  out.push_back(
      {"s3", "listen", "host:port",
       "The address at which the node listens for S3 clients. If it is empty, the node does not "
       "serve the S3 protocol.",
       set_with(
           optional_address, [](Config & c) -> auto& { return c.s3.listen; }),
       [](const Config& c) { return quoted(c.s3.listen ? c.s3.listen->text() : ""); }});
  out.push_back({"s3", "domains", "names",
                 "Further host names of the S3 port. With `s3.example.org`, the host name "
                 "`photos.s3.example.org` means the bucket `photos`.",
                 set_with(
                     domain_names, [](Config & c) -> auto& { return c.s3.domains; }),
                 [](const Config& c) { return list_of(c.s3.domains); }});
  out.push_back({"s3", "url", "URL",
                 "The URL at which browsers reach an S3 port of the cluster, for the console and "
                 "its links. Set it behind a proxy or a mapped port. If it is empty, the console "
                 "uses `s3.listen`.",
                 set_with(
                     web_origin, [](Config & c) -> auto& { return c.s3.url; }),
                 [](const Config& c) { return quoted(c.s3.url); }});
  out.push_back(
      {"s3", "garbage_wait_seconds", "seconds",
       "How long the blocks of a replaced or deleted object stay, so that its downloads can end. "
       "Write the same value on every node.",
       set_with(
           whole(1, 7 * 86400), [](Config & c) -> auto& { return c.s3.garbage_wait_seconds; }),
       [](const Config& c) { return std::to_string(c.s3.garbage_wait_seconds); }});
}

void add_http(std::vector<Setting>& out) {
  out.push_back(
      {"http", "listen", "host:port",
       "The address at which the node serves its data to HTTP clients. If it is empty, the node "
       "has no such port.",
       set_with(
           optional_address, [](Config & c) -> auto& { return c.http.listen; }),
       [](const Config& c) { return quoted(c.http.listen ? c.http.listen->text() : ""); }});
  out.push_back({"http", "allowed_hosts", "names",
                 "Further host names of the HTTP port, as in `admin.allowed_hosts`.",
                 set_with(
                     host_names, [](Config & c) -> auto& { return c.http.allowed_hosts; }),
                 [](const Config& c) { return list_of(c.http.allowed_hosts); }});
}

void add_admin(std::vector<Setting>& out) {
  out.push_back({"admin", "allowed_hosts", "names",
                 "Further host names that a request to the admin port may use. `localhost` and the "
                 "names in `[listen]` and `[advertise]` are always allowed. `*.example.org` allows "
                 "all names that end with `.example.org`.",
                 set_with(
                     host_names, [](Config & c) -> auto& { return c.admin.allowed_hosts; }),
                 [](const Config& c) { return list_of(c.admin.allowed_hosts); }});
}

void add_cluster(std::vector<Setting>& out) {
  out.push_back({"cluster", "name", "name",
                 "The cluster's name. A node ignores nodes with another cluster name. Fixed once "
                 "the node belongs to a cluster.",
                 set_with([](const SettingValue& v) { return word(v, limits::cluster_name_bytes); },
                          [](Config & c) -> auto& { return c.cluster.name; }),
                 [](const Config& c) { return quoted(c.cluster.name); }});
  out.push_back(
      {"cluster", "initial_members", "host:port, ...",
       "The gossip addresses of all nodes that make a new cluster, including this node. Write the "
       "same list on each of them. Later, a node uses the list only to find the others. If the "
       "list is empty, the node waits until an operator joins it to a cluster.",
       set_with(
           addresses, [](Config & c) -> auto& { return c.cluster.initial_members; }),
       [](const Config& c) { return list_of(c.cluster.initial_members); }});
  out.push_back(
      {"cluster", "replicas", "copies",
       "N, the number of nodes that hold a copy of each record in a new cluster, or in each of its "
       "sites. Later, "
       "`cluster-admin replicas` changes it.",
       set_with(
           whole(1, limits::replicas_most), [](Config & c) -> auto& { return c.cluster.replicas; }),
       [](const Config& c) { return std::to_string(c.cluster.replicas); }});
  out.push_back({"cluster", "partitions", "partitions",
                 "Q, the number of partitions into which the ring is divided. It must be a power "
                 "of two. Fixed when the cluster is made.",
                 set_with(
                     partitions, [](Config & c) -> auto& { return c.cluster.partitions; }),
                 [](const Config& c) { return std::to_string(c.cluster.partitions); }});
  out.push_back(
      {"cluster", "gossip_key", "hex digits",
       "A secret of 32 hexadecimal digits, the same on every node. A node drops gossip packets "
       "that were made without it. If it is empty, the node still drops packets of other clusters, "
       "but it does not detect forged ones.",
       set_with(
           gossip_key, [](Config & c) -> auto& { return c.cluster.gossip_key; }),
       [](const Config& c) { return quoted(c.cluster.gossip_key.empty() ? "" : "(secret)"); },
       true});
  out.push_back(flag_row(
      "cluster", "others_wait",
      "If true, a new node that is not in `initial_members` uses them as its seeds. "
      "Otherwise it refuses to start.",
      [](auto& c) -> auto& { return c.cluster.others_wait; }));
  out.push_back({"cluster", "seeds", "host:port, ...",
                 "The gossip addresses of members through which a new node finds its cluster. An "
                 "empty node with seeds ignores `initial_members` and never makes a cluster. It "
                 "waits until the autopilot or an operator joins it.",
                 set_with(
                     addresses, [](Config & c) -> auto& { return c.cluster.seeds; }),
                 [](const Config& c) { return list_of(c.cluster.seeds); }});
  out.push_back(
      {"cluster", "hold_upgrade", "version",
       "The release to which you may still go back: `\"0.4.0\"`, `\"0.3.0\"` or `\"0.2.0\"`. "
       "While any member has this setting, the cluster begins to use no feature that this release "
       "cannot read.",
       set_with(
           held_version, [](Config & c) -> auto& { return c.cluster.hold_upgrade; }),
       [](const Config& c) { return quoted(c.cluster.hold_upgrade); }});
}

void add_anti_entropy(std::vector<Setting>& out) {
  using Part = Config::AntiEntropy;
  out.push_back({"anti_entropy", "enabled", "",
                 "Compare copies on a schedule. With `false`, the node still refills copies that "
                 "are known to lack data.",
                 set_with(
                     truth, [](Config & c) -> auto& { return c.anti_entropy.enabled; }),
                 [](const Config& c) { return c.anti_entropy.enabled ? "true" : "false"; }});
  const auto number = [&out](std::string_view key, std::string_view unit, std::string_view meaning,
                             auto Part::*member, std::int64_t least, std::int64_t most) {
    out.push_back(
        {"anti_entropy", key, unit, meaning,
         set_with(
             whole(least, most), [member](Config & c) -> auto& { return c.anti_entropy.*member; }),
         [member](const Config& c) { return std::to_string(c.anti_entropy.*member); }});
  };
  number("interval_s", "seconds",
         "The time between two comparisons of the same two copies. It varies at random by a tenth.",
         &Part::interval_s, 1, 31 * 86400);
  number("pause_ms", "ms",
         "How long a comparison waits before it checks a difference again. Differences that come "
         "from writes in progress disappear meanwhile.",
         &Part::pause_ms, 0, 60000);
  number(
      "bytes_per_second", "bytes",
      "The most data that each shard sends and receives in a second to compare and repair copies.",
      &Part::bytes_a_second, 1024, std::int64_t{1} << 40);
  number("cpu_percent", "percent",
         "The most time of a shard's thread that comparisons and repairs may use.",
         &Part::cpu_percent, 1, 100);
  number("from_hour", "hour (UTC)",
         "Scheduled comparisons begin only between this hour and `to_hour`. If both are equal, "
         "they begin at any time.",
         &Part::from_hour, 0, 23);
  number("to_hour", "hour (UTC)", "The end of the period that begins at `from_hour`.",
         &Part::to_hour, 0, 23);
}

void add_streams(std::vector<Setting>& out) {
  out.push_back(
      {"streams", "bytes_per_second", "bytes per second",
       "The most data that this node receives in a second for partitions that a change "
       "of the ring gives to it, or that it has lost. `cluster-admin rates` overrides it.",
       set_with(
           whole(1 << 10, std::int64_t{1} << 40),
           [](Config & c) -> auto& { return c.streams.bytes_a_second; }),
       [](const Config& c) { return std::to_string(c.streams.bytes_a_second); }});
  out.push_back(
      {"sites", "bytes_per_second", "bytes per second",
       "The most data that this node's hints, anti-entropy and streams exchange with other "
       "sites in a second, before compression. The requests of clients are not limited.",
       set_with(
           whole(1 << 10, std::int64_t{1} << 40),
           [](Config & c) -> auto& { return c.sites.bytes_a_second; }),
       [](const Config& c) { return std::to_string(c.sites.bytes_a_second); }});
}

void add_autopilot(std::vector<Setting>& out) {
  out.push_back(
      {"autopilot", "replace_stopped_after_s", "seconds",
       "While `--replace-after` is on, the autopilot also gives up a member that was stopped "
       "cleanly, once the longer of the two times has passed. With 0, it never does.",
       set_with(
           whole(0, 366 * 86400),
           [](Config & c) -> auto& { return c.autopilot.replace_stopped_after_s; }),
       [](const Config& c) { return std::to_string(c.autopilot.replace_stopped_after_s); }});
}

void add_rest(std::vector<Setting>& out) {
  out.push_back({"limits", "value_bytes", "bytes",
                 "The largest value that a client may put. Linearizable buckets take 4 MiB, unless "
                 "you set a lower value here.",
                 set_with(
                     whole(1, static_cast<std::int64_t>(limits::value_bytes_most)),
                     [](Config & c) -> auto& { return c.limits.value_bytes; }),
                 [](const Config& c) { return std::to_string(c.limits.value_bytes); }});
  out.push_back({"limits", "in_flight_bytes", "bytes",
                 "The greatest size of all requests in progress on one shard together. Further "
                 "requests are refused as `overloaded`. A limit of memory lowers the default.",
                 set_with(
                     whole(1 << 20, std::int64_t{1} << 36),
                     [](Config & c) -> auto& { return c.limits.in_flight_bytes; }),
                 [](const Config& c) { return std::to_string(c.limits.in_flight_bytes); }});
  out.push_back({"limits", "memory_bytes", "bytes",
                 "The memory that this node may use. Its buffers follow from it, and near the "
                 "limit it refuses requests as `overloaded`. 0 means the limit of its cgroup, if "
                 "there is one. At least 64 MiB, plus 64 MiB for each shard.",
                 set_with(
                     whole(0, std::int64_t{1} << 50),
                     [](Config & c) -> auto& { return c.limits.memory_bytes; }),
                 [](const Config& c) { return std::to_string(c.limits.memory_bytes); }});
  out.push_back({"handoff", "bytes_per_second", "bytes per second",
                 "The most data that this node sends in a second to nodes that missed writes, for "
                 "all of them together.",
                 set_with(
                     whole(1 << 10, std::int64_t{1} << 40),
                     [](Config & c) -> auto& { return c.handoff.bytes_a_second; }),
                 [](const Config& c) { return std::to_string(c.handoff.bytes_a_second); }});
  out.push_back({"handoff", "window", "records",
                 "The most records that one shard sends to such a node before the node confirms "
                 "them. The shard sends fewer while clients wait.",
                 set_with(
                     whole(1, static_cast<std::int64_t>(limits::peer_calls_a_shard)),
                     [](Config & c) -> auto& { return c.handoff.window; }),
                 [](const Config& c) { return std::to_string(c.handoff.window); }});
  out.push_back({"purge", "enabled", "",
                 "Purge deleted and expired records, and shorten contexts that have become long.",
                 set_with(
                     truth, [](Config & c) -> auto& { return c.purge.enabled; }),
                 [](const Config& c) { return std::string(c.purge.enabled ? "true" : "false"); }});
  out.push_back(
      {"purge", "interval_seconds", "s",
       "The pause after this node has purged all its partitions, before it begins again."
       " If this is not stated, a large node pauses longer, up to a day.",
       set_with(
           whole(1, 7 * 86400), [](Config & c) -> auto& { return c.purge.interval_seconds; }),
       [](const Config& c) { return std::to_string(c.purge.interval_seconds); }});
  out.push_back(
      {"scrub", "interval_s", "seconds",
       "The pause between two scrubs. With 0, the node scrubs only when an operator asks for it.",
       set_with(
           whole(0, 366 * 86400), [](Config & c) -> auto& { return c.scrub.interval_s; }),
       [](const Config& c) { return std::to_string(c.scrub.interval_s); }});
  out.push_back(
      {"scrub", "bytes_per_second", "bytes",
       "The most data that a scrub reads in a second, for all shards together."
       " If this is not stated, a large node reads faster, so that a scrub ends within two days.",
       set_with(
           whole(1 << 16, std::int64_t{1} << 40),
           [](Config & c) -> auto& { return c.scrub.bytes_a_second; }),
       [](const Config& c) { return std::to_string(c.scrub.bytes_a_second); }});
  out.push_back({"feed", "disk_percent", "percent",
                 "The share of the disk that the notes of all change feeds may take. Beyond it, "
                 "the node drops the oldest notes of the largest feed.",
                 set_with(
                     whole(1, 50), [](Config & c) -> auto& { return c.feed.disk_percent; }),
                 [](const Config& c) { return std::to_string(c.feed.disk_percent); }});
}

void add_log(std::vector<Setting>& out) {
  out.push_back({"log", "level", "",
                 "The least severe lines that the node logs: `debug`, `info`, `warn` or `error`.",
                 set_with(
                     level, [](Config & c) -> auto& { return c.log.level; }),
                 [](const Config& c) { return quoted(c.log.level); }});
  out.push_back({"log", "file", "path",
                 "The file to which the node writes its log. If it is empty, the node logs to "
                 "standard error.",
                 set_with(
                     path, [](Config & c) -> auto& { return c.log.file; }),
                 [](const Config& c) { return quoted(c.log.file); }});
  out.push_back(choice_row(
      "log", "format", "`text`, or `json` for one JSON object on each line.", {"text", "json"},
      [](auto& c) -> auto& { return c.log.format; }));
  out.push_back(path_row(
      "log", "audit_file",
      "The file for the audit log. If it is empty, the audit lines go to the node's log.",
      [](auto& c) -> auto& { return c.log.audit_file; }));
  out.push_back({"log", "slow_ms", "ms",
                 "A request that takes longer leaves a line in the log. With 0, none does.",
                 set_with(
                     whole(0, 3600000), [](Config & c) -> auto& { return c.log.slow_ms; }),
                 [](const Config& c) { return std::to_string(c.log.slow_ms); }});
}

template <class Choice>
auto choose(std::vector<std::pair<std::string_view, Choice>> choices, Choice Bucket::*member) {
  return [choices = std::move(choices), member](Bucket& bucket,
                                                const SettingValue& value) -> Result<void> {
    const auto* text = std::get_if<std::string>(&value);
    std::string names;
    for (const auto& [name, choice] : choices) {
      if (text != nullptr && *text == name) {
        bucket.*member = choice;
        return {};
      }
      names += (names.empty() ? "" : " or ") + quoted(std::string(name));
    }
    return should_be(names);
  };
}

BucketSetting copies(std::string_view key, std::string_view meaning, std::uint32_t Bucket::*member,
                     SiteQuorum Bucket::*sites) {
  return {key, "copies", meaning,
          [member, sites](Bucket& bucket, const SettingValue& value) -> Result<void> {
            const auto* text = std::get_if<std::string>(&value);
            if (text != nullptr && (*text == "local" || *text == "each")) {
              bucket.*sites = *text == "local" ? SiteQuorum::local : SiteQuorum::each;
              return {};
            }
            const auto number = integer(value, 1, limits::copies_most);
            if (!number)
              return fail(number.error().code, number.error().message + ", \"local\" or \"each\"");
            bucket.*member = static_cast<std::uint32_t>(*number);
            return {};
          },
          [member, sites](const Bucket& b) {
            const std::string text = quorum_text(b.*sites, b.*member);
            return b.*sites == SiteQuorum::none ? text : quoted(text);
          }};
}

Result<void> set_ttl(Bucket& bucket, const SettingValue& value) {
  const auto number = integer(value, 0, std::int64_t{100} * 365 * 86400);
  if (!number) return std::unexpected(number.error());
  bucket.default_ttl = std::chrono::seconds(*number);
  return {};
}

Result<void> set_feed(Bucket& bucket, const SettingValue& value) {
  const auto number = integer(value, 0, limits::feed_keep_most.count());
  if (!number) return std::unexpected(number.error());
  bucket.feed.keep = std::chrono::seconds(*number);
  return {};
}

/// Returns the row of a limit. If `unit` is "bytes", the limit can also be stated as a size.
BucketSetting limit_row(std::string_view key, std::string_view unit, std::uint64_t Bucket::*member,
                        std::string_view meaning) {
  const auto set = [member, is_size = unit == "bytes"](Bucket& bucket, const SettingValue& value) {
    std::optional<std::uint64_t> limit;
    if (const auto* text = std::get_if<std::string>(&value)) {
      if (is_size) limit = size_in(*text);
      if (*text == "none") limit = 0;
    } else if (const auto number = integer(value, 0, INT64_MAX)) {
      limit = static_cast<std::uint64_t>(*number);
    }
    if (limit) bucket.*member = *limit;
    return limit ? Result<void>()
                 : should_be(is_size ? "a number of bytes, a size such as 500MB or 2GiB, or none"
                                     : "a whole number, or none");
  };
  return {key, unit, meaning, set, [member](const Bucket& b) { return std::to_string(b.*member); }};
}

BucketSetting evict_row() {
  return {
      "evict", "",
      "What the bucket does at its limit. \"none\" refuses further data, \"lru\" deletes the keys "
      "that were used longest ago, and \"volatile\" does so only among the keys that expire.",
      choose<Eviction>(
          {{"none", Eviction::none}, {"lru", Eviction::lru}, {"volatile", Eviction::expiring}},
          &Bucket::eviction),
      [](const Bucket& b) { return quoted(std::string(name_of(b.eviction))); }};
}

std::vector<BucketSetting> with_limit_rows(std::vector<BucketSetting> rows) {
  rows.insert(
      rows.end(),
      {limit_row("max_bytes", "bytes", &Bucket::max_bytes,
                 "The limit for the size of the bucket's keys and values, as a number or as a text "
                 "such as \"1GB\". With 0, there is none."),
       evict_row(),
       limit_row(
           "max_requests_per_second", "requests", &Bucket::max_requests_per_second,
           "The limit for the bucket's requests in the whole cluster. With 0, there is none."),
       limit_row(
           "max_bytes_per_second", "bytes", &Bucket::max_bytes_per_second,
           "The limit for the bytes of the bucket's requests and answers, as a number or as a "
           "text such as \"10MiB\".")});
  return rows;
}

Result<void> set_sloppy(Bucket& bucket, const SettingValue& value) {
  const auto flag = truth(value);
  if (!flag) return std::unexpected(flag.error());
  bucket.sloppy = *flag;
  return {};
}

}  // namespace

const std::vector<Setting>& all_settings() {
  static const std::vector<Setting> settings = [] {
    std::vector<Setting> out;
    add_node(out);
    add_stop(out);
    add_doors(out);
    add_advertise(out);
    add_redis_rows(out);
    add_s3(out);
    add_http(out);
    add_admin(out);
    add_cluster(out);
    add_security_rows(out);
    add_first_start_rows(out);
    add_anti_entropy(out);
    add_streams(out);
    add_autopilot(out);
    add_rest(out);
    add_log(out);
    return out;
  }();
  return settings;
}

SettingName old_name_of(SettingName name) {
  for (const auto& renamed : renamed_settings) {
    if (renamed.name == name) return renamed.old_name;
  }
  return name;
}

const std::vector<BucketSetting>& bucket_settings() {
  static const std::vector<BucketSetting> settings = with_limit_rows({
      {"name", "name", "The name by which clients address the bucket. Required.",
       [](Bucket& bucket, const SettingValue& value) -> Result<void> {
         auto name = word(value, limits::bucket_name_bytes);
         if (!name) return std::unexpected(name.error());
         bucket.name = *std::move(name);
         return {};
       },
       [](const Bucket& b) { return quoted(b.name); }},
      copies("r",
             "R, the number of owners that must answer a read. \"local\" is a majority in the "
             "client's site, and \"each\" a majority in every site.",
             &Bucket::r, &Bucket::r_sites),
      copies("w",
             "W, the number of owners that must store a write before the client gets its answer. "
             "It can be \"local\" or \"each\", too.",
             &Bucket::w, &Bucket::w_sites),
      {"sloppy", "", "Let fallbacks take the place of owners that cannot be reached.", set_sloppy,
       [](const Bucket& b) { return b.sloppy ? "true" : "false"; }},
      {"durability", "",
       "With \"commit\", an owner syncs a write to disk before it acknowledges it. With "
       "\"interval\", it acknowledges the write first and syncs it at most 100 ms later.",
       choose<Durability>({{"commit", Durability::commit}, {"interval", Durability::interval}},
                          &Bucket::durability),
       [](const Bucket& b) {
         return quoted(b.durability == Durability::commit ? "commit" : "interval");
       }},
      {"resolver", "",
       "How concurrent writes to a key are resolved. \"siblings\" keeps all their values, \"lww\" "
       "only the last one. \"merge\" gives counters, sets and maps whose changes all count.",
       choose<Resolver>(
           {{"siblings", Resolver::siblings}, {"lww", Resolver::lww}, {"merge", Resolver::merge}},
           &Bucket::resolver),
       [](const Bucket& b) { return quoted(std::string(name_of(b.resolver))); }},
      {"time_to_live_s", "seconds",
       "The time after which a value expires, unless the put states its own time to live. With 0, "
       "values do not expire.",
       set_ttl,
       [](const Bucket& b) {
         return std::to_string(
             std::chrono::duration_cast<std::chrono::seconds>(b.default_ttl).count());
       }},
      {"kind", "",
       "\"eventual\": an owner takes a write although others cannot be reached, and the resolver "
       "decides on concurrent values. \"linearizable\": changes happen one after the other, and "
       "may "
       "have conditions.",
       choose<BucketKind>(
           {{"eventual", BucketKind::eventual}, {"linearizable", BucketKind::linearizable}},
           &Bucket::kind),
       [](const Bucket& b) { return quoted(b.is_linearizable() ? "linearizable" : "eventual"); }},
      {"compression", "",
       "Compresses the bucket's records on disk and between nodes. \"lz4\" needs less CPU, and "
       "\"zstd\" saves more space. Records that do not shrink stay as they are.",
       choose<Compression>(
           {{"none", Compression::none}, {"lz4", Compression::lz4}, {"zstd", Compression::zstd}},
           &Bucket::compression),
       [](const Bucket& b) {
         if (b.compression == Compression::none) return quoted("none");
         return quoted(b.compression == Compression::lz4 ? "lz4" : "zstd");
       }},
      {"feed_s", "seconds",
       "How long the bucket's change feed keeps changes. With 0, the bucket has no feed.", set_feed,
       [](const Bucket& b) { return std::to_string(b.feed.keep.count()); }},
  });
  return settings;
}

std::string settings_table() {
  std::string out = "| setting | default | unit | meaning |\n|---|---|---|---|\n";
  const auto add = [&out](const std::string& name, const std::string& shown, std::string_view unit,
                          std::string_view meaning) {
    out += "| `" + name + "` | `" + shown + "` | " + std::string(unit) + " | " +
           std::string(meaning) + " |\n";
  };
  const Config config;
  for (const auto& setting : all_settings()) {
    std::string meaning(setting.meaning);
    if (const SettingName old = old_name_of(setting.name()); old != setting.name()) {
      meaning += " Old name: `" + old.text() + "`.";
    }
    if (setting.is_secret) meaning += " From a file: `" + setting.name().text() + "_file`.";
    add(setting.name().text(), setting.show(config), setting.unit, meaning);
  }
  const Bucket bucket;
  for (const auto& setting : bucket_settings()) {
    add("bucket." + std::string(setting.key), setting.show(bucket), setting.unit, setting.meaning);
  }
  return out;
}

}  // namespace coterie

#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/address.h"
#include "base/error.h"
#include "base/limits.h"
#include "base/limits/s3_limits.h"
#include "base/log.h"
#include "base/packing/key_file.h"
#include "base/security_modes.h"
#include "base/wire/feed_limits.h"
#include "base/wire/site_limits.h"
#include "node/config/overrides.h"
#include "node/transfer/anti_entropy/anti_entropy_status.h"
#include "ring/bucket.h"

namespace coterie {

/// The settings of a node. docs/reference/configuration.md explains each of them.
struct Config {
  struct Node {
    std::string data_directory;
    std::vector<std::string> drives;
    // The number of shards. 0 means one for each core, but at most limits::shards_default_most.
    std::uint32_t shards = 0;
    std::string zone = "default";
    std::uint32_t weight = 1;
    std::string name;  // empty means the host name
    std::string site = {};
    bool is_witness = false;
    std::uint32_t stop_delay_s = 0;
    bool is_spare = false;
  } node;
  struct Doors {
    Address client{.host = "127.0.0.1", .port = 7400};
    Address peer{.host = "127.0.0.1", .port = 7401};
    Address gossip{.host = "127.0.0.1", .port = 7402};
    Address admin{.host = "127.0.0.1", .port = 7403};
    bool insecure = false;
    bool passwords_without_tls = false;
  } doors;
  /// The addresses that this node advertises to other nodes and clients, if they differ from the
  /// listening addresses in `doors`. docs/reference/configuration.md says when they are needed.
  struct Advertise {
    // The host to advertise for each door that has no address in this struct. If it is empty, the
    // node advertises the host that the door listens on.
    std::string host;
    std::optional<Address> client;
    std::optional<Address> peer;
    std::optional<Address> gossip;
    std::optional<Address> admin;
    std::optional<Address> redis;
    std::optional<Address> http;
    std::optional<Address> sentinel;
    std::optional<Address> replica;
  } advertise;
  struct Redis {
    std::optional<Address> listen;
    // For each Redis database number, the name of the bucket that holds its data.
    std::vector<std::string> databases = {"redis"};
    // The Redis buckets in which all keys share one partition key.
    std::vector<std::string> atomic;
    bool ordered_pipelines = true;
    // If true, cluster clients see every node as a master. If false, they see only one master.
    bool route_to_owners = false;
    std::vector<std::string> master_names = {"mymaster"};
    std::optional<Address> sentinel_listen = {};
    std::optional<Address> replica_listen = {};
  } redis;
  struct S3 {
    std::optional<Address> listen;
    std::vector<std::string> domains;
    std::string url;  // in the form of origin_of(), or empty
    std::uint32_t garbage_wait_seconds = ::coterie::limits::s3_garbage_wait_default.count();
  } s3;
  struct Http {
    std::optional<Address> listen;
    std::vector<std::string> allowed_hosts;
  } http;
  struct Admin {
    // Additional host names that a request to the admin door may use, such as "node1.example.org"
    // or "*.example.org".
    std::vector<std::string> allowed_hosts;
  } admin;
  struct Cluster {
    std::string name = "coterie";
    std::vector<Address> initial_members;
    std::uint32_t replicas = 3;
    std::uint32_t partitions = limits::partitions_default;
    std::string gossip_key;  // 32 hexadecimal digits; empty if no key is used
    bool others_wait = false;
    std::vector<Address> seeds = {};  // members through which an empty node finds its cluster
    std::string hold_upgrade = {};    // a version of wire::held_releases, or empty
  } cluster;
  /// The settings of the section [tls]. Each string is the path of a PEM file.
  struct Tls {
    std::string certificate;  // this node's certificate; empty if the node uses no TLS
    std::string key;
    std::string authority;
    std::string client_authority;
    TlsVersion oldest_version = TlsVersion::v1_3;
    TlsMode mode = TlsMode::require;
    bool plain_from_localhost = true;
    std::string public_certificate = {};
    std::string public_certificate_key = {};
    std::vector<std::string> public_ports = {"redis", "s3", "http", "admin"};
  } tls;
  struct Storage {
    std::string key_file;
    /// The content of that file. main() reads it once, because it may be a pipe.
    std::vector<SecretKey> keys;
  } storage;
  struct Accounts {
    AccountsMode mode = AccountsMode::off;
  } accounts;
  /// What a new cluster makes, once.
  struct FirstStart {
    std::string admin_user = "root";
    std::string admin_password;
    std::string access_key;
    std::string secret_key;
    std::string redis_password;
    std::vector<std::string> s3_buckets;
    bool autopilot_joins = false;

    [[nodiscard]] bool has_credentials() const {
      return !admin_password.empty() || !secret_key.empty() || !redis_password.empty();
    }
  } first_start;
  struct Limits {
    std::uint64_t value_bytes = limits::value_bytes_default;
    std::uint64_t in_flight_bytes = limits::in_flight_bytes_a_shard;
    std::uint64_t memory_bytes = 0;
  } limits;
  struct Handoff {
    std::uint64_t bytes_a_second = limits::handoff_rate_bytes;
    std::uint64_t window = limits::handoff_window;
  } handoff;
  struct Streams {
    std::uint64_t bytes_a_second = limits::stream_rate_bytes;
  } streams;
  struct Sites {
    std::uint64_t bytes_a_second = limits::site_link_rate_bytes;
  } sites;
  struct Autopilot {
    std::uint32_t replace_stopped_after_s = 0;
  } autopilot;
  struct Purge {
    bool enabled = true;
    std::uint32_t interval_seconds = static_cast<std::uint32_t>(
        std::chrono::seconds(::coterie::limits::purge_interval_default).count());
  } purge;
  struct AntiEntropy {
    bool enabled = true;
    std::uint32_t interval_s = 600;
    std::uint32_t pause_ms = 1000;
    std::uint64_t bytes_a_second = 16U << 20;
    std::uint32_t cpu_percent = 20;
    std::uint32_t from_hour = 0;
    std::uint32_t to_hour = 0;
  } anti_entropy;
  struct Scrub {
    std::uint32_t interval_s = static_cast<std::uint32_t>(
        std::chrono::seconds(::coterie::limits::scrub_interval_default).count());
    std::uint64_t bytes_a_second = ::coterie::limits::scrub_rate_bytes;
  } scrub;
  struct Feeds {
    std::uint32_t disk_percent = ::coterie::limits::feed_disk_percent_default;
  } feed;
  struct Log {
    std::string level = "info";
    std::string file;  // the path of the log file; empty for standard error
    LogFormat format = LogFormat::text;
    std::string audit_file;
    std::uint32_t slow_ms = 500;
  } log;
  // The buckets that the file defines, sorted by name. Their ids are 1, 2, 3 and so on.
  std::vector<Bucket> buckets;
  /// For each setting that is stated, such as "node.shards" or "bucket.NAME.w", where it is stated.
  /// All other settings have their defaults.
  std::map<std::string, std::string> stated;
  std::vector<std::string> warnings;
};

/// The addresses at which others reach a node's doors.
struct Announced {
  Address client;
  Address peer;
  Address gossip;
  Address admin;
  // The address for Redis clients. Its port is 0 if the node does not serve the Redis protocol.
  Address redis = {};
  Address http = {};      ///< its port is 0 without http.listen
  Address sentinel = {};  ///< its port is 0 without redis.sentinel_listen
  Address replica = {};   ///< its port is 0 without redis.replica_listen
};
/// Returns the addresses to announce to other nodes and clients. For each door, this is the address
/// in `advertise` if set, and otherwise the one in `doors`.
[[nodiscard]] Announced announced(const Config& config);

[[nodiscard]] transfer::AntiEntropyOptions options_of(const Config::AntiEntropy& config);

/// Callbacks through which the configuration checks query this machine. If `look_up` is unset, no
/// host name resolves. If `is_member` is unset, the node is assumed not to belong to a cluster.
struct Surroundings {
  /// Returns the IP addresses of a host name.
  std::function<Result<std::vector<Address>>(const Address&)> look_up = {};
  /// Returns true if the data directory belongs to a member of a cluster.
  std::function<bool(const std::string& data_directory)> is_member = {};
  std::string host_name = {};
  /// Returns true if an earlier start with passwords has marked the data directory.
  std::function<bool(const std::string& data_directory)> had_passwords = {};
};

[[nodiscard]] std::string machine_name();

/// Reads and validates the settings; `path` may be empty. The error message has one line per
/// mistake, giving the source and setting, the problem and the fix. Set `is_member` to treat the
/// node as a cluster member even if its data directory does not show that.
[[nodiscard]] Result<Config> load_config(const std::string& path, const Overrides& overrides = {},
                                         bool is_member = false);
/// Reads and checks a configuration given as text. `name` is used as the file's name in messages.
[[nodiscard]] Result<Config> parse_config(std::string_view text, std::string_view name,
                                          const Surroundings& surroundings = {},
                                          const Overrides& overrides = {});

/// Describes one setting for --print-settings, the documentation and the status of a running node.
struct SettingText {
  std::string name;  // the setting's full name, for example "node.shards"
  std::string value;
  std::string unit;
  std::string meaning;
};
/// Returns all settings except bucket settings, with their values from `config`, in the order in
/// which the documentation lists them.
[[nodiscard]] std::vector<SettingText> settings_of(const Config& config);

}  // namespace coterie

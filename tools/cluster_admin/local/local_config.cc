#include "tools/cluster_admin/local/local_config.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>
#include <cstdio>
#include <fstream>
#include <random>
#include <set>
#include <utility>

#include <toml++/toml.h>

#include "tools/cli/profile.h"
#include "tools/cluster_admin/local/local_process.h"

namespace coterie::admin_tool {
namespace {

constexpr std::size_t usual_client_port = 7400;
constexpr std::size_t usual_redis_port = 6379;
constexpr std::size_t usual_s3_port = 9000;
constexpr std::size_t usual_http_port = 8098;
constexpr std::size_t ports_between_nodes = 10;
// Free ports are chosen from this range, which is below Linux's ephemeral ports. Otherwise an
// outgoing connection could take a node's port while the node is down.
constexpr std::size_t free_port_least = 10'000;
constexpr std::size_t free_port_most = 32'767;
constexpr int free_port_tries = 1000;
// Programs expect the 16 databases of a Redis server. SCAN reads each partition, even of an empty
// database, so a local cluster has fewer partitions than the default.
constexpr int local_databases = 16;
constexpr int local_partitions = 128;

constexpr std::array local_doors{
    std::pair{"client", &LocalConfig::client}, std::pair{"peer", &LocalConfig::peer},
    std::pair{"gossip", &LocalConfig::gossip}, std::pair{"admin", &LocalConfig::admin}};

Address on_loopback(std::size_t port) {
  return {.host = "127.0.0.1", .port = static_cast<std::uint16_t>(port)};
}

std::vector<Address> listening_addresses(const LocalConfig& config) {
  std::vector out{config.client, config.peer, config.gossip, config.admin};
  if (config.redis) out.push_back(*config.redis);
  if (config.s3) out.push_back(*config.s3);
  if (config.http) out.push_back(*config.http);
  return out;
}

/// Returns true if this IPv4 address and port are already in use for TCP or UDP.
bool is_port_taken(const Address& address) {
  sockaddr_in place{.sin_family = AF_INET, .sin_port = htons(address.port)};
  if (::inet_pton(AF_INET, address.host.c_str(), &place.sin_addr) != 1) return false;
  return std::ranges::any_of(std::array{SOCK_STREAM, SOCK_DGRAM}, [&place](int type) {
    const FileDescriptor probe(::socket(AF_INET, type, 0));
    // Without SO_REUSEADDR, a killed node's connections in TIME_WAIT would make its port appear to
    // be in use.
    const int reuse = type == SOCK_STREAM ? 1 : 0;
    ::setsockopt(probe.get(), SOL_SOCKET, SO_REUSEADDR, &reuse, sizeof reuse);
    return ::bind(probe.get(), reinterpret_cast<const sockaddr*>(&place), sizeof place) < 0 &&
           errno == EADDRINUSE;
  });
}

/// Returns null if the port is reserved already. A reservation is an abstract Unix socket that is
/// named after the port. So it needs no file, and ends with its process.
std::shared_ptr<FileDescriptor> reserve_port(std::uint16_t port) {
  sockaddr_un place{.sun_family = AF_UNIX, .sun_path = {}};
  const std::string name = "coterie-local-port-" + std::to_string(port);
  name.copy(&place.sun_path[1], name.size());
  auto out = std::make_shared<FileDescriptor>(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const bool is_reserved =
      ::bind(out->get(), reinterpret_cast<const sockaddr*>(&place), sizeof place) < 0 &&
      errno == EADDRINUSE;
  return is_reserved ? nullptr : out;
}

/// Picks a free address that is not yet in `chosen`, adds it to that set, reserves it for `node`,
/// and returns it.
Result<Address> draw_free_address(std::set<Address>& chosen, LocalConfig& node) {
  std::random_device random;
  std::uniform_int_distribution ports(free_port_least, free_port_most);
  for (int tries = 0; tries < free_port_tries; ++tries) {
    Address address = on_loopback(ports(random));
    // Reserve first, because the probe of a port could make another cluster's node fail to listen.
    auto reservation = reserve_port(address.port);
    if (reservation == nullptr || is_port_taken(address)) continue;
    if (!chosen.insert(address).second) continue;
    node.reservations.push_back(std::move(reservation));
    return address;
  }
  return fail(ErrorCode::unavailable, "this machine has no free port");
}

Result<LocalConfig> with_free_ports(std::set<Address>& chosen) {
  LocalConfig config;
  for (auto* address : {&config.client, &config.peer, &config.gossip, &config.admin,
                        &config.redis.emplace(), &config.s3.emplace(), &config.http.emplace()}) {
    const auto drawn = draw_free_address(chosen, config);
    if (!drawn) return std::unexpected(drawn.error());
    *address = *drawn;
  }
  return config;
}

Result<LocalConfig> with_usual_ports(std::size_t index, std::set<Address>& chosen) {
  LocalConfig config;
  std::size_t port = usual_client_port + index * ports_between_nodes;
  for (const auto& [name, door] : local_doors) config.*door = on_loopback(port++);
  if (const auto checked = check_local_ports(config); !checked) {
    return fail(ErrorCode::refused, checked.error().message + ", or add --free-ports");
  }
  config.redis = on_loopback(usual_redis_port + index);
  config.s3 = on_loopback(usual_s3_port + index);
  config.http = on_loopback(usual_http_port + index);
  // Another server on this machine may already use such a port. If so, pick a free port instead of
  // failing.
  for (const auto& [protocol, address] :
       {std::pair{"Redis", &*config.redis}, {"S3", &*config.s3}, {"HTTP", &*config.http}}) {
    if (!is_port_taken(*address)) continue;
    const auto drawn = draw_free_address(chosen, config);
    if (!drawn) return std::unexpected(drawn.error());
    std::fprintf(stderr, "another program uses %s, so node %zu serves %s clients at %s\n",
                 address->text().c_str(), index + 1, protocol, drawn->text().c_str());
    *address = *drawn;
  }
  return config;
}

}  // namespace

Result<void> plan_local_nodes(std::vector<LocalConfig>& nodes, std::size_t count,
                              bool wants_free_ports) {
  const bool is_new = nodes.empty();
  const bool draws = wants_free_ports || (!is_new && nodes[0].client.port != usual_client_port);
  std::set<Address> chosen;
  for (const auto& node : nodes) {
    for (const auto& address : listening_addresses(node)) chosen.insert(address);
  }
  // Give a new cluster a random name, so that it ignores leftover nodes from earlier clusters that
  // used the same ports.
  const std::string name =
      is_new ? "local-" + std::to_string(std::random_device()() % 1'000'000) : nodes[0].cluster;
  while (nodes.size() < count) {
    auto node = draws ? with_free_ports(chosen) : with_usual_ports(nodes.size(), chosen);
    if (!node) return std::unexpected(node.error());
    node->cluster = name;
    if (!is_new) {
      for (const auto& other : nodes) node->seeds.push_back(other.gossip.text());
    }
    nodes.push_back(*std::move(node));
  }
  if (!is_new) return {};
  for (auto& node : nodes) {
    for (const auto& member : nodes) node.initial_members.push_back(member.gossip.text());
  }
  return {};
}

Result<void> check_local_ports(const LocalConfig& config) {
  for (const auto& address : listening_addresses(config)) {
    if (!is_port_taken(address)) continue;
    return fail(ErrorCode::refused, "another program uses " + address.text() + "; stop it");
  }
  return {};
}

Result<void> write_local_config(const std::filesystem::path& directory, const LocalConfig& config) {
  const auto path = directory / local_config_file;
  std::ofstream file(path);
  file << "# You may edit this file. `cluster-admin local restart` makes the node read it.\n"
       << "# Every setting: coterie-node --print-settings\n\n"
       << "[node]\ndata_directory = '" << local_data_folder << "'\nshards = 1\n"
       << "name = " << toml::value(directory.filename().string()) << "\n"
       << "zone = " << toml::value(directory.filename().string()) << "\n";
  if (config.site == local_witness_site) {
    file << "witness = true\n";
  } else if (!config.site.empty()) {
    file << "site = " << toml::value(config.site) << "\n";
  }
  file << "\n[listen]\n";
  for (const auto& [name, door] : local_doors) {
    file << name << " = " << toml::value((config.*door).text()) << "\n";
  }
  if (config.redis) file << "\n[redis]\nlisten = " << toml::value(config.redis->text()) << "\n";
  // A node that is added later learns the buckets and their numbers from the cluster.
  const bool is_initial = !config.initial_members.empty();
  toml::array databases;
  for (int i = 0; config.redis && i < local_databases; ++i) {
    databases.push_back(i == 0 ? "redis" : "redis-" + std::to_string(i));
  }
  if (config.redis && is_initial) file << "databases = " << databases << "\n";
  if (config.s3) file << "\n[s3]\nlisten = " << toml::value(config.s3->text()) << "\n";
  if (config.http) file << "\n[http]\nlisten = " << toml::value(config.http->text()) << "\n";
  file << "\n[cluster]\nname = " << toml::value(config.cluster) << "\n";
  toml::array seeds;
  for (const auto& seed : config.seeds) seeds.push_back(seed);
  if (!seeds.empty()) file << "seeds = " << seeds << "\n";
  if (is_initial) {
    toml::array members;
    for (const auto& member : config.initial_members) members.push_back(member);
    file << "initial_members = " << members << "\npartitions = " << local_partitions << "\n"
         << "\n[[bucket]]\nname = 'default'\n";
    for (const toml::node& name : databases) {
      file << "\n[[bucket]]\nname = " << *name.as_string() << "\nkind = 'linearizable'\n";
    }
  }
  if (!file.flush()) return fail(ErrorCode::io, "cannot write " + path.string());
  return {};
}

std::filesystem::path fresh_local_profile(const std::filesystem::path& directory) {
  return (directory / tool::local_profile_file).concat(".new");
}

Result<void> write_local_profile(const std::filesystem::path& directory,
                                 const std::vector<LocalConfig>& nodes) {
  toml::array seeds;
  toml::array admin;
  for (const LocalConfig& node : nodes) {
    seeds.push_back(node.client.text());
    admin.push_back(node.admin.text());
  }
  // Tools may read the profile at any time, so it is renamed into place.
  const auto path = directory / tool::local_profile_file;
  const auto fresh = fresh_local_profile(directory);
  std::ofstream file(fresh);
  file << "# `cluster-admin local` writes this file anew at each start.\n"
       << "seeds = " << seeds << "\nadmin = " << admin << "\n";
  if (!file.flush() || ::chmod(fresh.c_str(), 0644) != 0 ||
      std::rename(fresh.c_str(), path.c_str()) != 0) {
    return fail(ErrorCode::io, "cannot write " + path.string());
  }
  return {};
}

Result<LocalConfig> read_local_config(const std::filesystem::path& directory) {
  const std::string path = directory / local_config_file;
  toml::table file;
  try {
    file = toml::parse_file(path);
  } catch (const toml::parse_error& error) {
    return fail(ErrorCode::invalid_argument,
                path + ":" + std::to_string(error.source().begin.line) + ": " + error.what());
  }
  LocalConfig config{.cluster = file["cluster"]["name"].value_or(""),
                     .has_tls = *file["tls"]["certificate"].value_or("") != '\0'};
  const bool is_witness = file["node"]["witness"].value_or(false);
  config.site = is_witness ? local_witness_site : file["node"]["site"].value_or("");
  for (const auto& [name, door] : local_doors) {
    // Earlier releases wrote the section [listen] under its old name.
    const char* section = file["doors"][name] ? "doors" : "listen";
    const auto address = Address::parse(file[section][name].value_or(""));
    if (!address) {
      return fail(ErrorCode::invalid_argument,
                  path + ": " + section + "." + name + ": " + address.error().message);
    }
    config.*door = *address;
  }
  if (const auto redis = Address::parse(file["redis"]["listen"].value_or(""))) {
    config.redis = *redis;
  }
  if (const auto s3 = Address::parse(file["s3"]["listen"].value_or(""))) config.s3 = *s3;
  if (const auto http = Address::parse(file["http"]["listen"].value_or(""))) config.http = *http;
  if (const auto* members = file["cluster"]["initial_members"].as_array()) {
    for (const auto& member : *members) config.initial_members.emplace_back(member.value_or(""));
  }
  return config;
}

LocalData read_local_data(const std::filesystem::path& directory) {
  try {
    const toml::table file = toml::parse_file((directory / local_config_file).string());
    const std::string data = file["node"]["data_directory"].value_or("");
    return {.directory = data.empty() ? std::filesystem::path() : directory / data,
            .cluster = file["cluster"]["name"].value_or("")};
  } catch (const toml::parse_error&) {
    return {};
  }
}

}  // namespace coterie::admin_tool

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <span>
#include <string>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/env/posix/system.h"
#include "base/text/base64.h"
#include "bench/compare/systems.h"

namespace coterie::bench {
namespace {

constexpr std::size_t couch_nodes = 3;

/// Three nodes of CouchDB, and the server at which Erlang's nodes find each other (epmd).
class CouchCluster {
 public:
  /// The ports are those for HTTP, then those between the nodes, and last that of epmd.
  CouchCluster(const std::string& program, const Place& place, std::vector<std::uint16_t> ports)
      : program_(program), place_(place), ports_(std::move(ports)) {
    std::error_code ignored;
    root_ = std::filesystem::canonical(program, ignored).parent_path().parent_path();
  }

  [[nodiscard]] std::span<const std::uint16_t> http_ports() const {
    return std::span(ports_).first(couch_nodes);
  }

  /// A node would start an epmd that outlives it, so the bench runs its own.
  Result<void> start_epmd(RunningSystem& running) const {
    std::string version;
    std::ifstream(root_ / "releases/start_erl.data") >> version;
    const auto epmd = find_program(root_ / ("erts-" + version) / "bin/epmd");
    if (!epmd) return fail(ErrorCode::not_found, "there is no epmd in " + root_.string());
    const std::uint16_t port = ports_.back();
    auto added =
        running.add({*epmd, "-address", "127.0.0.1", "-port", std::to_string(port)}, place_);
    if (!added) return added;
    return wait_until_ready(
        running.processes, [port] { return accepts(port); }, ready_seconds);
  }

  Result<void> start_node(std::size_t i, RunningSystem& running) const {
    // The paths must be absolute, because CouchDB's start script changes the working directory.
    const std::string files =
        std::filesystem::absolute(place_.directory) / fmt::format("couch{}", i);
    std::ofstream(files + ".args") << erlang_arguments(i);
    std::ofstream(files + ".ini") << settings(i, files);
    return running.add({"/usr/bin/env", "COUCHDB_ARGS_FILE=" + files + ".args",
                        fmt::format("ERL_EPMD_PORT={}", ports_.back()), "ERL_CRASH_DUMP_SECONDS=0",
                        program_, "-couch_ini", root_ / "etc/default.ini", files + ".ini"},
                       place_);
  }

  /// Creates the databases once all nodes are connected. Returns true if all nodes have them.
  [[nodiscard]] bool form() const {
    if (!std::ranges::all_of(http_ports(), [this](auto port) { return knows_all(port); })) {
      return false;
    }
    // Without the database _users, the nodes log errors all the time.
    return std::ranges::all_of(std::array{"/_users", "/bench"}, [this](const std::string& path) {
      const auto has_it = [&](auto port) { return http_get(port, path, log_in()).has_value(); };
      if (!has_it(ports_.front())) http_request(ports_.front(), "PUT " + path + "?n=3", log_in());
      return std::ranges::all_of(http_ports(), has_it);
    });
  }

 private:
  [[nodiscard]] std::string log_in() const {
    return "Authorization: Basic " + to_base64("admin:" + secret_) + "\r\n";
  }

  [[nodiscard]] bool knows_all(std::uint16_t port) const {
    const auto members = nlohmann::json::parse(
        http_get(port, "/_membership", log_in()).value_or(""), nullptr, false);
    return members.contains("all_nodes") && members["all_nodes"].size() == couch_nodes &&
           http_get(port, "/_up");
  }

  /// Returns the installed arguments of Erlang, with this node's name, cookie and port. Idle
  /// schedulers sleep at once: their spinning would count as CPU, and slow down the other nodes.
  [[nodiscard]] std::string erlang_arguments(std::size_t i) const {
    std::string out = fmt::format(
        "-name couch{0}@127.0.0.1\n-setcookie {1}\n-start_epmd false\n"
        "+sbwt none\n+sbwtdcpu none\n+sbwtdio none\n"
        "-kernel inet_dist_use_interface {{127,0,0,1}}\n"
        "-kernel inet_dist_listen_min {2}\n-kernel inet_dist_listen_max {2}\n",
        i, secret_, ports_[couch_nodes + i]);
    std::ifstream installed(root_ / "etc/vm.args");
    for (std::string line; std::getline(installed, line);) {
      if (!line.contains("-name ") && !line.contains("-setcookie") && !line.contains("inet_dist")) {
        out += line + "\n";
      }
    }
    return out;
  }

  /// No other system checks a password or logs each request, so CouchDB does not either.
  [[nodiscard]] std::string settings(std::size_t i, const std::string& data) const {
    return fmt::format(
        "[couchdb]\ndatabase_dir = {0}\nview_index_dir = {0}\ndefault_security = everyone\n"
        "[smoosh]\nstate_dir = {0}\n"
        "[cluster]\nseedlist = couch0@127.0.0.1,couch1@127.0.0.1,couch2@127.0.0.1\n"
        "[chttpd]\nbind_address = 127.0.0.1\nport = {1}\n"
        "[log]\nlevel = warning\n"
        "[admins]\nadmin = {2}\n",
        data, ports_[i], secret_);
  }

  std::string program_;
  const Place& place_;
  std::vector<std::uint16_t> ports_;
  std::filesystem::path root_;
  // Erlang's cookie and the password of the admin. Both let other users of the machine run code.
  std::string secret_ = fmt::format("s{:x}{:x}", random_bits(), random_bits());
};

}  // namespace

Result<RunningSystem> start_couchdb(const System& system, const Place& place) {
  const auto ports = free_ports(2 * couch_nodes + 1);
  if (!ports) return std::unexpected(ports.error());
  const CouchCluster cluster(find_program(std::string(system.program)).value_or(""), place, *ports);
  RunningSystem running;
  if (auto started = cluster.start_epmd(running); !started) return std::unexpected(started.error());
  WireTarget target{
      .servers = {}, .make_protocol = couch_protocol, .route = {}, .has_revisions = true};
  for (std::size_t i = 0; i < couch_nodes; ++i) {
    if (auto started = cluster.start_node(i, running); !started) {
      return std::unexpected(started.error());
    }
    target.servers.push_back({.host = "127.0.0.1", .port = cluster.http_ports()[i]});
  }
  running.sessions = pooled_sessions_to(std::move(target));
  return when_ready(std::move(running), [&cluster] { return cluster.form(); });
}

}  // namespace coterie::bench

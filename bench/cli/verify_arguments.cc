#include "bench/cli/verify_arguments.h"

#include <algorithm>
#include <cmath>
#include <filesystem>

#include <CLI/CLI.hpp>

#include "base/env/posix/system.h"
#include "base/text/text.h"
#include "bench/cli/exit_codes.h"
#include "bench/compare/server_process.h"
#include "ring/sites.h"
#include "tools/cli/command_line.h"
#include "tools/cli/profile.h"
#include "tools/cli/quorum_option.h"

namespace coterie::bench {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t verified_nodes_least = 3;
constexpr std::size_t verified_nodes_most = 30;
constexpr std::size_t quorum_pairs_most = 16;

/// Reads names with commas between them, or "all". The result is in the order of `names`.
template <class Enum, std::size_t count>
Result<std::vector<Enum>> chosen_of(const std::array<std::string_view, count>& names,
                                    const std::string& option, const std::string& list) {
  const auto words = pieces_of(list, ',');
  const auto is_known = [&names](auto word) { return std::ranges::count(names, word) > 0; };
  std::vector<Enum> chosen;
  std::string choices;
  for (std::size_t i = 0; i < count; ++i) {
    choices.append(i == 0 ? "" : ",").append(names[i]);
    if (list == "all" || std::ranges::count(words, names[i]) > 0) {
      chosen.push_back(static_cast<Enum>(i));
    }
  }
  if (list == "all" || (!words.empty() && std::ranges::all_of(words, is_known))) return chosen;
  return fail(ErrorCode::invalid_argument,
              option + " \"" + list + "\" is wrong; give all, or some of " + choices);
}

Result<std::vector<verify::QuorumPair>> quorum_pairs_of(const std::string& list) {
  std::vector<verify::QuorumPair> pairs;
  for (const std::string_view text : pieces_of(list, ',')) {
    const auto [r_text, w_text] = cut_at(text, '/');
    if (r_text.empty() || w_text.empty()) {
      return fail(ErrorCode::invalid_argument, "--quorums takes pairs R/W, such as 1/1,1/2");
    }
    const auto r = tool::parse_quorum(std::string(r_text));
    const auto w = tool::parse_quorum(std::string(w_text));
    if (!r || !w)
      return fail(ErrorCode::invalid_argument, "--quorums: " + (r ? w : r).error().message);
    if (std::ranges::count(pairs, text, &verify::QuorumPair::text) > 0) continue;
    pairs.push_back({std::string(text), *r, *w});
  }
  if (!pairs.empty() && pairs.size() <= quorum_pairs_most) return pairs;
  return fail(ErrorCode::invalid_argument,
              "--quorums takes 1 to " + std::to_string(quorum_pairs_most) + " pairs");
}

bool is_none(const std::vector<std::string>& list) {
  return list.size() == 1 && list[0] == "none";
}

}  // namespace

VerifyArguments::VerifyArguments(CLI::App& app)
    : command_(*app.add_subcommand(
          "verify", "Run clients against a cluster, and check that it has kept its promises")) {
  command_.footer(verify_footer);
  add_run_options();
  add_cluster_options();
  command_.add_option("--history", out_.history_file, "save all operations in this file");
  auto* judge = command_.add_option("--judge", out_.judged_file,
                                    "judge this file of --history again, instead of a run");
  judge->check([](const std::string& text) { return text.empty() ? "must not be empty" : ""; });
  command_.add_option("--html", out_.html_file, "write a page with a time line to this file");
  command_.add_flag("--json", out_.is_json, "print the report as JSON");
}

void VerifyArguments::add_run_options() {
  tool::take_time(*command_.add_option("--duration", duration_s_, "how long the clients run")
                       ->default_str("1m"),
                  {.unit = 1s, .least = 100ms, .most = 24h, .takes_parts = true});
  command_
      .add_option(
          "--workloads", workloads_,
          "all, or some of siblings, counters, sets, linearizable, bank, sessions, indexes, "
          "staleness, deletes and orders, separated by commas. all leaves out orders")
      ->capture_default_str();
  command_
      .add_option("--quorums", quorums_,
                  "the pairs R/W whose stale reads are measured, separated by commas")
      ->capture_default_str();
  command_.add_option("--rate", out_.rate, "the most requests per second of all clients together")
      ->check(CLI::Range(1, 100'000))
      ->capture_default_str();
  command_.add_option("--clients", out_.clients, "clients of each workload")
      ->check(CLI::Range(1, 32))
      ->capture_default_str();
  tool::take_time(
      *command_.add_option("--deadline", deadline_ms_, "longest time that a request may take")
           ->default_str("2s"),
      {.unit = 1ms, .least = 1ms, .most = 1min});
  command_.add_option("--random-seed", seed_, "the same seed gives the same faults [a new one]");
}

void VerifyArguments::add_cluster_options() {
  const auto add_list = [this](const char* name, auto& list, const char* meaning) {
    command_.add_option(name, list, meaning)->delimiter(',')->allow_extra_args(false);
  };
  add_list("-s,--seed", seeds_, "client address of any node, as host:port; or set COTERIE_SEEDS");
  add_list("--admin", admin_, "admin address of any node, as host:port; or set COTERIE_ADMIN");
  add_list("--http", http_,
           "HTTP ports that half of the clients use, as host:port, or none [with --local: all]");
  command_.add_option("--site", site_, "site of the clients; a local quorum needs it");
  tool::add_profile_option(command_, profile_);
  tool::add_access_options(command_, out_.client.access);
  auto* local = command_.add_flag("--local", is_local_,
                                  "start a cluster on this machine, and remove it at the end");
  const auto add_local = [&](const char* name, auto& value, const char* meaning) {
    return command_.add_option(name, value, meaning)->needs(local)->capture_default_str();
  };
  add_local("--faults", faults_,
            "none, all, or some of kill, freeze, cut, join and remove, separated by commas");
  auto* nodes = add_local("--nodes", nodes_, "number of nodes at the start")
                    ->check(CLI::Range(verified_nodes_least, verified_nodes_most));
  add_local("--sites", sites_, "number of nodes in each site, as east=3,west=3")->excludes(nodes);
  add_local("--node", local_.program,
            "coterie-node program to start [the one beside this program]");
  add_local("--directory", local_.directory, "where the nodes' temporary folder is made");
  command_
      .add_flag("--keep", local_.keeps_folder, "keep that folder, with the nodes' data and logs")
      ->needs(local);
}

bool VerifyArguments::is_typed() const {
  return command_.parsed();
}

Result<void> VerifyArguments::interpret_cluster() {
  const auto profile = tool::chosen_profile(profile_);
  if (!profile) return std::unexpected(profile.error());
  // Each port has its own copy, because a profile gives its password only to its own addresses.
  out_.admin.access = out_.client.access;
  auto seeds = tool::apply_profile(*profile, tool::NodePort::client, seeds_, out_.client.access);
  auto admin = tool::apply_profile(*profile, tool::NodePort::admin, admin_, out_.admin.access);
  if (!seeds || !admin) return std::unexpected((seeds ? admin : seeds).error());
  if (seeds->empty() != admin->empty()) {
    return fail(
        ErrorCode::invalid_argument,
        "verify needs a client port and an admin port of the same cluster; give both --seed "
        "and --admin");
  }
  out_.client.addresses = seeds->empty() ? tool::usual_addresses(tool::NodePort::client) : *seeds;
  out_.admin.addresses = admin->empty() ? tool::usual_addresses(tool::NodePort::admin) : *admin;
  if (!site_.empty()) out_.sites = {site_};
  if (!is_none(http_)) out_.http.addresses = http_;
  for (verify::Ports* ports : {&out_.client, &out_.admin}) {
    if (auto done = tool::complete_access(ports->access); !done) return done;
  }
  out_.http.access = out_.admin.access;
  for (const verify::Ports* ports : {&out_.client, &out_.admin, &out_.http}) {
    for (const std::string& text : ports->addresses) {
      if (auto address = Address::parse(text); !address) return std::unexpected(address.error());
    }
  }
  for (const std::string& seed : out_.client.addresses) {
    if (auto safe = tool::check_client_port(out_.client.access, seed); !safe) return safe;
  }
  return {};
}

Result<void> VerifyArguments::interpret_local() {
  if (!seeds_.empty() || !admin_.empty() || !profile_.empty() || !site_.empty()) {
    return fail(ErrorCode::invalid_argument,
                "--local starts its own cluster, so omit --seed, --admin, --profile and --site. "
                "The faults are drawn from --random-seed");
  }
  local_.has_http = http_.empty();
  if (!http_.empty() && !is_none(http_)) {
    return fail(ErrorCode::invalid_argument,
                "--local knows the HTTP ports of its nodes, so --http can only be none");
  }
  if (faults_ != "none") {
    auto faults = chosen_of<verify::FaultKind>(verify::fault_names, "--faults", faults_);
    if (!faults) return std::unexpected(faults.error());
    local_.faults = *std::move(faults);
  }
  const auto sites = sites_.empty() ? std::vector<Site>() : parse_sites(sites_);
  if (!sites) return fail(ErrorCode::invalid_argument, "--sites: " + sites.error().message);
  for (const Site& site : *sites) {
    if (site.name == "witness" || site.copies < verified_nodes_least ||
        site.copies > verified_nodes_most - local_.sites.size()) {
      return fail(ErrorCode::invalid_argument,
                  "--sites takes at least 3 nodes in each site, at most 30 in all, and no witness");
    }
    local_.sites.insert(local_.sites.end(), site.copies, site.name);
    out_.sites.push_back(site.name);
  }
  if (sites->empty()) local_.sites.resize(nodes_);
  if (!local_.program.empty()) {
    const auto program = find_program(local_.program);
    if (!program) return fail(ErrorCode::invalid_argument, local_.program + " is no program");
    local_.program = std::filesystem::absolute(*program);
  }
  out_.local = local_;
  return {};
}

Result<verify::Settings> VerifyArguments::settings() {
  if (!out_.judged_file.empty()) {
    for (const CLI::Option* option : command_.parse_order()) {
      const std::string name = option->get_name();
      if (name == "--judge" || name == "--html" || name == "--json") continue;
      return fail(ErrorCode::invalid_argument, "--judge makes no run, so omit " + name);
    }
    return out_;
  }
  auto workloads = chosen_of<verify::Workload>(verify::workload_names, "--workloads", workloads_);
  if (!workloads) return std::unexpected(workloads.error());
  // Scripts count on what `all` runs, also against clusters that cannot run `orders`.
  if (workloads_ == "all") std::erase(*workloads, verify::Workload::orders);
  auto quorums = quorum_pairs_of(quorums_);
  if (!quorums) return std::unexpected(quorums.error());
  out_.workloads = *std::move(workloads);
  out_.quorums = *std::move(quorums);
  out_.duration = std::chrono::milliseconds(std::llround(duration_s_ * 1000));
  out_.deadline = std::chrono::milliseconds(deadline_ms_);
  out_.seed = seed_.value_or(random_bits() >> 32);
  if (auto done = is_local_ ? interpret_local() : interpret_cluster(); !done) {
    return std::unexpected(done.error());
  }
  return out_;
}

}  // namespace coterie::bench

#include "bench/cli/compare_arguments.h"

#include <cmath>

#include <CLI/CLI.hpp>

#include "base/limits.h"
#include "tools/cli/command_line.h"

namespace coterie::bench {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t compared_records = 1'000'000;

std::chrono::milliseconds whole(double seconds) {
  return std::chrono::milliseconds(std::llround(seconds * 1000));
}

/// The options shared by the commands `compare` and `sweep`.
struct Common {
  Settings load;
  std::string values = "100";
  double warm_up_s = 1;
  double duration_s = 5;
  double load_most_s = 30;
  std::string directory;
  std::string node = beside_this_program("coterie-node");
  std::size_t shards = 1;
  std::string label;
  std::string html_file;

  Result<void> interpret() {
    const auto sizes = parse_value_sizes(values);
    if (!sizes) return std::unexpected(sizes.error());
    load.values = *sizes;
    load.warm_up = whole(warm_up_s);
    load.duration = whole(duration_s);
    load.load_most = whole(load_most_s);
    load.threads = std::min(load.threads, load.connections);
    return {};
  }
};

void add_common(CLI::App& app, Common& out) {
  app.add_option("-c,--connections", out.load.connections, "number of independent clients")
      ->check(CLI::Range(std::size_t{1}, connections_most))
      ->capture_default_str();
  app.add_option("-t,--threads", out.load.threads, "threads that drive the connections")
      ->check(CLI::Range(std::size_t{1}, threads_most))
      ->capture_default_str();
  app.add_option("--records", out.load.records, "number of records to load")
      ->check(CLI::Range(std::uint64_t{1}, records_most))
      ->capture_default_str();
  tool::take_time(
      *app.add_option(
              "--load-most", out.load_most_s,
              "time after which loading ends; the records that were loaded by then are used")
           ->default_str("30s"),
      {.unit = 1s, .least = 100ms, .most = 10h, .takes_parts = true});
  app.add_option("--value-size", out.values, "bytes of a value, or a range such as 100-1000")
      ->capture_default_str();
  tool::take_time(*app.add_option("--warm-up", out.warm_up_s,
                                  "time before counting begins, in each measurement")
                       ->default_str("1s"),
                  {.unit = 1s, .most = 1h, .takes_parts = true});
  tool::take_time(
      *app.add_option("--duration", out.duration_s, "time that is counted in each measurement")
           ->default_str("5s"),
      {.unit = 1s, .least = 50ms, .most = 1h, .takes_parts = true});
  app.add_option("--directory", out.directory,
                 "where servers keep their data, in directories that are removed at the end");
  app.add_option("--node", out.node, "coterie-node program to start [the one beside this program]");
  app.add_option("--shards", out.shards, "shards of each Coterie peer that is started")
      ->check(CLI::Range(std::size_t{1}, std::size_t{limits::shards_most}))
      ->capture_default_str();
  app.add_option("--label", out.label,
                 "text that is kept with the results and tells what was measured");
  app.add_option("--html", out.html_file, "write a page with plots to this file");
  app.add_flag("--json", out.load.is_json, "print the results as JSON");
}

}  // namespace

struct CompareArguments::Raw {
  CLI::App* compare = nullptr;
  CLI::App* sweep = nullptr;
  Common for_compare;
  Common for_sweep;
  CompareSettings comparison;
  double probe_s = 1;
  bool has_no_curve = false;
  SweepSettings sweeping;
  std::vector<std::string> seeds;
  double read_ratio = 0.5;
};

CompareArguments::CompareArguments(CLI::App& app, tool::Access& access)
    : raw_(std::make_unique<Raw>()), access_(access) {
  Raw& raw = *raw_;
  raw.for_compare.load.records = compared_records;
  raw.compare = app.add_subcommand("compare",
                                   "Start Coterie and other systems on this machine, one "
                                   "after the other, and measure each in the same way");
  raw.compare
      ->add_option(
          "--systems", raw.comparison.systems,
          "systems to measure, separated by commas: redis, redis-everysec, redis-always, "
          "redis-cluster, memcached, etcd, coterie-interval, coterie-commit, "
          "coterie-redis, mongodb, couchdb, redis-replicas, floor; coterie, redis-aof, "
          "all (the first eight), replicated (the last six) and everything stand for several")
      ->capture_default_str();
  raw.compare->add_option("--rounds", raw.comparison.rounds, "how often each system is measured")
      ->check(CLI::Range(1, 1000))
      ->capture_default_str();
  raw.compare
      ->add_option("-p,--pipeline", raw.comparison.pipelines,
                   "operations in progress on each connection; of several numbers, separated by "
                   "commas, each is measured")
      ->delimiter(',')
      ->check(CLI::Range(1, 512))
      ->capture_default_str();
  tool::take_time(
      *raw.compare->add_option("--probe", raw.probe_s, "length of each probe of the machine itself")
           ->default_str("1s"),
      {.unit = 1s, .least = 50ms, .most = 10min, .takes_parts = true});
  raw.compare->add_flag("--no-curve", raw.has_no_curve,
                        "do not measure writes at different numbers of connections");
  raw.compare->add_option("--save", raw.comparison.json_file,
                          "write everything that was measured to this file, as JSON");
  raw.compare->add_option("--result", raw.comparison.result_file,
                          "write what is worth keeping to this file, as a small JSON document");
  add_common(*raw.compare, raw.for_compare);

  raw.sweep = app.add_subcommand(
      "sweep", "Find the peak rate, and measure latency in open loops at parts of it");
  raw.sweep
      ->add_option("-s,--seed", raw.seeds,
                   "client address of any node, as host:port; may be given several times")
      ->delimiter(',')
      ->allow_extra_args(false);
  raw.sweep->add_option(
      "--system", raw.sweeping.system,
      "start this system, one of those of compare, instead of measuring a running cluster");
  raw.sweep->add_option("-b,--bucket", raw.for_sweep.load.bucket, "bucket of the running cluster")
      ->capture_default_str();
  raw.sweep
      ->add_option("--read-ratio", raw.read_ratio,
                   "part of the operations that are gets; the others are puts")
      ->check(CLI::Range(0.0, 1.0))
      ->capture_default_str();
  raw.sweep
      ->add_option("--shares", raw.sweeping.shares,
                   "parts of the peak rate at which latency is measured, separated by commas")
      ->delimiter(',')
      ->check(CLI::Range(0.01, 10.0))
      ->capture_default_str();
  raw.sweep
      ->add_option("--server-pids", raw.for_sweep.load.server_pids,
                   "process ids of the cluster's nodes on this machine, separated by commas")
      ->delimiter(',')
      ->allow_extra_args(false);
  add_common(*raw.sweep, raw.for_sweep);
  tool::add_access_options(*raw.sweep, access);
}

CompareArguments::~CompareArguments() = default;

Result<std::optional<std::variant<CompareSettings, SweepSettings>>> CompareArguments::asked() {
  Raw& raw = *raw_;
  const auto take = [](Common& common, auto& out) -> Result<void> {
    if (auto done = common.interpret(); !done) return done;
    out.load = common.load;
    out.directory = common.directory;
    out.node = common.node;
    out.shards = common.shards;
    out.label = common.label;
    out.html_file = common.html_file;
    return {};
  };
  if (raw.compare->parsed()) {
    if (auto done = take(raw.for_compare, raw.comparison); !done) {
      return std::unexpected(done.error());
    }
    raw.comparison.probe_duration = whole(raw.probe_s);
    raw.comparison.has_curve = !raw.has_no_curve;
    return raw.comparison;
  }
  if (!raw.sweep->parsed()) return std::nullopt;
  if (auto done = take(raw.for_sweep, raw.sweeping); !done) return std::unexpected(done.error());
  if (!raw.seeds.empty()) raw.sweeping.load.seeds.clear();
  for (const auto& text : raw.seeds) {
    auto seed = Address::parse(text);
    if (!seed)
      return fail(ErrorCode::invalid_argument, "\"" + text + "\" is not an address like host:port");
    raw.sweeping.load.seeds.push_back(std::move(*seed));
  }
  raw.sweeping.load.mix = {.read = raw.read_ratio, .update = 1 - raw.read_ratio};
  if (raw.sweeping.system.empty()) {
    if (auto done = tool::complete_access(access_); !done) return std::unexpected(done.error());
    for (const Address& seed : raw.sweeping.load.seeds) {
      if (auto safe = tool::check_client_port(access_, seed.text()); !safe)
        return std::unexpected(safe.error());
    }
    raw.sweeping.load.access = access_;
  }
  return raw.sweeping;
}

}  // namespace coterie::bench

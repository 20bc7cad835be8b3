#include "bench/cli/arguments.h"

#include <unistd.h>

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <string>

// CLI11 is slow to compile. In this program only the files of this folder include it.
#include <CLI/CLI.hpp>

#include "base/env/version.h"
#include "base/limits.h"
#include "bench/cli/compare_arguments.h"
#include "bench/cli/exit_codes.h"
#include "bench/cli/verify_arguments.h"
#include "tools/cli/command_line.h"
#include "tools/cli/profile.h"
#include "tools/cli/quorum_option.h"
#include "tools/cli/seed_list.h"

namespace coterie::bench {
namespace {

using namespace std::chrono_literals;

constexpr const char* intro =
    "Measures the throughput and latency of a Coterie cluster: opens independent connections, and "
    "keeps operations in progress on each of them for a given time.\n\n"
    "Examples:\n"
    "  coterie-bench --load --read-ratio 0           only puts, 50 connections, 10 s\n"
    "  coterie-bench --read-ratio 1 --pipeline 16    only gets, 16 in progress on each connection\n"
    "  coterie-bench --load --workload a             YCSB's workload A\n"
    "  coterie-bench --rate 20000                    open loop, 20,000 operations a second\n"
    "  coterie-bench probe                           what the machine itself can do\n"
    "  coterie-bench compare --html page.html        Coterie beside Redis, memcached and etcd\n"
    "  coterie-bench sweep --system coterie-commit   the peak rate, and latency at parts of it\n"
    "  coterie-bench verify --local --faults all     check the promises while nodes fail";

/// The options as the user typed them. interpret() validates and converts them after CLI11 has
/// parsed the command line.
struct Raw {
  std::vector<std::string> seeds;
  std::string profile;
  std::string values = "100";
  std::string keys;
  std::string workload;
  std::string r;
  std::string w;
  std::string arrivals = "poisson";
  std::string progress = "auto";
  std::optional<double> read_ratio;
  double warm_up_s = 2;
  std::optional<double> duration_s;
  double rate = 0;
  bool is_load_only = false;
  std::int64_t deadline_ms = 5000;
};

std::unexpected<Error> wrong(std::string message) {
  return fail(ErrorCode::invalid_argument, std::move(message));
}

Result<void> interpret_seeds(const Raw& raw, Settings& out) {
  std::string list;
  for (const auto& seeds : raw.seeds) list += seeds + ",";
  const bool is_native = out.protocol == "coterie";
  if (!is_native && !raw.profile.empty()) return wrong("--profile needs --protocol coterie");
  const auto profile = is_native ? tool::chosen_profile(raw.profile) : tool::Profile();
  if (!profile) return std::unexpected(profile.error());
  auto texts =
      tool::apply_profile(*profile, tool::NodePort::client, tool::split_seeds(list), out.access);
  if (!texts) return std::unexpected(texts.error());
  if (texts->empty() && is_native) texts = tool::usual_addresses(tool::NodePort::client);
  if (texts->empty()) return {};
  out.seeds.clear();
  for (const auto& text : *texts) {
    auto seed = Address::parse(text);
    if (!seed) return wrong("wrong seed: " + seed.error().message);
    out.seeds.push_back(std::move(*seed));
  }
  if (out.seeds.size() > limits::client_seeds)
    return wrong("at most " + std::to_string(limits::client_seeds) + " seeds are allowed");
  return {};
}

Result<void> interpret_mix(const Raw& raw, Settings& out) {
  if (!raw.workload.empty()) {
    if (raw.read_ratio) return wrong("--workload sets the part of reads, so omit --read-ratio");
    auto mix = ycsb(raw.workload);
    if (!mix) return std::unexpected(mix.error());
    out.mix = *mix;
    out.workload = raw.workload;
  } else if (raw.read_ratio) {
    out.mix = {.read = *raw.read_ratio, .update = 1 - *raw.read_ratio};
  }
  if (raw.keys.empty()) return {};
  const auto keys = keys_named(raw.keys);
  if (!keys)
    return wrong("\"" + raw.keys +
                 "\" is not a way to choose keys; give uniform, zipfian or latest");
  out.mix.keys = *keys;
  return {};
}

Result<void> check_protocol(const Settings& settings) {
  if (settings.protocol == "coterie") return {};
  if (settings.access.public_ports_tls != nullptr || !settings.access.account.user.empty()) {
    return wrong(
        "TLS and accounts need --protocol coterie; for the Redis port, use redis-benchmark");
  }
  if (settings.has_sessions) return wrong("--sessions needs --protocol coterie");
  if (settings.is_adding || settings.mix.read_modify_write > 0) {
    return wrong("--add and workload f need --protocol coterie");
  }
  return {};
}

Result<void> interpret(const Raw& raw, Settings& out) {
  if (auto done = interpret_seeds(raw, out); !done) return done;
  if (auto done = interpret_mix(raw, out); !done) return done;
  const auto r = tool::parse_quorum(raw.r);
  if (!r) return std::unexpected(r.error());
  const auto w = tool::parse_quorum(raw.w);
  if (!w) return std::unexpected(w.error());
  const auto values = parse_value_sizes(raw.values);
  if (!values) return std::unexpected(values.error());
  out.r = *r;
  out.w = *w;
  out.values = *values;
  out.deadline = std::chrono::milliseconds(raw.deadline_ms);
  out.warm_up = std::chrono::milliseconds(std::llround(raw.warm_up_s * 1000));
  if (raw.duration_s) {
    out.duration = std::chrono::milliseconds(std::llround(*raw.duration_s * 1000));
  } else if (out.count > 0) {
    out.duration = count_run_most;
  }
  if (raw.rate > 0) out.rate = raw.rate;
  if (raw.arrivals == "fixed") out.process = Arrivals::Process::fixed;
  if (raw.is_load_only) {
    out.is_loading = true;
    out.is_running = false;
  }
  out.has_progress =
      raw.progress == "lines" || (raw.progress == "auto" && ::isatty(STDERR_FILENO) != 0);
  // A thread without a connection would have nothing to do.
  out.threads = std::min(out.threads, out.connections);
  if (out.backlog / out.connections > limits::client_calls / 2) {
    return wrong("--backlog is too large: each client takes at most half of " +
                 std::to_string(limits::client_calls) + " operations");
  }
  if (auto done = tool::complete_access(out.access); !done) return done;
  for (const Address& seed : out.seeds) {
    if (auto safe = tool::check_client_port(out.access, seed.text()); !safe) return safe;
  }
  return check_protocol(out);
}

void add_cluster_options(CLI::App& app, Settings& out, Raw& raw) {
  app.add_option(
         "-s,--seed", raw.seeds,
         "client address of any node, as host:port; may be given several times; without it, the "
         "seeds in the environment variable COTERIE_SEEDS, separated by commas, or else "
         "those of the profile, or else 127.0.0.1:7400")
      ->delimiter(',')
      ->allow_extra_args(false);
  tool::add_profile_option(app, raw.profile);
  app.add_option("--protocol", out.protocol,
                 "what the seeds speak: coterie, http (Coterie's HTTP port), redis (GET and SET), "
                 "redis-wait (WAIT 1 after "
                 "each SET), redis-waitaof (WAITAOF 1 1) or etcd (gRPC)")
      ->check(CLI::IsMember({"coterie", "http", "redis", "redis-wait", "redis-waitaof", "etcd"}))
      ->capture_default_str();
  app.add_option("-b,--bucket", out.bucket, "bucket to read and write")->capture_default_str();
  app.add_option("--site", out.site, "site of the clients; a local quorum needs it");
  app.add_option(
      "--r", raw.r,
      "owners that must answer a read: 1 to 9, quorum, all, local or each [the bucket's R]");
  app.add_option(
      "--w", raw.w,
      "owners that must hold a write: 1 to 9, quorum, all, local or each [the bucket's W]");
  tool::take_time(*app.add_option("--deadline", raw.deadline_ms,
                                  "longest time that an operation may take, such as 500ms or 5s; a "
                                  "bare number is milliseconds")
                       ->default_str("5s"),
                  {.unit = 1ms, .least = 1ms, .most = 1min});
}

void add_work_options(CLI::App& app, Settings& out, Raw& raw) {
  app.add_option(
      "--workload", raw.workload,
      "YCSB workload a, b, c, d or f: sets the mix of operations and how keys are chosen");
  app.add_option("--read-ratio", raw.read_ratio,
                 "part of the operations that are gets; the others are puts [0.5]")
      ->check(CLI::Range(0.0, 1.0));
  app.add_option("--keys", raw.keys,
                 "how keys are chosen: uniform, zipfian (YCSB's scrambled zipfian, 0.99) or latest "
                 "(new keys most often)");
  app.add_option("--records", out.records, "number of records")
      ->check(CLI::Range(std::uint64_t{1}, records_most))
      ->capture_default_str();
  app.add_option("--value-size", raw.values, "bytes of a value, or a range such as 100-1000")
      ->capture_default_str();
  app.add_option("--key-prefix", out.key_prefix,
                 "text with which each key begins; twelve digits follow")
      ->check([](const std::string& text) {
        return text.size() <= limits::key_bytes / 2 ? std::string() : "it is too long";
      })
      ->capture_default_str();
  app.add_flag(
      "--add", out.is_adding,
      "add 1 to a record instead of putting a value; the bucket must be linearizable or merge");
  app.add_flag("--sessions", out.has_sessions,
               "make each connection a session, which reads its own writes and never backwards");
  app.add_flag("--load", out.is_loading,
               "write all records before the run, as fast as the cluster takes them");
  app.add_flag(
      "--learn", out.is_learning,
      "read all records before the run, so that its puts replace the stored values; without it, "
      "puts of records from earlier runs make siblings, and a read follows each of these puts");
  app.add_flag("--load-only", raw.is_load_only, "write all records and end without a run");
}

void add_loop_options(CLI::App& app, Settings& out, Raw& raw) {
  app.add_option("-c,--connections", out.connections, "number of independent clients")
      ->check(CLI::Range(std::size_t{1}, connections_most))
      ->capture_default_str();
  app.add_option("-p,--pipeline", out.pipeline,
                 "operations in progress on each connection, in a closed loop")
      ->check(CLI::Range(std::size_t{1}, limits::client_requests_a_connection))
      ->capture_default_str();
  app.add_option("-t,--threads", out.threads, "threads that drive the connections")
      ->check(CLI::Range(std::size_t{1}, threads_most))
      ->capture_default_str();
  app.add_option("--rate", raw.rate,
                 "run an open loop with this many operations per second: each begins when it is "
                 "due, even if earlier ones have not ended, and its latency counts from then")
      ->check(CLI::Range(0.001, 1e8));
  app.add_option("--arrivals", raw.arrivals,
                 "distances between the operations of an open loop: poisson (random) or fixed")
      ->check(CLI::IsMember({"poisson", "fixed"}))
      ->capture_default_str();
  app.add_option("--backlog", out.backlog,
                 "how many operations of an open loop may be in progress; further ones are not "
                 "sent, but counted as unsent")
      ->check(CLI::Range(std::size_t{1}, backlog_most))
      ->capture_default_str();
  app.add_option("--in-flight", out.in_flight,
                 "how many requests a client may have at the nodes at once; others wait in the "
                 "client [no limit]")
      ->check(CLI::Range(std::size_t{1}, limits::client_calls));
  tool::take_time(
      *app.add_option("--warm-up", raw.warm_up_s, "time before counting begins")->default_str("2s"),
      {.unit = 1s, .most = 1h, .takes_parts = true});
  tool::take_time(
      *app.add_option("--duration", raw.duration_s, "time that is counted [10s, or until --count]"),
      {.unit = 1s, .least = 1ms, .most = 24h, .takes_parts = true});
  app.add_option("--count", out.count, "end the run after this many counted operations")
      ->check(CLI::Range(std::uint64_t{1}, std::uint64_t{1} << 50));
  app.add_option("--random-seed", out.random_seed, "the same seed gives the same operations")
      ->capture_default_str();
}

void add_output_options(CLI::App& app, Settings& out, Raw& raw) {
  app.add_option("--server-pids", out.server_pids,
                 "process ids of nodes on this machine, separated by commas; the summary then has "
                 "their CPU seconds and memory")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->check(CLI::PositiveNumber);
  app.add_flag("--json", out.is_json, "print the summary as JSON");
  app.add_option("--progress", raw.progress,
                 "print a line on standard error each second: auto (only on a terminal), lines "
                 "(always) or none")
      ->check(CLI::IsMember({"auto", "lines", "none"}))
      ->capture_default_str();
}

struct RawProbes {
  double duration_s = 2;
};

CLI::App* add_probe(CLI::App& app, Probes& out, RawProbes& raw) {
  auto* probe = app.add_subcommand(
      "probe",
      "Measure what this machine itself can do: an echo over "
      "loopback, the least work of three copies with quorums of two, and fdatasync");
  probe->add_option("-c,--connections", out.echo.connections, "number of connections")
      ->check(CLI::Range(std::size_t{1}, connections_most))
      ->capture_default_str();
  probe->add_option("-p,--pipeline", out.echo.pipeline, "messages in progress on each connection")
      ->check(CLI::Range(1, 512))
      ->capture_default_str();
  probe->add_option("--message-bytes", out.echo.message_bytes, "size of a message of the echo")
      ->check(CLI::Range(1, 65536))
      ->capture_default_str();
  probe
      ->add_option("--directory", out.sync.directory,
                   "directory in which files are made, written and synced")
      ->capture_default_str();
  probe->add_option("--write-bytes", out.sync.write_bytes, "bytes written before each fdatasync")
      ->check(CLI::Range(1, 16 << 20))
      ->capture_default_str();
  tool::take_time(*probe->add_option("--duration", raw.duration_s, "length of each measurement")
                       ->default_str("2s"),
                  {.unit = 1s, .least = 10ms, .most = 10min, .takes_parts = true});
  probe->add_flag("--json", out.is_json, "print JSON");
  return probe;
}

/// `probe` and `compare` run this command. Users do not, so the help leaves it out.
CLI::App* add_floor_node(CLI::App& app, FloorNodeOptions& out) {
  auto* node = app.add_subcommand("floor-node")->group("");
  node->add_option("ports", out.ports)->required();
  node->add_option("--directory", out.directory);
  return node;
}

CLI::App* add_plot(CLI::App& app, Plots& out) {
  auto* plot = app.add_subcommand(
      "plot", "Draw SVG plots of a file that compare --result or bench/scaling --result wrote");
  plot->add_option("result", out.result_file, "file to draw")->required();
  plot->add_option("--directory", out.directory, "directory for the plots")->capture_default_str();
  return plot;
}

}  // namespace

Asked parse_arguments(int argc, char** argv) {
  Settings settings;
  Raw raw;
  Probes probes;
  RawProbes raw_probes;
  CLI::App app(intro, "coterie-bench");
  app.set_version_flag("--version", version_line("coterie-bench"));
  app.footer(exit_codes_help);
  add_cluster_options(app, settings, raw);
  add_work_options(app, settings, raw);
  add_loop_options(app, settings, raw);
  add_output_options(app, settings, raw);
  tool::add_access_options(app, settings.access);
  const auto* probe = add_probe(app, probes, raw_probes);
  CompareArguments more(app, settings.access);
  VerifyArguments verifying(app);
  Plots plots;
  const auto* plot = add_plot(app, plots);
  FloorNodeOptions floor;
  const auto* floor_node = add_floor_node(app, floor);
  tool::speak_plainly(app);
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    const int code = app.exit(error);
    return code == 0 ? 0 : static_cast<int>(Exit::usage);
  }
  if (probe->parsed()) {
    const std::chrono::milliseconds duration(std::llround(raw_probes.duration_s * 1000));
    probes.echo.duration = probes.sync.duration = duration;
    return probes;
  }
  if (plot->parsed()) return plots;
  if (floor_node->parsed()) return floor;
  const auto wrong_usage = [](const Error& error) {
    std::fprintf(stderr, "coterie-bench: %s\n", error.message.c_str());
    return static_cast<int>(Exit::usage);
  };
  if (verifying.is_typed()) {
    // The options before the command belong to a measurement, and may name another cluster.
    if (!app.parse_order().empty()) {
      return wrong_usage({.message = "write the options of verify after that word"});
    }
    auto verified = verifying.settings();
    return verified ? Asked(*std::move(verified)) : wrong_usage(verified.error());
  }
  auto asked = more.asked();
  if (!asked) return wrong_usage(asked.error());
  if (*asked) return std::visit([](auto& each) -> Asked { return each; }, **asked);
  if (auto done = interpret(raw, settings); !done) return wrong_usage(done.error());
  return settings;
}

}  // namespace coterie::bench

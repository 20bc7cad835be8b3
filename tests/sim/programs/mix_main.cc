// Simulates clusters whose features and faults the seed draws (tests/sim/mix). Afterwards it checks
// that each important event has happened often enough.

#include <algorithm>
#include <charconv>
#include <cstdio>
#include <random>
#include <string_view>
#include <vector>

#include "tests/sim/mix/run.h"
#include "tests/sim/programs/timed_runs.h"

namespace coterie::sim {
namespace {

constexpr Floor mixed_floors[] = {
    {"runs with records", 2},
    {"runs with registers", 2},
    {"runs with overwrites", 2},
    {"runs with transactions", 2},
    {"runs with files", 2},
    {"runs with feeds", 2},
    {"runs with merging", 2},
    {"runs with sites", 1},
    {"runs with encrypted disks", 1},
    {"runs with encrypted gossip", 1},
    {"runs with more nodes than copies", 2},
    {"seconds at risk compared after a change", 1},
    {"stalls", 5},
    {"faults", 30},
};
constexpr Floor files_floors[] = {
    {"writes", 2500},
    {"conditional writes", 100},
    {"reads", 2500},
    {"listings", 700},
    {"faults", 250},
    {"buckets deleted", 100},
    {"changes of the ring proposed", 20},
    {"uploads given up", 40},
    {"blocks collected", 10'000},
    {"blocks swept", 300},
    {"downloads overtaken by the collector", 3},
    {"locked versions", 10},
    {"old versions deleted", 25},
};
constexpr Floor feed_floors[] = {
    {"writes", 8000},
    {"values delivered", 15'000},
    {"deletes delivered", 3000},
    {"collections deleted", 1000},
    {"records compared", 3000},
    {"faults", 200},
    {"changes of the ring proposed", 15},
    {"departures", 2},
    {"readers started", 200},
    {"gaps", 15},
    {"losses without a gap", 10},
};
constexpr Floor sites_floors[] = {
    {"second site", 1},
    {"third site", 1},
    {"site taken away", 1},
    {"other numbers", 1},
    {"nodes join", 1},
    {"dead node replaced", 1},
    {"disk lost", 1},
    {"node replaced", 1},
    {"node leaves its site", 1},
    {"seconds at risk compared after a change", 50},
    {"cuts", 40},
    {"local requests during a cut", 200},
    {"seconds at risk compared", 50},
    {"converged", 5},
    {"register calls judged", 2000},
};
constexpr Floor large_floors[] = {{"large changes", 10}};
constexpr Floor ports_floors[] = {
    {"overwritten keys read", 20'000},        {"slow writes answered", 50},
    {"writes repeated with the SDK", 5},      {"keys purged after a slow write", 20},
    {"transactions beside a slow node", 500}, {"runs with more nodes than copies", 2},
};
constexpr Floor races_floors[] = {
    {"raced records read", 4000},
    {"values replaced before their put had an answer", 200},
    {"deletes without a context", 400},
    {"raced ranges deleted", 300},
    {"deletes compared with the owners' records", 500},
    {"plain puts beside a node that is away", 1500},
    {"plain puts that waited for that node", 5},
    {"runs with more nodes than copies", 3},
    {"runs with sloppy buckets", 2},
    {"runs with sites", 1},
};
constexpr Floor backups_floors[] = {
    {"backups judged", 100},          {"snapshots without a node", 5},
    {"snapshots during a change", 5}, {"banks restored", 8},
    {"runs with sites", 1},           {"runs with more nodes than copies", 3},
};
constexpr Floor merging_floors[] = {
    {"additions acknowledged", 5000},
    {"additions in doubt", 30},
    {"additions that fallbacks hold", 20},
    {"removals acknowledged", 500},
    {"merging keys folded", 50},
    {"merging keys compared with the feed", 30},
    {"merging keys restored", 50},
    {"changes of the ring proposed", 5},
    {"cuts", 2},
};
constexpr Floor ranges_floors[] = {
    {"scans judged", 4000},
    {"records removed with ranges", 4000},
    {"range removals that did not finish", 20},
    {"requests that waited for their share", 500},
};
constexpr Floor indexes_floors[] = {
    {"queries judged", 1000},
    {"pages of queries with a cursor", 500},
    {"found records compared with gets", 500},
    {"indexes created", 28},
    {"indexes dropped", 3},
};
constexpr Floor register_indexes_floors[] = {
    {"queries judged", 1000},
    {"transactions beside queries", 1000},
    {"indexed records with an expiry", 500},
    {"found records compared with gets", 300},
    {"indexes created", 16},
};
constexpr Floor sessions_floors[] = {
    {"reads of sessions judged", 10000},
    {"ranges of sessions", 200},
    {"queries of sessions", 200},
    {"full tokens of sessions", 10},
    {"runs in which sessions got cheap again", 4},
};
constexpr Floor autopilot_floors[] = {
    {"autopilot: join", 3},    {"autopilot: replace", 3},        {"autopilot: recover", 1},
    {"autopilot: reorder", 3}, {"removed nodes that return", 2}, {"runs with a dry run", 1},
    {"runs with sites", 1},    {"register calls judged", 300},   {"faults", 50},
};
constexpr Floor disks_floors[] = {
    {"statuses with disk_failed", 20},      {"statuses with disk_hangs", 20},
    {"statuses with disk_full", 20},        {"drains refused", 10},
    {"nodes drained beside a bad disk", 1}, {"plans refused", 3},
    {"bad disks replaced by hand", 1},      {"runs with autopilot", 2},
    {"trial: a clock is ahead", 2},         {"starts with a wrong clock", 1},
    {"living values read", 2000},           {"ended values read", 100},
};
constexpr Floor lost_notes_floors[] = {{"gaps", 8}, {"departures", 1}};

struct Focus {
  std::string_view name;
  Recipe (*recipe)(std::uint64_t seed);
  std::span<const Floor> floors;
  std::uint64_t floors_from;  // with fewer seeds, the floors are not checked
};

constexpr Focus focuses[] = {
    {"all", mixed_recipe, mixed_floors, 8},
    {"files", files_recipe, files_floors, 30},
    {"feed", feed_recipe, feed_floors, 20},
    {"sites", sites_recipe, sites_floors, 27},
    {"ports", ports_recipe, ports_floors, 6},
    {"races", races_recipe, races_floors, 8},
    {"backups", backups_recipe, backups_floors, 16},
    {"large", large_recipe, large_floors, 6},
    {"merging", merging_recipe, merging_floors, 16},
    {"ranges", ranges_recipe, ranges_floors, 8},
    {"indexes", indexes_recipe, indexes_floors, 8},
    {"register-indexes", register_indexes_recipe, register_indexes_floors, 8},
    {"sessions", sessions_recipe, sessions_floors, 8},
    {"autopilot", autopilot_recipe, autopilot_floors, 11},
    {"disks", disks_recipe, disks_floors, 20},
    {"lost-notes", lost_notes_recipe, lost_notes_floors, 2},
};

constexpr const char* mix_usage =
    "--focus NAME: all (the default), files, feed, sites, ports, backups, merging, autopilot,\n"
    "  races, large, ranges, indexes, register-indexes, sessions, disks or lost-notes\n"
    "--minutes M: run fresh seeds, or those from --first on, for this time; go on after a crash\n"
    "--jobs J: with --minutes, how many seeds run at once\n";

struct MixArguments {
  const Focus* focus = focuses;
  double minutes = 0;
  unsigned jobs = 1;
  SeedArguments seeds;
};

template <class Number>
bool read_positive(std::string_view text, Number& number) {
  const char* end = text.data() + text.size();
  const auto read = std::from_chars(text.data(), end, number);
  return read.ec == std::errc() && read.ptr == end && number > 0;
}

std::optional<MixArguments> parse_mix(int count, char** values) {
  MixArguments out;
  std::string program = values[0];
  std::vector<char*> rest = {values[0]};
  for (int i = 1; i < count; ++i) {
    const std::string_view option = i + 1 < count ? values[i] : "";
    if (option == "--focus") {
      out.focus = std::ranges::find(focuses, std::string_view(values[++i]), &Focus::name);
      if (out.focus == std::end(focuses)) return std::nullopt;
      program.append(" --focus ").append(out.focus->name);
    } else if (option == "--minutes") {
      if (!read_positive(values[++i], out.minutes)) return std::nullopt;
    } else if (option == "--jobs") {
      if (!read_positive(values[++i], out.jobs)) return std::nullopt;
    } else {
      rest.push_back(values[i]);
    }
  }
  const auto seeds = parse_seeds(static_cast<int>(rest.size()), rest.data(), program);
  if (!seeds) return std::nullopt;
  out.seeds = *seeds;
  const auto is_first = [](std::string_view word) { return word == "--first"; };
  if (out.minutes > 0 && std::ranges::none_of(rest, is_first)) {
    out.seeds.first = std::random_device()();
  }
  return out;
}

std::optional<Violation> as_one(const std::vector<Violation>& violations) {
  if (violations.empty()) return std::nullopt;
  Violation out = violations.front();
  for (const Violation& further : std::span(violations).subspan(1)) {
    out.story.append("\n  also: ").append(further.oracle).append(": ").append(further.story);
  }
  return out;
}

int run_focus(const MixArguments& arguments) {
  const Focus& focus = *arguments.focus;
  // A trace must be complete even if the run crashes.
  if (arguments.seeds.has_trace) std::setvbuf(stdout, nullptr, _IOLBF, 0);
  Tally totals;
  const RunSeed run = [&](std::uint64_t seed, const Story::Line& listen) {
    const MixReport report = run_mix(seed, focus.recipe(seed), listen);
    for (const auto& [what, count] : report.tally) totals[what] += count;
    if (seed == 1 && !arguments.seeds.stops_at_failure) {
      std::printf("TRACE mix-%s %llx\n", std::string(focus.name).c_str(),
                  static_cast<unsigned long long>(report.hash));
    }
    return as_one(report.violations);
  };
  if (arguments.minutes > 0) {
    std::printf("seeds from %llu on\n", static_cast<unsigned long long>(arguments.seeds.first));
    const std::chrono::duration<double> time(60 * arguments.minutes);
    return conclude(run_seeds_for(time, arguments.jobs, arguments.seeds, run), {}, {}, 0);
  }
  const SeedsRun done = run_seeds(arguments.seeds, run);
  return conclude(done, totals, focus.floors, focus.floors_from);
}

}  // namespace
}  // namespace coterie::sim

int main(int count, char** values) {
  const auto arguments = coterie::sim::parse_mix(count, values);
  if (arguments) return coterie::sim::run_focus(*arguments);
  std::fputs(coterie::sim::mix_usage, stderr);
  return 2;
}

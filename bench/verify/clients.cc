#include "bench/verify/clients.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <set>
#include <utility>
#include <variant>

#include "bench/verify/workloads.h"

namespace coterie::bench::verify {
namespace {

constexpr Micros new_bucket_timeout = 20'000'000;
constexpr Micros final_read_timeout = 30'000'000;
constexpr Micros stop_poll_period = 100'000;

struct WorkloadRow {
  BucketKind bucket;
  void (*step)(Caller&, Area&);
  bool (*read_finally)(Caller&, Area&, std::uint32_t);
};

/// In the order of Workload.
constexpr std::array<WorkloadRow, workload_names.size()> workload_rows{{
    {BucketKind::siblings, siblings_step, read_record},
    {BucketKind::merge, counters_step, read_counter},
    {BucketKind::merge, sets_step, read_record},
    {BucketKind::linearizable, linearizable_step, read_register},
    {BucketKind::linearizable, bank_step, read_bank},
    {BucketKind::indexed, sessions_step, nullptr},
    {BucketKind::indexed, indexes_step, read_record},
    {BucketKind::siblings, staleness_step, nullptr},
    {BucketKind::siblings, deletes_step, read_record},
    {BucketKind::orders, orders_step, read_record},
}};
constexpr std::array<std::string_view, 6> bucket_names{"siblings", "indexed",      "lww",
                                                       "merge",    "linearizable", "orders"};

const WorkloadRow& row_of(Workload workload) {
  return workload_rows[static_cast<std::size_t>(workload)];
}

/// Returns how many owners a quorum has at least.
std::uint32_t owners_in(client::Quorum quorum, std::uint32_t copies) {
  if (quorum.is_number()) return quorum.count;
  if (quorum.count == client::Quorum::all) return copies;
  return quorum.count == client::Quorum::quorum ? copies / 2 + 1 : 1;
}

bool do_overlap(const QuorumPair& pair, std::uint32_t copies, const Settings& settings) {
  const auto counts_sites = [](client::Quorum quorum) {
    return quorum.count == client::Quorum::local || quorum.count == client::Quorum::each;
  };
  if (!counts_sites(pair.r) || !counts_sites(pair.w)) {
    return owners_in(pair.r, copies) + owners_in(pair.w, copies) > copies;
  }
  const bool uses_one_site =
      settings.sites.size() == 1 || (settings.local && settings.sites.empty());
  return pair.r.count == client::Quorum::each || pair.w.count == client::Quorum::each ||
         uses_one_site;
}

}  // namespace

std::vector<PlannedPart> plan_parts(const Settings& settings, std::uint32_t copies,
                                    const std::string& prefix, const Say& say) {
  std::vector<PlannedPart> parts;
  for (const Workload workload : settings.workloads) {
    const auto add = [&](Part part, BucketKind kind, client::Quorum r = {}, client::Quorum w = {}) {
      part.workload = workload;
      parts.push_back({std::move(part), kind, prefix + name_in(bucket_names, kind), r, w});
    };
    const BucketKind kind = row_of(workload).bucket;
    if (workload == Workload::sessions) {
      add({.variant = "siblings"}, kind, {1});
      add({.variant = "lww", .is_last_write_wins = true}, BucketKind::lww, {1});
      add({.variant = "merge"}, BucketKind::merge, {1});
    } else if (workload == Workload::deletes && settings.http.addresses.empty()) {
      say("the workload deletes is left out, because it needs --http");
    } else if (workload == Workload::deletes) {
      add({.variant = "siblings"}, kind);
      add({.variant = "lww",
           .is_last_write_wins = true,
           .clock_error = settings.local ? local_clock_error : cluster_clock_error},
          BucketKind::lww);
      add({.variant = "merge"}, BucketKind::merge);
    } else if (workload == Workload::staleness) {
      for (const QuorumPair& pair : settings.quorums) {
        if (std::max(owners_in(pair.r, copies), owners_in(pair.w, copies)) > copies) {
          say("the quorums " + pair.text + " are left out, because N is " + std::to_string(copies));
          continue;
        }
        add({.variant = pair.text, .may_be_stale = !do_overlap(pair, copies, settings)}, kind,
            pair.r, pair.w);
      }
    } else {
      add({}, kind);
    }
  }
  return parts;
}

Clients::Clients(const Settings& settings, const std::vector<PlannedPart>& parts,
                 Recorder& recorder)
    : settings_(settings), recorder_(recorder) {
  for (const PlannedPart& planned : parts) {
    Area& area = areas_.emplace_back();
    area.index = static_cast<std::uint16_t>(areas_.size() - 1);
    area.name = planned.part.name();
    area.bucket = planned.bucket;
    area.is_last_write_wins = planned.part.is_last_write_wins;
    area.has_sets = planned.bucket_kind == BucketKind::merge;
    area.r = planned.r;
    area.w = planned.w;
    if (teams_.empty() || teams_.back().workload != planned.part.workload) {
      teams_.emplace_back().workload = planned.part.workload;
    }
    teams_.back().areas.push_back(&area);
  }
  const auto callers = static_cast<double>(teams_.size() * settings.clients);
  tick_ = static_cast<Micros>(1e6 * callers / settings.rate) + 1;
  for (std::size_t i = 0; i < teams_.size(); ++i) {
    teams_[i].phase = tick_ * static_cast<Micros>(i) / static_cast<Micros>(teams_.size());
  }
}

Result<void> Clients::connect() {
  const tool::Access& access = settings_.client.access;
  client::Options options{.seeds = settings_.client.addresses,
                          .deadline = settings_.deadline,
                          .tls = access.tls,
                          .account = access.account,
                          .keeps_password_local = access.lacks_client_tls()};
  if (auto connected = connect_http(options); !connected) return connected;
  Random random(~settings_.seed);
  for (Team& team : teams_) {
    for (std::uint32_t i = 0; i < settings_.clients; ++i) {
      if (http_ports_ && i % 2 == 1) {
        team.callers.push_back(
            {HttpClient(*http_ports_, random.fork()), recorder_, shelf_, random.fork(), i + 1});
        continue;
      }
      const std::uint32_t turn = http_ports_ ? i / 2 : i;
      if (!settings_.sites.empty()) options.site = settings_.sites[turn % settings_.sites.size()];
      auto sdk = client::Client::connect(options);
      if (!sdk) return std::unexpected(sdk.error());
      team.callers.push_back({*std::move(sdk), recorder_, shelf_, random.fork(), i + 1});
    }
  }
  return wait_for_buckets();
}

Result<void> Clients::connect_http(client::Options options) {
  if (settings_.http.addresses.empty()) return {};
  options.background_thread = true;
  auto ring_reader = client::Client::connect(options);
  if (!ring_reader) return std::unexpected(ring_reader.error());
  HttpPorts& ports =
      http_ports_.emplace(*std::move(ring_reader), settings_.http.access, settings_.deadline);
  ports.set(settings_.http.addresses);
  return ports.identify_all();
}

std::vector<Area*> Clients::areas_of(Workload workload) const {
  const auto team = std::ranges::find(teams_, workload, &Team::workload);
  return team == teams_.end() ? std::vector<Area*>() : team->areas;
}

Caller Clients::caller_at(const std::string& address) {
  return {HttpClient(*http_ports_, address), recorder_, shelf_, Random(settings_.seed)};
}

Result<void> Clients::wait_for_buckets() {
  const Micros until = recorder_.now() + new_bucket_timeout;
  auto& first = std::get<client::Client>(teams_.front().callers.front().port);
  for (const Area& area : areas_) {
    while (std::ranges::count(first.buckets(), area.bucket) == 0) {
      first.poll(std::chrono::microseconds(stop_poll_period));
      if (recorder_.now() < until) continue;
      return fail(ErrorCode::invalid_argument,
                  "the clients do not see the new bucket " + area.bucket +
                      ". Do --seed and --admin name the same cluster?");
    }
  }
  return {};
}

/// All clients of a workload begin their steps at the same ticks. So their requests meet even at a
/// low rate. A client that is late leaves ticks out.
Micros Clients::next_turn(const Team& team, Micros turn, std::uint64_t requests) const {
  const Micros earliest = std::max(turn + static_cast<Micros>(requests) * tick_, recorder_.now());
  return (earliest - team.phase + tick_ - 1) / tick_ * tick_ + team.phase;
}

void Clients::wait_for_turn(Caller& caller, Micros turn, const std::stop_token& stop) const {
  caller.poll();
  for (Micros left = turn - recorder_.now(); left > 0 && !stop.stop_requested();
       left = turn - recorder_.now()) {
    std::this_thread::sleep_for(std::chrono::microseconds(std::min(left, stop_poll_period)));
    if (left > stop_poll_period) caller.poll();
  }
}

void Clients::work(const Team& team, Caller& caller, const std::stop_token& stop) const {
  for (Micros turn = 0;;) {
    turn = next_turn(team, turn, std::exchange(caller.requests, 0));
    wait_for_turn(caller, turn, stop);
    if (stop.stop_requested()) return;
    row_of(team.workload).step(caller, *team.areas[caller.random.below(team.areas.size())]);
  }
}

void Clients::start() {
  for (Team& team : teams_) {
    for (Caller& caller : team.callers) {
      threads_.emplace_back(
          [this, &team, &caller](const std::stop_token& stop) { work(team, caller, stop); });
    }
  }
}

void Clients::stop() {
  for (std::jthread& thread : threads_) thread.request_stop();
  threads_.clear();
}

void Clients::read_written_keys(Team& team, Caller& caller,
                                const std::atomic<bool>& interrupted) const {
  caller.is_final = true;
  Micros turn = 0;
  for (auto i = team.next_written_key++; i < team.written_keys.size();
       i = team.next_written_key++) {
    const auto [area, key] = team.written_keys[i];
    const Micros until = recorder_.now() + final_read_timeout;
    do {
      if (interrupted || recorder_.now() > until) return;
      turn = next_turn(team, turn, 1);
      wait_for_turn(caller, turn, {});
    } while (!row_of(team.workload).read_finally(caller, *area, key));
  }
}

void Clients::read_finally(const History& history, const std::atomic<bool>& interrupted) {
  std::vector<std::set<std::uint32_t>> written(areas_.size());
  for (const Operation& each : history.operations) {
    if (each.may_take_effect()) written[each.part].insert(each.key);
  }
  std::vector<std::jthread> readers;
  for (Team& team : teams_) {
    if (row_of(team.workload).read_finally == nullptr) continue;
    for (Area* area : team.areas) {
      for (const std::uint32_t key : written[area->index])
        team.written_keys.emplace_back(area, key);
    }
    for (Caller& caller : team.callers) {
      // The SDK finds a node that runs. All HTTP ports that the user has named may be away.
      if (std::holds_alternative<HttpClient>(caller.port)) continue;
      readers.emplace_back(
          [this, &team, &caller, &interrupted] { read_written_keys(team, caller, interrupted); });
    }
  }
}

}  // namespace coterie::bench::verify

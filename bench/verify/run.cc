#include "bench/verify/run.h"

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <optional>
#include <thread>

#include <fmt/format.h>

#include "base/env/posix/system.h"
#include "bench/verify/aimed_faults.h"
#include "bench/verify/clients.h"
#include "bench/verify/faults.h"
#include "bench/verify/history_file.h"
#include "bench/verify/report.h"

namespace coterie::bench::verify {
namespace {

constexpr auto index_build_timeout = std::chrono::seconds(60);
constexpr auto run_poll_period = std::chrono::milliseconds(100);

/// One run against a cluster, from the creation of its buckets to their deletion.
class Run {
 public:
  Run(const Settings& settings, LocalNodes* local, const Say& say, std::atomic<bool>& interrupted)
      : settings_(settings),
        local_(local),
        say_(say),
        interrupted_(interrupted),
        admin_(settings.admin) {}

  Result<History> record() {
    const auto copies = admin_.copies();
    if (!copies) return std::unexpected(copies.error());
    // The seed must not choose the names, or two runs could share a bucket.
    const std::string prefix = fmt::format("verify-{:012x}-", random_bits() >> 16);
    const auto parts = plan_parts(settings_, *copies, prefix, say_);
    if (parts.empty()) return fail(ErrorCode::invalid_argument, "no workload is left");
    history_.seed = settings_.seed;
    for (const PlannedPart& planned : parts) history_.parts.push_back(planned.part);
    say_("creating the buckets " + prefix + "*");
    auto done = create_buckets(parts, prefix);
    if (done) done = run_clients(parts);
    if (local_ == nullptr) delete_buckets();
    if (!done) return std::unexpected(done.error());
    return std::move(history_);
  }

 private:
  Result<void> create_buckets(const std::vector<PlannedPart>& parts, const std::string& prefix) {
    bool has_index = false;
    for (const PlannedPart& each : parts) {
      if (std::ranges::count(buckets_, each.bucket) > 0) continue;
      buckets_.push_back(each.bucket);
      has_index |= each.bucket_kind == BucketKind::indexed || each.part.is_about_queries();
      const auto created = admin_.create_bucket(each.bucket, each.bucket_kind);
      if (created) continue;
      return fail(
          created.error().code,
          fmt::format("the cluster refuses the bucket of the workload {}: {}\n"
                      "--workloads can leave out what an older release lacks.",
                      name_in(workload_names, each.part.workload), created.error().message));
    }
    const auto until = std::chrono::steady_clock::now() + index_build_timeout;
    while (has_index && !interrupted_ && !admin_.are_indexes_ready(prefix)) {
      if (std::chrono::steady_clock::now() > until) {
        return fail(ErrorCode::refused, "the index of an empty bucket is not ready after a minute");
      }
      std::this_thread::sleep_for(run_poll_period);
    }
    return {};
  }

  void delete_buckets() {
    Result<void> deleted;
    for (const std::string& bucket : buckets_) {
      // If the cluster is away, each further attempt would only wait as long as the first.
      if (deleted || deleted.error().code != ErrorCode::unavailable) {
        deleted = admin_.delete_bucket(bucket);
      }
      if (deleted) continue;
      history_.troubles.push_back(
          fmt::format("a bucket is left: {}. To delete it: cluster-admin bucket delete {} --yes",
                      deleted.error().message, bucket));
      say_(history_.troubles.back());
    }
  }

  Result<void> run_clients(const std::vector<PlannedPart>& parts) {
    Recorder recorder(history_);
    Clients clients(settings_, parts, recorder);
    if (auto connected = clients.connect(); !connected) return connected;
    const auto must_end = [&] { return interrupted_ || recorder.is_full(); };
    std::optional<AimedFaults> aimed;
    std::optional<Faults> faults;
    if (local_ != nullptr) {
      if (!clients.areas_of(Workload::deletes).empty()) aimed.emplace(*local_, clients);
      faults.emplace(Faults::Parts{settings_, *local_, recorder, history_, say_, must_end,
                                   clients.http_ports(), aimed ? &*aimed : nullptr});
    }
    say_("the clients are running; Ctrl-C ends the run early");
    recorder.restart_clock();
    clients.start();
    Result<void> went_well;
    if (faults) {
      went_well = faults->run();
    } else {
      const Micros until = std::chrono::microseconds(settings_.duration).count();
      while (!must_end() && recorder.now() < until) std::this_thread::sleep_for(run_poll_period);
    }
    history_.duration = recorder.now();
    clients.stop();
    if (recorder.is_full()) {
      history_.troubles.push_back(fmt::format(
          "the run has ended early, because a history may have {} operations; lower --rate",
          operations_most));
    }
    if (faults && went_well) went_well = faults->settle();
    if (!went_well) history_.troubles.push_back(went_well.error().message);
    // The signal that has ended the run must not end these reads, too.
    const bool was_interrupted = interrupted_.exchange(false);
    say_("reading all keys once more; Ctrl-C gives that up");
    clients.read_finally(history_, interrupted_);
    if (was_interrupted) interrupted_ = true;
    if (faults) faults->note_exits();
    return {};
  }

  const Settings& settings_;
  LocalNodes* local_;  ///< null for the user's cluster
  const Say& say_;
  std::atomic<bool>& interrupted_;
  Admin admin_;
  std::vector<std::string> buckets_;  ///< all that this run may have created
  History history_;
};

Result<History> record(Settings settings, const Say& say, std::atomic<bool>& interrupted) {
  say("--random-seed " + std::to_string(settings.seed));
  if (!settings.local) return Run(settings, nullptr, say, interrupted).record();
  std::optional<LocalNodes> nodes;
  auto created = nodes.emplace(*settings.local).create();
  // The nodes of release 0.2 end at once, and name this section of their settings as unknown.
  if (!created && settings.local->has_http && created.error().message.contains("[http]")) {
    say("these nodes have no HTTP port, so all clients use the SDK");
    settings.local->has_http = false;
    created = nodes.emplace(*settings.local).create();
  }
  LocalNodes& local = *nodes;
  if (!local.folder().empty())
    say("the nodes' settings, data and logs: " + local.folder().string());
  if (!created) return fail(ErrorCode::refused, created.error().message);
  settings.client = local.ports(&admin_tool::LocalConfig::client);
  settings.admin = local.ports(&admin_tool::LocalConfig::admin);
  settings.http.addresses = local.http_addresses();
  return Run(settings, &local, say, interrupted).record();
}

template <class Write>
Result<void> save(const std::string& path, std::ios::openmode mode, const Write& write) {
  if (path.empty()) return {};
  std::ofstream file(path, mode);
  write(file);
  file.close();
  if (file) return {};
  return fail(ErrorCode::io, path + " cannot be written");
}

}  // namespace

Result<Conclusion> run(const Settings& settings, const Say& say, std::atomic<bool>& interrupted) {
  // A wrong path must show before a run of hours.
  for (const std::string& path : {settings.history_file, settings.html_file}) {
    std::error_code ignored;
    const bool is_new = std::filesystem::symlink_status(path, ignored).type() ==
                        std::filesystem::file_type::not_found;
    if (const auto fit = save(path, std::ios::app, [](std::ostream&) {}); !fit) {
      return fail(ErrorCode::invalid_argument, fit.error().message);
    }
    if (is_new) std::filesystem::remove(path, ignored);
  }
  const auto history = settings.judged_file.empty() ? record(settings, say, interrupted)
                                                    : read_history(settings.judged_file);
  if (!history) return std::unexpected(history.error());
  const auto kept = save(settings.history_file, std::ios::out,
                         [&](std::ostream& file) { write_history(file, *history); });
  const auto verdict = judge(*history);
  if (!verdict) return std::unexpected(verdict.error());
  std::puts((settings.is_json ? json_of(*history, *verdict) : text_of(*history, *verdict)).c_str());
  const auto drawn = save(settings.html_file, std::ios::out,
                          [&](std::ostream& file) { file << html_of(*history, *verdict); });
  if (kept && drawn) return verdict->conclusion;
  say((kept ? drawn : kept).error().message);
  return std::max(verdict->conclusion, Conclusion::inconclusive);
}

}  // namespace coterie::bench::verify

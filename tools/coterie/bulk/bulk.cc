// The commands `import` and `compare`.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "base/env/posix/system.h"
#include "client/core/core.h"
#include "client/core/core_access.h"
#include "tools/coterie/bulk/export.h"
#include "tools/coterie/bulk/import.h"
#include "tools/coterie/bulk/input_files.h"
#include "tools/coterie/bulk/summary.h"
#include "tools/coterie/commands.h"
#include "tools/coterie/files/json.h"
#include "tools/coterie/interruption.h"
#include "tools/coterie/moving/redis_url.h"
#include "tools/coterie/moving/run_moving.h"
#include "tools/coterie/redis_keys.h"

namespace coterie::tool {
namespace {

using namespace std::chrono_literals;

struct Run {
  Result<void> outcome;
  Duration time{};
  int signal = 0;  // the signal that interrupted the command, or 0
};

/// Runs the command `import` or `compare` to completion. If reading the input file fails, the
/// records already in flight are still processed.
Run drive(RecordFlow& flow, client::Client& client, std::uint64_t total, Progress& progress,
          const Clock& clock) {
  const Interruption interruption;
  const Instant begun = clock.now();
  Run run;
  const auto state = [&] {
    const Tally& tally = flow.tally();
    return Progress::State{.done = tally.good,
                           .failed = tally.ended() - tally.good - tally.expired,
                           .total = total,
                           .read = tally.read};
  };
  for (;;) {
    run.signal = interruption.signal();
    if (run.signal != 0) flow.stop();
    if (auto stepped = flow.step(); !stepped) run.outcome = std::move(stepped);
    if (flow.is_done()) break;
    client.poll(10ms);
    progress.show(state(), clock.now());
  }
  run.time = clock.now() - begun;
  progress.finish(state(), clock.now());
  return run;
}

Exit take_redis_data(const Arguments& arguments, std::optional<ByteSource> file,
                     client::Client* client) {
  if (!arguments.more_files.empty() || arguments.file.has_dump_options()) {
    return complain(arguments,
                    {.code = ErrorCode::invalid_argument,
                     .message = std::string(dump_options) + " do not work with Redis data"});
  }
  if (arguments.command == Command::import) {
    return run_redis_import(arguments, std::move(file), client);
  }
  return complain(arguments, {.code = ErrorCode::invalid_argument,
                              .message = "compare reads only text files, not Redis data"});
}

/// Opens and validates the whole input file. Returns an exit code if the command has ended: after
/// an error, or because the input is Redis data, which run_redis_import() has handled.
std::variant<InputFiles, Exit> open_file(const Arguments& arguments, const Summary& summary,
                                         client::Client* client) {
  if (is_redis_url(arguments.file.path)) return take_redis_data(arguments, std::nullopt, client);
  auto bytes = ByteSource::open(arguments.file.path);
  if (!bytes) return complain(arguments, bytes.error());
  if (is_rdb_file(arguments, *bytes)) return take_redis_data(arguments, *std::move(bytes), client);
  if (arguments.database) {
    return complain(arguments, {.code = ErrorCode::invalid_argument,
                                .message = "--database works only with Redis data"});
  }
  auto file = InputFiles::open(arguments, *std::move(bytes));
  if (!file) return complain(arguments, file.error());
  const Problems& problems = file->problems();
  for (const auto& line : problems.first) std::fprintf(stderr, "coterie: %s\n", line.c_str());
  if (problems.count > 0) {
    const bool goes_on = arguments.file.skips_bad_lines;
    std::fprintf(stderr, "coterie: %s of %s records cannot be read, %s\n",
                 grouped(problems.count).c_str(), grouped(file->total() + problems.count).c_str(),
                 goes_on ? "and are left out"
                         : "so none was used. Correct the file or the options; --skip-bad-lines "
                           "uses the other records");
    if (!goes_on) {
      const Tally tally{.bad_lines = problems.count};
      if (arguments.json) std::printf("%s\n", summary.json(tally, {}).c_str());
      return Exit::usage;
    }
  }
  for (const auto& note : file->notes()) std::fprintf(stderr, "coterie: %s\n", note.c_str());
  if (client != nullptr && file->has_plain_keys()) warn_of_redis_database(arguments, *client);
  return std::move(*file);
}

std::uint64_t records_left(const InputFiles& file) {
  return file.total() - file.skipped();
}

/// Fails if the bucket has Redis data that the file lacks, under the id of a collection in the
/// file.
Result<void> check_ids(const CollectionIds& ids, const std::string& bucket,
                       client::Client& client) {
  if (ids.empty()) return {};
  bool clashes = false;
  BucketReader reader(
      {.range = {.bucket = bucket}, .partitions = client.partitions()},
      [&client](const client::Range& range, client::Cursor cursor, auto done) {
        client.scan(range, std::move(cursor), {}, std::move(done));
      },
      [&](const client::ScanRecord& record) {
        if (clashes || record.siblings.empty()) return;
        clashes = ids.clashes({record.partition_key, record.sort_key, record.siblings[0].value});
      });
  while (reader.start(SystemClock().now()), !reader.is_done()) {
    client.poll(10ms);
    if (clashes) reader.stop();
  }
  if (reader.failure()) return std::unexpected(*reader.failure());
  if (!clashes) return {};
  return fail(ErrorCode::invalid_argument,
              "the Redis collections of the file would get mixed with those in the bucket \"" +
                  bucket + "\", so nothing was written. Import into an empty bucket");
}

Result<void> check_types(const InputFiles& file, const std::string& bucket,
                         client::Client& client) {
  if (!file.has_typed_values() || client.is_merging(bucket)) return {};
  // The seed may not have heard of a new bucket yet. A read makes the client ask again.
  const auto read = client.get({.bucket = bucket, .partition_key = "?"});
  if (!read && read.error().code == ErrorCode::unknown_bucket) return std::unexpected(read.error());
  if (client.is_merging(bucket)) return {};
  return fail(ErrorCode::invalid_argument,
              "the file has counters, sets or maps, but the bucket \"" + bucket +
                  "\" does not merge, so nothing was written. Create one with: cluster-admin "
                  "bucket create NAME --resolver merge");
}

/// If the command stopped before it was finished, prints how to resume it.
void explain_stop(const Arguments& arguments, const RecordFlow& flow, const Run& run,
                  const InputFiles& file) {
  const Tally& tally = flow.tally();
  const std::uint64_t done = flow.settled_records();
  if (!flow.is_stopped() || done == records_left(file)) return;
  std::string why = run.outcome ? "the cluster stays unavailable" : "stopped by an error";
  if (run.signal != 0) why = "interrupted";
  const std::uint64_t skip = file.skipped() + done;
  // Without --skip-lines, --skip would count lines in such a file.
  const bool has_flaws = file.title_lines() > 0 || file.problems().count > 0;
  std::string options = has_flaws ? "--skip-lines " + std::to_string(file.title_lines()) + " " : "";
  // The rest of the file may not show its source.
  if (file.source() != arguments.file.source) {
    options += std::string("--source ") + name_of_source(file.source()).word + " ";
  }
  std::fprintf(
      stderr,
      "coterie: %s. To continue after the first %s records, repeat the command with %s--skip %s\n",
      why.c_str(), grouped(skip).c_str(), options.c_str(), std::to_string(skip).c_str());
  if (arguments.command == Command::import && !arguments.overwrite && tally.good > done) {
    std::fprintf(
        stderr,
        "coterie: some later records are written already. Add --overwrite, so that they do "
        "not get a second value\n");
  }
}

Exit report(const Arguments& arguments, const RecordFlow& flow, const Run& run,
            const InputFiles& file, const Summary& summary) {
  Tally tally = flow.tally();
  tally.bad_lines = file.problems().count;
  for (const auto& line : tally.complaints) std::fprintf(stderr, "coterie: %s\n", line.c_str());
  if (tally.complaints_left_out > 0) {
    std::fprintf(stderr, "coterie: and %s more\n", grouped(tally.complaints_left_out).c_str());
  }
  if (tally.siblings > 0) {
    std::fprintf(stderr,
                 "coterie: %s records have keys that had other values; these keys now have several "
                 "values. import --overwrite replaces the old values\n",
                 grouped(tally.siblings).c_str());
  }
  if (!run.outcome) std::fprintf(stderr, "coterie: %s\n", run.outcome.error().message.c_str());
  std::printf("%s\n", arguments.json ? summary.json(tally, run.time).c_str()
                                     : summary.text(tally, run.time).c_str());
  if (run.signal != 0) Interruption::end_by(run.signal);
  if (!run.outcome) return exit_of(run.outcome.error());
  if (tally.failed + tally.different + tally.missing > 0) return Exit::failed;
  if (tally.unknown > 0) return Exit::unknown;
  return tally.bad_lines > 0 ? Exit::usage : Exit::success;
}

/// Tells an import what it needs to settle its writes in doubt.
void adapt_to_bucket(client::Client& client, client::Quorum w, BulkOptions& options,
                     client::GetOptions& reads) {
  const auto adapt = [&](const client::ClientCore& core, client::Callback<bool> done) {
    const Bucket* bucket = core.epoch()->bucket(options.bucket);
    if (bucket == nullptr) return done(false);
    options.is_linearizable = bucket->is_linearizable();
    options.keeps_siblings = !options.is_linearizable && bucket->resolver == Resolver::siblings;
    if (const client::Ring& ring = core.known_ring(); ring.clock != WallTime()) {
      const SystemClock clock;
      options.clock_offset = ring.clock + (clock.now() - ring.received) - clock.wall_now();
    }
    // A read that finds the value takes the place of a repetition, so it must reach W owners.
    if (w == client::Quorum()) w.count = static_cast<std::uint8_t>(bucket->w);
    if (!options.keeps_siblings && !options.is_linearizable && !bucket->has_site_quorums() &&
        reads.r == client::Quorum() && w.count > bucket->r) {
      reads.r = w;
    }
    done(true);
  };
  (void)client::CoreAccess::wait(client, adapt);
}

}  // namespace

Exit run_import_or_compare(const Arguments& arguments, client::Client& client) {
  const bool imports = arguments.command == Command::import;
  const Summary summary = imports ? Summary::of_import() : Summary::of_compare();
  auto opened = open_file(arguments, summary, &client);
  if (const Exit* exit = std::get_if<Exit>(&opened)) return *exit;
  auto& file = std::get<InputFiles>(opened);
  if (imports) {
    auto fine = check_types(file, arguments.bucket, client);
    if (fine) fine = check_ids(file.collections(), arguments.bucket, client);
    if (!fine) return complain(arguments, fine.error());
  }
  const SystemClock clock;
  // The read before each write to a merging bucket must not need more owners than the write.
  const bool reads_first = imports && client.is_merging(arguments.bucket);
  client::GetOptions reads{.r = reads_first ? arguments.w : arguments.r};
  const Patience patience{std::chrono::seconds(arguments.retry_for_s)};
  BulkOptions options{.bucket = arguments.bucket,
                      .overwrite = arguments.overwrite,
                      .flow = {.in_flight = arguments.in_flight, .patience = patience}};
  if (imports) adapt_to_bucket(client, arguments.w, options, reads);
  ClientCalls calls(client, std::move(reads), {.w = arguments.w});
  const auto next = [&file] { return file.next(); };
  RecordFlow flow = imports ? import_flow(options, calls, next, clock)
                            : compare_flow(options, calls, next, clock);
  Progress progress(arguments.progress, imports ? "acknowledged" : "compared", clock.now());
  const Run run = drive(flow, client, records_left(file), progress, clock);
  explain_stop(arguments, flow, run, file);
  return report(arguments, flow, run, file, summary);
}

Exit run_dry_import(const Arguments& arguments) {
  constexpr std::uint64_t shown_most = 10;
  auto opened = open_file(arguments, Summary::of_import(), nullptr);
  if (const Exit* exit = std::get_if<Exit>(&opened)) return *exit;
  auto& file = std::get<InputFiles>(opened);
  const std::uint64_t total = records_left(file);
  const std::uint64_t shown = std::min(total, shown_most);
  for (std::uint64_t i = 0; i < shown; ++i) {
    const auto record = file.next();
    if (!record) return complain(arguments, record.error());
    if (*record) std::printf("%s\n", to_json_line(**record).c_str());
  }
  std::fprintf(stderr, "coterie: %s records would be written", grouped(total).c_str());
  std::fprintf(stderr, shown < total ? "; these are the first %s\n" : "\n", grouped(shown).c_str());
  return file.problems().count > 0 ? Exit::usage : Exit::success;
}

}  // namespace coterie::tool

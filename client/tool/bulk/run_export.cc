#include <chrono>
#include <cstdio>
#include <string>
#include <utility>

#include "base/env/posix/system.h"
#include "client/tool/bulk/export.h"
#include "client/tool/commands.h"
#include "client/tool/files/json.h"
#include "client/tool/files/text.h"
#include "client/tool/files/tsv.h"
#include "client/tool/output.h"
#include "client/tool/progress.h"

namespace coterie::tool {
namespace {

using namespace std::chrono_literals;

/// Prints each record as a line. If a record has concurrent values, each value gets a line.
class Printer {
 public:
  explicit Printer(Format format) : format_(format) {}

  void print(client::ScanRecord record) {
    if (record.siblings.empty()) return;
    ++records_;
    if (record.siblings.size() > 1) ++with_siblings_;
    for (auto& sibling : record.siblings) {
      const FileRecord out{.key = record.partition_key,
                           .sort_key = record.sort_key,
                           .value = std::move(sibling.value),
                           .expires_ms = sibling.expires_ms};
      if (format_ == Format::tsv && out.expires_ms != 0) ++expiries_lost_;
      std::string line = format_ == Format::tsv ? to_tsv(out) : to_json_line(out);
      line.push_back('\n');
      // If the first key looks like a byte-order mark or the header of a compressed file, print an
      // empty line first, so that `import` does not misdetect the file type. `import` ignores empty
      // lines.
      if (std::exchange(is_at_begin_, false) && may_be_mistaken(line)) line.insert(0, 1, '\n');
      is_good_ = is_good_ && std::fwrite(line.data(), 1, line.size(), stdout) == line.size();
    }
  }

  [[nodiscard]] std::uint64_t records() const { return records_; }
  [[nodiscard]] std::uint64_t with_siblings() const { return with_siblings_; }
  /// Returns the number of values whose expiry time was not exported because TSV has no field for
  /// it.
  [[nodiscard]] std::uint64_t expiries_lost() const { return expiries_lost_; }
  [[nodiscard]] bool is_good() const { return is_good_; }

 private:
  Format format_;
  bool is_at_begin_ = true;
  std::uint64_t records_ = 0;
  std::uint64_t with_siblings_ = 0;
  std::uint64_t expiries_lost_ = 0;
  bool is_good_ = true;
};

}  // namespace

Exit run_export(const Arguments& arguments, client::Client& client) {
  const Format by_flag = arguments.json ? Format::json_lines : Format::tsv;
  Printer printer(arguments.format.value_or(by_flag));
  const client::ScanOptions scan_options{.r = arguments.r};
  BucketReader reader(
      {.range = {.bucket = arguments.bucket,
                 .partition_key = arguments.key,
                 .sort_key_from = arguments.sort_key,
                 .sort_key_to = arguments.sort_key_to},
       .partitions = client.partitions(),
       .in_flight = arguments.in_flight},
      [&](client::Range range, client::Cursor cursor, client::Callback<client::ScanPage> done) {
        client.scan(std::move(range), std::move(cursor), scan_options, std::move(done));
      },
      [&printer](client::ScanRecord record) { printer.print(std::move(record)); });
  const SystemClock clock;
  const Instant begun = clock.now();
  Progress progress(arguments.progress, "exported", begun);
  const auto state = [&] {
    return Progress::State{.done = printer.records(), .read = printer.records()};
  };
  while (reader.start(), !reader.is_done()) {
    client.poll(10ms);
    progress.show(state(), clock.now());
    if (!printer.is_good()) reader.stop();
  }
  progress.finish(state(), clock.now());
  if (!printer.is_good() && is_reader_gone()) return Exit::success;
  if (reader.failure()) return complain(arguments, *reader.failure());
  if (!printer.is_good()) {
    return complain(arguments, {.code = ErrorCode::io, .message = "cannot write standard output"});
  }
  const Duration time = clock.now() - begun;
  std::fprintf(stderr, "coterie: %s %s in %.2f s (%s/s)\n", grouped(printer.records()).c_str(),
               printer.records() == 1 ? "record" : "records",
               std::chrono::duration<double>(time).count(),
               grouped(rate_of(printer.records(), time)).c_str());
  if (printer.with_siblings() > 0) {
    std::fprintf(stderr, "coterie: %s keys have several concurrent values, printed one per line\n",
                 grouped(printer.with_siblings()).c_str());
  }
  if (printer.expiries_lost() > 0) {
    std::fprintf(
        stderr, "coterie: %s values have an expiry time, which TSV cannot store; --json keeps it\n",
        grouped(printer.expiries_lost()).c_str());
  }
  return Exit::success;
}

}  // namespace coterie::tool
